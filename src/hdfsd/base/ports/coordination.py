"""Data. The coordination service that an election needs, in ZooKeeper's terms.

It is implemented by ZooKeeper, by leases in etcd or Kubernetes, and by a file lock for the
controllers of one machine. Each keeps a *lock* (ephemeral: deleted when its holder's session ends)
and a *breadcrumb* (persistent, versioned).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Protocol, runtime_checkable

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import Address


class SessionState(Enum):
    CONNECTED = "connected"
    SUSPENDED = "suspended"
    """The connection is lost, but the session may still exist. Don't rely on earlier replies."""
    EXPIRED = "expired"
    """The session has ended, and the lock with it."""


@dataclass(frozen=True, slots=True)
class LockView:
    """The holder of the lock: its `data`, and whether it is our own session."""

    data: bytes
    mine: bool


@dataclass(frozen=True, slots=True)
class Breadcrumb:
    data: bytes
    version: int


@dataclass(frozen=True, slots=True)
class ElectionCopy:
    """This describes an election's znodes as one server of the lock service has them."""

    members: frozenset[str]
    """The members of the server's ensemble."""
    has_parent: bool
    lock_zxid: int = 0
    """The transaction that wrote the lock, or 0 if there is no lock."""
    breadcrumb_zxid: int = 0


class ElectionLost(StorageError):
    """The lock service once had the election's parent node, but has lost it. Only a RebuildableLock
    raises this error."""


class Coordination(Protocol):
    """The lock and the breadcrumb of one election. Methods raise ConnectFailed or OutcomeUnknown
    when the service can't be reached."""

    async def open(self, on_session: Callable[[SessionState], None]) -> None:
        """Starts a session; `on_session` is called in the event loop at every change."""
        ...

    async def parent_exists(self) -> bool: ...

    async def format(self, *, keep: bool = False) -> None:
        """Creates the parent nodes and removes what an earlier election left (`-formatZK`). With
        `keep` nothing is removed, so an election may already be running."""
        ...

    async def try_lock(self, data: bytes) -> bool:
        """Creates the lock with our data. Returns True when we hold it, even if we held it
        before."""
        ...

    async def read_lock(self, on_change: Callable[[], None] | None = None) -> LockView | None:
        """Returns the holder of the lock, or None if it is free. `on_change` is called once, when
        the lock changes or is deleted."""
        ...

    async def unlock(self) -> None:
        """Deletes the lock if it is ours."""
        ...

    async def read_breadcrumb(self) -> Breadcrumb | None: ...

    async def write_breadcrumb(self, data: bytes, version: int | None) -> None:
        """Creates the breadcrumb when `version` is None, else replaces that version. Raises
        OutcomeUnknown when there is another version, written by another process."""
        ...

    async def delete_breadcrumb(self, version: int) -> None:
        """Deletes the breadcrumb of a holder that resigns. The lock may be deleted together with
        it, before the session ends. Raises OutcomeUnknown when there is another version."""
        ...

    async def close(self) -> None:
        """Ends the session, which deletes the lock."""
        ...


@runtime_checkable
class RehearsingLock(Protocol):
    """The method with which a Coordination finds out whether it could take a free lock."""

    async def rehearse(self) -> None:
        """Sends a write that the service checks like those of a takeover, but that changes nothing.
        Raises the error that a takeover would meet."""
        ...


@runtime_checkable
class RebuildableLock(Protocol):
    """The method with which a Coordination recovers from ElectionLost."""

    async def rebuild(self, breadcrumb: bytes) -> None:
        """Creates the parent nodes and this breadcrumb in one write, so that no controller finds
        the election without a breadcrumb. Does nothing if the parent node exists again."""
        ...


@runtime_checkable
class SeizableLock(Protocol):
    """The methods with which a Coordination on several machines replaces a lost holder."""

    @property
    def servers(self) -> Sequence[Address]:
        """The servers of the lock service."""
        ...

    def avoid(self, servers: Collection[Address]) -> None:
        """Stops waiting for these servers and uses only the others, until the next call."""
        ...

    async def seize_lock(self, holder: bytes, data: bytes) -> bool:
        """Replaces the lock with ours in one conditional write, if it and the breadcrumb still have
        the content `holder`. The breadcrumb gets a new version, so that no write succeeds which was
        prepared under the former lock (F1). Returns whether we hold the lock."""
        ...
