"""What calls see while a cleanup waits."""

from __future__ import annotations

import asyncio
import inspect
from typing import Any

import pytest

from hdfsd.base.ids import Block
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.state import removal
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.small_namenode import HandlerRig

OWNER = ops.PermissionStatus("hdfs", "staff", 0o755)


def commit(rig: HandlerRig, *edits: ops.EditOp) -> None:
    for op in edits:
        rig.state.commit([op], 0)


def mkdirs(rig: HandlerRig, *paths: str) -> None:
    for path in paths:
        commit(rig, ops.MkdirOp(rig.state.namespace.last_inode_id + 1, path, 1, 1, OWNER))


def write(rig: HandlerRig, path: str) -> Block:
    inode_id = rig.state.namespace.last_inode_id + 1
    block = Block(inode_id, 100, 1001)
    commit(rig, ops.AddOp(inode_id, path, 1, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0))
    commit(rig, ops.CloseOp(0, path, 1, 1, 1, 100, (block,), OWNER))
    return block


@pytest.fixture
def rig() -> HandlerRig:
    """Only the deleted snapshot s2 has other owners of /d/a, and a higher replication of /d/f."""
    rig = HandlerRig(dfs__namenode__block__deletion__increment="1")
    mkdirs(rig, "/other", "/d", "/d/a")
    write(rig, "/d/f")
    mkdirs(rig, "/d/b")  # The cleanup begins with the highest row.
    commit(rig, ops.AllowSnapshotOp("/d"), ops.CreateSnapshotOp("/d", "s1", 2))
    commit(rig, ops.SetOwnerOp("/d/a", "ann", ""), ops.SetReplicationOp("/d/f", 5))
    commit(rig, ops.CreateSnapshotOp("/d", "s2", 3))
    commit(rig, ops.SetOwnerOp("/d/a", "hdfs", ""), ops.SetReplicationOp("/d/f", 1))
    commit(rig, ops.TimesOp("/d/b", 4, -1), ops.CreateSnapshotOp("/d", "s3", 5))
    commit(rig, ops.DeleteSnapshotOp("/d", "s2", 6))
    assert removal.is_waiting(rig.state.namespace)
    return rig


def ask(rig: HandlerRig, handler: str, request: Any) -> Any:
    answer = rig.ask(handler, request)
    return asyncio.run(answer) if inspect.iscoroutine(answer) else answer


@pytest.mark.parametrize("path", ["/d", "/d/f", "/d/.snapshot/s3"])
def test_a_summary_does_not_count_a_deleted_snapshot(rig: HandlerRig, path: str) -> None:
    request = c.GetContentSummaryRequestProto(path=path)
    assert ask(rig, "get_content_summary", request).summary.spaceConsumed == 100


def test_the_summary_of_a_small_tree_without_a_past_does_not_wait(rig: HandlerRig) -> None:
    answer = rig.ask("get_content_summary", c.GetContentSummaryRequestProto(path="/other"))
    assert answer.summary.directoryCount == 1
    assert removal.is_waiting(rig.state.namespace)


def test_a_report_shows_nothing_of_a_deleted_snapshot(rig: HandlerRig) -> None:
    request = c.GetSnapshotDiffReportRequestProto(
        snapshotRoot="/d", fromSnapshot="s1", toSnapshot="s3"
    )
    assert not ask(rig, "get_snapshot_diff_report", request).diffReport.diffReportEntries


def test_a_report_in_pages_shows_nothing_of_a_deleted_snapshot(rig: HandlerRig) -> None:
    request = c.GetSnapshotDiffReportListingRequestProto(
        snapshotRoot="/d", fromSnapshot="s1", toSnapshot="s3"
    )
    assert not ask(rig, "get_snapshot_diff_report_listing", request).diffReport.modifiedEntries


def test_a_snapshot_during_a_truncation_has_the_final_length(rig: HandlerRig) -> None:
    block = write(rig, "/d/new")
    commit(rig, ops.TruncateOp("/d/new", "c", "m", 60, 7, Block(block.block_id, 100, 1002)))
    commit(rig, ops.CreateSnapshotOp("/d", "s4", 8))
    request = c.GetFileInfoRequestProto(src="/d/.snapshot/s4/new")
    assert rig.ask("get_file_info", request).fs.length == 60
