"""Data. The results of the balancer and the mover, with the values of Hadoop's ExitStatus."""

from __future__ import annotations

from enum import Enum


class ExitStatus(Enum):
    SUCCESS = 0
    IN_PROGRESS = 1
    ALREADY_RUNNING = -1
    NO_MOVE_BLOCK = -2
    NO_MOVE_PROGRESS = -3
    IO_EXCEPTION = -4
    ILLEGAL_ARGUMENTS = -5
    INTERRUPTED = -6
    UNFINALIZED_UPGRADE = -7

    @property
    def code(self) -> int:
        """Returns the exit code that a shell sees."""
        return self.value % 256
