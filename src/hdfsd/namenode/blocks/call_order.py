"""Core. Recognizes the calls of a DataNode that newer ones have overtaken. Enforces P5.

A network can deliver a report long after the DataNode has given up that connection. The report may
then list a replica that is gone, and the NameNode would delete a real one as surplus.

The order in which connections arrive proves nothing, so the ids of RPC decide. Each process of
Hadoop or hdfsd has a random client id, and numbers its calls across all of its connections.
"""

from __future__ import annotations

from typing import NamedTuple

CALL_IDS = 1 << 31
"""The number of call ids, after which they begin at 0 again."""


class Origin(NamedTuple):
    """The source of one call."""

    client_id: bytes
    call_id: int
    connection: object

    def is_overtaken_by(self, known: Origin) -> bool:
        """Returns whether the same process has sent `known` later, on another connection. On one
        connection, the threads of a DataNode may send their calls in any order."""
        is_older = 0 < (known.call_id - self.call_id) % CALL_IDS < CALL_IDS // 2
        is_elsewhere = self.connection is not known.connection
        return is_older and is_elsewhere and self.client_id == known.client_id


def is_late(call: Origin, known: Origin | None, *, registers: bool = False) -> bool:
    """Returns whether a call must have no effect. `known` is the DataNode's last accepted call.

    Only a registration introduces another process. If that registration is itself late, the
    running process is asked to register again, and then sends a full report.
    """
    if known is None:
        return False
    return call.is_overtaken_by(known) or (call.client_id != known.client_id and not registers)
