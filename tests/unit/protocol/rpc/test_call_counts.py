"""Counts of calls by user and method."""

from __future__ import annotations

from hdfsd.protocol.rpc.call_counts import KEPT_MS, OTHERS, STEP_COUNTS, USERS_MAX, CallCounts
from tests.support.steps import counted, finished

SECOND_MS = 1_000


def called(counts: CallCounts, user: str, method: str, calls: int, nanos: int = 0) -> None:
    made = counts.of_user(user)[method]
    made.calls += calls
    made.nanos += nanos


def test_sums_of_all_users() -> None:
    counts = CallCounts()
    called(counts, "alice", "mkdirs", 2, 30)
    called(counts, "bob", "mkdirs", 1, 10)
    called(counts, "bob", "delete", 1)
    found = counts.methods()
    assert (found["mkdirs"].calls, found["mkdirs"].nanos, found["delete"].calls) == (3, 40, 1)


def test_recent_calls() -> None:
    counts = CallCounts()
    called(counts, "alice", "mkdirs", 2)
    counts.tick(10 * SECOND_MS)
    called(counts, "alice", "mkdirs", 3)
    counts.tick(20 * SECOND_MS)
    counts.tick(30 * SECOND_MS)
    assert finished(counts.recent(30 * SECOND_MS, 15 * SECOND_MS)) == {("alice", "mkdirs"): 3}
    assert finished(counts.recent(30 * SECOND_MS, 60 * SECOND_MS)) == {("alice", "mkdirs"): 5}
    counts.tick(10 * SECOND_MS + KEPT_MS)
    assert finished(counts.recent(10 * SECOND_MS + KEPT_MS, KEPT_MS)) == {("alice", "mkdirs"): 3}


def test_calls_of_many_users_are_added_up_in_steps() -> None:
    counts = CallCounts()
    for now_ms in range(2 * STEP_COUNTS // USERS_MAX):
        for number in range(USERS_MAX):
            called(counts, f"user{number}", "mkdirs", 1)
        counts.tick(now_ms)
    found, pauses = counted(counts.recent(now_ms, SECOND_MS))
    assert (found["user7", "mkdirs"], pauses) == (2 * STEP_COUNTS // USERS_MAX, 2)


def test_memory_is_bounded() -> None:
    counts = CallCounts()
    for number in range(USERS_MAX + 10):
        called(counts, f"user{number}", "mkdirs", 1)
    counts.tick(0)
    found = finished(counts.recent(0, SECOND_MS))
    assert len(found) == USERS_MAX + 1
    assert found[OTHERS, "mkdirs"] == 10


def test_calls_without_a_connection() -> None:
    counts = CallCounts()
    counts.add("alice", "getListing", 5, failed=False)
    counts.add("alice", "getListing", 7, failed=True)
    found = counts.methods()["getListing"]
    assert (found.calls, found.failures, found.nanos) == (2, 1, 12)


def test_a_new_user_replaces_an_idle_one_but_not_a_connected_one() -> None:
    counts = CallCounts()
    connected = counts.of_user("connected")
    connected.connections += 1
    for number in range(2 * USERS_MAX):
        called(counts, f"user{number}", "mkdirs", 1)
    counts.tick(0)
    called(counts, "new", "mkdirs", 300)
    connected["mkdirs"].calls += 7
    counts.tick(2 * SECOND_MS)
    found = finished(counts.recent(2 * SECOND_MS, SECOND_MS))
    assert found == {("new", "mkdirs"): 300, ("connected", "mkdirs"): 7}
    assert counts.methods()["mkdirs"].calls == 2 * USERS_MAX + 307
