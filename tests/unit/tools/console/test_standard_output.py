"""Commands whose output can't be written: a pipe that nobody reads, and a full disk."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

HDFSD = (sys.executable, "-m", "hdfsd.cli.main")


def run(output: int, *words: str) -> tuple[int, str]:
    """Exit code and standard error of a command with this standard output."""
    done = subprocess.run(
        [*HDFSD, *words], stdout=output, stderr=subprocess.PIPE, text=True, check=False
    )
    return done.returncode, done.stderr


@pytest.fixture
def directory(tmp_path: Path) -> str:
    for name in ("a", "b"):
        (tmp_path / name).write_bytes(b"x")
    return f"file://{tmp_path}"


def test_a_closed_pipe(directory: str, tmp_path: Path) -> None:
    reading, writing = os.pipe()
    os.close(reading)
    try:
        assert run(writing, "dfs", "-ls", directory) == (0, "")
        unwritten = "cat: Unable to write to output stream.\n"
        assert run(writing, "dfs", "-cat", f"{directory}/a") == (1, unwritten)
        assert run(writing, "dfs", "-rm", f"{directory}/a", f"{directory}/b") == (0, "")
        assert not list(tmp_path.iterdir())
        assert run(writing, "oev", "-h") == (141, "")
    finally:
        os.close(writing)


def test_a_full_disk(directory: str) -> None:
    with open("/dev/full", "wb") as full:
        code, error = run(full.fileno(), "dfs", "-ls", directory)
        assert (code, error) == (0, "hdfsd dfs: standard output: No space left on device\n")
        code, error = run(full.fileno(), "oev", "-h")
        assert (code, error) == (1, "hdfsd oev: standard output: No space left on device\n")
