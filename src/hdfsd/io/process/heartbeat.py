"""Adapter. The heartbeat of a NameNode over a Unix socket (ports.heartbeat).

The socket has an abstract name derived from the NameNode's RPC address: it leaves no file behind,
and is visible only in the NameNode's network namespace. Clients receive beats and can send nothing.
The controller accepts them only from a process of its own user or of root.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import struct
from pathlib import Path

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.heartbeat import BEAT_BYTES, Beat, Evidence

log = logging.getLogger(__name__)

LISTENERS_MAX = 16
THREADS_MAX = 512
"""The maximum number of threads of a process whose states are read."""
CONNECT_S = 1.0
TICKS_PER_S = os.sysconf("SC_CLK_TCK")
UCRED = struct.Struct("3i")


def _name(address: Address) -> str:
    # The kernel limits a name to 107 bytes; the addresses of one machine differ at the end.
    return f"\0hdfsd-heartbeat-{str(address)[-80:]}"


class HeartbeatSender:
    """The NameNode's end of the heartbeat. `beat` is called by one thread, and never blocks."""

    def __init__(self, address: Address) -> None:
        """Listens on the socket for this address. Raises OSError if its name is taken."""
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        try:
            self._socket.bind(_name(address))
            self._socket.listen(LISTENERS_MAX)
        except OSError:
            self._socket.close()
            raise
        self._listeners: list[socket.socket] = []

    @property
    def listeners(self) -> int:
        return len(self._listeners)

    def beat(self, beat: Beat) -> None:
        self._admit()
        data = beat.encode()
        for listener in list(self._listeners):
            try:
                sent = listener.send(data, socket.MSG_NOSIGNAL)
            except OSError:
                sent = 0  # The listener has disconnected, or has not read for minutes.
            if sent != len(data):
                self._listeners.remove(listener)
                listener.close()

    def _admit(self) -> None:
        while True:
            try:
                listener, _ = self._socket.accept()
            except BlockingIOError:
                return
            listener.setblocking(False)
            self._listeners.append(listener)
            if len(self._listeners) > LISTENERS_MAX:
                self._listeners.pop(0).close()

    def close(self) -> None:
        """Disconnects the listeners: they see a closed connection instead of silence. Must be
        called by the thread that calls `beat`."""
        for listener in self._listeners:
            listener.close()
        self._socket.close()


class LocalHeartbeats:
    """The implementation of ports.heartbeat.Heartbeats over Unix sockets."""

    async def connect(self, address: Address) -> LocalLink:
        made = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        try:
            async with asyncio.timeout(CONNECT_S):
                await asyncio.get_running_loop().sock_connect(made, _name(address))
            pid = _sender_pid(made, address)
        except (OSError, TimeoutError) as error:
            made.close()
            raise ConnectFailed(f"no heartbeat of {address} on this machine: {error}") from error
        except ConnectFailed:
            made.close()
            raise
        return LocalLink(made, pid, address)


class LocalLink:
    """The controller's end of the heartbeat (ports.heartbeat.HeartbeatLink)."""

    def __init__(self, connected: socket.socket, pid: int, address: Address) -> None:
        """Wraps a connected socket. `pid` is the sender's, or 0 if it is in another pid
        namespace."""
        self._socket = connected
        self._pid = pid
        self._address = address
        self._buffer = b""

    async def next(self) -> Beat | None:
        loop = asyncio.get_running_loop()
        while len(self._buffer) < BEAT_BYTES:
            try:
                data = await loop.sock_recv(self._socket, BEAT_BYTES - len(self._buffer))
            except ConnectionError:
                return None
            if not data:
                return None
            self._buffer += data
        data, self._buffer = self._buffer, b""
        return Beat.decode(data, f"the heartbeat of {self._address}")

    def evidence(self) -> Evidence | None:
        return evidence_of(self._pid) if self._pid else None

    def close(self) -> None:
        self._socket.close()


def _sender_pid(connected: socket.socket, address: Address) -> int:
    data = connected.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, UCRED.size)
    pid, user_id, _ = UCRED.unpack(data)
    own = os.getuid()
    if not is_trusted(user_id, own=own):
        raise ConnectFailed(
            f"the heartbeat of {address} comes from a process of user {user_id}: ignored, because"
            f" only user {own} and root are trusted"
        )
    return int(pid)


def is_trusted(user_id: int, *, own: int) -> bool:
    """Returns whether a sender's user is trusted; any user could bind the socket's name. Root
    trusts every user, and other users trust only themselves and root."""
    return own == 0 or user_id in (0, own)


def evidence_of(pid: int) -> Evidence | None:
    """Returns the thread states and processor time of a process from /proc, or None if they can't
    be read."""
    states, ticks = "", 0
    try:
        for task in sorted(os.listdir(f"/proc/{pid}/task"))[:THREADS_MAX]:
            stat = Path(f"/proc/{pid}/task/{task}/stat").read_text("latin-1")
            fields = stat.rpartition(") ")[2].split()
            states += fields[0]
            ticks += int(fields[11]) + int(fields[12])
    except OSError, ValueError, IndexError:
        return None
    return Evidence(states, ticks * 1000 // TICKS_PER_S)
