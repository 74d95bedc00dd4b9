"""Core. Draws the steps of one seed, and knows when a majority of the JournalNodes is sound.

A seed draws *moves*, such as a restart or a rollback, and a move consists of steps in the manual's
order. The plan never takes the majority away from an active NameNode, except by a disk that is full
for far less than the time-out. Every step can therefore be expected to work.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from random import Random

HADOOP, LAST, TODAY = CODES = "hadoop", "last", "today"
JOURNALNODES, NAMENODES, DATANODE = ("jn1", "jn2", "jn3"), ("nn1", "nn2"), "dn1"
DAEMONS = (*JOURNALNODES, *NAMENODES, DATANODE)
MAJORITY = 2
START_COST = {HADOOP: 3, LAST: 2, TODAY: 1}
BUDGET = 40
"""A plan gets no further move once its starts have cost this much, in the units of START_COST."""
TAILS_OPEN_SEGMENTS = "dfs.ha.tail-edits.in-progress"
SETTINGS = {
    TAILS_OPEN_SEGMENTS: ("false", "false", "true"),
    "dfs.namenode.checkpoint.txns": ("1000000", "50"),
    "dfs.journalnode.sync.interval": ("120000", "2000"),
}


@dataclass(frozen=True, slots=True)
class Step:
    """`action` names a method of `driver.Operator`, and `words` are its arguments."""

    action: str
    words: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join((self.action, *self.words))


@dataclass(frozen=True, slots=True)
class State:
    """The cluster as the steps so far should have left it."""

    running: Mapping[str, str] = field(default_factory=dict)
    """The code of each daemon that runs."""
    active: str = ""
    in_segment: frozenset[str] = frozenset()
    """The JournalNodes without a fault since the segment began. Hadoop writes to no others."""
    is_upgrading: bool = False

    @property
    def journalnodes(self) -> frozenset[str]:
        return frozenset(JOURNALNODES).intersection(self.running)

    @property
    def is_sound(self) -> bool:
        """Whether the active NameNode, or else a new one, has a majority to write to."""
        return len(self.in_segment if self.active else self.journalnodes) >= MAJORITY

    def after(self, step: Step) -> State:
        match step.action, step.words:
            case "start" | "roll_back", (name, code, *_):
                is_upgrading = self.is_upgrading and step.action == "start"
                running = {**self.running, name: code}
                return replace(self, running=running, is_upgrading=is_upgrading)
            case "stop" | "kill", names:
                running = {name: code for name, code in self.running.items() if name not in names}
                active = "" if self.active in names else self.active
                return State(running, active, self.in_segment.difference(names), self.is_upgrading)
            case "activate", (name,):
                return replace(self, active=name, in_segment=self.journalnodes)
            case "roll", _:
                return replace(self, in_segment=self.journalnodes)
            case "fill", (_, *names):
                return replace(self, in_segment=self.in_segment.difference(names))
            case "prepare" | "finalize", _:
                return replace(self, is_upgrading=step.action == "prepare")
        return self


def other_than(namenode: str) -> str:
    return NAMENODES[namenode == NAMENODES[0]]


class Plan:
    """The settings and the steps of a seed."""

    def __init__(self, seed: int) -> None:
        self._random = random = Random(seed)
        self.settings = {key: random.choice(values) for key, values in SETTINGS.items()}
        self.steps: list[Step] = []
        self._state, self._cost = State(), 0
        journal_code = random.choice(CODES)
        self._codes = dict.fromkeys(JOURNALNODES, journal_code)
        self._codes |= {name: random.choice(CODES) for name in (*NAMENODES, DATANODE)}
        # Each seed prefers some moves, so that it repeats and combines them.
        moves: list[Callable[[], None]] = [
            *(self._restart, self._swap, self._swap_journalnodes, self._swap_namenodes),
            *(self._maintain, self._crash, self._fail_over, self._checkpoint, self._fill),
            *(self._upgrade, self._upgrade),
        ]
        weights = [random.choice((1, 2, 6)) for _ in moves]
        self._create()
        while self._cost < BUDGET:
            random.choices(moves, weights)[0]()
            self._add("put")
            self._add("check")
            self._cost += 1
        self._end()

    # Parts of moves.

    def _add(self, action: str, *words: str) -> None:
        self.steps.append(Step(action, words))
        self._state = self._state.after(self.steps[-1])

    def _maybe(self, action: str) -> None:
        if self._random.random() < 0.5:
            self._add(action)

    def _start(self, name: str, code: str = "", *options: str, action: str = "start") -> None:
        self._codes[name] = code = code or self._codes[name]
        self._cost += START_COST[code]
        self._add(action, name, code, *options)

    def _start_journalnodes(self) -> None:
        for name in JOURNALNODES:
            if name not in self._state.running:
                self._start(name)

    def _take_down(self, action: str, *names: str) -> None:
        """Ends daemons. If the active NameNode survives that, it first gets enough JournalNodes."""
        left = self._state.after(Step(action, names))
        if left.active and not left.is_sound:
            self._start_journalnodes()
            self._add("roll")
        self._add(action, *names)

    def _replace(self, name: str, code: str = "", action: str = "stop") -> None:
        if name == self._state.active and action == "stop":
            self._fail_over()
        if name in self._state.running:
            self._take_down(action, name)
        if self._state.active and name != DATANODE:
            self._add("check")
            self._maybe("roll")
        self._start(name, code)
        if not self._state.active:
            self._add("activate", self._random.choice(NAMENODES))

    def _new_code(self, name: str) -> str:
        return self._random.choice([code for code in CODES if code != self._codes[name]])

    def _create(self) -> None:
        self._start_journalnodes()
        self._add("format", self._codes[NAMENODES[0]])
        for name in (*NAMENODES, DATANODE):
            self._start(name)
        self._add("activate", self._random.choice(NAMENODES))
        self._add("put")
        self._cost = 0

    def _end(self) -> None:
        """Makes today's code serve from the directory of each NameNode."""
        self._start_journalnodes()
        self._swap_namenodes(TODAY)
        self._fail_over()
        self._add("query")
        self._add("read")

    # Moves.

    def _restart(self) -> None:
        self._replace(self._random.choice(DAEMONS), action=self._random.choice(("stop", "kill")))

    def _swap(self) -> None:
        name = self._random.choice(DAEMONS)
        self._replace(name, self._new_code(name), self._random.choice(("stop", "kill")))

    def _swap_journalnodes(self) -> None:
        code = self._random.choice(CODES)
        for name in self._random.sample(JOURNALNODES, len(JOURNALNODES)):
            self._replace(name, code)

    def _swap_namenodes(self, code: str = "") -> None:
        code, active = code or self._random.choice(CODES), self._state.active
        for name in (other_than(active), active):
            self._replace(name, code)

    def _maintain(self) -> None:
        """Stops a JournalNode, which stays away until a later move needs it."""
        self._take_down("stop", self._random.choice(sorted(self._state.journalnodes)))
        self._maybe("pause")

    def _crash(self) -> None:
        """Kills a NameNode and a JournalNode at once, as if they shared a machine."""
        namenode = self._random.choice(NAMENODES)
        self._take_down("kill", namenode, self._random.choice(sorted(self._state.journalnodes)))
        if not self._state.is_sound:
            self._start(self._random.choice(sorted({*JOURNALNODES} - self._state.journalnodes)))
        if not self._state.active and self._random.random() < 0.3:
            self._add("activate", other_than(namenode))
        self._start(namenode, self._random.choice((self._codes[namenode], TODAY)))
        self._maybe("pause")
        if not self._state.active:
            self._add("activate", self._random.choice(NAMENODES))

    def _fail_over(self) -> None:
        self._add("activate", other_than(self._state.active))
        self._add("check")

    def _checkpoint(self) -> None:
        self._maybe("roll")
        self._add("checkpoint", self._random.choice(NAMENODES))

    def _fill(self) -> None:
        running = sorted(self._state.journalnodes)
        names = self._random.sample(running, self._random.randint(1, len(running)))
        work = self._random.choice(("rolling", "rolling", "writing"))
        if ours := sorted(name for name in names if self._codes[name] != HADOOP):
            self._add("fill", work, *ours)
        else:
            # Hadoop's JournalNode ends when it can't begin a segment, so the others must suffice.
            self._start_journalnodes()
            self._add("roll")
            self._add("fill", work, names[0])
            self._add("kill", names[0])
            self._start(names[0])
        self._add("check")
        self._add("roll")

    def _upgrade(self) -> None:
        """Begins a rolling upgrade, or ends the one in progress."""
        if not self._state.is_upgrading:
            self._add("query")
            self._add("prepare")
        elif self._random.random() < 0.25:
            self._add("finalize")
        else:
            self._roll_back()

    def _roll_back(self) -> None:
        first = self._random.choice(NAMENODES)
        # Hadoop can't roll back to an image that was saved within a segment.
        is_within = self.settings[TAILS_OPEN_SEGMENTS] == "true"
        code = self._random.choice((LAST, TODAY) if is_within else (HADOOP, *CODES))
        self._start_journalnodes()
        self._add("stop", *NAMENODES, DATANODE)
        self._start(first, code, action="roll_back")
        self._add("bootstrap", other_than(first), self._codes[other_than(first)])
        self._start(other_than(first))
        self._start(DATANODE, "", *(["-rollback"] if self._codes[DATANODE] == HADOOP else []))
        self._add("activate", first)
        if code == HADOOP:  # Until this roll, its seen_txid names a discarded transaction.
            self._add("roll")
