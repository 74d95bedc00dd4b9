"""The proof of a saved namespace, and the points at which a restore can stop."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import CorruptData, HdfsdError
from hdfsd.base.ids import TxId
from hdfsd.tools.backup import history
from tests.support.saved_namespace import SAVED, saved_files

read = saved_files().__getitem__


def test_the_replay_stops_where_it_is_told_and_the_rest_is_the_loss() -> None:
    assert [history.prove(SAVED, read, TxId(last)).inodes for last in (10, 13, 14)] == [1, 2, 1]
    loss = history.loss(SAVED, read, TxId(12))
    assert loss.counts == {"OP_SET_PERMISSIONS": 1, "OP_DELETE": 1}
    assert loss.first[1] == "txid 14  1970-01-01T00:00:04.000+00:00  OP_DELETE '/a'"


def test_a_gap_after_the_image_is_found() -> None:
    with pytest.raises(CorruptData, match="txid 11 instead of 10"):
        list(history.transactions(replace(SAVED, image_txid=TxId(9)), read))


@pytest.mark.parametrize(("time_ms", "last"), [(2000, 10), (4000, 12), (4001, 14), (9001, 14)])
def test_a_time_keeps_only_edits_that_are_known_to_be_older(time_ms: int, last: int) -> None:
    assert history.stop_before_time(SAVED, read, time_ms) == last


def test_a_point_outside_of_the_backup_is_refused() -> None:
    with pytest.raises(HdfsdError, match="older backup"):
        history.stop_before_time(SAVED, read, 1000)
    with pytest.raises(HdfsdError, match="older backup"):
        history.stop_before_txid(SAVED, 10)
    with pytest.raises(HdfsdError, match="newer one"):
        history.stop_before_txid(SAVED, 16)
