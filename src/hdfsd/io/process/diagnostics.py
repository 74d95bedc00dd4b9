"""Adapter. The logs, stacks and recent errors of this process (ports.diagnostics)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.ports.diagnostics import LoggedError
from hdfsd.io.process.log_directory import RealLogDirectory
from hdfsd.io.process.recent_errors import RECENT_ERRORS
from hdfsd.io.process.stacks import dump_stacks


class RealDiagnostics:
    def __init__(self) -> None:
        self.logs = RealLogDirectory()

    async def stacks(self) -> str:
        return await dump_stacks()

    def errors(self) -> Sequence[LoggedError]:
        return RECENT_ERRORS.newest()
