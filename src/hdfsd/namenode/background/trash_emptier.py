"""Driver. Empties the trash of all users while this NameNode is active (namespace.trash)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Sequence

from hdfsd.base.config.settings.namenode import TrashSettings
from hdfsd.base.errors import RemoteFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.priorities import Priority
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.namespace import mutate, trash
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.checks.zones import current_zones
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.background_work import next_turn, repeat
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.policy import Work

log = logging.getLogger(__name__)

SAFE_MODE_POLL_S = 1
EMPTIER = Principal("trash emptier", is_superuser=True)
Change = Callable[[RequestInfo], Sequence[EditOp] | Work | None]


class TrashEmptier:
    def __init__(
        self, state: NameNodeState, clock: Clock, settings: TrashSettings, user: str = "hdfs"
    ) -> None:
        """`user` is the NameNode's own, who owns the directories that are created."""
        self._user = user
        self._state = state
        self._clock = clock
        self._settings = settings

    async def run(self) -> None:
        """Runs until cancelled; returns early if the trash is disabled."""
        if self._settings.snapshot_trash_roots:
            await self._provision()
        interval_ms = self._settings.checkpoint_ms
        if not interval_ms:
            return
        while True:
            now_ms = self._clock.wall_ms()
            due_ms = trash.next_round_ms(now_ms, interval_ms)
            await asyncio.sleep((due_ms - now_ms) / 1000)
            if self._clock.wall_ms() >= due_ms:
                await self.empty_all()

    async def _provision(self) -> None:
        """Gives each snapshottable directory a trash that all users can write to, once safe mode
        has ended (FSNamesystem.checkAndProvisionSnapshotTrashRoots)."""
        ns, who = self._state.namespace, Principal(self._user, is_superuser=True)
        for root in self._snapshot_roots():
            while not self._state.is_serving:  # noqa: ASYNC110 (safe mode has no event)
                await asyncio.sleep(SAFE_MODE_POLL_S)
            path, request = _trash_of(root), RequestInfo(who, self._clock.wall_ms())
            try:
                if ns.lookup(path) < 0:
                    ops = mutate.mkdirs(ns, request, path, trash.SHARED_MODE, False)
                    self._state.commit(ops, self._clock.now_ms())
            except RemoteFault as error:
                log.warning("can't create the trash %s: %s", path, error)
            await next_turn(self._state, Priority.HOUSEKEEPING)

    def _snapshot_roots(self) -> list[str]:
        """Returns the snapshottable directories if they have trash directories."""
        ns = self._state.namespace
        found = ns.snapshots.snapshottable() if self._settings.snapshot_trash_roots else ()
        return [ns.path_of_row(row) for row, _ in found]

    async def empty_all(self) -> None:
        """Goes through the trash of all users: deletes old checkpoints, and makes a checkpoint of
        the rest."""
        async for directory in self._directories():
            if self._state.blocks.safe_mode.active:
                log.warning("not emptying the trash: the NameNode is in safe mode")
                return
            try:
                await self._empty(directory)
            except RemoteFault as error:
                log.warning("can't empty the rest of %s: %s", directory, error)
            await next_turn(self._state, Priority.HOUSEKEEPING)

    async def _directories(self) -> AsyncIterator[str]:
        """Returns the trash directories of all users, in their homes, in encryption zones and in
        snapshottable directories (DistributedFileSystem.getTrashRoots)."""
        homes = self._settings.homes
        async for names in self._names_in(homes):
            for name in names:
                directory = f"{homes.rstrip('/')}/{name}/{trash.DIRECTORY}"
                if self._state.namespace.directory_row(directory) != NO_ROW:
                    yield directory
        ns = self._state.namespace
        zones = [ns.path_of_row(row) for row in current_zones(ns)]
        for trashes in map(_trash_of, dict.fromkeys([*zones, *self._snapshot_roots()])):
            async for names in self._names_in(trashes):
                for name in names:
                    if ns.directory_row(f"{trashes}/{name}") != NO_ROW:
                        yield f"{trashes}/{name}"

    async def _names_in(self, directory: str) -> AsyncIterator[list[str]]:
        """Lists a directory in steps; it may change in between."""
        ns, after = self._state.namespace, b""
        step = ns.sizes.trash_names_step
        while True:
            row = ns.lookup(directory)
            first = ns.children.index_after(row, after) if after else 0
            rows = ns.children.rows.get(row, ())[first : first + step]
            names = [ns.names[child].decode() for child in rows]
            yield names
            if len(names) < step:
                return
            after = names[-1].encode()
            await next_turn(self._state, Priority.HOUSEKEEPING)

    async def _empty(self, directory: str) -> None:
        now_ms = self._clock.wall_ms()
        async for names in self._names_in(directory):
            for name in trash.other_names(names):
                action = "Deleting" if self._settings.clean else "Ignoring"
                log.warning("Unexpected item in trash: %s/%s. %s.", directory, name, action)
                if self._settings.clean:
                    await self._delete(f"{directory}/{name}")
            for name in trash.old_checkpoints(names, now_ms, self._settings.kept_ms):
                await self._delete(f"{directory}/{name}")
                log.info("Deleted trash checkpoint: %s/%s", directory, name)
        left = {name async for names in self._names_in(directory) for name in names}
        checkpoint = trash.new_checkpoint(left, now_ms)
        if checkpoint is not None:
            await self._rename(f"{directory}/{trash.CURRENT}", f"{directory}/{checkpoint}")
            log.info("Created trash checkpoint: %s/%s", directory, checkpoint)

    async def _delete(self, path: str) -> None:
        ns = self._state.namespace
        await self._change(lambda request: mutate.delete(ns, request, path, True))

    async def _rename(self, source: str, target: str) -> None:
        ns = self._state.namespace
        await self._change(
            lambda request: mutate.rename(ns, request, source, target, overwrite=False)
        )

    async def _change(self, change: Change) -> None:
        """Decides and commits without yielding to the event loop, so that no other call can
        intervene."""
        ops = await repeat(
            self._state,
            lambda cleared: change(RequestInfo(EMPTIER, self._clock.wall_ms(), cleared=cleared)),
        )
        self._state.commit(ops or (), self._clock.now_ms())
        await next_turn(self._state, Priority.HOUSEKEEPING)


def _trash_of(root: str) -> str:
    return f"{root.rstrip('/')}/{trash.DIRECTORY}"
