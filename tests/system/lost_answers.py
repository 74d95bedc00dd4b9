"""Adapter. A network that loses one reply: a relay in front of each NameNode drops the reply to a
call of a chosen method after the call has been executed. The NameNode is killed before the client
notices that its connection is closed."""

from __future__ import annotations

import shutil
import socket
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from google.protobuf.internal.decoder import _DecodeVarint32

from hdfsd.protocol.wire.messages import rpc_engine, rpc_header
from tests.support.real.ports import HOST
from tests.support.waiting import wait_for
from tests.system.witnesses import Watch, full_reports

OPENING_BYTES = 7
"""`hrpc`, version, service class, authentication protocol."""
DEADLINE_S = 60
PROVIDER = "ConfiguredFailoverProxyProvider"


class Relay:
    """Forwards connections to a NameNode until `lose` tells it to drop a reply."""

    def __init__(self, port: int) -> None:
        self._target = (HOST, port)
        self._listener = socket.create_server((HOST, 0))
        self.address = f"{HOST}:{self._listener.getsockname()[1]}"
        self._method = ""
        self._when_lost: Callable[[], None] = lambda: None
        self._hold: Callable[[socket.socket], None] | None = None
        self._sockets: list[socket.socket] = []
        self._threads: list[threading.Thread] = []
        self.lost = threading.Event()
        """Set when a reply has arrived and was dropped."""
        self.answered: Counter[str] = Counter()
        """Number of successful replies, by method."""
        self.opens: threading.Event | None = None
        """An event for which new connections wait."""
        self._start(self._accept)

    def lose(self, method: str, on_lost: Callable[[], None]) -> None:
        """Drops the reply to the next call of this method, then the connection; `on_lost` is
        called in between."""
        self.lost.clear()
        self._method, self._when_lost = method, on_lost

    @contextmanager
    def delaying(self, method: str, on_held: Callable[[], object]) -> Iterator[None]:
        """Holds the next call of this method, calls `on_held`, and disconnects the client. The
        NameNode gets the call on its old connection after the block, and its reply is awaited."""
        released = threading.Event()

        def hold(near: socket.socket) -> None:
            self._hold = None
            with _closing(near):
                on_held()
            released.wait()

        self._hold = hold
        self.lose(method, lambda: None)
        try:
            yield
        finally:
            released.set()
        assert self.lost.wait(DEADLINE_S), f"the late {method} was not answered"

    def close(self) -> None:
        """Ends the threads, the accepting one first, so that no later connection stays open."""
        accepting = self._threads[0]
        self._listener.shutdown(socket.SHUT_RDWR)
        accepting.join()
        with _closing(*self._sockets):
            pass
        for thread in self._threads:
            thread.join()
        for used in (self._listener, *self._sockets):
            used.close()

    def _start(self, work: Callable[..., None], *arguments: Any) -> None:
        self._threads.append(threading.Thread(target=work, args=arguments, daemon=True))
        self._threads[-1].start()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                near = self._listener.accept()[0]
                try:
                    far = socket.create_connection(self._target, timeout=DEADLINE_S)
                except OSError:
                    near.close()
                    continue
                far.settimeout(None)
                self._sockets += [near, far]
                watched = _Watched()
                self._start(self._requests, near, far, watched)
                self._start(self._answers, far, near, watched)

    def _requests(self, near: socket.socket, far: socket.socket, watched: _Watched) -> None:
        with _closing(near, far):
            if self.opens is not None:
                self.opens.wait(DEADLINE_S)
            far.sendall(_exactly(near, OPENING_BYTES))
            for frame in _frames(near):
                call_id, method = _request(frame[4:])
                watched.methods[call_id] = method
                if method and method == self._method:
                    self._method, watched.call_id = "", call_id
                    if self._hold is not None:
                        self._hold(near)
                        far.sendall(frame)
                        self.lost.wait(DEADLINE_S)
                        return
                far.sendall(frame)

    def _answers(self, far: socket.socket, near: socket.socket, watched: _Watched) -> None:
        with _closing(near, far):
            for frame in _frames(far):
                answer = rpc_header.RpcResponseHeaderProto.FromString(_part(frame[4:], 0)[0])
                if answer.status == rpc_header.RpcResponseHeaderProto.SUCCESS:
                    self.answered[watched.methods.pop(answer.callId, "")] += 1
                if answer.callId == watched.call_id:
                    self._when_lost()
                    self.lost.set()
                    return
                near.sendall(frame)


@dataclass
class _Watched:
    """The calls of one connection."""

    call_id: int | None = None
    """The call whose reply will be dropped."""
    methods: dict[int, str] = field(default_factory=dict)
    """Methods of the calls without a reply, by call id."""


@contextmanager
def _closing(*sockets: socket.socket) -> Iterator[None]:
    """When one direction ends, for whatever reason, this closes the other one too."""
    try:
        with suppress(OSError, EOFError):
            yield
    finally:
        for used in sockets:
            with suppress(OSError):
                used.shutdown(socket.SHUT_RDWR)


def _exactly(source: socket.socket, count: int) -> bytes:
    data = b""
    while len(data) < count:
        more = source.recv(count - len(data))
        if not more:
            raise EOFError
        data += more
    return data


def _frames(source: socket.socket) -> Iterator[bytes]:
    while True:
        length = _exactly(source, 4)
        yield length + _exactly(source, int.from_bytes(length, "big"))


def _part(body: bytes, start: int) -> tuple[bytes, int]:
    size, start = _DecodeVarint32(body, start)
    return body[start : start + size], start + size


def _request(body: bytes) -> tuple[int, str]:
    """(call id, method); no method for pings and the like."""
    data, end = _part(body, 0)
    call_id = rpc_header.RpcRequestHeaderProto.FromString(data).callId
    if call_id < 0:
        return call_id, ""
    header = rpc_engine.RequestHeaderProto.FromString(_part(body, end)[0])
    return call_id, header.methodName


@dataclass
class LossyCluster:
    """A cluster, and a configuration directory whose clients connect through relays."""

    cluster: Any
    conf: Path
    relays: dict[str, Relay] = field(default_factory=dict)

    @classmethod
    def over(cls, cluster: Any, conf: Path, provider: str = PROVIDER) -> LossyCluster:
        """`provider`: the clients' proxy provider, a class name without its package."""
        made = cls(cluster, conf)
        shutil.copytree(cluster.conf_dir, conf)
        site = conf / "hdfs-site.xml"
        text = site.read_text()
        assert PROVIDER in text
        text = text.replace(PROVIDER, provider)
        for row in cluster.status():
            if row["role"] == "namenode":
                relay = Relay(int(row["rpc"].rpartition(":")[2]))
                made.relays[row["id"]] = relay
                assert row["rpc"] in text
                text = text.replace(row["rpc"], relay.address)
        site.write_text(text)
        return made

    def close(self) -> None:
        for relay in self.relays.values():
            relay.close()

    @contextmanager
    def loses_answer(
        self, method: str, meanwhile: Callable[[], object] = lambda: None
    ) -> Iterator[None]:
        """Within this context the active executes a call of this method, is killed, and stays down;
        another NameNode must answer the client's retry. `meanwhile` runs before that retry."""

        def lose() -> None:
            self.cluster.kill(active)
            meanwhile()

        with Watch(self.cluster) as watch:
            watch.wait_for_states("ACTIVE", "STANDBY")
            active = watch.wait_for_active()
            relay = self.relays[active]
            before = full_reports(self.cluster, active)
            self.cluster.hold(active)
            try:
                relay.lose(method, lose)
                yield
                assert relay.lost.is_set(), f"nobody called {method} of {active}"
                watch.wait_for_active(other_than=active)
            finally:
                self.cluster.release(active)
            watch.wait_for_states("ACTIVE", "STANDBY")
        # The next failover may come at once, and a client needs the replicas for what it appends.
        wait_for(
            f"a full report of each DataNode to the restarted {active}",
            lambda: all(
                now > then for now, then in zip(full_reports(self.cluster, active), before)
            ),
        )
