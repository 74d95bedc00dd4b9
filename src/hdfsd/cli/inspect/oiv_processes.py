"""Adapter. `hdfsd oiv -p Delimited -m N`: several processes format parts of an image.

Each child has the parent's tables without copying them, and writes its lines into a temporary file.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Generator, Iterator
from typing import BinaryIO

from hdfsd.base.errors import HdfsdError
from hdfsd.namenode.image.viewer.delimited import DelimitedText

PIECE_CHARACTERS = 1 << 16
PROCESSES_MAX = 64


def in_processes(text: DelimitedText, count: int) -> Generator[str, None, int]:
    """Yields all lines in order, and returns how many inodes had no path. Raises HdfsdError with
    the message of a child that has failed."""
    count = min(count, PROCESSES_MAX)
    files = [tempfile.TemporaryFile(prefix="hdfsd-oiv-") for _ in range(count)]  # noqa: SIM115
    reports = [_start(text, part, count, file) for part, file in enumerate(files)]
    try:
        ignored = sum([_result(*report) for report in reports])
        for file in files:
            yield from _content(file)
    finally:
        for file in files:
            file.close()
    return ignored


def _start(text: DelimitedText, part: int, parts: int, file: BinaryIO) -> tuple[int, int]:
    """Forks a child for one part. Returns its pid and the pipe from which its report is read."""
    reader, writer = os.pipe()
    process = os.fork()
    if process:
        os.close(writer)
        return process, reader
    try:
        os.close(reader)
        for lines in text.lines(part, parts):
            file.write(lines.encode())
        file.flush()
        report = str(text.ignored)
    except (HdfsdError, OSError) as error:
        report = f"!{error}"
    except BaseException as error:  # noqa: BLE001 - reported by the parent
        report = f"!{type(error).__name__}: {error}"
    os.write(writer, report.encode())
    os._exit(0)


def _result(process: int, reader: int) -> int:
    with os.fdopen(reader, "rb") as pipe:
        report = pipe.read().decode(errors="replace")
    os.waitpid(process, 0)
    if not report.isdecimal():
        raise HdfsdError(report[1:] or f"process {process} was killed")
    return int(report)


def _content(file: BinaryIO) -> Iterator[str]:
    file.seek(0)
    with open(os.dup(file.fileno()), encoding="utf-8", newline="") as text:
        while piece := text.read(PIECE_CHARACTERS):
            yield piece
