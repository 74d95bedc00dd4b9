"""These tests check the reasons and the edge cases of the comparison of histories (P24)."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.history.histories import Fork, History, OtherHistory, op_to_branch
from hdfsd.namenode.history.same_history import require_origin, require_same_history
from hdfsd.namenode.history.ways_back import WayBack
from tests.unit.namenode.history.test_same_history_rules import (
    EDIT,
    ORIGINAL,
    Journal,
    Standby,
    verdicts,
)

pytestmark = pytest.mark.parametrize("base", [300, 301])


def test_a_refusal_names_the_last_restored_transaction(base: int) -> None:
    journal = Journal(base, [WayBack(base, taken_ms=1).op, EDIT])
    with pytest.raises(OtherHistory, match=rf"restored to transaction {base}\b"):
        asyncio.run(require_same_history(journal, ORIGINAL, TxId(base + 2)))


def test_a_refusal_names_the_history_in_the_mark_unless_the_branch_is_newer(base: int) -> None:
    journal = Journal(base, [op_to_branch(ORIGINAL, Fork(base + 2, "a")), EDIT, EDIT])
    for place in range(1, 5):
        own = History(branch=Fork(base + place, "b"))
        with pytest.raises(
            OtherHistory, match="is another edit" if place > 2 else "the journal has"
        ):
            asyncio.run(require_same_history(journal, own, TxId(base + 4)))


def test_the_segment_after_an_origin_is_checked_although_all_before_it_are_purged(
    base: int,
) -> None:
    journal = Journal(base, [EDIT])
    assert verdicts(journal, History(Fork(base, "a")), 0, require_origin) == "--++"
    for other in (base - 1, base + 1):
        assert verdicts(journal, History(Fork(other, "a")), 0, require_origin) == "????"


@pytest.mark.parametrize("local", [0, 1, 2])
def test_a_standby_accepts_an_unmarked_segment_only_if_it_has_written_it(
    base: int, local: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "hdfsd.namenode.history.same_history.history_of", lambda _: History(Fork(base, "a"))
    )
    standby = Standby(Journal(base, [EDIT]))
    files = [(SimpleNamespace(first_txid=first), None) for first in (1, base + local)]
    standby.watch._storage = SimpleNamespace(segments=lambda _: files)
    with nullcontext() if local == 1 else pytest.raises(OtherHistory):
        standby.tail(1)


def test_no_other_edit_passes_for_the_start_of_a_segment(base: int) -> None:
    for last in (
        ops.EndLogSegmentOp(),
        ops.DeleteOp("/a", 2**62),
        ops.SetReplicationOp("/" + "z" * 20, 1),
    ):
        standby = Standby(Journal(base, [EDIT, last]))
        standby.tail(3)
        standby.journal.rewrite([EDIT], [op_to_branch(ORIGINAL, Fork(base + 4, "a"))])
        with pytest.raises(OtherHistory):
            standby.tail(1, standby.time_ms)
