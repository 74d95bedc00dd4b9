"""Driver. Lets a damaged journal take part in recoveries again, at the cost of its lost edits.

This gives up R4, so it is only for a quorum whose good copy is gone for good.
"""

from __future__ import annotations

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import next_era
from hdfsd.journal.node.effects import (
    DropAccepted,
    Effect,
    KeepDamaged,
    KeepVerified,
    NoteCommitted,
    PersistPromise,
)
from hdfsd.journal.node.store import JournalStore


async def salvage(store: JournalStore, *, dry_run: bool) -> list[str]:
    """Cuts damaged, unfinished segments back to their verified transactions, and forgets that later
    ones were committed. A new era then makes the next writer begin a new history (P24). Returns
    a sentence for each loss. Raises HdfsdError or OSError."""
    state = await store.load()
    if state.storage is None:
        raise StorageError(f"{store.root} holds no formatted journal")
    effects: list[Effect] = []
    losses = []
    for segment in state.damaged:
        first = segment.first_txid
        effects += [KeepDamaged(first), DropAccepted(first), KeepVerified(first)]
        last = segment.last_txid or first - 1
        losses.append(f"Segment {first} loses all that follows txid {last}: {segment.damage}")
    if state.committed > state.highest_txid:
        effects.append(NoteCommitted(state.highest_txid))
        losses.append(
            f"At least txids {state.highest_txid + 1} to {state.committed} were acknowledged."
            " They are lost unless another JournalNode or a NameNode has them."
        )
    if losses:
        effects.insert(0, PersistPromise(next_era(state.promised)))
    for effect in () if dry_run else effects:
        await store.execute(effect)
    return losses
