"""Adapter. Keeps errors of standard output from ending a command, as in Java's programs.

Scripts rely on this: `hdfs dfs -rm a b | head -1` deletes both files, and for `set -o pipefail`,
`hdfs dfs -ls / | head -1` has not failed. Only commands that print the contents of files check for
errors (java.io.PrintStream, io.IOUtils.copyBytes).
"""

from __future__ import annotations

import io
import os
import select
import stat
import sys


class _LenientOutput(io.RawIOBase):
    """A stream that writes to a descriptor, and drops all data after the first error."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self.error: OSError | None = None

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return self._descriptor

    def isatty(self) -> bool:
        return os.isatty(self._descriptor)

    def write(self, data: bytes) -> int:  # type: ignore[override]
        while self.error is None:
            try:
                return os.write(self._descriptor, data)
            except BlockingIOError:
                # Another process has made the terminal or pipe non-blocking.
                select.select((), (self._descriptor,), ())
            except OSError as error:
                self.error = error
        return len(data)


def ignore_output_errors() -> None:
    """Makes standard output record its errors for `output_error` instead of raising them."""
    old = sys.stdout
    if old is not sys.__stdout__ or not isinstance(old, io.TextIOWrapper):
        return
    old.flush()
    sys.stdout = io.TextIOWrapper(
        io.BufferedWriter(_LenientOutput(old.fileno())),
        encoding=old.encoding,
        errors=old.errors,
        line_buffering=old.line_buffering,
        write_through=old.write_through,
    )


def output_error() -> OSError | None:
    """Returns the error that stopped standard output, or None."""
    raw = getattr(getattr(sys.stdout, "buffer", None), "raw", None)
    return raw.error if isinstance(raw, _LenientOutput) else None


def writes_to_file() -> bool:
    """Returns whether standard output is a regular file, whose text can't reach the terminal."""
    try:
        return stat.S_ISREG(os.fstat(sys.stdout.fileno()).st_mode)
    except AttributeError, OSError:
        return False
