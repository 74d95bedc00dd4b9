"""The segments of a restored journal."""

from __future__ import annotations

import pytest

from hdfsd.archive.restored_files import journal_files
from hdfsd.base.ids import TxId
from hdfsd.editlog import files, segment
from tests.support.saved_namespace import SAVED, saved_files


@pytest.mark.parametrize(("stop", "end"), [(14, 14), (13, 13), (10, 12)])
def test_the_journal_ends_at_the_stop_and_is_never_empty(stop: int, end: int) -> None:
    made = dict(journal_files(SAVED, saved_files().__getitem__, TxId(stop)))
    scan = segment.scan(made.pop(files.finalized_name(11, end)), "restored")
    assert (scan.first_txid, scan.last_txid, scan.damage) == (11, end, None)
    assert sorted(made) == ["VERSION", "paxos/"]
