"""The decisions of a writer that has lost its quorum."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import Epoch
from hdfsd.journal.history.lineage import Lineage, Timeline
from hdfsd.journal.quorum.reconnection import Reconnection, WrittenLog


def lost_at(begun_s: float) -> Reconnection:
    attempts = Reconnection(20_000)
    attempts.on_loss(Epoch(3), begun_s)
    return attempts


def test_the_pause_grows_only_while_the_same_step_fails() -> None:
    attempts = lost_at(5)
    assert [attempts.take_pause_s(6) for _ in range(3)] == [0, 0.1, 0.2]
    attempts.on_loss(Epoch(4), 5)
    assert [attempts.take_pause_s(6) for _ in range(4)] == [0.4, 0.8, 1, 1]
    for begun_s in 7, 6:
        attempts.on_loss(Epoch(5), begun_s)
        assert [attempts.take_pause_s(8) for _ in range(2)] == [0, 0.1]


def test_no_attempt_outlasts_the_time_out_of_its_step() -> None:
    attempts = lost_at(5)
    assert [attempts.left_ms(now_s) for now_s in (5, 24.5, 26)] == [20_000, 500, -1000]
    assert [attempts.take_pause_s(now_s) for now_s in (5, 24.9375, 26)] == [0, 0.0625, 0]


def test_a_failed_attempt_is_repeated_only_if_it_has_had_an_epoch() -> None:
    attempts, lost = lost_at(5), QuorumLost("startLogSegment", {})
    attempts.on_failure(lost, Epoch(4))
    assert attempts.epoch == 4
    for error, promised in (lost, 4), (lost, 0), (IOFault("the disk is full"), 5):
        with pytest.raises(type(error)):
            attempts.on_failure(error, Epoch(promised))


def test_a_stall_doubles_the_wait_up_to_half_the_time_out() -> None:
    assert [lost_at(5).stall_ms_after(ms) for ms in (1000, 8000)] == [2000, 10_000]


@pytest.mark.parametrize(
    ("durable", "last", "token", "words"),
    [
        *((6, last, 1, "") for last in (6, 8)),
        *((6, last, 1, "put back") for last in (5, 9)),
        (6, 6, 2, "put back"),
        (5, 9, 1, "put back"),
        (4, 9, 1, "earlier writer"),
        (4, 8, 1, ""),
    ],
)
def test_a_writer_continues_only_its_own_log(
    durable: int, last: int, token: int, words: str
) -> None:
    written = WrittenLog(5, durable, 8, Lineage((Timeline(2, 1, 5),)))
    objection = written.objection_to(last, Lineage((Timeline(2, token, 5), Timeline(3, 3))))
    assert words in objection if words else not objection
