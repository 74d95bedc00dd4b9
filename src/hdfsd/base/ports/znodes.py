"""Data. Znodes that several processes change, each change depending on what was there before.

Implemented by io.zookeeper.znodes. Methods raise ConnectFailed or OutcomeUnknown when ZooKeeper
can't be reached, and StorageError when it refuses.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True)
class Znode:
    data: bytes
    version: int
    """How often the data was replaced."""


@dataclass(frozen=True, slots=True)
class Create:
    """A step that creates a znode. It fails if the znode exists or its parent does not."""

    path: str
    data: bytes


@dataclass(frozen=True, slots=True)
class Replace:
    """A step that replaces the data of a znode. It fails unless the znode has this version."""

    path: str
    data: bytes
    version: int


@dataclass(frozen=True, slots=True)
class Delete:
    """A step that deletes a znode. It fails if the znode does not exist or has children."""

    path: str


Step = Create | Replace | Delete


class Znodes(Protocol):
    """A ZooKeeper client whose reads return everything that any process wrote before they began."""

    async def get(self, path: str) -> Znode | None: ...

    async def children(self, path: str) -> Sequence[str]:
        """Returns the names of the znodes below `path`, or an empty list if it does not exist."""
        ...

    async def ensure(self, path: str) -> None:
        """Creates the znode, and those above it, if they do not exist."""
        ...

    async def number(self, prefix: str) -> int:
        """Returns a number that no other call with this prefix gets."""
        ...

    async def commit(self, steps: Sequence[Step]) -> bool:
        """Carries out all steps or none, and returns False if one of them fails. After
        OutcomeUnknown, either may have happened."""
        ...

    async def close(self) -> None: ...
