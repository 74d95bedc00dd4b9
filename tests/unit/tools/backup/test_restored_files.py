"""The segments of a restored journal."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import files, segment
from hdfsd.tools.backup.restored_files import journal_files
from tests.support.saved_namespace import SAVED, saved_files


@pytest.mark.parametrize("stop", [14, 13, 10])
def test_the_journal_has_the_edits_up_to_the_stop_and_a_segment_of_the_restore(stop: int) -> None:
    made = dict(journal_files(SAVED, saved_files().__getitem__, TxId(stop)))
    for first, last in ((11, stop), (stop + 1, stop + 3)):
        if first <= last:
            scan = segment.scan(made.pop(files.finalized_name(first, last)), "restored")
            assert (scan.first_txid, scan.last_txid, scan.damage) == (first, last, None)
    assert sorted(made) == ["VERSION", "last-promised-epoch", "paxos/"]
