"""Prints docs/contributors/state-machines.md, with a diagram of each table of transitions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from enum import Enum

from hdfsd.datanode.replicas import replica
from hdfsd.failover import elector
from hdfsd.journal.quorum import takeover_machine
from hdfsd.journal.rules import writer_state
from hdfsd.namenode.ha import transition
from hdfsd.protocol.rpc import connection

Edge = tuple[Enum | None, Enum | None, Enum]
"""A state, an event and the next state. None is the start, or an arrow without a label."""

HEAD = """\
# State machines

`make docs` draws these diagrams from the tables `TRANSITIONS` in the named modules. Events that
leave the state as it is are not drawn."""
S, E = elector.ElectionState, elector.EventKind
WITHOUT_FAULTS = {
    *(E.JOIN, E.OPENED, E.LOCK_WON, E.LOCK_TAKEN, E.LOCK_OURS, E.LOCK_OTHERS, E.LOCK_FREE),
    *(E.LOCK_CHANGED, E.HOLDER_LOST, E.NO_OLD_ACTIVE, E.OLD_ACTIVE, E.FENCED, E.CLAIMED),
    *(E.PROMOTED, E.RESIGNED, E.RESTED),
}
"""The events of an election in which every step succeeds. The whole table is too dense to draw."""


def name_of(state: Enum | None) -> str:
    return "[*]" if state is None else state.name


def section(title: str, text: str, edges: Iterable[Edge]) -> str:
    labels: dict[str, list[str]] = defaultdict(list)
    for state, event, following in edges:
        if state is not following:
            words = [] if event is None else [event.name.lower().replace("_", " ")]
            labels[f"  {name_of(state)} --> {name_of(following)}"] += words
    arrows = (f"{arrow}: {', '.join(words)}" if words else arrow for arrow, words in labels.items())
    return "\n".join([f"## {title}", "", text, "", "```mermaid", "stateDiagram-v2", *arrows, "```"])


def election() -> list[Edge]:
    """Returns the steps without faults that can be reached from the start, and the resignation."""
    edges: list[Edge] = [
        (state, event, following)
        for (state, event), (following, _) in elector.TRANSITIONS.items()
        if event in WITHOUT_FAULTS or (state, event) == (S.ACTIVE, E.QUIT)
    ]
    reached: set[Enum | None] = {S.OUT}
    for _ in S:
        reached |= {following for state, _, following in edges if state in reached}
    return [edge for edge in edges if edge[0] in reached]


def edges_of(table: Iterable[tuple[tuple[Enum | None, Enum], Enum]]) -> list[Edge]:
    return [(state, event, following) for (state, event), following in table]


def main() -> None:
    sections = [
        section(
            "A NameNode's role",
            "`namenode.ha.transition` also lists the steps of each arrow. Only a NameNode without"
            " HA becomes active at its start.",
            [(state, None, wanted) for state, wanted in transition.TRANSITIONS],
        ),
        section(
            "A controller in the election",
            "The diagram shows the transitions of `failover.elector` without faults. The"
            " others lead to a pause (RESTING), a wait for the lock service (NEUTRAL), a new"
            " session or the end of the controller.",
            election(),
        ),
        section(
            "The takeover of a quorum journal",
            "`journal.quorum.takeover_machine` also serves a writer that reconnects. Every step"
            " can fail.",
            edges_of(takeover_machine.TRANSITIONS.items()),
        ),
        section(
            "The writer of a journal",
            "A writer (`journal.rules.writer_state`) that has lost its quorum or its epoch never"
            " writes again.",
            edges_of(writer_state.TRANSITIONS.items()),
        ),
        section(
            "A replica",
            "In `datanode.replicas.replica`, RBW is a replica that is being written, RWR one that"
            " waits for its recovery after a restart, and RUR one under recovery.",
            edges_of(replica.TRANSITIONS.items()),
        ),
        section(
            "A connection to an RPC server",
            "In `protocol.rpc.connection`, any other input closes the connection.",
            edges_of(connection.TRANSITIONS.items()),
        ),
    ]
    print(HEAD, *sections, sep="\n\n")


if __name__ == "__main__":
    main()
