"""Adapter. A Java client that writes small files until it is stopped, or until it sees an error."""

from __future__ import annotations

from pathlib import Path

from tests.interop.hadoop import Hadoop
from tests.support.waiting import PATIENCE_S


class JavaWriter:
    """Runs a program of java/ that logs the number of each file, and `all` at its end."""

    def __init__(
        self, hadoop: Hadoop, conf: Path, program: str = "FailoverWriter", *arguments: str
    ) -> None:
        self.process = hadoop.start("writer", conf, program, *arguments, stdin=True)

    @property
    def written(self) -> int:
        """The number of files."""
        return sum(line.isdigit() for line in self.process.output().splitlines())

    def wait_for_files(self, count: int, seconds: float = PATIENCE_S) -> None:
        """Waits for `count` more files. Raises AssertionError if the client ended or is stuck."""
        wanted = self.written + count
        self.process.wait_for(f"{wanted} files", lambda: self.written >= wanted, seconds)

    def check(self) -> None:
        """Stops the writer, which must then read back every file."""
        self.process.stdin.write(b"\n")
        assert self.process.wait(480) == 0, self.process.end_of_log()
        assert "\nall " in self.process.output()
