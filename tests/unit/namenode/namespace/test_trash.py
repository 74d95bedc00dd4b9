"""trash: names of checkpoints, and which of them have expired."""

from __future__ import annotations

import time
from collections.abc import Iterator
from datetime import datetime

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.namenode.namespace.trash import (
    CURRENT,
    checkpoint_ms,
    new_checkpoint,
    next_round_ms,
    old_checkpoints,
    other_names,
)

MINUTE_MS = 60_000


def ms(*moment: int) -> int:
    return int(datetime(*moment).timestamp() * 1000)


NOW = ms(2026, 3, 4, 5, 6, 7)


def test_rounds_are_at_whole_intervals() -> None:
    assert next_round_ms(7 * MINUTE_MS, 5 * MINUTE_MS) == 10 * MINUTE_MS
    assert next_round_ms(10 * MINUTE_MS, 5 * MINUTE_MS) == 15 * MINUTE_MS


@pytest.mark.parametrize(
    ("name", "moment"),
    [
        ("260304050607", NOW),
        ("260304050607-12", NOW),
        ("2603040506", ms(2026, 3, 4, 5, 6)),
        ("Current", None),
        ("261304050607", None),
        ("26030405060", None),
        ("2603040506071", None),
        ("x260304050607", None),
        ("", None),
        ("٢٦٠٣٠٤٠٥٠٦٠٧", None),
    ],
)
def test_when_a_checkpoint_was_made(name: str, moment: int | None) -> None:
    assert checkpoint_ms(name) == moment


def test_old_checkpoints() -> None:
    names = ["notes", "260304050600", CURRENT, "2603040505", "260304050607", "260304050600-1"]
    assert old_checkpoints(names, NOW, 7_000) == ["2603040505"]
    assert old_checkpoints(names, NOW, 6_999) == ["2603040505", "260304050600", "260304050600-1"]
    assert old_checkpoints(names, NOW, -1) == sorted(set(names) - {"notes", CURRENT})
    assert other_names(names) == ["notes"]


def test_names_of_new_checkpoints() -> None:
    assert new_checkpoint(["260304050607"], NOW) is None
    assert new_checkpoint([CURRENT], NOW + 999) == "260304050607"
    assert new_checkpoint([CURRENT, "260304050607"], NOW) == "260304050607-1"
    taken = ["260304050607", *(f"260304050607-{number}" for number in range(1, 1001))]
    assert new_checkpoint([CURRENT, *taken[:-1]], NOW) == "260304050607-1000"
    with pytest.raises(IOFault, match="Failed to checkpoint trash: 260304050607-1000"):
        new_checkpoint([CURRENT, *taken], NOW)


@pytest.fixture
def central_europe() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("central_europe")
@pytest.mark.parametrize("day", ["2026-03-29", "2026-10-25"])
def test_no_checkpoint_expires_early_when_the_clocks_change(day: str) -> None:
    midnight_ms = int(datetime.fromisoformat(f"{day}T00:00Z").timestamp()) * 1000
    hour_ms = 60 * MINUTE_MS
    for made_ms in range(midnight_ms - hour_ms, midnight_ms + 3 * hour_ms, 10 * MINUTE_MS):
        names = [new_checkpoint([CURRENT], made_ms) or ""]
        assert old_checkpoints(names, made_ms + hour_ms, hour_ms) == []
        assert old_checkpoints(names, made_ms + 2 * hour_ms + 1, hour_ms) == names
