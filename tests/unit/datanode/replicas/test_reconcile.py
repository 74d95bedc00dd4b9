"""Every way in which a block's files and its replica in memory can differ."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.reconcile import BlockFiles, ReconcileAction, compare
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.replica_state import ReplicaState

KNOWN = Replica(BlockId(7), GenStamp(1001), ReplicaState.FINALIZED, 5, 5, "DS-1")
WHOLE = BlockFiles(5, GenStamp(1001), 11)
META_ONLY = BlockFiles(None, GenStamp(1001), 11)
DATA_ONLY = BlockFiles(5)
NONE = BlockFiles()
NEWER = BlockFiles(5, GenStamp(1002), 11)
LONGER = BlockFiles(6, GenStamp(1001), 11)
S = ReconcileAction


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (WHOLE, S.ADOPT),
        (META_ONLY, S.DELETE_META),
        (DATA_ONLY, S.NO_META),
        (NONE, S.NOTHING),
    ],
)
def test_files_without_a_replica(files: BlockFiles, expected: ReconcileAction) -> None:
    assert compare(files, None, "DS-1").action is expected


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (WHOLE, S.NOTHING),
        (META_ONLY, S.FORGET),
        (NONE, S.FORGET),
        (DATA_ONLY, S.MARK_CORRUPT),
        (LONGER, S.MARK_CORRUPT),
        (NEWER, S.ADOPT),
    ],
)
def test_files_of_a_replica(files: BlockFiles, expected: ReconcileAction) -> None:
    assert compare(files, KNOWN, "DS-1").action is expected


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (WHOLE, S.DELETE_COPY),
        (NEWER, S.ADOPT),
        (LONGER, S.ADOPT),
        (META_ONLY, S.NOTHING),
        (DATA_ONLY, S.NOTHING),
    ],
)
def test_files_of_a_replica_on_another_volume(files: BlockFiles, expected: ReconcileAction) -> None:
    assert compare(files, KNOWN, "DS-2").action is expected
    assert compare(WHOLE, replace(KNOWN, corrupt="a bad checksum"), "DS-2").action is S.ADOPT


def test_replicas_being_written_and_corrupt_ones_are_left_alone() -> None:
    for state in set(ReplicaState) - {ReplicaState.FINALIZED}:
        assert compare(NONE, replace(KNOWN, state=state), "DS-1").action is S.NOTHING
    assert compare(LONGER, replace(KNOWN, corrupt="a bad checksum"), "DS-1").action is S.NOTHING
