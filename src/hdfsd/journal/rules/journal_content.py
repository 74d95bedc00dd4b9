"""Core. Checks, manifests and helpers that several kinds of journal have in common."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping

from hdfsd.base.errors import CorruptData, QuorumLost, StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.journal import SegmentInfo

Collect = Callable[[AsyncIterator[bytes]], Awaitable[bytes]]
"""A function that joins the pieces of a segment, in memory or in a mapped file."""


class EditsGone(CorruptData):
    """The error that a journal no longer has a transaction. `next_txid` is the start of the next
    finalized segment, if there is one. `absent` names the JournalNodes that have not answered, and
    may still have the transaction."""

    def __init__(
        self, where: str, cause: str, next_txid: TxId | None, absent: tuple[str, ...] = ()
    ) -> None:
        super().__init__(where, None, cause)
        self.next_txid = next_txid
        self.absent = absent


class SegmentLost(QuorumLost):
    """The error that a finalized segment, which ends at `last_txid`, is deleted or damaged on every
    JournalNode that lists it."""

    def __init__(self, what: str, reasons: Mapping[str, str], last_txid: TxId) -> None:
        super().__init__(what, reasons)
        self.last_txid = last_txid


async def in_memory(pieces: AsyncIterator[bytes]) -> bytes:
    return b"".join([piece async for piece in pieces])


def check_namespace(journal: str, found: NamespaceInfo, expected: NamespaceInfo) -> None:
    """Raises StorageError if the journal belongs to another namespace."""
    theirs, ours = found.storage, expected.storage
    if (theirs.namespace_id, theirs.cluster_id) != (ours.namespace_id, ours.cluster_id):
        raise StorageError(
            f"{journal} belongs to namespace {theirs.colon_form()}, not to"
            f" {ours.colon_form()}: check dfs.namenode.shared.edits.dir"
        )


def refusal_after_move(successor: str) -> str:
    """Returns the reason why a journal accepts no writer after its edits were moved. `successor` is
    their new place, if that is known."""
    return (
        f"its edits were moved to {successor or 'another place'}: correct"
        " dfs.namenode.shared.edits.dir here and run `hdfsd namenode -bootstrapStandby`, or move"
        " the edits back with `hdfsd namenode -initializeSharedEdits`"
    )


def manifest(
    segments: Iterable[SegmentInfo], since_txid: TxId, in_progress_ok: bool
) -> list[SegmentInfo]:
    """Computes the result of ports.journal.JournalReader.manifest from all segments, which must be
    in order."""
    found: list[SegmentInfo] = []
    for info in segments:
        if info.last_txid < since_txid or (info.in_progress and not in_progress_ok):
            continue
        follows = not found or info.first_txid == found[-1].last_txid + 1
        if not follows or (not found and info.first_txid > since_txid):
            break
        found.append(info)
    return found
