"""Driver. Connections to an RPC server without a network."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from hdfsd.base.ids import Address


class RecordingTransport:
    """Records calls and written data; with `slow`, each write fills the peer's buffer."""

    def __init__(self) -> None:
        self.protocol: Any = None
        self.writes: list[bytes] = []
        self.log: list[str] = []
        self.closing = False
        self.slow = False

    def get_extra_info(self, name: str) -> object:
        return ("10.1.2.3", 4711) if name == "peername" else None

    def write(self, data: bytes) -> None:
        self.writes.append(data)
        if self.slow:
            self.protocol.pause_writing()

    def pause_reading(self) -> None:
        self.log.append("pause")

    def resume_reading(self) -> None:
        self.log.append("resume")

    def is_closing(self) -> bool:
        return self.closing

    def close(self) -> None:
        self.log.append("close")
        self.closing = True

    def abort(self) -> None:
        self.log.append("abort")
        self.closing = True
        self.protocol.connection_lost(None)


class OneAddress:
    """A network that stores the protocol factory, so that tests can create connections."""

    login = None

    def __init__(self) -> None:
        self.factory: Callable[[], Any] | None = None
        self.closed = False
        self.address = Address("127.0.0.1", 8020)

    async def listen(self, address: Address, factory: Callable[[], Any]) -> OneAddress:
        self.factory = factory
        return self

    async def connect(self, address: Address, factory: Any, *, deadline_ms: int) -> Any:
        raise AssertionError("a server connects to nobody")

    async def close(self) -> None:
        self.closed = True
