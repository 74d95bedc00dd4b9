"""Driver. A journal in BookKeeper: its writer and its reader over the same connections."""

from __future__ import annotations

from hdfsd.base.ids import NamespaceInfo
from hdfsd.bookkeeper.bookies import Bookies
from hdfsd.bookkeeper.entries import Seal
from hdfsd.bookkeeper.journal_reader import BookKeeperReader
from hdfsd.bookkeeper.journal_writer import BookKeeperWriter
from hdfsd.bookkeeper.ledger_client import LedgerClient
from hdfsd.bookkeeper.ledger_reader import LedgerReader
from hdfsd.bookkeeper.ledger_store import LedgerStore
from hdfsd.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.ports.clock import Clock
from hdfsd.ports.randomness import Dice
from hdfsd.ports.znodes import Znodes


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
