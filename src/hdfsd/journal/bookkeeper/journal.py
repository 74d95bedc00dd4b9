"""Driver. A journal in BookKeeper: its writer and its reader over the same connections."""

from __future__ import annotations

from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.znodes import Znodes
from hdfsd.journal.bookkeeper.bookies import Bookies
from hdfsd.journal.bookkeeper.entries import Seal
from hdfsd.journal.bookkeeper.journal_reader import BookKeeperReader
from hdfsd.journal.bookkeeper.journal_writer import BookKeeperWriter
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledger_reader import LedgerReader
from hdfsd.journal.bookkeeper.ledger_store import LedgerStore


class BookKeeperJournal(BookKeeperWriter, BookKeeperReader):
    """The implementation of ports.journal.Journal for `bookkeeper://` addresses."""

    def __init__(
        self,
        path: str,
        namespace: NamespaceInfo,
        *,
        znodes: Znodes,
        bookies: Bookies,
        seal: Seal,
        clock: Clock,
        dice: Dice,
        settings: BookKeeperSettings,
        name: str,
    ) -> None:
        """Creates the journal. `name` identifies this NameNode in the errors of a writer that it
        replaces."""
        client = LedgerClient(
            store=LedgerStore(path, settings.ledgers_root, znodes=znodes, dice=dice, name=name),
            bookies=bookies,
            seal=seal,
            reader=LedgerReader(bookies, seal, settings),
            settings=settings,
            clock=clock,
        )
        BookKeeperWriter.__init__(self, client, namespace)
        BookKeeperReader.__init__(self, client, namespace)
        self._all_znodes, self._all_bookies = znodes, bookies

    @property
    def client(self) -> LedgerClient:
        return self._client

    async def close(self) -> None:
        await BookKeeperWriter.close(self)
        await self._all_bookies.close()
        await self._all_znodes.close()
