"""A BackupNode registers again when the stream has ended, and not when it is only slow."""

from __future__ import annotations

from hdfsd.base.ids import TxId
from hdfsd.namenode.backupnode.stream_watch import StreamWatch


def lost(*checks: tuple[int, int]) -> list[bool]:
    watch = StreamWatch()
    return [watch.is_lost(TxId(written), TxId(arrived)) for written, arrived in checks]


def test_an_idle_name_node_is_no_loss() -> None:
    assert lost((5, 5), (5, 5), (9, 9)) == [False] * 3


def test_a_stream_that_moves_is_not_lost() -> None:
    assert lost((9, 5), (12, 8), (20, 12)) == [False] * 3


def test_nothing_new_between_two_checks_although_something_was_due() -> None:
    assert lost((9, 5), (9, 5)) == [False, True]


def test_after_a_loss_it_gets_time_again() -> None:
    assert lost((9, 5), (9, 5), (9, 5), (9, 5)) == [False, True, False, True]
