"""Core. Counts the connections of the data port, apart from those that are unproven.

A connection is proven once it has authenticated or, without security, has sent a whole request.
Only proven connections use up dfs.datanode.max.transfer.threads. The others have a smaller limit of
their own, at which the oldest gives way, so they can't lock anybody out.
"""

from __future__ import annotations

from collections.abc import Hashable

from hdfsd.base.errors import IOFault

UNPROVEN_MIN = 64


class Admission[C: Hashable]:
    """The open connections of a data port."""

    def __init__(self, transfers_max: int) -> None:
        self.admitted: dict[C, None] = {}
        self.unproven: dict[C, None] = {}
        """The connections that are not proven yet, the oldest one first."""
        self._transfers_max = transfers_max
        self._unproven_max = max(UNPROVEN_MIN, transfers_max // 4)

    def arrive(self, connection: C) -> C | None:
        """Adds an unproven connection, and returns the one to close for it, if any."""
        self.unproven[connection] = None
        if len(self.unproven) <= self._unproven_max:
            return None
        oldest = next(iter(self.unproven))
        del self.unproven[oldest]
        return oldest

    def admit(self, connection: C) -> None:
        """Counts a connection as a transfer. Raises IOFault if there are too many."""
        if len(self.admitted) >= self._transfers_max:
            raise IOFault(
                f"Xceiver count {len(self.admitted)} exceeds the limit of concurrent xceivers:"
                f" {self._transfers_max} (dfs.datanode.max.transfer.threads)"
            )
        self.unproven.pop(connection, None)
        self.admitted[connection] = None

    def leave(self, connection: C) -> None:
        self.unproven.pop(connection, None)
        self.admitted.pop(connection, None)
