"""Adapter. Runs Spin on journal.pml, and parses the paths that the model prints."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from enum import IntEnum, IntFlag
from pathlib import Path

MODEL = Path(__file__).with_name("journal.pml")
UNLIMITED = 255
MEMORY_MAX_MB = 3000


class Property(IntFlag):
    NO_LOSS = 1
    """Every writer continues a log that has all acknowledged transactions (P1). After a put-back
    without a witness, only the transactions that were acknowledged since then count."""
    ONE_WRITER = 2
    """Only the writer of the newest epoch writes, until a put-back (P2)."""
    SAME_DECISION = 4
    """Every recovery and finalized copy keeps the earlier decisions, until a put-back (P3)."""
    NO_FALSE_ALARM = 8
    """No two lineages contradict each other, until a put-back."""
    NO_MIXING = 16
    """JournalNodes whose lineages agree have no finalized segments of different logs (P24)."""
    NO_OVERLAP = 32
    """JournalNodes whose lineages agree divide the log into the same finalized segments (Q2)."""
    ALL = 63


class Rule(IntFlag):
    """The rules that a search can switch off. The first four are numbered on the page."""

    NO_LINEAGE = 0
    BEGAN_TOO_EARLY = 1
    TWO_TOKENS = 2
    MISSING_TIMELINE = 4
    UNKNOWN_BEGINNING = 8
    """A later lineage must have the first txid of the timeline of a final transaction."""
    EQUALLY_LONG_JOURNAL = 16
    """A NameNode also refuses another timeline if the journal ends at its own last txid."""
    WITNESSES_IN_EACH_STEP = 32
    """A restarted JournalNode also makes newEpoch and prepareRecovery wait for witnesses."""
    ACCEPTED_IS_DECIDED = 64
    """acceptRecovery records that earlier segments are final, and so is a finalized copy."""
    STALE_PROPOSAL = 128
    """No later recovery chooses a copy of a final segment that is older than its timeline."""
    LONGER_PROPOSAL = 256
    """No later recovery chooses a copy that goes beyond the end of a final segment."""
    STALE_COPY_ASIDE = 512
    """A JournalNode sets stale copies aside before its writer epoch rises."""
    ALL = 1023


class Witness(IntEnum):
    NONE = 0
    """The NameNodes have forgotten what they have seen, as when the operator accepts the loss."""
    JOURNALNODE = 1
    """Every takeover after the put-back can reach all JournalNodes until it has chosen a copy."""
    NAMENODE = 2
    """Every writer belongs to a NameNode that has applied all acknowledged transactions."""


@dataclass(frozen=True)
class Bounds:
    """The limits of every path in a search or a simulation."""

    takeovers: int = 2
    writers: int = 2
    """The number of writers that run at once."""
    txids: int = 2
    nodes: int = 3
    """The number of JournalNodes. A fourth one replaces the first one."""
    calm_steps: int = 0
    """The number of steps before the first fault. After three, every JournalNode has a lineage."""
    cuts: int = UNLIMITED
    """How often a request reaches other JournalNodes than the writer's previous one did."""
    restarts: int = 0
    syncs: int = 0
    damages: int = 0
    snapshots: int = 0
    """The number of moments at which directories are copied."""
    put_back: int = 0
    """The number of directories that may be copied. All copies are put back at once."""
    put_back_after: int = 0
    """The number of takeovers before the put-back. Syncers run only after it."""
    witness: Witness = Witness.NONE
    writers_survive: bool = False
    """Whether the writers keep running during the put-back."""
    only_syncers_return: bool = False
    """Whether only syncers can reach the JournalNodes that were left out of the put-back."""
    omits_stale_copies: bool = False
    """Whether a path ends when a recovery chooses an unfinished copy that is older than the
    timeline of its segment. Only JournalNodes notice that."""
    rules: Rule = Rule.ALL
    checked: Property = Property.ALL

    def values(self, *, prints: bool) -> dict[str, str]:
        return {name: str(int(one)) for name, one in (asdict(self) | {"prints": prints}).items()}


@dataclass
class Step:
    """The choices of one step of the model, and the state after it."""

    action: str
    actor: int
    reached: list[int]
    heard: list[int]
    broken: Property
    state: list[str] = field(default_factory=list)
    swaps: list[int] = field(default_factory=list)
    """The JournalNodes that afterwards change places with their right neighbours."""


@dataclass(frozen=True)
class Search:
    states: int
    counterexample: list[Step]


def parse_path(output: str) -> list[Step]:
    path: list[Step] = []
    for kind, rest in re.findall(r"@(\w+) (.*)", output):
        if kind == "step":
            action, actor, *sets, broken = rest.split()
            reached, heard = ([n for n in range(4) if int(one) >> n & 1] for one in sets)
            path.append(Step(action, int(actor), reached, heard, Property(int(broken))))
        elif kind == "swap":
            path[-1].swaps.append(int(rest))
        else:
            path[-1].state.append(" ".join(rest.split()))
    return path


def describe(path: list[Step]) -> str:
    """Lists the steps and the last state. Each JournalNode keeps its letter when it is sorted."""
    names, lines = list("ABCD"), []
    for step in path:
        reached, heard = ("".join(sorted(names[n] for n in s)) for s in (step.reached, step.heard))
        actor = names[step.actor] if step.action == "SYNC" else step.actor
        lines.append(
            f"{step.action}({actor}) {reached}" + f" hears {heard}" * ("" != heard != reached)
        )
        if step is path[-1]:
            lines += [f"{step.broken!r} is broken; the order is {''.join(names)}", *step.state]
        for n in step.swaps:
            names[n], names[n + 1] = names[n + 1], names[n]
    return "\n".join(lines)


@dataclass(frozen=True)
class Spin:
    """The programs, and a directory that keeps the compiled verifiers."""

    spin: str
    gcc: str
    directory: Path

    def simulate(self, bounds: Bounds, seed: int) -> list[Step]:
        """Returns a random path. It ends only if the restarts and syncs are limited."""
        given = [f"-Dgiven_{name}={one}" for name, one in bounds.values(prints=True).items()]
        options = f"-DNODES={bounds.nodes}", *given, f"-n{seed}", "-T", "-B"
        return parse_path(self._run(self.spin, *options, str(MODEL)))

    def search(self, bounds: Bounds, *, is_large: bool = False) -> Search:
        """Visits every state within the bounds, or stops at the first broken property."""
        verifier = self._verifier(bounds.nodes, "-O1" if is_large else "-O0")
        table = "-w24" if is_large else "-w19"
        report = self._run(verifier, table, "-m100000", env=bounds.values(prints=False))
        states = re.search(r"(\S+) states, stored", report)
        assert states, report
        if "errors: 0" in report:
            assert not re.search("Search not completed|depth too small", report), report
            return Search(int(float(states[1])), [])
        path = parse_path(
            self._run(verifier, "-S", "-r", f"{MODEL.name}.trail", env=bounds.values(prints=True))
        )
        assert any(step.broken & bounds.checked for step in path), report
        return Search(int(float(states[1])), path)

    def _verifier(self, nodes: int, optimization: str) -> str:
        program = self.directory / f"pan{nodes}{optimization}"
        if not program.exists():
            for source in MODEL.parent.glob("*.pml"):
                shutil.copy(source, self.directory)  # Spin writes its trail beside the model.
            self._run(self.spin, "-DSEARCH", f"-DNODES={nodes}", "-a", MODEL.name)
            options = (
                "-DSAFETY",
                "-DNOREDUCE",
                "-DNOCOMP",
                "-DNOBOUNDCHECK",
                f"-DMEMLIM={MEMORY_MAX_MB}",
            )
            self._run(self.gcc, optimization, "-w", *options, "-o", str(program), "pan.c")
        return str(program)

    def _run(self, *command: str, env: Mapping[str, str] | None = None) -> str:
        done = subprocess.run(
            command, cwd=self.directory, env=env, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr
        return done.stdout
