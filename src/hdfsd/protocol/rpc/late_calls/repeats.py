"""Core. Detects calls that arrive after their client has already retried them (P4).

A client that loses its connection retries on a new one, but its kernel continues to send the data
that it had buffered. An idempotent call that arrives after its own retry undoes later changes: a
renamed directory, for example, reappears under its old name. Hadoop executes such calls.
"""

from __future__ import annotations

from hdfsd.protocol.rpc.connection import Request

REPEATED_MAX = 10_000
"""The number of newest entries that are kept. A kernel stops retransmitting after some minutes."""
CLIENT_ID_BYTES = 16
"""The length of a client id. A shorter id, such as an empty one, is shared by many clients and
identifies none of them."""


class Repeats:
    """The calls that clients of one server have retried, and how often."""

    def __init__(self) -> None:
        self.retries: dict[tuple[bytes, int], int] = {}
        """The highest retry count received, by client id and call id."""

    def __bool__(self) -> bool:
        return bool(self.retries)

    def is_late(self, request: Request) -> bool:
        """Returns whether the client has already retried this call.

        The server checks every retry, and every call while any retry is remembered. A call without
        a retry count (-1) is never late: several clients, the Go client and snakebite among them,
        do not count retries.
        """
        count = request.retry_count
        if count < 0 or len(request.client_id) != CLIENT_ID_BYTES:
            return False
        key = request.client_id, request.call_id
        newest = self.retries.get(key, 0)
        if count > newest:
            self.retries.pop(key, None)
            self.retries[key] = count
            if len(self.retries) > REPEATED_MAX:
                del self.retries[next(iter(self.retries))]
        return count < newest
