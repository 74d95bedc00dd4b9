"""Adapter. Keeps Java's writers waiting while a disk in their pipeline is slow.

With the short `dfs.client.socket-timeout` of `hdfsd init`, Java's client gives up after 17 s
without an acknowledgement, and blames the first DataNode, whichever one is slow. The first
DataNode therefore sends it heartbeat acknowledgements, so that it waits as long as with Hadoop's
default. A lost or frozen DataNode sends none, and `successors` reports one further down.

The same short time-out applies to a pipeline's set-up and to a copy, so those replies are sent in
pieces. Each DataNode thus gives up on its successor before the client gives up on the pipeline.
"""

from __future__ import annotations

import asyncio
import select
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from hdfsd.base.errors import LinkError
from hdfsd.datanode.transfer.held_reply import HeldReply
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import HEARTBEAT_SEQNO, Status, ack_message

INTERVAL_S = 1.5
"""A writer gets its first heartbeat within two intervals. Java waits for more than 5 s."""
OwedSince = Callable[[], float | None]
"""Returns since when a writer has waited for an acknowledgement, or None if it does not wait."""


def is_from_java_client(request: data_transfer.OpWriteBlockProto) -> bool:
    """Returns whether this DataNode is the first of a pipeline of Java's client, or of hdfsd's,
    which names itself in the same way.

    Only the first may send heartbeats, because a DataNode would take them as an error. Some other
    clients leave the first node out of `pipelineSize`, so their requests do not show a node's
    position.
    """
    is_first = request.pipelineSize == len(request.targets) + 1
    return is_first and request.header.clientName.startswith("DFSClient_")


class DueReply:
    """The reply to a request that may wait for disks. Its sender holds `lock`."""

    def __init__(self, stream: ReplicaStream) -> None:
        self.lock = threading.Lock()
        self.encoding = HeldReply()
        self.since_s = time.monotonic()
        self._stream = stream

    def send(self, reply: data_transfer.BlockOpResponseProto) -> None:
        self._stream.send(self.encoding.end(reply))

    def hold(self, may_hold: Callable[[], bool]) -> bool:
        """Sends a piece of the reply. Returns False if the reply needs no more pieces."""
        with self.lock, suppress(LinkError):
            if may_hold() and (piece := self.encoding.next_piece()):
                self._stream.send(piece)
                return True
        return False


class WaitingWriters:
    """The Java clients whose pipelines begin at this DataNode. Any thread may add one."""

    def __init__(self) -> None:
        self._open: dict[ReplicaStream, tuple[int, OwedSince]] = {}
        self.replies: dict[DueReply, Callable[[], bool]] = {}
        """The replies of running requests, each with the argument for its method `hold`."""

    @contextmanager
    def serving(
        self, stream: ReplicaStream, request: data_transfer.OpWriteBlockProto, owed: OwedSince
    ) -> Iterator[None]:
        if is_from_java_client(request):
            self.add(stream, request.pipelineSize, owed)
        try:
            yield
        finally:
            self.discard(stream)

    def add(self, stream: ReplicaStream, nodes: int, owed: OwedSince) -> None:
        self._open[stream] = (nodes, owed)

    def discard(self, stream: ReplicaStream) -> None:
        self._open.pop(stream, None)

    async def watch(self, extension_ms: int) -> None:
        """Prolongs each wait by at most `extension_ms`. Runs until cancelled, unless that is 0."""
        while extension_ms:
            await asyncio.sleep(INTERVAL_S)
            for reply, may_hold in self.replies.copy().items():
                is_late = INTERVAL_S <= time.monotonic() - reply.since_s <= extension_ms / 1000
                if is_late and not await asyncio.to_thread(reply.hold, may_hold):
                    self.replies.pop(reply, None)
            for stream, (nodes, owed) in list(self._open.items()):
                since_s = owed()
                waited_s = 0.0 if since_s is None else time.monotonic() - since_s
                if INTERVAL_S <= waited_s <= extension_ms / 1000:
                    await asyncio.to_thread(_send_heartbeat, stream, nodes)


def _send_heartbeat(stream: ReplicaStream, nodes: int) -> None:
    """Sends nothing to a client that does not read, because the other clients would have to wait
    for that."""
    poll = select.poll()
    with suppress(LinkError, ValueError):  # ValueError means that the socket is closed already.
        poll.register(stream.fileno(), select.POLLOUT)
        if poll.poll(0):
            stream.send(ack_message(HEARTBEAT_SEQNO, [Status.SUCCESS] * nodes))
