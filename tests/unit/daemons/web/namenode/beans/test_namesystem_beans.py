"""TopUserOpCounts, as Hadoop writes it."""

from __future__ import annotations

import json

from hdfsd.daemons.web.namenode.beans.namesystem_beans import USERS_MAX, top_users
from hdfsd.protocol.rpc.call_counts import CallCounts
from tests.support.steps import finished

MINUTE_MS = 60_000


def test_windows() -> None:
    counts = CallCounts()
    counts.of_user("alice")["getFileInfo"].calls = 3
    counts.of_user("alice")["sendHeartbeat"].calls = 9
    counts.tick(MINUTE_MS)
    counts.of_user("bob")["getListing"].calls = 1
    counts.tick(3 * MINUTE_MS)
    found = json.loads(finished(top_users([counts], 3 * MINUTE_MS, 1_797_817_177_000)))
    assert found["timestamp"] == "2026-12-21T01:39:37+0000"
    last, recent, _ = found["windows"]
    bob = [{"user": "bob", "count": 1}]
    assert last == {
        "windowLenMs": MINUTE_MS,
        "ops": [
            {"opType": "*", "totalCount": 1, "topUsers": bob},
            {"opType": "listStatus", "totalCount": 1, "topUsers": bob},
        ],
    }
    assert recent["ops"][0]["totalCount"] == 4
    assert [op["opType"] for op in recent["ops"]] == ["*", "getfileinfo", "listStatus"]


def test_only_the_first_users_are_listed() -> None:
    counts = CallCounts()
    for number in range(USERS_MAX + 5):
        counts.of_user(f"user{number}")["mkdirs"].calls = number + 1
    counts.tick(0)
    found = json.loads(finished(top_users([counts], 0, 0)))
    users = found["windows"][0]["ops"][0]["topUsers"]
    assert (len(users), users[0]["user"]) == (USERS_MAX, f"user{USERS_MAX + 4}")
