"""The steps of a NameNode's periodic jobs stay short when there is much to do."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.journal.editlog.ops import DeleteOp, ReassignLeaseOp
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.namespace.mutate import files_in_recovery
from hdfsd.protocol.wire.messages import client_namenode as pb
from tests.support.deep_trees import lines_by_step, lines_of
from tests.support.fakes.driven_namenode import DrivenNameNode
from tests.support.sizes import SetSizes

NAMES = [f"node{number}" for number in range(20)]
STEP, FILES = 20, 200


@pytest.fixture
def node(set_sizes: SetSizes) -> DrivenNameNode:
    """Returns a NameNode whose steps have more blocks than any one DataNode."""
    set_sizes(evaluated_blocks_step=STEP)
    set_sizes(cancelled_copies_step=STEP)
    made = DrivenNameNode()
    made.add_nodes(*NAMES)
    return made


def add_files(node: DrivenNameNode, *, closes: bool) -> None:
    """Gives each closed file one replica, and a second one that is on its way."""
    for number in range(FILES):
        block = node.create(f"/f{number}", closes=closes)
        if closes:
            at = number % len(NAMES)
            node.received(block, NAMES[at])
            target = node.blocks.datanodes.storages[at - 1]
            node.blocks.redundancy.pending.expect_written(block.block_id, [target], node.clock.ms)


@pytest.mark.parametrize("closes", [True, False])
def test_decommissioning_pauses_between_datanodes(node: DrivenNameNode, closes: bool) -> None:
    add_files(node, closes=closes)
    hosts = [HostEntry(one.ip) for one in node.blocks.datanodes.nodes()]
    node.blocks.decommission.set_lists(HostLists(excluded=hosts))
    steps = lines_by_step(lambda: node.blocks.decommission.check(node.clock.ms))
    assert max(steps) < sum(steps) / 5


def test_dead_datanodes_are_removed_in_steps(node: DrivenNameNode) -> None:
    add_files(node, closes=True)
    node.wait(node.blocks.settings.dead_after_ms + 1, [])
    steps = lines_by_step(lambda: node.blocks.tick(node.clock.ms))
    assert max(steps) < sum(steps) / 5
    assert node.blocks.redundancy.needed.missing_count == FILES


def test_overdue_copies_are_given_up_in_steps(node: DrivenNameNode) -> None:
    add_files(node, closes=True)
    node.wait(node.blocks.settings.pending_timeout_ms, NAMES)
    pending = node.blocks.redundancy.pending
    counts = {pending.timed_out_count for _ in node.blocks.tick(node.clock.ms)}
    assert counts >= set(range(STEP, FILES + 1, STEP))


def test_recoveries_are_found_without_visiting_other_open_files(node: DrivenNameNode) -> None:
    add_files(node, closes=False)
    node.replay(ReassignLeaseOp("writer", "/f7", "another"))
    assert list(map(node.ns.path_of, files_in_recovery(node.ns))) == ["/f7"]
    assert lines_of(files_in_recovery, node.ns) < FILES / 10
    node.replay(DeleteOp("/f7", 1))
    assert not files_in_recovery(node.ns)


def test_a_round_of_leases_asks_for_reports_once(
    node: DrivenNameNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    add_files(node, closes=False)
    asked: list[int] = []
    monkeypatch.setattr(node.blocks.lifecycle, "want_current_reports", asked.append)
    node.wait(node.ns.leases.hard_limit_ms, NAMES)
    for rounds in (1, 2):
        asyncio.run(node.monitors.check_leases())
        assert len(asked) == rounds


def test_blocking_files_are_found_without_visiting_closed_ones(node: DrivenNameNode) -> None:
    storages = node.blocks.datanodes.storages
    for path, storage in (("/blocking", storages[0]), ("/elsewhere", storages[1])):
        node.blocks.writes.set_expected(node.create(path, closes=False).block_id, [storage])
    request = pb.ListOpenFilesRequestProto(id=0, types=[pb.BLOCKING_DECOMMISSION])
    for number in range(5 * FILES):
        node.received(node.create(f"/f{number}"), NAMES[0])
    node.blocks.decommission.set_lists(HostLists(excluded=[HostEntry(storages[0].node.ip)]))
    list(node.blocks.tick(node.clock.ms))
    assert [one.path for one in node.ask("list_open_files", request).entries] == ["/blocking"]
    assert lines_of(node.ask, "list_open_files", request) < 5 * FILES


def test_a_round_finishes_the_new_replication_of_a_long_file(
    node: DrivenNameNode, set_sizes: SetSizes
) -> None:
    set_sizes(block_columns_from=STEP)
    blocks = [node.create(f"/f{number}") for number in range(FILES)]
    for block in blocks:
        node.received(block, *NAMES[:3])
    node.blocks.edits.set_replication([block.block_id for block in blocks], 2)
    assert node.blocks.redundancy.removals.deletion_count == STEP
    list(node.blocks.tick(node.clock.ms + node.blocks.settings.redundancy_interval_ms))
    assert node.blocks.redundancy.removals.deletion_count == FILES
