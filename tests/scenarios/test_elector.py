"""Scenarios for the elector's core in a small simulated world, and random tests of its promises.

A scenario is a file of commands; their transcript follows after `----`. HDFSD_UPDATE_SCENARIOS=1
writes the transcripts again; review the diff.
"""

from __future__ import annotations

import os
from collections import deque
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.failover.elector import (
    ElectionAction,
    ElectionEffect,
    ElectionEvent,
    Elector,
    EventKind,
    EventResult,
)

SCENARIOS = sorted(Path(__file__).parent.joinpath("elector").glob("*.txt"))
SEPARATOR = "----\n"
PAUSES = (ElectionAction.REST, ElectionAction.YIELD)


@dataclass
class Node:
    """A controller and its NameNode."""

    name: str
    elector: Elector = field(default_factory=Elector)
    session: int | None = None
    """Ticket of the open session."""
    connected: bool = True
    expired: bool = False
    """The session has ended, but the node has not been notified."""
    watch: int | None = None
    work: deque[ElectionEffect] = field(default_factory=deque)
    active: bool = False
    """Whether the NameNode is active."""
    alive: bool = True
    """Whether the NameNode is alive."""
    fencing_works: bool = True


class World:
    """Lock, breadcrumb and NameNodes; each effect is executed on request."""

    def __init__(self, *names: str) -> None:
        self.nodes = {name: Node(name) for name in names}
        self.holder: str | None = None
        self.breadcrumb: Breadcrumb | None = None
        self.lines: list[str] = []

    def tell(self, node: Node, event: ElectionEvent) -> None:
        self.take(node, node.elector.step(event))

    def take(self, node: Node, outcome: EventResult) -> None:
        if outcome.reason:
            self.lines.append(f"{node.name}: {outcome.reason}")
        for effect in outcome.effects:
            if effect.action is ElectionAction.FORGET:
                node.work = deque(e for e in node.work if e.action is ElectionAction.CLOSE)
            elif effect.action is ElectionAction.CLOSE:
                node.work.clear()
                self.end_session(node)
            elif effect.action is ElectionAction.DEMOTE:
                node.active = False
            elif effect.action is ElectionAction.PROMOTE:
                # Immediately: the driver never cancels this effect and starts no other meanwhile.
                self.tell(node, self.promote(node, effect))
            else:
                node.work.append(effect)

    def run_one(self, node: Node) -> bool:
        """Executes the node's next effect; False when it has none or can't reach the lock."""
        if not node.work:
            return False
        if not node.connected and node.work[0].action not in (*PAUSES, ElectionAction.FENCE):
            return False
        effect = node.work.popleft()
        name = effect.action.name.lower()
        self.tell(node, getattr(self, "yield_" if name == "yield" else name)(node, effect))
        return True

    def settle(self) -> None:
        """Executes everything that needs no time to pass, one effect per node in turn."""
        for _ in range(1000):
            did = [self.run_one(n) for n in self.nodes.values() if not self.rests(n)]
            if not any(did):
                return
        raise AssertionError("the election goes round in circles")

    def rests(self, node: Node) -> bool:
        return bool(node.work) and node.work[0].action in PAUSES

    def lock_changed(self) -> None:
        for node in self.nodes.values():
            if node.watch is not None:
                ticket, node.watch = node.watch, None
                if node.connected:
                    self.tell(node, ElectionEvent(EventKind.LOCK_CHANGED, ticket))

    def end_session(self, node: Node) -> None:
        node.session = node.watch = None
        node.expired = False
        if self.holder == node.name:
            self.holder = None
            self.lock_changed()

    # Effects, by name.

    def open(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        node.session = effect.ticket
        return ElectionEvent(EventKind.OPENED, effect.ticket)

    def try_lock(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        if self.holder in (None, node.name):
            self.holder = node.name
            return ElectionEvent(EventKind.LOCK_WON, effect.ticket)
        return ElectionEvent(EventKind.LOCK_TAKEN, effect.ticket)

    def watch_lock(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        if self.holder is None:
            return ElectionEvent(EventKind.LOCK_FREE, effect.ticket)
        node.watch = effect.ticket
        ours = self.holder == node.name
        return ElectionEvent(EventKind.LOCK_OURS if ours else EventKind.LOCK_OTHERS, effect.ticket)

    def read_breadcrumb(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        found = self.breadcrumb
        if found is None or node.elector.is_own(found.data):
            return ElectionEvent(EventKind.NO_OLD_ACTIVE, effect.ticket, breadcrumb=found)
        return ElectionEvent(EventKind.OLD_ACTIVE, effect.ticket, breadcrumb=found)

    def fence(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        assert node.elector.old is not None
        if not node.fencing_works:
            return ElectionEvent(EventKind.NOT_FENCED, effect.ticket, "no method worked")
        name = node.elector.old.data.decode()
        self.nodes[name].active = False
        return ElectionEvent(EventKind.FENCED, effect.ticket, name)

    def write_breadcrumb(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        old = node.elector.old
        if (old and old.version) != (self.breadcrumb and self.breadcrumb.version):
            return ElectionEvent(EventKind.NO_ANSWER, effect.ticket, "another version is there")
        self.breadcrumb = Breadcrumb(node.elector.data, 0 if old is None else old.version + 1)
        return ElectionEvent(EventKind.CLAIMED, effect.ticket)

    def delete_breadcrumb(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        if self.breadcrumb is not None and node.elector.is_own(self.breadcrumb.data):
            self.breadcrumb = None
            node.active = False  # Before a graceful exit, the NameNode has become standby.
        return ElectionEvent(EventKind.RESIGNED, effect.ticket)

    def rest(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        return ElectionEvent(EventKind.RESTED, effect.ticket)

    def yield_(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        return ElectionEvent(EventKind.YIELDED, effect.ticket)

    def promote(self, node: Node, effect: ElectionEffect) -> ElectionEvent:
        if not node.alive:
            return ElectionEvent(EventKind.NOT_PROMOTED, effect.ticket, "connection refused")
        others = [n.name for n in self.nodes.values() if n.active and n is not node]
        assert not others, f"{node.name} becomes active while {others} is"
        node.active = True
        return ElectionEvent(EventKind.PROMOTED, effect.ticket)

    # Commands of scenarios.

    def command_join(self, node: Node) -> None:
        self.take(node, node.elector.join(node.name.encode()))

    def command_quit(self, node: Node) -> None:
        node.active = False
        self.tell(node, ElectionEvent(EventKind.QUIT))

    def command_crash(self, node: Node) -> None:
        """The NameNode dies; its controller leaves the election."""
        node.alive = node.active = False
        self.tell(node, ElectionEvent(EventKind.QUIT_FENCED))

    def command_unhealthy(self, node: Node) -> None:
        """The NameNode is unhealthy, but may still be active."""
        self.tell(node, ElectionEvent(EventKind.QUIT_FENCED))

    def command_revive(self, node: Node) -> None:
        node.alive = True
        self.command_join(node)

    def command_suspend(self, node: Node) -> None:
        node.connected = False
        if node.session is not None:
            self.tell(node, ElectionEvent(EventKind.SUSPENDED, node.session))

    def command_resume(self, node: Node) -> None:
        node.connected = True
        kind = EventKind.EXPIRED if node.expired else EventKind.CONNECTED
        node.expired = False
        if node.session is not None:
            self.tell(node, ElectionEvent(kind, node.session))

    def command_expire(self, node: Node) -> None:
        """The lock service ends the session; the node is notified when it is connected."""
        session = node.session
        self.end_session(node)
        if node.connected and session is not None:
            self.tell(node, ElectionEvent(EventKind.EXPIRED, session))
        elif session is not None:
            node.session, node.expired = session, True

    def command_delete(self, node: Node) -> None:
        """A user deletes the node's lock; the session stays."""
        if self.holder == node.name:
            self.holder = None
            self.lock_changed()

    def command_fencing(self, node: Node) -> None:
        """From now on the node's fencing fails, or works again."""
        node.fencing_works = not node.fencing_works

    def command_rest(self, node: Node) -> None:
        """The node's pause, after a failure or before an election, is over."""
        self.run_one(node)

    def command_step(self, node: Node) -> None:
        """Executes a single effect of the node."""
        self.run_one(node)

    def describe(self) -> list[str]:
        crumb = "none" if self.breadcrumb is None else self.breadcrumb.data.decode()
        rows = [
            f"  {node.name}: {node.elector.describe()};"
            f" NameNode {'active' if node.active else 'standby' if node.alive else 'dead'}"
            for node in self.nodes.values()
        ]
        return [f"  lock {self.holder or 'free'}, breadcrumb {crumb}", *rows]


def node_of(word: str) -> tuple[str, Node]:
    """`nn3~` is nn3 with a delay in elections."""
    name = word.rstrip("~")
    return name, Node(name, Elector(yields=name != word))


def play(script: str) -> str:
    """The transcript of a scenario's commands."""
    world = World()
    for line in script.splitlines():
        words = line.split("#")[0].split()
        if not words:
            continue
        world.lines.append(f"> {' '.join(words)}")
        if words[0] == "nodes":
            world.nodes = dict(node_of(word) for word in words[1:])
            continue
        for name in words[1:]:
            getattr(world, f"command_{words[0]}")(world.nodes[name])
        if words[0] != "step":
            world.settle()
        world.lines += world.describe()
    return "\n".join(world.lines) + "\n"


@pytest.mark.parametrize("path", SCENARIOS, ids=lambda path: path.stem)
def test_scenario(path: Path) -> None:
    script, _, recorded = path.read_text().partition(SEPARATOR)
    transcript = play(script)
    if os.environ.get("HDFSD_UPDATE_SCENARIOS"):
        path.write_text(script + SEPARATOR + transcript)
        return
    assert transcript == recorded


def test_there_are_scenarios() -> None:
    assert len(SCENARIOS) >= 8


COMMANDS = ("join", "quit", "crash", "unhealthy", "revive", "suspend", "resume", "expire")
NAMES = ("nn1", "nn2", "nn3")
moves = st.lists(
    st.tuples(st.sampled_from((*COMMANDS, "fencing", *["step"] * 8)), st.sampled_from(NAMES)),
    min_size=10,
    max_size=60,
)


@settings(derandomize=True, deadline=None, max_examples=500)
@given(moves, st.sets(st.sampled_from(NAMES)), st.sets(st.sampled_from(NAMES)))
def test_one_active_whatever_happens_and_one_in_the_end(
    script: list[tuple[str, str]], unable_to_fence: set[str], yielding: set[str]
) -> None:
    """World.promote asserts that no NameNode becomes active while another is."""
    world = World(*NAMES)
    for node in world.nodes.values():
        node.elector = Elector(yields=node.name in yielding)
        world.command_join(node)
        node.fencing_works = node.name not in unable_to_fence
    world.settle()
    for command, name in script:
        getattr(world, f"command_{command}")(world.nodes[name])
    for node in world.nodes.values():
        node.fencing_works = True
        if not node.connected:
            world.command_resume(node)
    for _ in range(10):
        for node in world.nodes.values():
            node.alive = True
            world.command_join(node)
        world.settle()
        for node in world.nodes.values():
            world.run_one(node)
    states = [node.elector.state for node in world.nodes.values()]
    assert sorted(state.name for state in states) == ["ACTIVE", "STANDBY", "STANDBY"]
    active = [node.name for node in world.nodes.values() if node.active]
    assert active == [world.holder]
    assert world.breadcrumb is not None
    assert world.breadcrumb.data.decode() == world.holder
