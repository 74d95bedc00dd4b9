"""Adapter. A client that sends one call on each connection, and then waits for all replies."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from contextlib import ExitStack
from itertools import count, cycle, islice

from bench.clients.namenode_client import CLIENT_METHODS, Answer, Requests
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

CONNECTIONS = 24
"""This must exceed `rpc.shared_runs.UNGATHERED` by more than one. Otherwise the call with which the
server tries to gather again can be alone in every step, so that it never forms a run."""
REPLY_S = 60.0


class Lockstep:
    """Connections to a NameNode, which are divided among some users."""

    def __init__(self, address: Address, users: Sequence[str]) -> None:
        self._call_ids = count()
        self._connections = []
        with ExitStack() as stack:
            for user in islice(cycle(users), CONNECTIONS):
                sender = socket.create_connection((address.host, address.port), REPLY_S)
                replies = stack.enter_context(stack.enter_context(sender).makefile("rb"))
                sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                frames = Requests(CLIENT_PROTOCOL)
                sender.sendall(frames.opening(user))
                self._connections.append((sender, replies, frames))
            self.close = stack.pop_all().close

    def call(self, method: str, requests: Sequence[Message]) -> list[Answer]:
        """Returns the replies in order. A request's position decides its connection and thereby its
        user. Raises Refused or OSError."""
        calls = [
            frames.call(next(self._call_ids), CLIENT_METHODS[method], request.SerializeToString())
            for request, (_, _, frames) in zip(requests, cycle(self._connections))
        ]
        received = []
        for start in range(0, len(calls), CONNECTIONS):
            step = calls[start : start + CONNECTIONS]
            for call, (sender, _, _) in zip(step, self._connections):
                sender.sendall(call)
            for _, replies, _ in self._connections[: len(step)]:
                if not (size := int.from_bytes(replies.read(4))):
                    raise ConnectionResetError("the NameNode has closed a connection")
                received.append(replies.read(size))
        answers = list(map(Answer.parse, received))
        for answer in answers:
            if answer.error is not None:
                raise answer.error
        return answers
