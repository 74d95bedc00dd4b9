"""Driver. An audit log in memory (ports.audit_output)."""

from __future__ import annotations

import asyncio


class RecordedAudit:
    def __init__(self) -> None:
        self.text = ""
        self.holds_calls = False
        self._room = asyncio.Event()

    def line_start(self) -> str:
        return ""

    def write(self, lines: bytes) -> None:
        self.text += lines.decode()

    async def wait_for_room(self) -> None:
        if self.holds_calls:
            await self._room.wait()

    def make_room(self) -> None:
        self.holds_calls = False
        self._room.set()

    def take(self) -> list[dict[str, str]]:
        """Returns the fields of the lines since the last call."""
        lines, self.text = self.text.splitlines(), ""
        return [dict(field.split("=", 1) for field in line.split("\t")) for line in lines]
