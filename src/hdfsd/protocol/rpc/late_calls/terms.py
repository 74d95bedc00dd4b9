"""Core. Detects calls that may have been sent before this NameNode lost the active role (P4).

Such a call can arrive minutes later, when its client has completed it at another NameNode and has
gone on. Calls carry no time, but none is older than its connection. So each connection belongs to
the term in which it was opened, and a term ends when the NameNode stops being active. A connection
of an ended term changes nothing on an active NameNode. A client that still waits for its reply
repeats the call on a new connection.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base.errors import RetriableError
from hdfsd.protocol.rpc.frames import OLD_CONNECTION
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method


@dataclass(slots=True)
class Term:
    """The time between two losses of the active role."""

    is_active: Callable[[], bool] = bool
    """A function that returns whether the NameNode is active now."""
    has_ended: bool = False

    def bars(self, method: Method) -> bool:
        """Returns whether an active NameNode must refuse this method. The calls of other daemons
        are exempt, because they keep their connections to NameNodes in all states."""
        return self.has_ended and not method.read_only and method.protocol == CLIENT_PROTOCOL

    def check(self, method: Method) -> None:
        """Raises RetriableError if a call of this term must not take effect now."""
        if self.has_ended and self.bars(method) and self.is_active():
            raise RetriableError(OLD_CONNECTION)


class Terms:
    """The terms of one daemon. Only those of a NameNode with HA ever end."""

    def __init__(self, is_active: Callable[[], bool] = bool) -> None:
        self.current = self._former = Term(is_active)
        self._began_ns = 0

    def end(self, now_ns: int) -> None:
        """Ends the current term and begins the next."""
        self.current.has_ended = True
        self._former, self.current = self.current, Term(self.current.is_active)
        self._began_ns = now_ns

    def at(self, opened_ns: int | None) -> Term:
        """Returns the term of a connection that was opened at this time; None means now."""
        is_former = opened_ns is not None and opened_ns < self._began_ns
        return self._former if is_former else self.current
