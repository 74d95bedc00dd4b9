"""Driver. The interface to the bookies; bookkeeper.bookie_clients implements it."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from typing import Any, Protocol

from hdfsd.base.errors import HdfsdError
from hdfsd.base.futures import ignore_failure


class BookieError(HdfsdError):
    """The error that a bookie failed a request or did not answer."""


class LedgerFenced(BookieError):
    """The error that a bookie adds no more entries to a ledger, because another writer is
    recovering it."""


class Bookies(Protocol):
    """The requests to bookies. Their futures fail with BookieError. Requests to one bookie arrive
    in order, or not at all."""

    async def registered(self) -> Sequence[str]:
        """Returns the ids of the bookies that accept entries, in random order."""
        ...

    async def reach(self, bookie: str) -> None:
        """Waits until there is a connection to the bookie. Raises BookieError."""
        ...

    def add(
        self, bookie: str, ledger_id: int, entry_id: int, packet: bytes, *, recovering: bool
    ) -> asyncio.Future[None]:
        """Sends an entry. The future is done when the bookie has synced it. With `recovering`, the
        bookie accepts it even if the ledger is fenced."""
        ...

    def read(
        self, bookie: str, ledger_id: int, entry_id: int, *, fencing: bool = False
    ) -> asyncio.Future[bytes | None]:
        """Reads an entry; the result is None if the bookie does not have it. With `fencing`, the
        bookie first promises to add no more entries to the ledger, except in a recovery."""
        ...

    async def close(self) -> None: ...


def ignore(answers: Iterable[asyncio.Future[Any]]) -> None:
    """Discards answers that are no longer needed, so that asyncio does not log their errors."""
    for answer in answers:
        answer.add_done_callback(ignore_failure)
