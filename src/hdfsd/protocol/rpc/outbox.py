"""Driver. The output of one connection of an RPC server, in the order in which it was added.

Small replies are collected and sent in one write. Another core sends large runs of replies while
the event loop serves the other connections. The output of a lent socket is queued in the extension,
which sends that of many connections together (rpc.shared_runs).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base import native
from hdfsd.base.errors import PeerError
from hdfsd.protocol.rpc.call_counts import CallCounts
from hdfsd.protocol.rpc.long_calls.early_frame import EarlyFrame
from hdfsd.protocol.rpc.runs import Frames, Replies

log = logging.getLogger("hdfsd.rpc.outbox")


@dataclass(frozen=True, slots=True)
class Loan:
    """A socket that the extension reads and writes in place of its transport."""

    sockets: native.extension.Sockets
    socket: int


class Outbox:
    """The pending output of a connection. It is dropped while there is no open transport."""

    __slots__ = (
        "_collected",
        "_counts",
        "_sending",
        "collected_bytes",
        "early",
        "loan",
        "transport",
        "wrap",
    )

    def __init__(self, counts: CallCounts) -> None:
        self.collected_bytes = 0
        self.wrap: Callable[[bytes], bytes] | None = None
        """The function that signs or encrypts all output, if the connection has agreed on that."""
        self.loan: Loan | None = None
        self.early: EarlyFrame | None = None
        """The frame whose first bytes have been sent. No other frame may be sent before its end."""
        self._counts = counts
        self.transport: asyncio.Transport | None = None
        self._collected: list[bytes] = []
        self._sending: Replies | None = None
        """Replies that another core may be writing to the socket. They come before `_collected`."""

    def attach(self, transport: asyncio.Transport) -> None:
        self.transport = transport

    def detach(self) -> None:
        self.transport = None
        self._collected.clear()

    def add(self, data: bytes) -> None:
        self._collected.append(data)
        self.collected_bytes += len(data)

    def send(self, data: bytes) -> None:
        self.add(data)
        self.flush()

    def add_frames(self, frames: Frames) -> None:
        if isinstance(frames, bytes):
            self.add(frames)
            return
        self.finish_sending()
        self.flush()
        self._withdraw()
        transport = self.transport
        if transport is None or transport.is_closing():
            return
        self._sending = frames
        socket = transport.get_extra_info("socket")
        if socket is None or self.wrap or self.early or transport.get_write_buffer_size():
            self.finish_sending()
        else:
            frames.start_sending(socket.fileno())
            asyncio.get_running_loop().call_soon(self.finish_sending)

    def finish_sending(self) -> None:
        """Waits for the other core, and hands what it has not sent to the transport."""
        replies, self._sending = self._sending, None
        if replies is not None:
            sent_bytes, rest = replies.finish()
            self._counts.sent_bytes += sent_bytes
            if rest:
                self._write(rest)
        self._withdraw()

    def end_loan(self) -> None:
        loan, self.loan = self.loan, None
        if loan is not None and (queued := loan.sockets.remove(loan.socket)):
            self.write_to_transport(queued)

    def _withdraw(self) -> bool:
        """Moves queued output to the transport, so that no later output overtakes it. Returns
        whether there was any."""
        if self.loan is not None and (queued := self.loan.sockets.withdraw(self.loan.socket)):
            self.write_to_transport(queued)
            return True
        return False

    def flush(self) -> None:
        if self._collected:
            if self._sending is not None:
                self.finish_sending()
            self._write(b"".join(self._collected))
            self._collected.clear()
        self.collected_bytes = 0

    def send_early_byte(self) -> None:
        """Sends one byte of the next reply, which keeps the client waiting for the rest."""
        self.finish_sending()
        self.flush()
        early, self.early = self.early or EarlyFrame(), None
        if byte := early.next_byte():
            self._write(byte)
        self.early = early

    def _write(self, data: bytes) -> None:
        if self.early is not None and self.transport is not None:
            try:
                data = self.early.complete(data)
            except PeerError as error:
                log.warning("closing a connection: %s", error)
                self.transport.abort()
                return
            if not data:
                return
            self.early = None
        # A second write goes to the transport, which stops a client that does not read.
        may_queue = self.loan is not None and not self._withdraw()
        transport, loan = self.transport, self.loan
        if transport is None or transport.is_closing():
            return
        if self.wrap is not None:
            data = self.wrap(data)
        if may_queue and loan is not None and not transport.get_write_buffer_size():
            if loan.sockets.queue(loan.socket, data, self.wrap is not None):
                return
        transport.write(data)
        self._counts.sent_bytes += len(data)

    def write_to_transport(self, data: bytes) -> None:
        """Writes bytes that the extension has returned unsent. They are protected already."""
        if self.transport is not None and not self.transport.is_closing():
            self.transport.write(data)
            self._counts.sent_bytes += len(data)
