from __future__ import annotations

import pytest

from hdfsd.base.refusals import Refusals

MINUTE_MS = 60_000


@pytest.mark.parametrize(
    ("valid_minutes", "minutes"), [(0, [0, 1, 5, 21, 81, 141]), (120, [0, 115, 120, 136])]
)
def test_the_same_credential_is_repeated_rarely(valid_minutes: int, minutes: list[int]) -> None:
    refusals, tried = Refusals(), []
    for minute in range(180):
        if not refusals.objection("key", minute * MINUTE_MS):
            tried.append(minute)
            valid_ms = max(valid_minutes - minute, 0) * MINUTE_MS
            refusals.refuse("key", "wrong", minute * MINUTE_MS, valid_ms)
    assert tried == minutes


def test_another_credential_is_tried_at_once_and_a_success_clears_the_count() -> None:
    refusals = Refusals()
    for _ in range(3):
        refusals.refuse("old", "wrong", 0)
    assert refusals.objection("old", 1).startswith("wrong; ")
    assert not refusals.objection("new", 1)
    refusals.accept("old")
    refusals.refuse("old", "wrong", 0)
    assert not refusals.objection("old", MINUTE_MS)
