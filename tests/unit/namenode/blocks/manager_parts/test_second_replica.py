"""The second DataNode that a writer gets, waits for, or is refused for lacking."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.blocks.manager_parts.lifecycle import FIRST_DATANODE_MS
from hdfsd.namenode.blocks.manager_parts.second_replica import DataNodeAwaited
from hdfsd.protocol.wire.storage_policies import HOT
from tests.unit.namenode.blocks.manager_parts.arrange import MB, nodes


@pytest.fixture
def site(worlds):
    world = worlds(requires_second_replica=True, writers_continue=True)
    world.tick(FIRST_DATANODE_MS)
    nodes(world, "abc")
    return world


def new_block(site, excluded: str = "", replication: int = 3) -> str:
    uuids = [f"uuid-{name}" for name in excluded]
    found = site.manager.targets.choose_targets(replication, MB, writer=None, excluded=uuids)
    return "".join(sorted(storage.node.host for storage in found))


def replacement(site, failed: str) -> str:
    uuids = [f"uuid-{name}" for name in failed]
    rule = site.manager.targets.second_replica
    (found,) = rule.for_pipeline("/f", MB, HOT, [site.storage("a")], uuids)
    return found.node.host


def test_exclusions_are_obeyed_while_two_datanodes_are_left(site) -> None:
    assert new_block(site, "b") == "ac"
    assert new_block(site, "bc") in ("ab", "ac")
    assert len(new_block(site, "abc")) == 2
    assert new_block(site, "bc", replication=2) == "a"


def test_by_default_the_rule_follows_the_known_datanodes(worlds) -> None:
    world = worlds()
    world.tick(FIRST_DATANODE_MS)
    nodes(world, "a")
    assert new_block(world) == "a"
    nodes(world, "b")
    world.tick(3_600_000)
    world.add_node("a")
    with pytest.raises(IOFault, match="needs two DataNodes"):
        new_block(world)
    excluded = HostEntry(world.storage("b").node.ip)
    world.manager.decommission.set_lists(HostLists(excluded=[excluded]))
    assert new_block(world) == "a"


def test_a_new_block_prefers_the_datanode_that_has_returned(site) -> None:
    returned = site.storage("c").node
    returned.quiet_ms, returned.suspect = site.now_ms, True
    assert {new_block(site, "bc") for _ in range(20)} == {"ac"}


@pytest.mark.parametrize(
    ("failed", "wanted"), [("b", "c"), ("bc", "b"), ("bcb", "c"), ("cba", "c")]
)
def test_the_latest_failure_is_the_last_choice(site, failed: str, wanted: str) -> None:
    assert {replacement(site, failed) for _ in range(20)} == {wanted}


@pytest.mark.parametrize("ask", [new_block, replacement])
def test_a_writer_waits_for_silent_datanodes_and_then_fails(site, ask) -> None:
    site.storage("b").node.quiet, site.storage("c").node.connected = True, False
    with pytest.raises(DataNodeAwaited):
        ask(site, "bc")
    site.tick(site.settings.return_ms)
    site.heartbeat("a")
    with pytest.raises(IOFault, match=r"needs two DataNodes .* 2 of the 3 known"):
        ask(site, "bc")
    site.heartbeat("c")
    assert "c" in ask(site, "bc")


def test_full_disks_are_refused_at_once(site) -> None:
    for name in "bc":
        site.heartbeat(name, remaining=0)
    with pytest.raises(IOFault, match="with room for the block"):
        new_block(site)


def test_only_a_protected_file_is_refused_a_pipeline_of_one(site) -> None:
    check = site.manager.targets.second_replica.check_pipeline
    check("/f", 3, ["a", "b"])
    check("/f", 2, ["a"])
    with pytest.raises(IOFault, match="File /f needs two DataNodes"):
        check("/f", 3, ["a", "a"])
    site.settings.requires_second_replica = False
    check("/f", 3, ["a"])
