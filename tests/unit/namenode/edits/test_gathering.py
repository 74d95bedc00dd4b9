"""The number of writers for which a flush waits."""

from collections.abc import Iterable

from hdfsd.namenode.edits.gathering import EDITS_ENOUGH, WRITERS_MIN, Gathering


def after_a_flush(held_txids: Iterable[int]) -> Gathering:
    gathering = Gathering()
    for txid in held_txids:
        gathering.note_held(txid)
    gathering.note_flush_started()
    gathering.note_flush_ended()
    return gathering


def test_few_writers_never_wait() -> None:
    assert after_a_flush(range(1, WRITERS_MIN)).is_complete(1)
    assert not after_a_flush(range(1, WRITERS_MIN + 1)).is_complete(1)


def test_readers_and_further_edits_of_one_call_are_not_writers() -> None:
    assert after_a_flush([20] * 16).is_complete(1)


def test_a_flush_waits_for_three_quarters_of_the_writers() -> None:
    gathering = after_a_flush(range(1, 17))
    for count in range(1, 13):
        gathering.note_held(16 + count)
        assert gathering.is_complete(count) == (count == 12)


def test_a_shared_run_has_a_writer_for_each_caller_with_an_edit() -> None:
    gathering = after_a_flush(range(1, 17))
    gathering.note_held(16 + 20, callers=10)
    gathering.note_held(16 + 21, callers=30)
    assert not gathering.is_complete(21)
    gathering.note_held(16 + 22)
    assert gathering.is_complete(22)


def test_a_late_writer_gets_no_flush_of_its_own() -> None:
    gathering = after_a_flush(range(1, 17))
    gathering.note_held(24, callers=8)
    gathering.give_up()
    assert gathering.is_complete(8)
    gathering.note_flush_started()
    gathering.note_held(25)
    assert not gathering.is_complete(1)


def test_a_large_batch_does_not_wait() -> None:
    gathering = after_a_flush(range(1, 1000))
    assert not gathering.is_complete(EDITS_ENOUGH - 1)
    assert gathering.is_complete(EDITS_ENOUGH)
