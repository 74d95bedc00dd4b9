"""Adapter. The table of redundant parts and their bad states, and the checks of every cell.

Each part has a module in this directory, whose PART is a subclass of `Part`. Its CELLS are the
part's rows. The cells of a part share one cluster, because each cure must restore that cluster.
"""

from __future__ import annotations

import json
import shlex
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field
from enum import StrEnum
from importlib import import_module
from itertools import count
from pathlib import Path
from typing import Any, ClassVar

import pytest

from hdfsd.protocol.wire.messages import namenode
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL
from tests.support.real.mini_cluster import PATIENT, MiniCluster, clusters
from tests.support.real.rpc_calls import call
from tests.support.waiting import wait_for
from tests.system.witnesses import client_of

MODULES = (
    "name_directory",
    "edits_directory",
    "data_volume",
    "journalnode",
    "zookeeper_member",
    "etcd_member",
    "standby",
    "kms",
    "dns",
    "ldap",
    "kdc",
)
FREQUENT_CHECKPOINTS = {
    "dfs.namenode.checkpoint.txns": 10,
    "dfs.namenode.checkpoint.check.period": "200ms",
    # Otherwise a standby offers no image for an hour after one was not needed.
    "dfs.namenode.checkpoint.check.quiet-multiplier": 0,
}
OF_THE_TEST = ("many-failovers",)
"""The rules that report what the checks themselves do."""
Finding = Mapping[str, str]
"""A finding as `doctor --json` prints it, with `rule`, `subject`, `problem` and `remedy`."""


class State(StrEnum):
    ABSENT = "absent"
    EMPTY = "empty"
    READ_ONLY = "read-only"
    FULL = "full"
    DAMAGED = "damaged"
    OUTDATED = "outdated"


class Outage(StrEnum):
    """The states of an outside service."""

    REFUSING = "refusing"
    SILENT = "silent"
    SLOW = "slow"


Condition = State | Outage


class Moment(StrEnum):
    START = "start"
    """The daemon that has or is the part starts with it in that state."""
    RUNNING = "running"


class Promise(StrEnum):
    SERVES = "serves"
    CHECKPOINTS = "saves checkpoints"
    FAILS_OVER = "fails over"


@dataclass(frozen=True, slots=True)
class Cell:
    """A cell says what must happen when a part gets into a state at a certain moment."""

    rule: str = ""
    """The rule of `doctor` that names the part. Without one, the part must heal by itself."""
    cure: tuple[str, ...] = ()
    """Pieces of that finding's remedy, in its order. A piece in backticks is a command, which
    `Part.run` gets word for word. `Part.actions` must have each other piece."""
    counterpart: str = ""
    """If the state has no literal meaning for the part, this says what the test does instead."""
    forbidden: Mapping[Promise, str] = field(default_factory=dict)
    """The promises that safety forbids here, each with the reason."""
    in_gate: bool = False


Cells = Mapping[tuple[Condition, Moment], Cell]


def at_both_moments(cells: Mapping[Condition, Cell]) -> dict[tuple[Condition, Moment], Cell]:
    return {(state, moment): cell for state, cell in cells.items() for moment in Moment}


class Part(ABC):
    """A redundant part in its cluster. Before and after each cell, nn1 is active."""

    NAME: ClassVar[str]
    """The name of the part in docs/users/guarantees.md."""
    HEADING: ClassVar[str] = "part"
    """The first heading of its table on that page."""
    STATES: ClassVar[type[Condition]] = State
    CELLS: ClassVar[Cells]
    cluster: MiniCluster

    def __init__(self, request: pytest.FixtureRequest, root: Path, stack: ExitStack) -> None:
        """`root` is an empty directory, and `stack` is closed after the part's last cell.
        `request` provides the fixtures that outlast a test."""
        self.request, self.root, self.stack = request, root, stack
        self.files: dict[str, bytes] = {}
        self._numbers = count()
        self.set_up()
        self.cluster.make_active("nn1")
        self.write_file()
        self._usual = {(found["rule"], found["subject"]) for found in self.findings()}

    # What each part defines.

    @abstractmethod
    def set_up(self) -> None:
        """Calls `start_cluster`, after starting whatever the cluster needs."""

    @abstractmethod
    def spoil(self, state: State, moment: Moment) -> None:
        """Brings the part into the state. At START, this includes the stop and the new start."""

    @property
    @abstractmethod
    def label(self) -> str:
        """The text by which a finding's subject or problem names the part, such as its path."""

    @abstractmethod
    def actions(self) -> Mapping[str, Callable[[], object]]:
        """Returns what an operator does for each piece of a remedy that is not a command."""

    @abstractmethod
    def is_whole(self) -> bool:
        """Returns whether the part is in use again and has all its content. It is polled, and
        must look at the part itself, because a silent `doctor` proves nothing."""

    # What a part may change.

    def run(self, *words: str) -> None:
        """Runs a command of a remedy; `words` follow `hdfsd`."""
        self.cluster.must(*words)

    def end_state(self) -> None:
        """Ends a state that needs no cure, but does not end by itself either."""
        return

    def crashed(self, namenode: str) -> AbstractContextManager[None]:
        """Kills a NameNode, and starts it again after the block."""
        return self.cluster.without(namenode)

    def check_refusal(self, promise: Promise) -> None:
        """Checks that the cluster refuses what a cell forbids."""
        raise AssertionError(f"{self.NAME} has no check for a cell that forbids: {promise}")

    def findings(self) -> list[Finding]:
        done = self.cluster.run("doctor", "--json")
        assert done.stdout, done.stderr
        return list(json.loads(done.stdout)["findings"])

    def check_serves(self) -> None:
        """Writes a new file, and reads it and all earlier ones."""
        self.write_file()
        client = client_of(self.cluster)
        for path, content in self.files.items():
            with client.read(path) as file:
                assert file.read() == content, path

    def write_file(self) -> None:
        path = f"/files/{next(self._numbers)}"
        content = path.encode() * 500
        self.cluster.must("dfs", "-put", "-", path, stdin=content)
        self.files[path] = content

    # What all parts share.

    def start_cluster(self, *options: str, keys: Mapping[str, object] | None = None) -> None:
        """Starts `cluster` with these options of `hdfsd cluster up`."""
        defaults = PATIENT | FREQUENT_CHECKPOINTS
        start = self.stack.enter_context(clusters(lambda: self.root / "cluster", defaults))
        self.cluster = start(*options, keys=keys)
        self.cluster.must("dfs", "-mkdir", "/files")

    def wait_for_checkpoint(self, active: str) -> None:
        """Makes changes until the active NameNode has an image with all earlier changes."""
        client, address = client_of(self.cluster), self.cluster.address(active)

        def txid(method: str, request: Any) -> int:
            return int(call(address, NAMENODE_PROTOCOL, method, request).txId)

        def is_saved() -> bool:
            client.mkdirs(f"/changes/{next(self._numbers)}", 0o755, True)
            request = namenode.GetMostRecentCheckpointTxIdRequestProto()
            return txid("getMostRecentCheckpointTxId", request) > before

        before = txid("getTransactionId", namenode.GetTransactionIdRequestProto())
        self.cluster.wait_for(f"a checkpoint on {active}", is_saved)

    def unusual_findings(self) -> list[Finding]:
        """Returns the findings that the healthy cluster did not have."""
        found = (one for one in self.findings() if one["rule"] not in OF_THE_TEST)
        return [one for one in found if (one["rule"], one["subject"]) not in self._usual]


def parts() -> list[type[Part]]:
    return [import_module(f"{__package__}.{name}").PART for name in MODULES]


def check_cell(part: Part, state: Condition, moment: Moment) -> None:
    cell = part.CELLS[state, moment]
    part.spoil(state, moment)
    _check_promises(part, cell)
    if cell.rule:
        _carry_out(part, cell, _finding(part, cell.rule))
    else:
        part.end_state()
    part.cluster.wait_for(f"the {part.NAME} is whole again", part.is_whole)
    part.cluster.make_active("nn1")
    part.check_serves()
    wait_for("a silent doctor", lambda: not part.unusual_findings(), details=part.unusual_findings)


def _check_promises(part: Part, cell: Cell) -> None:
    """Checks the promises with each of two NameNodes as the active one. The first failover is
    requested, and the second follows a crash. nn1 is never restarted."""
    cluster = part.cluster
    for promise in cell.forbidden:
        part.check_refusal(promise)

    def check_with(active: str) -> None:
        if Promise.SERVES not in cell.forbidden:
            part.check_serves()
        if Promise.CHECKPOINTS not in cell.forbidden:
            part.wait_for_checkpoint(active)

    cluster.make_active("nn1")
    check_with("nn1")
    if Promise.FAILS_OVER not in cell.forbidden:
        cluster.make_active("nn2")
        check_with("nn2")
        cluster.wait_for_election("nn1", "nn2")
        with part.crashed("nn2"):
            cluster.wait_for_active()
            if Promise.SERVES not in cell.forbidden:
                part.check_serves()


def _finding(part: Part, rule: str) -> Finding:
    def naming_the_part() -> Finding | None:
        of_rule = (one for one in part.findings() if one["rule"] == rule)
        return next((f for f in of_rule if part.label in f"{f['subject']} {f['problem']}"), None)

    found: Finding = wait_for(f"{rule} names {part.label}", naming_the_part, details=part.findings)
    return found


def _carry_out(part: Part, cell: Cell, finding: Finding) -> None:
    rest = finding["remedy"]
    for piece in cell.cure:
        assert piece in rest, f"the remedy lacks {piece!r} at this place: {finding}"
        rest = rest.partition(piece)[2]
        if piece.startswith("`hdfsd "):
            part.run(*shlex.split(piece.strip("`"))[1:])
        else:
            part.actions()[piece]()
