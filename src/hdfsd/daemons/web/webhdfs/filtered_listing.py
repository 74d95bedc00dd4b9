"""Driver. Lists a directory page by page, without the names that a filter rejects."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from hdfsd.protocol.wire.messages import Message

METHOD = "getListing"
Call = Callable[[str, Message], Awaitable[Any]]


class FilteredListing:
    """A wrapper that filters the listings of one request. A page is empty only if it is the last
    one."""

    def __init__(self, call: Call, accepts: Callable[[str], bool], name: str) -> None:
        """Wraps `call`. `name` is the last part of the listed path, which is needed for a file,
        whose own status has no name."""
        self._call = call
        self._accepts = accepts
        self._name = name
        self._last = b""
        """The last name that a NameNode returned, whether the filter kept it or not."""

    async def __call__(self, method: str, request: Any) -> Any:
        if method != METHOD:
            return await self._call(method, request)
        while True:
            if self._last:
                request.startAfter = self._last
            response = await self._call(method, request)
            if not response.HasField("dirList"):
                return response
            rows = response.dirList.partialListing
            if rows:
                self._last = rows[-1].path
            kept = [row for row in rows if self._accepts(self._name_of(row.path))]
            was_empty = not rows
            del rows[:]
            rows.extend(kept)
            if kept or was_empty or not response.dirList.remainingEntries:
                return response

    def _name_of(self, path: bytes) -> str:
        return path.decode("utf-8", "replace") or self._name
