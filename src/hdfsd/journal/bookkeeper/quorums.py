"""Core. Decides which bookies get an entry, and what their answers prove.

The bookies of a ledger are its ensemble. Entry N goes to `write` of them, beginning with number
N modulo `ensemble`, and is confirmed when `ack` of these have it (RoundRobinDistributionSchedule).
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Quorums:
    ensemble: int
    write: int
    ack: int

    def fitted(self, bookies: int) -> Quorums:
        """Returns the quorums for a ledger that has only this many bookies, which must be at least
        `ack`."""
        ensemble = min(self.ensemble, bookies)
        return Quorums(ensemble, min(self.write, ensemble), self.ack)


def write_set(entry_id: int, quorums: Quorums) -> tuple[int, ...]:
    """Returns the positions in the ensemble of the bookies that get an entry."""
    return tuple((entry_id + n) % quorums.ensemble for n in range(quorums.write))


def is_fenced(fenced: Collection[int], quorums: Quorums) -> bool:
    """Returns whether no further entry can be confirmed once the members in `fenced` refuse
    entries. That is so if every write set has fewer than `ack` other members."""
    return all(
        sum(member not in fenced for member in write_set(first, quorums)) < quorums.ack
        for first in range(quorums.ensemble)
    )


def is_unconfirmed(missing: int, quorums: Quorums) -> bool:
    """Returns whether an entry can't have been confirmed, given that `missing` of its bookies lack
    it and will never add it."""
    return missing > quorums.write - quorums.ack


def replaced(
    ensemble: Sequence[str], failed: Collection[str], spares: Sequence[str]
) -> tuple[str, ...]:
    """Returns the ensemble with spares in place of failed members, as long as the spares last."""
    left = [spare for spare in spares if spare not in ensemble]
    return tuple(left.pop(0) if bookie in failed and left else bookie for bookie in ensemble)
