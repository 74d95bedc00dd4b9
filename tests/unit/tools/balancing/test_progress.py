"""The texts of plans and progress."""

from __future__ import annotations

from hdfsd.tools.balancing.progress import mover_took_text, plan_lines, progress_line, took_text
from hdfsd.tools.balancing.usage_plan import Goal, forecast
from tests.support.fakes.uneven_nodes import group


def test_the_time_left_follows_from_the_speed_so_far() -> None:
    assert progress_line(0, 2048, 10) == "Moved 0 B of 2 KB; the time left is not known yet"
    line = progress_line(60 << 20, 180 << 20, 60_000)
    assert line == "Moved 60 MB of 240 MB (25%) at 1 MB/s; about 3 min left"


def test_a_plan_lists_its_transfers_and_their_time() -> None:
    assert list(plan_lines(forecast([group("a", 800), group("b")], Goal(), 1000), 10)) == [
        "       400 B from a:1:DISK (80.0% to 40.0%) to b:1:DISK (0.0% to 40.0%)",
        "Would move 400 B in about 40 s, at 10 B/s for each DataNode. Nothing was moved.",
    ]


def test_times_are_written_as_hadoop_writes_them() -> None:
    assert [took_text(ms) for ms in (5, 1500, 90_000)] == [
        "5.0 milliseconds",
        "1.5 seconds",
        "1.5 minutes",
    ]
    assert [mover_took_text(ms) for ms in (900, 3_723_000)] == ["0sec", "1hrs, 2mins, 3sec"]
