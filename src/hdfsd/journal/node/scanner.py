"""Driver. Verifies the stored segments of a JournalNode slowly in the background. Enforces R7.

The scanner only marks a damaged segment. journal.node.syncer then replaces it with a peer's copy.
"""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.maintenance import VerifySegment
from hdfsd.journal.node.node import JournalNode

log = logging.getLogger(__name__)

FIRST_SCAN_MS = 10_000
"""The delay of the first scan, which leaves the disk to a recovery after the start."""


async def scan_forever(node: JournalNode, settings: MetadataScanSettings) -> None:
    await asyncio.sleep(min(FIRST_SCAN_MS, settings.period_ms) / 1000)
    while True:
        for journal in node.journals().values():
            try:
                await scan(journal, settings.bytes_per_s)
            except (HdfsdError, OSError) as error:
                log.warning("the scan of journal %s has failed: %s", journal.journal_id, error)
        await asyncio.sleep(settings.period_ms / 1000)


async def scan(journal: HostedJournal, bytes_per_s: int) -> None:
    """Verifies all segments but the open one. The newest come first, because a NameNode's start
    needs them."""
    await journal.open()
    open_first = journal.acceptor.open_first
    for segment in reversed(journal.acceptor.in_order()):
        if segment.first_txid == open_first:
            continue
        end = await journal.store.find_end(segment, bytes_per_s)
        if end.damage or segment.damage:
            # The file may have been purged or replaced meanwhile. Only a second look from the
            # journal's queue, where nothing else changes it, is certain.
            await journal.perform("verify_segment", VerifySegment(segment.first_txid))
        journal.sync_status.segments_verified += 1
