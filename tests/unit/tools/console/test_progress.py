"""The line about a long command."""

from __future__ import annotations

import sys
from collections.abc import Iterator

import pytest

from hdfsd.tools.console.progress import Progress, progress_text

ERASE = "\x1b[2K"


def test_a_terminal_shows_long_copies(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    times = iter([0.0, 1.0, 2.0, 2.1, 2.2, 4.0, 4.1])
    progress = Progress(lambda: next(times))
    assert list(progress.counted(iter([bytes(1024)]))) == [bytes(1024)]
    progress.add(1, 0)
    assert capsys.readouterr().err.endswith("1 files, 1 K, 512/s")
    assert list(progress.counted(iter([b"", b""]))) == [b"", b""]
    progress.add(1, 0)
    assert capsys.readouterr().err.endswith(f"{ERASE}2 files, 1 K, 256/s")
    progress.clear()
    assert capsys.readouterr().err.endswith(ERASE)
    progress.clear()
    assert capsys.readouterr().err == ""


def test_a_pipe_gets_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    def clock() -> Iterator[float]:
        now = 0.0
        while True:
            yield (now := now + 100)

    progress = Progress(clock().__next__)
    list(progress.counted(iter([b"x"])))
    progress.clear()
    assert capsys.readouterr().err == ""


def test_the_text() -> None:
    assert progress_text(1204, 7 << 29, 30) == "1,204 files, 3.5 G, 119.5 M/s"
    assert progress_text(0, 0, 0) == "0 files"
