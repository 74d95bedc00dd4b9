"""Adapter. Connects a NameNode's overview page to the doctor and to the task that takes samples.

The doctor runs in a child process, which exists only while somebody looks at the page. Inside the
NameNode, parsing the metrics of thousands of DataNodes would delay calls, and testing the lock of a
name directory would release it, because a process loses a lock when it closes the file.
"""

from __future__ import annotations

import asyncio
import io
import json
import logging
import os
import pickle
import socket
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ports.clock import Clock
from hdfsd.daemons.web.common.daemon_pages import HISTORY, VERDICT
from hdfsd.daemons.web.namenode.overview_pages import HistoryPage, VerdictPage
from hdfsd.daemons.web.namenode.usage_reports import UsageReports
from hdfsd.daemons.web.namenode.verdict import failed_report
from hdfsd.daemons.web.server.router import Route
from hdfsd.io.child_module import end_child, start_child
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.policy import Counted

log = logging.getLogger(__name__)

DOCTOR_MODULE = "hdfsd.tools.doctor.commands.doctor_child"
CHECK_S_MAX = 120.0
IDLE_S = 60.0
REPORT_BYTES_MAX = 1 << 24


class DoctorProcess:
    """The child process that applies the doctor's rules. It makes one check at a time."""

    def __init__(self, conf: Configuration) -> None:
        self._conf = conf
        self.pid = 0
        """The process id of the child; 0 while there is none."""
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._idle: asyncio.TimerHandle | None = None

    async def check(self) -> Mapping[str, Any]:
        """Returns what `hdfsd doctor --json` would print, or a report that says why it can't."""
        if self._idle is not None:
            self._idle.cancel()
        try:
            async with asyncio.timeout(CHECK_S_MAX):
                report = await self._ask()
        except (OSError, EOFError, ValueError) as error:
            self.close()
            why = str(error) or f"it did not finish within {CHECK_S_MAX:g} s"
            log.warning("the check for the overview page failed: %s", why)
            return failed_report(f"the check failed: {why}")
        except BaseException:
            self.close()  # A late report must not be taken for that of the next check.
            raise
        self._idle = asyncio.get_running_loop().call_later(IDLE_S, self.close)
        return (
            failed_report(f"the check failed: {report['error']}") if "error" in report else report
        )

    def close(self) -> None:
        """Ends the child. The next check starts another one."""
        if self._idle is not None:
            self._idle.cancel()
        if self._streams is not None:
            self._streams[1].close()
        if self.pid:
            end_child(self.pid)
        self.pid, self._streams, self._idle = 0, None, None

    async def _ask(self) -> Mapping[str, Any]:
        reader, writer = self._streams or await self._start()
        writer.write(b"\n")
        line = await reader.readline()
        if not line:
            raise EOFError("its process has ended")
        report: Mapping[str, Any] = json.loads(line)
        return report

    async def _start(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        ours, theirs = socket.socketpair()
        with theirs:
            self._streams = await asyncio.open_connection(sock=ours, limit=REPORT_BYTES_MAX)
            self.pid = start_child(DOCTOR_MODULE, theirs, 0)
        self._streams[1].write(_pickled(self._conf))
        return self._streams


def _pickled(conf: Configuration) -> bytes:
    """Pickles a configuration. It refers to `os.environ`, which can only be pickled as a copy."""
    data = io.BytesIO()
    pickler = pickle.Pickler(data)
    pickler.dispatch_table = {type(os.environ): lambda variables: (dict, (dict(variables),))}
    pickler.dump(conf)
    return data.getvalue()


class Overview:
    """The sources of a NameNode's overview page."""

    def __init__(self, conf: Configuration, clock: Clock) -> None:
        self._clock = clock
        self._doctor = DoctorProcess(conf)
        self._verdict = VerdictPage(self._doctor.check, conf, clock)
        self._history: HistoryPage | None = None
        self.usage: UsageReports | None = None
        """The reports of the tab "Usage", whose process ends with the NameNode too."""

    def routes(self, state: NameNodeState, servers: Sequence[Counted]) -> dict[str, Route]:
        self._history = HistoryPage(state, servers, self._clock)
        return {VERDICT: Route(self._verdict.handle), HISTORY: Route(self._history.handle)}

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Takes samples while the NameNode runs, and then ends the doctor's process."""
        assert self._history is not None, "the NameNode has not started"
        sampling = asyncio.create_task(self._history.run())
        try:
            yield
        finally:
            sampling.cancel()
            self._doctor.close()
            if self.usage is not None:
                await self.usage.close()
