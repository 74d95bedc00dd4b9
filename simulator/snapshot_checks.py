"""Driver. The snapshots of a simulated client: each must always show the state at its creation.

Paths whose state was unknown at that time are not checked. A deleted snapshot must be gone at once,
however long it takes to free its data.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.ports.randomness import SimDice

Call = Callable[[str, Message], Awaitable[Any]]
"""A function that makes a call. It returns the answer, or None if the call was refused or its
outcome is unknown."""
ReportViolation = Callable[[str, str], None]
"""A function that reports a violation, given the invariant and what was observed."""
SNAPSHOTS_MAX = 3


class SnapshotChecker:
    """The snapshots of one directory."""

    def __init__(self, directory: str, call: Call, report_violation: ReportViolation) -> None:
        self._directory = directory
        self._call = call
        self._report_violation = report_violation
        self._allowed = False
        self._next = 0
        self.paths: dict[str, dict[str, None]] = {}
        """The paths that each snapshot contains, by the snapshot's name."""
        self.deleted: list[str] = []

    async def change(self, existing: dict[str, bool], dice: SimDice) -> None:
        """Creates a snapshot of the current state, or deletes one."""
        if self.paths and dice.chance(len(self.paths) / SNAPSHOTS_MAX):
            await self._delete(dice.pick(list(self.paths)))
        elif self._allowed or await self._allow():
            await self._create(dict.fromkeys(existing))

    async def _allow(self) -> bool:
        request = pb.AllowSnapshotRequestProto(snapshotRoot=self._directory)
        self._allowed = await self._call("allowSnapshot", request) is not None
        return self._allowed

    async def _create(self, paths: dict[str, None]) -> None:
        self._next += 1
        name = f"s{self._next}"
        request = pb.CreateSnapshotRequestProto(snapshotRoot=self._directory, snapshotName=name)
        if await self._call("createSnapshot", request) is not None:
            self.paths[name] = paths

    async def _delete(self, name: str) -> None:
        del self.paths[name]
        request = pb.DeleteSnapshotRequestProto(snapshotRoot=self._directory, snapshotName=name)
        if await self._call("deleteSnapshot", request) is not None:
            self.deleted.append(name)

    async def check(self, dice: SimDice) -> None:
        """Checks a path in a snapshot, or a snapshot that was deleted."""
        if self.deleted and dice.chance(0.3):
            name = dice.pick(self.deleted)
            if await self._exists(self.path_of(name)):
                self._report_violation("P1", f"the snapshot {name} is there though it was deleted")
            return
        name = dice.pick(list(self.paths)) if self.paths else ""
        if name and self.paths[name]:
            path = self.path_of(name, dice.pick(list(self.paths[name])))
            if await self._exists(path) is False:
                self._report_violation("P1", f"{path} was there when the snapshot was made")

    async def _exists(self, path: str) -> bool | None:
        answer = await self._call("getFileInfo", pb.GetFileInfoRequestProto(src=path))
        return None if answer is None else answer.HasField("fs")

    def path_of(self, name: str, path: str = "") -> str:
        """Returns a path in a snapshot; the path of the snapshot itself if `path` is empty."""
        return f"{self._directory}/.snapshot/{name}{path.removeprefix(self._directory)}"

    def missing(self, namespace: Namespace) -> list[str]:
        """Returns how a namespace differs from the acknowledged snapshots."""
        wrong = []
        for name, paths in self.paths.items():
            for path in paths:
                if query.file_status(namespace, None, self.path_of(name, path)) is None:
                    wrong.append(f"{path} is lost from the snapshot {name}")
        for name in self.deleted:
            if query.file_status(namespace, None, self.path_of(name)) is not None:
                wrong.append(f"the snapshot {name} has come back")
        return wrong
