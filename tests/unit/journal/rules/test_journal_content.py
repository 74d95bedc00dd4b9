"""What journals tell about their content."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.journal import SegmentInfo
from hdfsd.journal.rules.journal_content import check_namespace, manifest

OURS = NamespaceInfo(StorageInfo(-67, 7, 1234, "CID-x"), "BP-1")


def segment(first: int, last: int, in_progress: bool = False) -> SegmentInfo:
    return SegmentInfo(TxId(first), TxId(last), in_progress)


def test_a_journal_is_of_one_namespace_before_and_after_an_upgrade() -> None:
    check_namespace("/nas", replace(OURS, storage=replace(OURS.storage, ctime_ms=5678)), OURS)
    other = replace(OURS, storage=replace(OURS.storage, namespace_id=8))
    with pytest.raises(StorageError, match="/nas belongs to namespace -67:8:1234:CID-x, not to"):
        check_namespace("/nas", other, OURS)


@pytest.mark.parametrize(
    ("since", "in_progress_ok", "firsts"),
    [(1, True, [1, 4]), (4, True, [4]), (7, True, []), (8, False, [8]), (8, True, [8, 10])],
)
def test_a_manifest_ends_at_a_gap(since: int, in_progress_ok: bool, firsts: list[int]) -> None:
    segments = [segment(1, 3), segment(4, 6), segment(8, 9), segment(10, 12, in_progress=True)]
    found = manifest(segments, TxId(since), in_progress_ok)
    assert [info.first_txid for info in found] == firsts
