"""Driver. The store, bookies and settings that all work with ledgers needs, in one object."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.bookkeeper.bookies import Bookies
from hdfsd.journal.bookkeeper.entries import Seal
from hdfsd.journal.bookkeeper.ledger_reader import LedgerReader
from hdfsd.journal.bookkeeper.ledger_store import LedgerStore


@dataclass(frozen=True, slots=True)
class LedgerClient:
    store: LedgerStore
    bookies: Bookies
    seal: Seal
    reader: LedgerReader
    settings: BookKeeperSettings
    clock: Clock
