"""Core. Decides which JournalNodes a shared name stands for. Enforces N1 and N2.

A shared name is one host name that leads to the addresses of all JournalNodes, as in Kubernetes. A
journal has a fixed number of seats, one for each JournalNode, and a quorum is a majority of them.
The name service only fills the seats. A seat for which it has no address is vacant, and counts like
a JournalNode that is down (docs/contributors/journal-membership.md).

Any two majorities of distinct JournalNodes overlap, so processes need not agree on who has which
seat. A reader takes a new seating at once, and a writer between two segments. A JournalNode is
recognised by an identity in its answers, which survives a restart and differs for a copied
directory.

Hadoop's JournalNode has no identity, and does not store the number of seats. If it has two IP
addresses, it still promises an epoch and acknowledges a transaction only once, but its other
answers count twice. That is safe if the site file lists the addresses, because any two majorities
of that list overlap. It is unsafe with a shared name, where the second address can take the seat of
a JournalNode that the name service has left out.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.nameservices import JOURNAL_SIZE, USUAL_JOURNAL_SIZE, JournalAddress
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import NO_HOST
from hdfsd.journal.rules.members import JournalSize, Membership, listed


@dataclass(frozen=True, slots=True)
class Sighting:
    """An address behind the shared name, and what the JournalNode there has answered."""

    address: Address
    is_listed: bool = True
    """Whether the name service lists the address now. If not, it comes from an earlier seating."""
    identity: str = ""
    """The identity of the JournalNode, or "" if it has not answered."""
    is_formatted: bool = False
    size: JournalSize | None = None
    """The size that the JournalNode reports. Hadoop's reports none, and can't store one."""


@dataclass(frozen=True, slots=True)
class Seating:
    """The assignment of addresses to the seats of a journal."""

    nodes: tuple[Address, ...]
    """The address in each seat."""
    formatted: tuple[Address, ...] = ()
    """The addresses in `nodes` at which a formatted JournalNode has answered."""
    doubt: str = ""
    """Why the number of seats is not certain. No quorum may be counted on such a seating."""
    record: Membership | None = None
    """The highest stored membership in the answers, which takes precedence over the seats."""

    def improves(self, former: Seating) -> bool:
        """Returns whether this seating has a usable JournalNode that the former one lacks."""
        return not self.doubt and not set(self.formatted) <= set(former.nodes)


def is_vacant(seat: Address) -> bool:
    return NO_HOST in seat.host


def padded(journal: JournalAddress, nodes: Sequence[Address], size: int) -> tuple[Address, ...]:
    """Returns `size` seats: the first of `nodes`, and then vacant ones."""
    name = journal.nodes[0]
    vacant = (Address(f"{name.host}{NO_HOST}{n + 1}", name.port) for n in range(len(nodes), size))
    return (*sorted(nodes[:size]), *vacant)


def seating(
    journal: JournalAddress, sightings: Sequence[Sighting], former_size: int = 0
) -> Seating:
    """Fills the seats. `former_size` is their number in an earlier seating of this process."""
    found = sorted(_distinct(sightings), key=_preference)
    size, doubt = _size(journal, found, former_size)
    nodes = padded(journal, [one.address for one in found], size)
    return Seating(nodes, tuple(one.address for one in found[:size] if one.is_formatted), doubt)


def _distinct(sightings: Sequence[Sighting]) -> list[Sighting]:
    """Keeps the first address of each JournalNode."""
    first: dict[object, Sighting] = {}
    for one in sorted(sightings, key=lambda one: not one.is_listed):
        first.setdefault(one.identity or one.address, one)
    return list(first.values())


def _preference(one: Sighting) -> tuple[bool, bool, bool]:
    """Returns the sort key for seats: formatted JournalNodes first, then listed addresses. A silent
    address precedes an unformatted JournalNode, because it may be a member and the other a spare.
    """
    return not one.is_formatted, not one.is_listed, bool(one.identity)


def _size(journal: JournalAddress, found: Sequence[Sighting], former_size: int) -> tuple[int, str]:
    """Returns the number of seats, and why that is uncertain, or "" if it is certain."""
    present = [one for one in found if one.is_listed]
    reported = [one.size for one in found if one.size is not None]
    stored = max((one.stored for one in reported), default=0)
    declared = journal.declared_size or max((one.declared for one in reported), default=0)
    size = max(former_size, stored) or declared
    if not size:
        return _first_size(journal, present)
    if journal.declared_size not in (0, size):
        return size, (
            f"the journal has {size} JournalNodes, but the site file says {journal.declared_size}:"
            f" correct {JOURNAL_SIZE}, and change the set only with `hdfsd journal add` or `remove`"
        )
    formatted = tuple(one.address for one in present if one.is_formatted)
    if len(formatted) > size:
        return size, (
            f"the journal has {size} JournalNodes, but {len(formatted)} have a copy"
            f" ({listed(formatted)}): stop those that are no members, or correct {JOURNAL_SIZE}"
        )
    return size, ""


def _first_size(journal: JournalAddress, present: Sequence[Sighting]) -> tuple[int, str]:
    """Returns the same as `_size` for a journal whose size is neither stored nor configured."""
    size, answered = max(USUAL_JOURNAL_SIZE, len(present)), [one for one in present if one.identity]
    addresses = listed(tuple(one.address for one in present)) or "no address"
    leads = f"{listed(journal.nodes)} leads to {addresses}"
    remedy = f"set {JOURNAL_SIZE} to the number of JournalNodes"
    if any(one.size is None for one in answered):
        if size > USUAL_JOURNAL_SIZE:
            return size, f"{leads}, and Hadoop's JournalNodes can't store their number: {remedy}"
    elif len(answered) < size:
        return size, (
            f"{leads}, and {len(answered)} of at least {size} JournalNodes answer. At the first use"
            f" of a name, all must answer: start the others, or {remedy}"
        )
    return size, ""


def others(
    nodes: Sequence[Address], is_own: Callable[[Address], bool]
) -> tuple[Address, ...] | None:
    """Returns the seats of a JournalNode's peers, or None if it has no seat itself. A JournalNode
    that the name service does not list yet takes a vacant seat."""
    own = next((node for node in nodes if not is_vacant(node) and is_own(node)), None)
    own = own or next(filter(is_vacant, reversed(nodes)), None)
    return None if own is None else tuple(node for node in nodes if node != own)
