"""Driver. Compares a restored NameNode with its shared journal before it reads. Enforces P24."""

from __future__ import annotations

from functools import partial

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import Journal
from hdfsd.journal.editlog import codec
from hdfsd.journal.history.restore_point import not_restored, restore_segment
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.quorum.manifests import read_all_manifests
from hdfsd.namenode.history.ways_back import WayBack


async def require_same_restore(journal: Journal, way: WayBack) -> None:
    """Raises StorageError unless the journal was restored like this NameNode. Raises QuorumLost,
    LinkError or RemoteFault while that is unknown."""
    # JournalNodes seem to differ if another NameNode starts to write between their answers, so a
    # difference counts only if a second request finds one too.
    others = await _diverged_nodes(journal, way) and await _diverged_nodes(journal, way)
    if others or not await _has_edit(journal, way):
        raise StorageError(
            f"this NameNode was restored to transaction {way.txid}, but"
            f" {others or 'the shared journal'} was restored to another transaction, from another"
            " backup, or not at all. Stop all NameNodes and JournalNodes, and restore each of them"
            " from the same backup with the same --before-txid or --before-time"
        )


async def _diverged_nodes(journal: Journal, way: WayBack) -> str:
    if not isinstance(journal, QuorumJournal):
        return ""
    answers = await journal.channels.following(partial(read_all_manifests, journal.channels))
    found = sorted(not_restored(way.txid, *answers).items())
    return " and ".join(f"JournalNode {name} (which ends at {end})" for name, end in found)


async def _has_edit(journal: Journal, way: WayBack) -> bool:
    txid = TxId(restore_segment(way.txid).first_txid + 1)
    try:
        chunk = await journal.edits(txid, 1)
    except CorruptData:
        return False
    return bytes(chunk.data).startswith(codec.encode(way.op, txid))
