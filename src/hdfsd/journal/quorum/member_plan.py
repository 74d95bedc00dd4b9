"""Core. Decides whether the set of JournalNodes may change, and what must be copied (M5)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.config.nameservices import JOURNAL_RESOLUTION, SHARED_EDITS
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.journal.history import eras
from hdfsd.journal.rules.members import (
    Membership,
    NodeStatus,
    join_refusal,
    listed,
    namespace_of,
)
from hdfsd.journal.rules.seats import is_vacant
from hdfsd.journal.rules.voters import majority

MEMBERS_MIN, MEMBERS_MAX = 3, 9
Span = tuple[TxId, TxId]
"""The first and the last txid of a finalized segment."""


@dataclass(frozen=True, slots=True)
class Surveyed:
    status: NodeStatus
    segments: frozenset[Span]


def target_of(record: Membership, command: str, nodes: Sequence[Address]) -> tuple[Address, ...]:
    """Returns the members after `add`, `remove` or `replace`. Raises IOFault."""
    if record.target:
        raise IOFault(
            f"the change to {listed(record.target)} is unfinished: run `hdfsd journal resume` or"
            " `hdfsd journal undo`"
        )
    if not nodes or len(set(nodes)) != len(nodes) or (command == "replace" and len(nodes) % 2):
        raise IOFault("name each JournalNode once, and a new one for each that is replaced")
    sides = {"add": ((), nodes), "remove": (nodes, ()), "replace": (nodes[::2], nodes[1::2])}
    leaving, joining = sides[command]
    for node in leaving:
        if node not in record.members:
            raise IOFault(f"{node} is not a member: the members are {record.describe()}")
    for node in joining:
        if node in record.members:
            raise IOFault(f"{node} is a member already")
        if _is_local(node) and not any(map(_is_local, record.members)):
            raise IOFault(f"{node} is another JournalNode on each machine: write the host's name")
    successors = dict(zip(leaving, joining))
    kept = [successors.get(n, n) for n in record.members if n in successors or n not in leaving]
    target = (*kept, *joining[len(successors) :])
    if not min(MEMBERS_MIN, len(record.members)) <= len(target) <= MEMBERS_MAX:
        raise IOFault(
            f"the journal would have {len(target)} JournalNodes: it needs {MEMBERS_MIN} to"
            f" {MEMBERS_MAX}"
        )
    return target


def check_named(seated: Membership) -> None:
    """Raises IOFault unless each JournalNode behind a shared name has a name of its own. A change
    stores the members, and their addresses may not last."""
    for node in seated.members:
        if is_vacant(node) or ":" in node.host or node.host.replace(".", "").isdigit():
            raise IOFault(
                f"a change stores the name of each JournalNode, and that of {node} is unknown: list"
                f" all of them in {SHARED_EDITS}, turn {JOURNAL_RESOLUTION} off, and restart the"
                " NameNodes first"
            )


def _is_local(node: Address) -> bool:
    return node.host in ("localhost", "::1", "::") or node.host.startswith(("127.", "0."))


def check_fit(record: Membership, found: Mapping[Address, Surveyed], storage: StorageInfo) -> None:
    """Raises IOFault if a JournalNode that has answered prevents the change."""
    processes: dict[str, Address] = {}
    for node, one in found.items():
        twin = processes.setdefault(one.status.process, node)
        if twin != node:
            raise IOFault(f"{node} and {twin} are the same JournalNode")
        if node in record.joining:
            if refusal := join_refusal(one.status, record, storage):
                raise IOFault(f"{node} can't join: {refusal}")
        elif one.status.is_upgraded:
            raise IOFault(f"{node} has an upgrade that is not finalized: finalize it first")
        elif node in record.target and not _is_complete(one, storage):
            raise IOFault(f"{node} has lost its journal and not caught up: wait, or replace it")
    staying = [node for node in _diverged(record, found) if node in record.target]
    if staying and len(_witnesses(record, found, storage)) >= majority(len(record.members)):
        raise IOFault(f"{listed(tuple(staying))}: {eras.OTHER_ERA}. Replace it first")


def _diverged(record: Membership, found: Mapping[Address, Surveyed]) -> list[Address]:
    return eras.outvoted({n: found[n].status.journal_era for n in record.members if n in found})


def _witnesses(
    record: Membership, found: Mapping[Address, Surveyed], storage: StorageInfo
) -> list[Address]:
    """Returns the members whose lists of segments can be trusted. They have this namespace, are not
    catching up after a lost disk, and have missed no rewind (Q8)."""
    diverged = _diverged(record, found)
    answering = (node for node in record.members if node in found and node not in diverged)
    return [node for node in answering if _is_complete(found[node], storage)]


def _is_complete(one: Surveyed, storage: StorageInfo) -> bool:
    return one.status.namespace == namespace_of(storage) and not one.status.is_learning


def history(
    record: Membership, found: Mapping[Address, Surveyed], storage: StorageInfo
) -> dict[Span, list[Address]] | None:
    """Returns the members that hold each finalized segment, in order. Returns None without a
    majority, because a segment might be missing then. Raises IOFault if copies overlap."""
    witnesses = _witnesses(record, found, storage)
    if len(witnesses) < majority(len(record.members)):
        return None
    spans = sorted({span for node in witnesses for span in found[node].segments})
    for before, after in zip(spans, spans[1:], strict=False):  # noqa: RUF007
        if after[0] <= before[1]:
            raise IOFault(f"copies of txid {after[0]} differ: run `hdfsd journal verify`")
    return {span: [n for n in witnesses if span in found[n].segments] for span in spans}
