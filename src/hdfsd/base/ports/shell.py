"""Data. Runs commands that the operator has configured: fencing scripts, rack scripts."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Protocol

OUTPUT_BYTES_MAX = 1 << 16


@dataclass(frozen=True, slots=True)
class ShellResult:
    exit_code: int
    """The exit code, or -1 if the command was killed at its deadline."""
    output: str
    """The first OUTPUT_BYTES_MAX bytes of stdout and stderr together."""


class Shell(Protocol):
    async def run(
        self, command: str, *, environment: Mapping[str, str], deadline_ms: int
    ) -> ShellResult:
        """Runs `bash -c command`, with `environment` added; kills its process group at the
        deadline."""
        ...
