"""Driver. The output of one connection of an RPC server, in the order in which it was added.

Small replies are collected and sent in one write. Another core sends large runs of replies while
the event loop serves the other connections.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base import native
from hdfsd.base.errors import PeerError
from hdfsd.rpc.call_counts import CallCounts
from hdfsd.rpc.long_calls.early_frame import EarlyFrame
from hdfsd.rpc.runs import Frames, Replies

log = logging.getLogger(__name__)


class Outbox:
    """The pending output of a connection. It is dropped while there is no open transport."""

    __slots__ = (
        "_collected",
        "_counts",
        "_sending",
        "collected_bytes",
        "early",
        "lent_socket",
        "transport",
        "wrap",
    )

    def __init__(self, counts: CallCounts) -> None:
        self.collected_bytes = 0
        self.wrap: Callable[[bytes], bytes] | None = None
        """The function that signs or encrypts all output, if the connection has agreed on that."""
        self.lent_socket: int | None = None
        """The descriptor of the socket while the extension may use it (rpc.shared_runs)."""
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
        """Adds the data and flushes. The extension sends it if no other output is pending."""
        transport = self.transport
        if (
            self.lent_socket is not None
            and not (self._collected or self._sending or self.wrap or self.early)
            and not (
                transport is None or transport.is_closing() or transport.get_write_buffer_size()
            )
        ):
            sent_bytes = native.extension.send_now(self.lent_socket, data)
            self._counts.sent_bytes += sent_bytes
            if sent_bytes == len(data):
                return
            data = data[sent_bytes:]
        self.add(data)
        self.flush()

    def add_frames(self, frames: Frames) -> None:
        if isinstance(frames, bytes):
            self.add(frames)
            return
        self.finish_sending()
        self.flush()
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
        if self.transport is not None and not self.transport.is_closing():
            if self.wrap is not None:
                data = self.wrap(data)
            self.transport.write(data)
            self._counts.sent_bytes += len(data)
