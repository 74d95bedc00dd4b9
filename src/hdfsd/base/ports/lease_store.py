"""Data. A store that keeps one election as a record, and replaces it by compare-and-swap.

etcd and Kubernetes are such stores. `failover.leases` builds a `ports.coordination.Coordination` on
them.

The lock and the breadcrumb contain the same message as the znodes, in Base64. Every write except a
renewal has a new random stamp, by which controllers recognise a restored backup.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.ids import Address


@dataclass(frozen=True, slots=True)
class Holder:
    session: str
    data: bytes
    duration_ms: int | None
    """How long the lock lasts without a renewal. None in a record that was read from a store which
    removes expired locks itself."""


@dataclass(frozen=True, slots=True)
class Record:
    stamp: str
    """A random text that is new in every write except a renewal."""
    holder: Holder | None = None
    breadcrumb: bytes | None = None
    breadcrumb_version: int = 0


@dataclass(frozen=True, slots=True)
class Stored:
    """The content of the store at one moment."""

    record: Record | None
    """None if the election is not formatted."""
    revision: tuple[str, ...]
    """The values that the store compares in a swap. Only the store interprets them."""
    position: str = field(default="", compare=False)
    """The place in the store's history after which a watch begins."""


class LeaseStore(Protocol):
    """Methods raise a LinkError if the store does not answer, and StorageError if it refuses."""

    @property
    def servers(self) -> Sequence[Address]: ...

    def avoid(self, servers: Collection[Address]) -> None:
        """Stops waiting for these servers and uses only the others, until the next call."""
        ...

    async def read(self) -> Stored:
        """Returns the content, with every write that had ended before this call began."""
        ...

    async def swap(self, old: Stored, record: Record, duration_ms: int) -> Stored | None:
        """Writes the record, whose lock lasts `duration_ms`. Returns None if the store no longer
        has `old`; the cause may be this very write, if it had to be sent twice."""
        ...

    async def renew(self, old: Stored) -> Stored | None:
        """Gives the lock in `old` its full duration again. Returns None if that came too late."""
        ...

    async def rehearse(self) -> None:
        """Raises the error that `swap` would raise now, without changing anything."""
        ...

    async def wait_for_change(self, old: Stored) -> None:
        """Returns when the content may differ from `old`. A change can go unreported."""
        ...

    async def close(self) -> None:
        """Closes the connections. A later call opens new ones."""
        ...
