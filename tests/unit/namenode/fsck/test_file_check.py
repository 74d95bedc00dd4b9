"""The lines and sums about one file, for each thing that can be wrong with its blocks."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.ids import Block
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.fsck import file_check
from tests.support.fakes.checked_files import SUPERUSER, CheckedFiles
from tests.support.sizes import SetSizes

POOL = "BP-1-127.0.0.1-1"


@pytest.fixture
def files() -> CheckedFiles:
    return CheckedFiles("a", "b", "c")


def lines(made: CheckedFiles, **options: Any) -> list[str]:
    """The lines about /f, before the summary."""
    return made.fsck(path="/f", **options).partition("\nStatus: ")[0].lstrip("\n").splitlines()


def summary(made: CheckedFiles, **options: Any) -> dict[str, str]:
    text = made.fsck(path="/f", **options).partition("Replicated Blocks:")[2]
    text = text.partition("\nErasure")[0]
    pairs = (line.strip().partition(":") for line in text.splitlines())
    return {name: value.strip() for name, _, value in pairs}


def test_too_few_replicas(files: CheckedFiles) -> None:
    (block,) = files.add("/f", 10, on=("a",))
    shortage = (
        f" Under replicated {POOL}:{block}. Target Replicas is 2 but found 1 live replica(s),"
        " 0 decommissioned replica(s), 0 decommissioning replica(s)"
    )
    assert lines(files) == [f"/f: {shortage}."]
    (line,) = lines(files, files=True)
    assert line == f"/f 10 bytes, replicated: replication=2, 1 block(s): {shortage}."
    (line,) = lines(files, maintenance=True)
    assert line.endswith("(s)0, entering maintenance replica(s) and 0 in maintenance replica(s).")
    found = summary(files)
    assert found["Under-replicated blocks"] == "1 (100.0 %)"
    assert found["Missing replicas"] == "1 (50.0 %)"
    assert found["Average block replication"] == "1.0"


def test_surplus_replicas(files: CheckedFiles) -> None:
    (block,) = files.add("/f", 10)
    row = files.blocks.blocks.row(block.block_id)
    (more,) = [s for s in files.blocks.datanodes.storages if s.node.host == "c"]
    files.blocks.blocks.add_replica(row, more)
    assert lines(files) == []
    assert summary(files)["Over-replicated blocks"] == "1 (100.0 %)"
    files.blocks.redundancy.evaluate(row)
    assert summary(files)["Over-replicated blocks"] == "0 (0.0 %)"
    details = lines(files, files=True, blocks=True, replica_details=True)[1]
    assert details.count("(LIVE)") == 2
    assert details.count("(EXCESS)") == 1


def test_corrupt_replicas(files: CheckedFiles) -> None:
    one, other = files.add("/f", 100, 7)
    files.corrupt(one, "a", "b")
    assert lines(files) == [
        f"/f: CORRUPT blockpool {POOL} block {one.name}",
        "",
        "/f: CORRUPT 1 blocks of total size 100 B.",
    ]
    found = summary(files)
    assert found["CORRUPT BLOCKS"] == "1"
    assert found["CORRUPT SIZE"] == "100 B"
    assert "MISSING BLOCKS" not in found
    shown = lines(files, files=True, blocks=True, replica_details=True, racks=True)
    assert shown[0].endswith("2 block(s): ")
    assert shown[2] == " CORRUPT 1 blocks of total size 100 B"
    assert shown[3] == (
        f"0. {POOL}:{one} len=100 Live_repl=0"
        "  [/default-rack/10.0.0.1:9866(CORRUPT), /default-rack/10.0.0.2:9866(CORRUPT)]"
    )
    assert shown[4].startswith(f"1. {POOL}:{other} len=7 Live_repl=2  [/default-rack/")


def test_files_that_are_being_written(files: CheckedFiles) -> None:
    first, _ = files.add("/f", 100, 7, close=False)
    assert lines(files) == []
    found = summary(files)
    assert found["Total files"] == "0 (Files currently being written: 1)"
    assert found["Total size"] == "0 B (Total open files size: 100 B)"
    assert found["Total blocks (validated)"] == "0 (Total open file blocks (not validated): 1)"
    shown = lines(files, open_for_write=True, files=True, blocks=True, locations=True)
    assert shown[0] == "/f 100 bytes, replicated: replication=2, 1 block(s), OPENFORWRITE:  OK"
    assert shown[1].startswith(f"0. {POOL}:{first} len=100 Live_repl=2  [DatanodeInfoWithStorage[")
    assert shown[1].count(",DISK]") == 2
    assert shown[2:4] == ["", "Under Construction Block:"]
    assert shown[4].startswith(f"1. {POOL}:blk_1073741826_1002 len=0 Expected_repl=2  [Datanode")
    assert summary(files, open_for_write=True)["Total files"] == "1"


def test_replicas_in_one_of_two_racks(files: CheckedFiles) -> None:
    (block,) = files.add("/f", 10)
    for node in files.blocks.datanodes.nodes():
        node.location = "/far" if node.host == "c" else "/near"
        files.blocks.datanodes.node_changed(node)
        files.blocks.datanodes.node_changed(node)
    assert lines(files) == [
        f"/f:  Replica placement policy is violated for {POOL}:{block}. Block should be"
        " additionally replicated on 1 more rack(s). Total number of racks in the cluster: 2"
    ]
    files.blocks.redundancy.forget(block.block_id)  # The pipeline had named c, which has nothing.
    found = summary(files, replicate=True)
    assert found["Mis-replicated blocks"] == "1 (100.0 %)"
    assert found["Blocks queued for replication"] == "1"
    list(files.blocks.tick(files.blocks.datanodes.now_ms))
    orders = [order for name in "ab" for order in files.rig.heartbeat(name)]
    assert [order.blkCmd.targets[0].datanodes[0].id.hostName for order in orders] == ["c"]


def test_replicas_on_datanodes_that_leave(files: CheckedFiles) -> None:
    files.add("/f", 10)
    files.blocks.decommission.set_lists(HostLists(excluded=[HostEntry("10.0.0.1")]))
    assert lines(files) == []
    found = summary(files)
    assert found["DecommissioningReplicas"] == "1"
    assert found["Under-replicated blocks"] == "0 (0.0 %)"


def test_storage_policies(files: CheckedFiles) -> None:
    files.add("/f", 10)
    text = files.fsck(storage_policies=True)
    assert "\nDISK:2(HOT)                        1             100.0000%\n" in text
    assert "\nAll blocks satisfy specified storage policy.\n" in text


def test_files_with_many_blocks_are_checked_in_steps(
    files: CheckedFiles, set_sizes: SetSizes
) -> None:
    set_sizes(fsck_step=2 * file_check.BLOCK_WORK)
    blocks: list[Block] = files.add("/f", *[10] * 5)
    check = files.report(files=True, blocks=True)
    steps = check.body(SUPERUSER, "")
    next(steps)
    next(steps)
    files.delete("/f")
    assert next(steps, "the end") is None
    text = "".join([check.take_text(), *(check.take_text() for _ in steps), check.take_text()])
    assert f"{blocks[0]} len=10 Live_repl=2" in text
    assert str(blocks[4]) not in text


def test_replicas_in_one_upgrade_domain(files: CheckedFiles) -> None:
    files.add("/f", 10)
    files.blocks.settings.placement = PlacementPolicy(upgrade_domains=3)
    for node in files.blocks.datanodes.nodes():
        node.upgrade_domain = "ud1"
    (line,) = lines(files)
    assert line.endswith("The block has 2 replicas. But it only has 1 upgrade domains [ud1].")
    assert summary(files)["Mis-replicated blocks"] == "1 (100.0 %)"
