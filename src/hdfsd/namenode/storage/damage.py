"""Core. The record of the damaged files in a NameNode's directories (R7)."""

from __future__ import annotations

from dataclasses import dataclass, field

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import DAMAGE_ERRORS


def is_damage(error: Exception) -> bool:
    """Returns whether the file itself is at fault, and not its permissions or the machine."""
    if isinstance(error, OSError):
        return error.errno in DAMAGE_ERRORS
    return isinstance(error, CorruptData)


@dataclass(slots=True)
class Damage:
    remaining: dict[str, str] = field(default_factory=dict)
    """The paths of the files that are still damaged, each with its error."""
    found: int = 0
    repaired: int = 0
    scans: int = 0
    """The number of completed scans."""

    def add(self, path: str, cause: object) -> None:
        self.found += path not in self.remaining
        self.remaining[path] = str(cause)

    def resolve(self, path: str) -> None:
        """Records that a file has been replaced, or is no longer needed."""
        self.repaired += self.remaining.pop(path, None) is not None
