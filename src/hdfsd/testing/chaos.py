"""Adapter. Injects random faults from a background thread, and records them."""

from __future__ import annotations

import json
import random
import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from functools import partial
from itertools import islice
from typing import Protocol, Self, cast

from hdfsd.base.errors import ConfigError
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.testing import replicas
from hdfsd.testing.chaos_plan import ACTIVE, Step, steps, targets_by_kind
from hdfsd.testing.control import Control
from hdfsd.testing.daemon import Daemon
from hdfsd.testing.datanode import DataNode
from hdfsd.testing.errors import ClusterError, ClusterTimeout
from hdfsd.testing.fault import Fault
from hdfsd.testing.injection.records import EXCLUSION_MS, Kind
from hdfsd.testing.minicluster.layout import ROLES

DIRECTORIES_MAX = 100
"""The number of directories that are searched for a file whose replica can be damaged."""
RECORD_NAME = "chaos.jsonl"


class Target(Protocol):
    """The part of hdfsd.testing.Cluster that a chaos run uses."""

    @property
    def active(self) -> Daemon: ...
    def __getitem__(self, daemon_id: str) -> Daemon: ...
    def wait_until_healthy(self) -> None: ...
    def failover(self) -> Daemon: ...
    def enter_safe_mode(self) -> Fault: ...
    def expire_lease(self, path: str) -> Fault: ...


@dataclass(frozen=True, slots=True)
class ChaosEvent:
    """One round of a chaos run."""

    seed: int
    round: int
    time: str
    """The local time at which the fault began, in ISO 8601."""
    kind: str
    description: str
    """The fault with its daemon and arguments, or the reason why it was skipped."""

    def __str__(self) -> str:
        return f"{self.time} round {self.round}: {self.description}"


class Chaos:
    """A running series of faults. Each is healed, and the cluster healthy, before the next one."""

    def __init__(
        self,
        cluster: Target,
        control: Control,
        seed: int,
        *,
        rounds: int | None,
        seconds: float,
        kinds: Collection[str] | None,
    ) -> None:
        if not 0 <= seconds <= threading.TIMEOUT_MAX / 2 or (rounds is not None and rounds < 0):
            raise ClusterError("the seconds and rounds of chaos must be finite and not negative")
        daemons = {role: [daemon.id for daemon in control.plan.of_role(role)] for role in ROLES}
        can_inject = control.running_record().mode.faults
        try:
            targets = targets_by_kind(daemons, kinds, can_inject=can_inject)
        except ConfigError as error:
            raise ClusterError(str(error)) from None
        self.seed: int = seed
        self.events: list[ChaosEvent] = []
        """The faults so far. They are also appended to logs/chaos.jsonl."""
        self._cluster = cluster
        self._control = control
        self._seconds = seconds
        self._steps = islice(steps(random.Random(seed), targets), rounds)
        self._stopping = threading.Event()
        self._error: Exception | None = None
        self._thread = threading.Thread(target=self._run, name="hdfsd-chaos", daemon=True)
        self._thread.start()

    @property
    def running(self) -> bool:
        return self._thread.is_alive()

    def wait(self) -> list[ChaosEvent]:
        """Waits for the last round and returns the events. Raises the error that has ended the run
        early, such as ClusterTimeout if the cluster has not recovered."""
        self._thread.join()
        error, self._error = self._error, None
        if error is not None:
            error.add_note(str(self))
            raise error
        return self.events

    def stop(self) -> list[ChaosEvent]:
        """Heals the current fault and injects no more. Returns and raises as `wait` does."""
        self._stopping.set()
        return self.wait()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.stop()
        if error is not None:
            error.add_note(str(self))

    def __str__(self) -> str:
        return "\n  ".join((f"Chaos with seed {self.seed}:", *map(str, self.events)))

    def _run(self) -> None:
        try:
            self._cluster.wait_until_healthy()
            for step in self._steps:
                if self._stopping.is_set():
                    return
                self._play(step)
        except Exception as error:  # noqa: BLE001 - `wait` raises it in the test's thread
            self._error = error

    def _play(self, step: Step) -> None:
        began = datetime.now().astimezone().isoformat(timespec="milliseconds")
        try:
            outcome = self._inject(step)
        except ClusterTimeout:
            raise
        except ClusterError as error:  # The test may have deleted or closed the chosen file.
            outcome = f"{step.kind} was skipped: {error}"
        try:
            event = ChaosEvent(
                self.seed, len(self.events) + 1, began, step.kind.value, str(outcome)
            )
            self.events.append(event)
            with open(self._control.directory / "logs" / RECORD_NAME, "a") as record:
                record.write(json.dumps(asdict(event)) + "\n")
            self._stopping.wait(self._seconds * step.length)
        finally:
            if isinstance(outcome, Fault):
                outcome.heal()
        self._cluster.wait_until_healthy()
        if step.target.startswith("dn"):
            self._stopping.wait(EXCLUSION_MS / 1000)  # Clients still avoid that DataNode.

    def _inject(self, step: Step) -> Fault | str:
        cluster = self._cluster
        daemon = cluster.active if step.target in (ACTIVE, "") else cluster[step.target]
        node = cast(DataNode, daemon)
        actions: dict[Kind, Callable[[], Fault | str]] = {
            Kind.KILL: daemon.kill,
            Kind.STOP: daemon.stop,
            Kind.FREEZE: daemon.freeze,
            Kind.FAILOVER: lambda: f"failover {cluster.failover().id}",
            Kind.PARTITION: daemon.partition,
            Kind.DELAY: lambda: daemon.delay(step.delay_s),
            Kind.DROP_REPLIES: lambda: daemon.drop_replies(step.method),
            Kind.FAIL_CALLS: lambda: daemon.fail_calls(step.method, "StandbyException"),
            Kind.FILL_VOLUME: partial(DataNode.fill_volume, node),
            Kind.FAIL_VOLUME: partial(DataNode.fail_volume, node),
            Kind.CORRUPT_REPLICA: lambda: node.corrupt_replica(self._replicated_file(step)),
            Kind.LOSE_REPLICA: lambda: node.lose_replica(self._replicated_file(step)),
            Kind.SAFE_MODE: cluster.enter_safe_mode,
            Kind.EXPIRE_LEASE: lambda: cluster.expire_lease(self._open_file(step)),
        }
        return actions[step.kind]()

    def _replicated_file(self, step: Step) -> str:
        path = _pick(list(self._files()), step.position, "no file has any data")
        if not replicas.can_lose_one(self._control, path):
            raise ClusterError(f"{path} has only one replica, or no spare unit")
        return path

    def _files(self) -> Iterator[str]:
        """Yields files with data from the first page of each listing, breadth first."""
        directories = [""]
        for directory in islice(directories, DIRECTORIES_MAX):
            request = client_namenode.GetListingRequestProto(
                src=directory or "/", startAfter=b"", needLocation=False
            )
            for entry in self._control.call_active("getListing", request).dirList.partialListing:
                path = f"{directory}/{entry.path.decode(errors='replace')}"
                if entry.fileType == hdfs.HdfsFileStatusProto.IS_DIR:
                    directories.append(path)
                elif entry.length:
                    yield path

    def _open_file(self, step: Step) -> str:
        request = client_namenode.ListOpenFilesRequestProto(
            id=0, path="/", types=["ALL_OPEN_FILES"]
        )
        entries = self._control.call_active("listOpenFiles", request).entries
        return _pick([entry.path for entry in entries], step.position, "no file is open")


def _pick(paths: Sequence[str], position: float, reason_for_none: str) -> str:
    if not paths:
        raise ClusterError(reason_for_none)
    return paths[int(position * len(paths))]
