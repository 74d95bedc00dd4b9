"""Core. Decides what `hdfsd prepare` does next for one role of a host, and why.

Only the first NameNode of a nameservice ever formats, so hosts that prepare themselves at the same
time can't create two namespaces. It formats only when the whole shared journal has answered that it
is empty, and nothing else shows that a namespace exists.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto

from hdfsd.journal.node.catchup import answers_needed


class Action(Enum):
    NOTHING = auto()
    WAIT = auto()
    FORMAT = auto()
    COPY = auto()
    """The data is copied from peers."""
    REFUSE = auto()


@dataclass(frozen=True, slots=True)
class Step:
    action: Action
    reason: str


class Content(Enum):
    """The content of a place that stores a namespace or its edits."""

    EMPTY = auto()
    DATA = auto()
    INCOMPLETE = auto()
    """There are files, but a daemon can't start from them."""


@dataclass(frozen=True, slots=True)
class Unknown:
    """The result of a question that got no answer."""

    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class NameNodeFacts:
    own: Content
    is_first: bool = True
    """Whether the configuration lists this NameNode first in its nameservice."""
    peers: Mapping[str, Content | Unknown]
    """The other NameNodes by name, in configured order. A NameNode that answers has data."""
    journal: Content | Unknown = Content.EMPTY
    """The shared journal. It has data if any of its servers has, and is empty if there is none."""
    election: Content | Unknown = Content.EMPTY
    """The lock service, which has data once a NameNode has been active."""
    other_data: tuple[str, ...] = ()
    """The other places that hold data of a namespace, such as DataNodes."""


def namenode_step(facts: NameNodeFacts) -> Step:
    if facts.own is Content.DATA:
        return Step(Action.NOTHING, "the name directories hold a namespace")
    if facts.own is Content.INCOMPLETE:
        return Step(
            Action.REFUSE,
            "the name directories have files, but no complete namespace. Restore them from a"
            " backup, or move them away and run this command again",
        )
    for name, peer in facts.peers.items():
        if peer is Content.DATA:
            return Step(Action.COPY, f"NameNode {name} has the namespace")
    peers = " or ".join(facts.peers)
    if not facts.is_first:
        return Step(Action.WAIT, f"NameNode {peers} to run, to copy its namespace")
    found = [
        *(["the shared journal"] if facts.journal is Content.DATA else []),
        *(["the lock service"] if facts.election is Content.DATA else []),
        *facts.other_data,
    ]
    if found:
        evidence = (
            f"the name directories are empty, but a namespace exists in {', '.join(found)}."
            " Restore a backup if no other copy is left"
        )
        if peers:
            return Step(Action.WAIT, f"NameNode {peers} to run, because {evidence}")
        return Step(Action.REFUSE, evidence)
    if isinstance(facts.journal, Unknown):
        return Step(Action.WAIT, f"the whole shared journal to answer: {facts.journal.reason}")
    if isinstance(facts.election, Unknown):
        return Step(Action.WAIT, f"the lock service to answer: {facts.election.reason}")
    return Step(Action.FORMAT, "the cluster has no namespace yet")


def journalnode_step(own: Content, peers: Mapping[str, Content | Unknown], *, runs: bool) -> Step:
    """Decides about one journal of a JournalNode, which may be running. An empty JournalNode does
    no harm, so peers that don't answer are no reason to wait unless another peer has data."""
    if own is Content.DATA:
        return Step(Action.NOTHING, "the journal is formatted")
    if own is Content.INCOMPLETE:
        return Step(
            Action.REFUSE,
            "the journal has files, but no VERSION. Move its directory away, and run this command"
            " again",
        )
    formatted = [name for name, peer in peers.items() if peer is Content.DATA]
    if not formatted:
        return Step(
            Action.NOTHING, "no JournalNode that answers has a journal: the first NameNode makes it"
        )
    needed = answers_needed(len(peers) + 1)
    if len(formatted) < needed:
        others = ", ".join(name for name in peers if name not in formatted) or "no other exists"
        return Step(Action.WAIT, f"{needed} other JournalNodes that have the journal ({others})")
    if runs:
        # The wait also covers the moment in which a NameNode is formatting the JournalNodes.
        return Step(
            Action.WAIT, "this host's JournalNode to be stopped, to copy the journal from its peers"
        )
    return Step(Action.COPY, f"JournalNodes {', '.join(formatted)} have the journal")
