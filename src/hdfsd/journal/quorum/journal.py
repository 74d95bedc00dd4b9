"""Driver. The writer and the reader of a quorum journal over the same connections."""

from __future__ import annotations

from hdfsd.base.ids import Epoch
from hdfsd.base.ports.http import HttpClient
from hdfsd.journal.quorum import takeover
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.reader import QuorumReader
from hdfsd.journal.quorum.writer import QuorumWriter


class QuorumJournal(QuorumWriter, QuorumReader):
    """The implementation of ports.journal.LeftJournal for `qjournal://` addresses."""

    def __init__(self, channels: JournalChannels, http: HttpClient) -> None:
        QuorumWriter.__init__(self, channels)
        QuorumReader.__init__(self, channels, http)

    async def mark_moved(self, successor: str) -> None:
        """Marks the journal as moved. `successor` is ignored, because JournalNodes can't store
        it."""
        await takeover.mark_moved(self._channels)

    async def begin_era(self) -> None:
        """Moves the freshly formatted JournalNodes to a new era, so that a directory from before
        the format stays out of every quorum if it is put back (Q8)."""
        await takeover.begin_era(self._channels, is_rewritten=True)

    async def continue_epochs(self, epoch: Epoch) -> None:
        await takeover.continue_epochs(self._channels, epoch)

    async def is_moved(self) -> bool:
        return await takeover.is_moved(self._channels)

    async def close(self) -> None:
        await self._close_stream()
        await QuorumWriter.close(self)
