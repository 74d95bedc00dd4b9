"""The report about erasure-coded files."""

from __future__ import annotations

import re

import pytest

from hdfsd.base.ids import Block
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.messages import client_namenode, erasure_coding, hdfs
from tests.support.fakes.checked_files import CheckedFiles

LAYOUT = BUILT_IN[2]
FULL = LAYOUT.stripe_bytes
NODES = ("a", "b", "c", "d", "e")


@pytest.fixture
def files() -> CheckedFiles:
    made = CheckedFiles(*NODES, "f")
    request = erasure_coding.EnableErasureCodingPolicyRequestProto(ecPolicyName=LAYOUT.name)
    made.ask("enable_erasure_coding_policy", request)
    return made


def add(files: CheckedFiles, *lengths: int, close: bool = True) -> list[Block]:
    return files.add("/f", *lengths, on=NODES, layout=LAYOUT, close=close)


def test_groups_have_their_own_summary_and_short_ones_fewer_units(files: CheckedFiles) -> None:
    add(files, FULL, 10)
    files.add("/empty", layout=LAYOUT)
    files.add("/plain", 10)
    replicated, _, striped = files.fsck(path="/").partition("Erasure Coded Block Groups:")
    assert " Total files:\t1\n Total blocks (validated):\t1 " in replicated
    assert " Total files:\t2\n Total block groups (validated):\t2 " in striped
    assert "Under-erasure-coded block groups:\t0 (0.0 %)" in striped
    assert "Average block group size:\t4.0\n" in striped
    assert striped.endswith("is HEALTHY")


def test_locations_name_the_units(files: CheckedFiles) -> None:
    [group] = add(files, 10)
    text = files.fsck(path="/f", files=True, blocks=True, racks=True, replica_details=True)
    assert "\n/f 10 bytes, erasure-coded: policy=RS-3-2-1024k, 1 block(s):  OK\n" in text
    assert f":{group} len=10 Live_repl=3  [blk_{group.block_id}:/default-rack/" in text
    units = re.findall(r"blk_(-\d+):/default-rack/\S+\(LIVE\)", text)
    assert [int(unit) - group.block_id for unit in units] == [0, 3, 4]


def test_a_group_is_missing_with_fewer_units_than_it_has_data_units(files: CheckedFiles) -> None:
    [group] = add(files, FULL)
    files.lose(group, "a", "e")
    text = files.fsck(path="/f")
    assert "Target Replicas is 5 but found 3 live replica(s)" in text
    assert "Missing internal blocks:\t2 (40.0 %)" in text
    assert text.endswith("is HEALTHY")
    files.lose(group, "b")
    text = files.fsck(path="/f", files=True, blocks=True)
    assert f" len={FULL} MISSING! Live_repl=2\n" in text
    assert "UNRECOVERABLE BLOCK GROUPS:\t1 (100.0 %)" in text
    assert "Under replicated" not in text
    assert text.endswith("is CORRUPT")
    listed = files.fsck(path="/", corrupt_file_blocks=True)
    assert f"\n{group.name}\tRS-3-2-1024k\t/f\n" in listed


def test_a_second_copy_of_a_unit_replaces_no_other_unit(files: CheckedFiles) -> None:
    [group] = add(files, FULL)
    files.lose(group, "a", "b", "c")
    files.blocks.datanodes.get("uuid-d").admin_state = hdfs.DatanodeInfoProto.DECOMMISSIONED
    files.rig.received(LAYOUT.unit(group, 3), "f")
    assert "/f: MISSING 1 blocks" in files.fsck(path="/f")


def test_corrupt_units(files: CheckedFiles) -> None:
    [group] = add(files, FULL)
    files.lose(group, "a", "b")
    files.corrupt(LAYOUT.unit(group, 4), "e")
    text = files.fsck(path="/f")
    assert f"block {group.name}\n\n/f: CORRUPT 1 blocks of total size {FULL} B." in text
    assert "MISSING" not in text
    text = files.fsck(block_ids=(LAYOUT.unit(group, 3).name,))
    assert "Block belongs to: /f\nNo. of Expected Replica: 5\nNo. of live Replica: 2\n" in text
    assert "No. of corrupted Replica: 1\nNo. of redundant Replica: 0\n" in text
    states = re.findall(r"datanode/rack: (\w)\S+ is (\w+)", text)
    assert states == [("e", "CORRUPT"), ("d", "HEALTHY"), ("c", "HEALTHY")]


def test_a_group_that_is_being_written(files: CheckedFiles) -> None:
    add(files, FULL, 10, close=False)
    text = files.fsck(path="/f", open_for_write=True, files=True, blocks=True, locations=True)
    written = text.partition("Under Construction Block:")[2]
    assert "Expected_repl=5  [DatanodeInfoWithStorage[" in written


def test_a_storage_policy_that_does_not_apply_is_no_fault(files: CheckedFiles) -> None:
    add(files, FULL)
    for name, verdict in (("WARM", "All blocks satisfy"), ("COLD", "Blocks NOT satisfying")):
        request = client_namenode.SetStoragePolicyRequestProto(src="/", policyName=name)
        files.ask("set_storage_policy", request)
        text = files.fsck(path="/", files=True, storage_policies=True)
        assert "DISK:5(HOT)" in text
        assert verdict in text


def test_missing_blocks_and_groups_do_not_count_as_low_redundancy(files: CheckedFiles) -> None:
    lacking, lost = add(files, FULL, FULL)
    files.lose(lacking, "a")
    files.lose(lost, "a", "b", "c")
    lacking, lost = files.add("/plain", 100, 100)
    files.lose(lacking, "a")
    files.lose(lost, "a", "b")
    statistics = files.blocks.statistics
    for counts in (statistics.striped(), statistics.replicated()):
        assert (counts.low_redundancy, counts.missing) == (1, 1)
    assert statistics.fs_stats().under_replicated == 4


def test_a_group_in_too_few_racks_is_queued(files: CheckedFiles) -> None:
    [group] = add(files, FULL)
    for node in files.blocks.datanodes.nodes():
        node.location = "/far" if node.host == "f" else "/near"
        files.blocks.datanodes.node_changed(node)
    for index in range(LAYOUT.units):  # The NameNode had named other DataNodes for the units.
        files.blocks.redundancy.forget(LAYOUT.unit(group, index).block_id)
    text = files.fsck(path="/f", replicate=True).partition("Erasure Coded Block Groups:")[2]
    assert "Unsatisfactory placement block groups:\t1 (100.0 %)" in text
    assert "Blocks queued for replication:\t1" in text
