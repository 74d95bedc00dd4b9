"""Adapter. Faults for a running cluster, and how to heal each: kill, freeze, hold, cut off.

Processes get signals; links are cut by a proxy that is used in place of the real address, for
example with `-D dfs.namenode.shared.edits.dir=qjournal://<proxies>/hdfsd`.
"""

from __future__ import annotations

import asyncio
import signal
import socket
import struct
from pathlib import Path

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.processes import ProcessId
from hdfsd.testing.minicluster.record import ClusterRecord

CHUNK_BYTES = 1 << 16
NO_LINGER = struct.pack("ii", 1, 0)
"""A `struct linger` that is on, with a time of zero seconds."""


class ProcessFaults:
    """The faults that can be injected into the daemons of one cluster, by daemon id."""

    def __init__(self, directory: str) -> None:
        self._directory = directory

    def process(self, daemon_id: str) -> ProcessId:
        """Returns a daemon's running process. Raises ConfigError if it has none."""
        record = ClusterRecord.load(self._directory)
        if record is None:
            raise ConfigError(f"{self._directory}: no cluster here")
        record.plan.find(daemon_id)
        entry = record.running.get(daemon_id)
        if entry is None or not entry.process.is_alive:
            raise ConfigError(f"{daemon_id} is not running")
        return entry.process

    def kill(self, daemon_id: str) -> ProcessId:
        """Sends SIGKILL; the launcher starts the daemon again, unless it is held."""
        process = self.process(daemon_id)
        process.send(signal.SIGKILL)
        return process

    def freeze(self, daemon_id: str) -> ProcessId:
        """Stops the process until `thaw`; it keeps its memory, files and connections."""
        process = self.process(daemon_id)
        process.send(signal.SIGSTOP)
        return process

    def thaw(self, daemon_id: str) -> None:
        """Resumes a process that `freeze` has stopped."""
        self.process(daemon_id).send(signal.SIGCONT)

    def hold(self, daemon_id: str) -> None:
        """Keeps the daemon from being started again after it ends, until `release`."""
        self._mark(daemon_id).touch()

    def release(self, daemon_id: str) -> None:
        """Lets the launcher start a daemon again after `hold`."""
        self._mark(daemon_id).unlink(missing_ok=True)

    def _mark(self, daemon_id: str) -> Path:
        return Path(self._directory, "held", daemon_id)


class LinkProxy:
    """A TCP proxy in front of one address that can cut connections and stall their data."""

    def __init__(self, target: Address) -> None:
        self.target = target
        self._listener: socket.socket | None = None
        self._flowing = asyncio.Event()
        self._flowing.set()
        self._is_cut = False
        self._links: dict[asyncio.Task[None], tuple[socket.socket, socket.socket]] = {}
        """Each relaying task with its two sockets, which are closed however the task ends."""

    async def start(self, port: int = 0) -> Address:
        """Starts listening; returns the address to use in place of the target."""
        host = self.target.host
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self._listener = socket.create_server((host, port), family=family)
        self._listener.setblocking(False)
        asyncio.get_running_loop().add_reader(self._listener, self._accept, self._listener)
        return Address(host, self._listener.getsockname()[1])

    def cut(self) -> None:
        """Resets every connection and refuses new ones, until `heal`."""
        self._is_cut = True
        for link, ends in self._links.items():
            _reset_on_close(*ends)
            link.cancel()

    def stall(self) -> None:
        """Accepts data without forwarding it, as behind a dead switch, until `heal`."""
        self._flowing.clear()

    def heal(self) -> None:
        """Ends `cut` and `stall`; stalled data is forwarded."""
        self._is_cut = False
        self._flowing.set()

    async def close(self) -> None:
        """Closes the listener and all connections, and waits until they are closed."""
        if self._listener is not None:
            asyncio.get_running_loop().remove_reader(self._listener)
            self._listener.close()
            self._listener = None
        self.cut()
        if self._links:
            await asyncio.wait(self._links)

    def _accept(self, listener: socket.socket) -> None:
        try:
            near, _ = listener.accept()
        except BlockingIOError, ConnectionError:
            return
        ends = near, socket.socket(listener.family)
        for end in ends:
            end.setblocking(False)
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link = asyncio.ensure_future(self._relay(*ends))
        self._links[link] = ends
        link.add_done_callback(self._close_link)

    async def _relay(self, near: socket.socket, far: socket.socket) -> None:
        try:
            if self._is_cut:
                raise ConnectionRefusedError
            await asyncio.get_running_loop().sock_connect(far, (self.target.host, self.target.port))
            async with asyncio.TaskGroup() as pumps:
                pumps.create_task(self._pump(near, far))
                pumps.create_task(self._pump(far, near))
        except* OSError:
            _reset_on_close(near, far)

    async def _pump(self, source: socket.socket, sink: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        while data := await loop.sock_recv(source, CHUNK_BYTES):
            await self._flowing.wait()
            await loop.sock_sendall(sink, data)
        sink.shutdown(socket.SHUT_WR)

    def _close_link(self, link: asyncio.Task[None]) -> None:
        for end in self._links.pop(link):
            end.close()


def _reset_on_close(*ends: socket.socket) -> None:
    """Makes closing send a reset, so that the peer does not take it for an orderly close."""
    for end in ends:
        end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, NO_LINGER)
