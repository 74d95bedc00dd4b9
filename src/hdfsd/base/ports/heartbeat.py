"""Data. The heartbeat of a NameNode, beside its RPC: a thread sends it a few times a second.

Health checks are answered by the event loop, so they are late when the loop is busy; the heartbeat
is not. It shows three things separately: whether the process runs at all, whether its event loop
completes iterations, and whether the loop's thread is working meanwhile.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import Address

BEAT_MS = 250
"""Interval between two beats."""
_FORMAT = struct.Struct("!4sIQc")
BEAT_BYTES = _FORMAT.size
MAGIC = b"hdb1"


@dataclass(frozen=True, slots=True)
class Beat:
    loop_late_ms: int
    """How late the next iteration of the event loop is."""
    loop_cpu_ms: int
    """Total processor time of the loop's thread."""
    loop_state: str
    """State of that thread in /proc: R running, S sleeping, D waiting for a disk, T stopped."""

    def encode(self) -> bytes:
        late_ms = min(self.loop_late_ms, 0xFFFFFFFF)
        return _FORMAT.pack(MAGIC, late_ms, self.loop_cpu_ms, self.loop_state.encode("ascii"))

    @classmethod
    def decode(cls, data: bytes, where: str) -> Beat:
        """Parses a beat. Raises CorruptData."""
        magic, late_ms, cpu_ms, state = _FORMAT.unpack(data)
        if magic != MAGIC:
            raise CorruptData(where, None, f"not a heartbeat: {data!r}")
        return cls(late_ms, cpu_ms, state.decode("latin-1"))


@dataclass(frozen=True, slots=True)
class Evidence:
    """What the kernel reports about a process."""

    states: str
    """State of each thread, one letter each."""
    cpu_ms: int
    """Total processor time of all threads."""


class HeartbeatLink(Protocol):
    """One connection to the heartbeat of a NameNode."""

    async def next(self) -> Beat | None:
        """Waits for the next beat. Returns None when the connection has ended. Raises
        CorruptData."""
        ...

    def evidence(self) -> Evidence | None:
        """Returns the kernel's data about the process at the other end, or None if it is not
        available."""
        ...

    def close(self) -> None: ...


class Heartbeats(Protocol):
    """Connects a failover controller to the heartbeat of its NameNode."""

    async def connect(self, address: Address) -> HeartbeatLink:
        """Connects to the NameNode with this address on this machine. Raises LinkError."""
        ...
