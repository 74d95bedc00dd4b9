"""Adapter. Sends look-ups to the active NameNode from the caller's own thread.

Passing a call to an event loop's thread and back costs more than the NameNode's answer. A busy
client therefore takes over the connection that its proxy has opened and authenticated. A look-up
changes nothing, so after any fault or delay the proxy simply repeats it, with its usual rules.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.client.proxy import NameNodeProxy
from hdfsd.rpc.client import Detached, parse_reply
from hdfsd.rpc.client_connection import Response
from hdfsd.rpc.frames import OLD_CONNECTION
from hdfsd.rpc.retry import is_answer
from hdfsd.wire.messages import Message
from hdfsd.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method

LOOKUPS = ("getFileInfo", "getListing", "getBlockLocations")
CALLS_MIN = 8
"""The number of look-ups through the proxy after which its connection is taken over."""
PATIENCE_S = 0.25
"""How long a look-up waits before it is left to the proxy."""
REST_S = 10.0
"""How long only the proxy is used after a late reply, so that a slow NameNode gets few repeats."""
RECEIVE_BYTES = 1 << 16


class DirectLookups:
    """The shortcut of one proxy. Any thread may use `call`."""

    def __init__(self, proxy: NameNodeProxy) -> None:
        self._proxy = proxy
        self._methods = {name: PROTOCOLS[CLIENT_PROTOCOL].methods[name] for name in LOOKUPS}
        self._link: _BlockingLink | None = None
        self._calls = 0
        self._rest_end_s = 0.0

    def note_answer(self, name: str) -> None:
        """Counts a call that the proxy has just finished. Only its event loop may call this."""
        if self._link is None and name in self._methods:
            self._calls += 1
            is_due = self._calls >= CALLS_MIN and time.monotonic() >= self._rest_end_s
            if is_due and (detached := self._proxy.detach()) is not None:
                self._link, self._calls = _BlockingLink(detached), 0

    def call(
        self, name: str, request: Message, decode: Callable[[bytes], Any] | None = None
    ) -> Any:
        """Returns the reply, or None if the proxy must make the call. Raises RemoteFault if that is
        the NameNode's final answer, and PeerError. `decode` gets the reply's bytes first, and
        returns None to have them parsed as usual."""
        link, method = self._link, self._methods.get(name)
        if link is None or method is None:
            return None
        if (response := self._response(link, method, request)) is not None:
            if (fault := response.fault) is None:
                decoded = None if decode is None else decode(response.payload)
                return decoded or parse_reply(method, response.payload)
            if is_answer(fault, method.retry) and fault.message != OLD_CONNECTION:
                # The original would form a reference cycle with this frame.
                raise fault.of(fault.wire_class, fault.message)
        self._link = None
        return None

    def _response(self, link: _BlockingLink, method: Method, request: Message) -> Response | None:
        if link.address is self._proxy.address:
            try:
                return link.call(method, request.SerializeToString(), self._proxy.take_call_id())
            except TimeoutError:
                self._rest_end_s = time.monotonic() + REST_S
            except (OSError, HdfsdError):
                return None
        return None

    def close(self) -> None:
        self._link, self._rest_end_s = None, float("inf")


class _BlockingLink:
    """A connection on which the calls of several threads overlap. One of the waiting threads
    receives for all. The socket is closed when the last thread has dropped the link."""

    def __init__(self, detached: Detached) -> None:
        self.address, self._socket, self._core, self._wrapped = detached
        self._socket.settimeout(PATIENCE_S)
        self._sending, self._receiving = threading.Lock(), threading.Lock()
        self._responses: dict[int, Response] = {}
        self._can_send = self._can_receive = True
        """Each flag stays false if an error or a signal has interrupted its direction."""

    def call(self, method: Method, payload: bytes, call_id: int) -> Response:
        """Raises OSError or HdfsdError if the connection is unusable."""
        end_s = time.monotonic() + PATIENCE_S
        frame = self._core.request(method, payload, call_id=call_id)
        with self._sending:
            self._send(frame)
        with self._receiving:
            while (response := self._responses.pop(call_id, None)) is None:
                if time.monotonic() > end_s:
                    raise TimeoutError
                self._receive()
        return response

    def _send(self, frame: bytes) -> None:
        if not self._can_send:
            raise LinkError("an earlier request was interrupted")
        self._can_send = False
        self._socket.sendall(frame if self._wrapped is None else self._wrapped.wrap(frame))
        self._can_send = True

    def _receive(self) -> None:
        if not self._can_receive:
            raise LinkError("an earlier reply was interrupted")
        self._can_receive = False
        if not (data := self._socket.recv(RECEIVE_BYTES)):
            raise LinkError("the server closed the connection")
        if self._wrapped is not None:
            self._wrapped.feed(data)
            with self._sending:  # Both directions share a security context.
                data = self._wrapped.unwrap()
        for event in self._core.receive(data):
            if not isinstance(event, Response):
                raise LinkError("the server ends the connection")
            self._responses[event.call_id] = event
        self._can_receive = True

    def __del__(self) -> None:
        with suppress(OSError):
            self._socket.close()
