"""The snapshots that `--at` admits."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta, timezone

import pytest

from hdfsd.base.errors import HdfsdError
from hdfsd.tools.snapshots.choice import Snapshot, admitted, newest_first


def time_ms(text: str) -> int:
    return round(datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp() * 1000)


NOW_MS = time_ms("2026-03-09T12:00")
SNAPSHOTS = newest_first(
    [
        Snapshot(2, "b", time_ms("2026-03-02T10:00:00.345")),
        Snapshot(1, "z", time_ms("2026-03-01T23:59:59.999")),
        Snapshot(3, "5h", time_ms("2026-03-09T11:00")),
    ]
)


@pytest.mark.parametrize(
    ("at", "names"),
    [
        (None, "5h b z"),
        ("b", "b"),
        ("5h", "5h"),
        ("60m", "5h b z"),
        ("3601s", "b z"),
        ("1w", "b z"),
        ("8d", ""),
        ("2026-03-01", "z"),
        ("2026-02-28", ""),
        ("2026-03-02 10:00", "z"),
        ("2026-03-02T10:00:00.344", "z"),
        ("2026-03-02T10:00:00.345Z", "b z"),
        ("2026-03-02T10:30+01:00", "z"),
    ],
)
def test_a_name_a_time_or_an_age(at: str | None, names: str) -> None:
    assert [one.name for one in admitted(SNAPSHOTS, at, NOW_MS, UTC)] == names.split()


def test_a_time_without_an_offset_is_local() -> None:
    assert not list(admitted(SNAPSHOTS, "2026-03-01", NOW_MS, timezone(timedelta(hours=1))))


@pytest.mark.parametrize("at", ["", "c", "2", "-2h", "2026-13-01", "9" * 5000 + "h"])
def test_anything_else_is_refused(at: str) -> None:
    with pytest.raises(HdfsdError, match="no snapshot has the name"):
        list(admitted(SNAPSHOTS, at, NOW_MS, UTC))


def test_a_renamed_snapshot_keeps_its_place_but_not_its_time() -> None:
    hours = {"first": 9, "renamed": 1, "third": 5, "last": 3}
    listed = newest_first(
        Snapshot(number, name, NOW_MS - age * 3_600_000)
        for number, (name, age) in enumerate(hours.items())
    )
    for at, names in {
        None: "last third renamed first",
        "4h": "third renamed first",
        "10h": "",
    }.items():
        assert [one.name for one in admitted(listed, at, NOW_MS)] == names.split()
    with pytest.raises(HdfsdError, match="renamed has lost its time"):
        list(admitted(listed, "7h", NOW_MS))
