"""Data. The interface of the destination of a NameNode's audit log."""

from __future__ import annotations

from typing import Protocol


class AuditOutput(Protocol):
    holds_calls: bool
    """Whether calls must wait, because too many lines are not written yet."""

    def line_start(self) -> str:
        """Returns the time, level and logger with which a line begins now."""
        ...

    def write(self, lines: bytes) -> None:
        """Takes complete lines. It never raises: lines that are lost are counted and reported."""
        ...

    async def wait_for_room(self) -> None:
        """Returns when `holds_calls` is false."""
        ...
