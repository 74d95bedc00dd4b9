"""Core. Keeps a JournalNode that has missed a rewind out of every quorum. Enforces Q8. A rewind is
a command that discards edits, such as a rollback, a restore or a salvage.

A finalized segment is trusted even if only one JournalNode has it. So a JournalNode whose old
directory was put back after a rollback or a restore could give discarded edits to readers, to a
recovery and to its peers.

The high part of an epoch is its era, and every rewind moves the JournalNodes that take part in it
to a new one. They accept no other change of the era, and report it in their answers. A quorum
consists of JournalNodes of one era. Hadoop's JournalNodes report none, and fit into any quorum.

`journal salvage` and `-rollback` raise the epoch to the next multiple of 2**32, and a restore sets
it to 2**40, so that the next writer notices the rewind.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from hdfsd.base.ids import ERA_BITS, Epoch, era_of, next_era
from hdfsd.journal.rules.writer_state import MOVED_EPOCH
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import Message

ERA = "era"
"""The detail of a JournalNode's answer that names its era. In a request for a new epoch, it names
the era that the JournalNodes shall leave."""
SKIPPED_ERAS_MAX = 1 << 20
"""A journal whose directories were written anew has forgotten its era, so it skips a random number
of eras. This limit keeps the epochs exact in metrics, which are floating-point numbers."""
MOVED_ERA = era_of(MOVED_EPOCH)
OTHER_ERA = "it has another history than the other JournalNodes, and takes no part"
CURE = (
    "stop it, move its journal directory away, run `hdfsd prepare journalnode` there, and start it"
    " again"
)


def era_at(promised: Epoch) -> int | None:
    """Returns the era of a journal with this promise, or None if the journal has never had a writer
    or accepts none. A salvage or a restore stores a promise that is one below the first epoch of a
    new era. the first epoch of an era. The journal then still counts as part of the era before it,
    until the next writer begins the new one."""
    return era_of(promised - 1) if 0 < promised < MOVED_EPOCH else None


def reported_era(promised: Epoch) -> int | None:
    """Returns the era in a JournalNode's answers. A journal whose edits were moved away has one of
    its own, so that it can't join the journal that has them now (Q11)."""
    return MOVED_ERA if promised >= MOVED_EPOCH else era_at(promised)


def may_follow(promised: Epoch, era: int | None) -> bool:
    """Returns whether a journal with this promise may learn from a peer that reports `era`."""
    own = reported_era(promised)
    return era in (None, own) or (own is None and era != MOVED_ERA)


def era_in(message: Message) -> int | None:
    era = details_in(message).get(ERA)
    return era if isinstance(era, int) else None


def first_epoch(promised: Epoch, skipped_eras: int = 0) -> Epoch:
    """Returns the first epoch of an era after the one of this promise."""
    return Epoch(min(next_era(promised) + (skipped_eras << ERA_BITS) + 1, MOVED_EPOCH))


def may_promise(promised: Epoch, epoch: Epoch, proposal: Message | None = None) -> bool:
    """Returns whether a journal that has promised `promised` may accept the higher `epoch`. An
    epoch of another era is accepted only if a salvage or a restore has announced that era, or from
    a newEpoch request (`proposal`) that ends the journal's present era."""
    own = era_at(promised)
    if own is None or era_at(epoch) in (None, own, era_of(promised)):
        return True
    return proposal is not None and (epoch == first_epoch(promised) or era_in(proposal) == own)


def outvoted[K](eras: Mapping[K, int | None]) -> list[K]:
    """Returns the journals whose era is not the most frequent one. The higher era wins a tie."""
    counts = Counter(era for era in eras.values() if era is not None)
    leading = max(counts, key=lambda era: (counts[era], era), default=None)
    return [journal for journal, era in eras.items() if era not in (None, leading)]
