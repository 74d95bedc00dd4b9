"""The queue of the audit log, with disks that hang or are full."""

from __future__ import annotations

import asyncio
import errno
import re
import threading
from collections.abc import Sequence
from contextlib import closing

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.io.process import audit_writer
from hdfsd.io.process.audit_writer import LINE_BYTES, AuditWriter
from tests.support.waiting import PATIENCE_S, wait_for

ASYNC = "dfs.namenode.audit.log.async"
LINES = [b"%0*d\n" % (LINE_BYTES - 1, number) for number in range(100)]


def settings(keys: dict[str, str]) -> AuditSettings:
    given = {f"{ASYNC}.buffer.size": "10", **keys}
    return AuditSettings.from_configuration(Configuration.parse([], given))


def lost(caplog: pytest.LogCaptureFixture, cause: str) -> list[int]:
    return list(map(int, re.findall(rf"has lost (\d+) line\(s\), because {cause}", caplog.text)))


class HangingDisk:
    def __init__(self) -> None:
        self.written = b""
        self.works = threading.Event()

    def append(self, chunks: Sequence[bytes]) -> None:
        self.works.wait(PATIENCE_S)
        self.written += b"".join(chunks)


def test_lines_are_written_without_further_calls() -> None:
    written: list[bytes] = []
    with closing(AuditWriter(written.extend, settings({}))) as writer:
        assert re.fullmatch(
            r"[-\d]{10} [:\d]{8},\d{3} INFO FSNamesystem.audit: ", writer.line_start()
        )
        for count in (1, 2):
            writer.write(b"a\n")
            wait_for("the line", lambda count=count: len(written) == count)


def test_without_the_thread_a_line_is_written_at_once() -> None:
    written: list[bytes] = []
    with closing(AuditWriter(written.extend, settings({ASYNC: "false"}))) as writer:
        writer.write(b"a\n")
        assert written == [b"a\n"]


def test_calls_wait_for_a_slow_disk_and_no_line_is_lost(caplog: pytest.LogCaptureFixture) -> None:
    disk = HangingDisk()

    async def story() -> None:
        with closing(AuditWriter(disk.append, settings({}))) as writer:
            held = []
            for line in LINES:
                writer.write(line)
                held.append(writer.holds_calls)
            assert held.index(True) == 10
            disk.works.set()
            await writer.wait_for_room()
            assert not writer.holds_calls

    asyncio.run(story())
    assert disk.written == b"".join(LINES)
    assert caplog.messages == ["calls wait for the audit log, because its disk is too slow"]


@pytest.mark.parametrize(("blocking", "kept"), [("false", 10), ("true", 30)])
def test_memory_is_bounded_and_dropped_lines_are_counted(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, blocking: str, kept: int
) -> None:
    monkeypatch.setattr(audit_writer, "RESERVE_BYTES", 20 * LINE_BYTES)
    disk = HangingDisk()

    async def story() -> None:
        with closing(AuditWriter(disk.append, settings({f"{ASYNC}.blocking": blocking}))) as writer:
            for line in LINES:
                writer.write(line)
            assert writer.holds_calls == (blocking == "true")
            disk.works.set()

    asyncio.run(story())
    assert disk.written == b"".join(LINES[:kept])
    assert lost(caplog, "its disk is too slow") == [1, len(LINES) - kept - 1]


@pytest.mark.parametrize("in_background", ["false", "true"])
def test_a_full_disk_loses_lines_and_holds_no_call(
    caplog: pytest.LogCaptureFixture, in_background: str
) -> None:
    def append(chunks: Sequence[bytes]) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with closing(AuditWriter(append, settings({ASYNC: in_background}))) as writer:
        for line in LINES[:9]:
            writer.write(line)
        assert not writer.holds_calls
    counts = lost(caplog, "it can't be written: No space left on device")
    assert (sum(counts), len(counts) <= 2) == (9, True)


def test_a_disk_that_hangs_holds_no_calls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audit_writer, "HANG_S", 0.01)

    async def run() -> None:
        disk = HangingDisk()
        with closing(AuditWriter(disk.append, settings({}))) as writer:
            for line in LINES:
                writer.write(line)
                await writer.wait_for_room()
            assert not disk.written
            disk.works.set()

    asyncio.run(run())
