"""Driver. What a journal has stored, for the page of its JournalNode."""

from __future__ import annotations

from itertools import islice
from typing import Any

from hdfsd.journal.node.journal import HostedJournal

SEGMENTS_MAX = 20
"""The number of newest segments that are shown; a journal may have thousands."""


def segment_attributes(journal: HostedJournal) -> dict[str, Any]:
    """Returns the attributes that list a journal's segments. `LastTxId` is null in a segment
    without a transaction."""
    segments = journal.acceptor.state.segments if journal.is_open else {}
    newest = islice(reversed(segments), SEGMENTS_MAX)
    damaged = journal.acceptor.state.damaged if journal.is_open else []
    return {
        "Directory": journal.store.root,
        "SegmentCount": len(segments),
        "Segments": [
            {
                "FirstTxId": first,
                "LastTxId": segments[first].last_txid,
                "InProgress": not segments[first].finalized,
            }
            for first in newest
        ],
        "Damaged": [
            {"FirstTxId": one.first_txid, "InProgress": not one.finalized, "Cause": one.damage}
            for one in damaged[-SEGMENTS_MAX:]
        ],
    }
