"""Adapter. cluster.json: the plan of a cluster and its running processes, kept across crashes."""

from __future__ import annotations

import fcntl
import json
import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from shlex import quote
from typing import Any

from hdfsd.base.errors import ConfigError, StorageError
from hdfsd.testing.minicluster.layout import ClusterPlan
from hdfsd.testing.minicluster.processes import ProcessId

FILE_NAME = "cluster.json"
LOCK_NAME = "cluster.lock"


@dataclass(frozen=True, slots=True)
class Running:
    """The process of one daemon, and how often it was started again."""

    process: ProcessId
    restarts: int = 0


@dataclass(frozen=True, slots=True)
class RunMode:
    """The choices that hold from one `up` until the cluster stops. The next start forgets them."""

    owner: ProcessId | None = None
    """The process with which the cluster ends."""
    temporary: bool = False
    """Whether the launcher deletes the cluster's directory after the owner has ended."""
    faults: bool = False
    """Whether the daemons carry out the faults that tests inject (testing.injection)."""

    @property
    def has_lost_owner(self) -> bool:
        return self.owner is not None and not self.owner.is_alive


@dataclass(frozen=True, slots=True)
class ClusterRecord:
    plan: ClusterPlan
    cluster_id: str
    formatted: bool = False
    """Whether all storage has been formatted. It is never formatted a second time."""
    launcher: ProcessId | None = None
    running: Mapping[str, Running] = field(default_factory=dict)
    mode: RunMode = field(default_factory=RunMode)
    guard: ProcessId | None = None
    """The launcher's parent, which ends right after it (minicluster.guard)."""
    readdressed: bool = False
    """Whether the addresses have changed since the election was formatted."""
    is_copy: bool = False
    """Whether the file was copied from the directory of another cluster that still exists."""

    @property
    def is_up(self) -> bool:
        return self.launcher is not None and self.launcher.is_alive

    def survivors(self) -> list[ProcessId]:
        """Returns the recorded processes that still run, the launcher last."""
        found = [entry.process for entry in self.running.values()]
        found += [] if self.launcher is None else [self.launcher]
        return [process for process in found if process.is_alive]

    def save(self) -> None:
        """Replaces the file atomically and waits until it is on disk."""
        found: dict[str, Any] = self.plan.to_json()
        found["cluster_id"] = self.cluster_id
        found["formatted"] = self.formatted
        found["faults"] = self.mode.faults
        found["temporary"] = self.mode.temporary
        found["readdressed"] = self.readdressed
        if self.guard is not None:
            found["guard"] = [self.guard.pid, self.guard.started_ticks]
        if self.launcher is not None:
            found["launcher"] = [self.launcher.pid, self.launcher.started_ticks]
        found["running"] = {
            name: [entry.process.pid, entry.process.started_ticks, entry.restarts]
            for name, entry in self.running.items()
        }
        write_durably(Path(self.plan.directory, FILE_NAME), json.dumps(found, indent=1) + "\n")

    @classmethod
    def load(cls, directory: str) -> ClusterRecord | None:
        """Reads the record in a directory. Returns None if there never was a cluster. The record
        of a copied directory has no processes, because they belong to the original."""
        path = Path(directory, FILE_NAME)
        try:
            found = json.loads(path.read_text())
            plan = ClusterPlan.from_json(found, directory)
            launcher = ProcessId(*found["launcher"]) if "launcher" in found else None
            running = {
                name: Running(ProcessId(pid, ticks), restarts)
                for name, (pid, ticks, restarts) in found["running"].items()
            }
            mode = RunMode(None, found.get("temporary", False), found.get("faults", False))
            record = cls(
                *(plan, found["cluster_id"], found["formatted"], launcher, running, mode),
                guard=ProcessId(*found["guard"]) if "guard" in found else None,
                readdressed=found.get("readdressed", False),
                is_copy=_are_different(found["directory"], directory),
            )
            return record.stopped() if record.is_copy else record
        except FileNotFoundError:
            return None
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise StorageError(
                f"{path}: can't be read ({error!r}): restore it, or move {directory}/data to a"
                " safe place and start a new cluster elsewhere"
            ) from error

    def stopped(self) -> ClusterRecord:
        """Returns the same record without running processes."""
        return replace(self, launcher=None, running={}, guard=None)

    def delete_if_abandoned(self) -> None:
        """Deletes the directory of a temporary cluster whose owner has ended."""
        if self.mode.temporary and self.mode.has_lost_owner:
            shutil.rmtree(self.plan.directory, ignore_errors=True)


def _are_different(original: str, directory: str) -> bool:
    """Returns whether `original` is another directory. It is not if it has been moved away."""
    try:
        return not os.path.samefile(original, directory)
    except FileNotFoundError, NotADirectoryError:
        return False
    except OSError:
        return True


def write_durably(path: Path, text: str) -> None:
    """Writes a temporary file, syncs it, renames it and syncs the directory."""
    temporary = path.with_name(path.name + ".tmp")
    with open(temporary, "w") as target:
        target.write(text)
        target.flush()
        os.fsync(target.fileno())
    os.replace(temporary, path)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def take_lock(directory: str) -> int:
    """Opens and locks the lock file of a cluster. Raises ConfigError if another process holds it.

    Forked children share the lock: it is free when the launcher and all daemons have ended.
    """
    descriptor = os.open(Path(directory, LOCK_NAME), os.O_RDWR | os.O_CREAT, 0o644)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        raise ConfigError(
            f"{directory}: a cluster is running here or another command is working on it:"
            f" hdfsd cluster status --dir {quote(directory)},"
            f" or hdfsd cluster down --dir {quote(directory)}"
        ) from None
    return descriptor
