import pytest

from hdfsd.base import native
from hdfsd.base.config.sizes import ORDINARY
from hdfsd.namenode.state.retry_cache import CLIENTS_MAX, KnownCall, RetryCache
from hdfsd.namenode.state.write_replies import Created

pytestmark = pytest.mark.usefixtures("both_twins")

CLIENT = b"0123456789abcdef"


def cache(entries_max: int = 10) -> RetryCache[str]:
    if native.AVAILABLE:
        return native.extension.RetryCache(1000, entries_max, KnownCall, Created)
    return RetryCache(life_ms=1000, entries_max=entries_max)


def test_an_entry_is_found_until_it_expires() -> None:
    retry = cache()
    retry.add(CLIENT, 7, "yes", now_ms=100)
    found = retry.find(CLIENT, 7, now_ms=1099)
    assert found is not None
    assert found.answer == "yes"
    assert retry.find(CLIENT, 7, now_ms=1100) is None
    assert retry.find(CLIENT, 8, now_ms=100) is None
    assert retry.find(CLIENT[::-1], 7, now_ms=100) is None


@pytest.mark.parametrize(("client_id", "call_id"), [(b"", 1), (b"short", 1), (CLIENT, -2)])
def test_calls_without_an_identity_are_not_kept(client_id: bytes, call_id: int) -> None:
    retry = cache()
    retry.add(client_id, call_id, "yes", now_ms=0)
    assert len(retry) == 0


def test_a_replayed_entry_has_no_answer_and_a_later_answer_replaces_it() -> None:
    retry = cache()
    retry.add(CLIENT, 1, None, now_ms=0)
    first = retry.find(CLIENT, 1, 0)
    assert first is not None
    assert first.answer is None
    retry.add(CLIENT, 1, "made", now_ms=10)
    second = retry.find(CLIENT, 1, 999)
    assert second is not None
    assert second.answer == "made"
    assert len(retry) == 1


def test_expired_and_surplus_entries_are_forgotten() -> None:
    retry = cache(entries_max=3)
    for call_id in range(5):
        retry.add(CLIENT, call_id, "x", now_ms=0)
    assert len(retry) == 3
    assert retry.find(CLIENT, 1, 0) is None
    retry.add(CLIENT, 9, "x", now_ms=5000)
    assert len(retry) == 1


def test_much_that_expired_is_forgotten_bit_by_bit() -> None:
    retry = cache(entries_max=10_000)
    for call_id in range(ORDINARY.expired_calls_step + 10):
        retry.add(CLIENT, call_id, "x", now_ms=0)
    for left in (10 + 1, 2):
        retry.add(CLIENT, 5000 + left, "x", now_ms=5000)
        assert len(retry) == left


def test_a_quiet_time_forgets_all_in_steps() -> None:
    retry = cache(entries_max=10_000)
    for call_id in range(2 * ORDINARY.expired_calls_step + 1):
        retry.add(CLIENT, call_id, "x", now_ms=0)
    assert retry.expire(999)
    assert len(retry) == 2 * ORDINARY.expired_calls_step + 1
    assert [retry.expire(1000) for _ in range(3)] == [False, False, True]
    assert len(retry) == 0


def test_a_removed_call_and_the_earlier_ones_of_its_client_may_have_been_executed() -> None:
    retry = cache(entries_max=2)
    for call_id in (5, 3, 8, 9):
        retry.add(CLIENT, call_id, "x", now_ms=0)
    forgotten = [
        number for number in (0, 3, 4, 5, 6, 10) if retry.may_have_forgotten(CLIENT, number)
    ]
    assert forgotten == [0, 3, 4, 5]
    assert not retry.may_have_forgotten(CLIENT[::-1], 3)
    assert retry.may_have_forgotten(b"part" + CLIENT[4:], 3), "a router's call for this client"
    assert retry.find(CLIENT, 9, 1000) is None
    assert retry.may_have_forgotten(CLIENT, 9), "it has expired, but is not removed yet"


def test_call_ids_wrap_around() -> None:
    retry, last = cache(entries_max=1), (1 << 31) - 1
    for call_id in (last, 1):
        retry.add(CLIENT, call_id, "x", now_ms=0)
    assert not retry.may_have_forgotten(CLIENT, 0)
    retry.add(CLIENT, 2, "x", now_ms=0)
    assert all(retry.may_have_forgotten(CLIENT, number) for number in (last, 0, 1))


def test_only_the_most_recent_clients_are_known_by_their_removed_calls() -> None:
    retry, count = cache(entries_max=1), 2 * CLIENTS_MAX + 2
    for number in range(count):
        retry.add(number.to_bytes(16), 1, "x", now_ms=0)
    assert not retry.may_have_forgotten(bytes(16), 1)
    assert retry.may_have_forgotten((count - 1 - CLIENTS_MAX).to_bytes(16), 1)
