"""The parts of `make test-soak` are short, and together they leave nothing out."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.soak import parts


def test_each_file_is_in_one_part_even_without_a_recorded_time(
    capsys: pytest.CaptureFixture[str],
) -> None:
    files = [*parts.recorded_times(), "tests/test_new.py"]
    parts.main(files)
    numbers = capsys.readouterr().out.split()
    for number in numbers:
        parts.main(["--part", number, *files])
    assert sorted(capsys.readouterr().out.split()) == sorted(files)
    for wrong in 0, len(numbers) + 1:
        with pytest.raises(SystemExit, match="2"):
            parts.main(["--part", str(wrong), *files])


def test_the_recorded_times_fit_into_parts_of_30_minutes() -> None:
    times = parts.recorded_times()
    for part in parts.divide(times, times):
        ends = [0.0] * parts.WORKERS
        for file in part:
            ends[ends.index(min(ends))] += times[file]
        assert max(ends) <= 30 * 60


def test_a_report_renews_only_its_own_files(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(parts, "TIMES", tmp_path / "times")
    parts.TIMES.write_text("tests/gone.py\t1\ntests/soak/parts.py\t2\ntests/soak/run.py\t3\n")
    case = '<testcase classname="tests.soak.run" time="4.2"/>'
    (tmp_path / "report").write_text(f"<testsuite>{case * 2}</testsuite>")
    parts.record([f"{tmp_path}/report"])
    assert parts.recorded_times() == {"tests/soak/parts.py": 2, "tests/soak/run.py": 9}
