"""Driver. The store, bookies and settings that all work with ledgers needs, in one object."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.bookkeeper.bookies import Bookies
from hdfsd.bookkeeper.entries import Seal
from hdfsd.bookkeeper.ledger_reader import LedgerReader
from hdfsd.bookkeeper.ledger_store import LedgerStore
from hdfsd.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.ports.clock import Clock


@dataclass(frozen=True, slots=True)
class LedgerClient:
    store: LedgerStore
    bookies: Bookies
    seal: Seal
    reader: LedgerReader
    settings: BookKeeperSettings
    clock: Clock
