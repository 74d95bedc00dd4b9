"""Adapter. Moves the blocks of files to the storage types of their policies."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from hdfsd.base.errors import FileNotFound
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.storage_policies import HOT, POLICY_BY_ID
from hdfsd.tools.balancing.cluster_view import LocatedBlock
from hdfsd.tools.balancing.engine import WAIT_MS, Engine
from hdfsd.tools.balancing.policy_plan import PolicyPlanner, misplaced, wanted_types
from hdfsd.tools.balancing.schedule import Outcome

log = logging.getLogger(__name__)

File = tuple[str, hdfs.HdfsFileStatusProto]


@dataclass(slots=True)
class Unsatisfied:
    """The paths of the files that do not follow their policies after a pass."""

    failed: set[str] = field(default_factory=set)
    """The files of which a move has failed. Another pass may succeed."""
    stuck: set[str] = field(default_factory=set)
    """The files with a replica that is pinned, or for which no storage has room."""


@dataclass(frozen=True, slots=True)
class _Job:
    path: str
    wanted: Sequence[int]
    left: frozenset[str] = frozenset()
    """The uuids of the DataNodes that the block has left."""


def satisfy(engine: Engine, files: Iterable[File]) -> Unsatisfied:
    """Moves every misplaced replica of the files once, and waits for the moves. Raises
    HdfsdError."""
    return _Pass(engine).run(files)


class _Pass:
    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._view = engine.nameservice.view()
        self._planner = PolicyPlanner(self._view.groups.values(), engine.schedule)
        request = client_namenode.GetServerDefaultsRequestProto()
        defaults = engine.nameservice.files.call_active("getServerDefaults", request).serverDefaults
        self._default_policy_id: int = defaults.policyId or HOT.policy_id
        self._jobs: dict[int, _Job] = {}
        self._result = Unsatisfied()

    def run(self, files: Iterable[File]) -> Unsatisfied:
        try:
            for path, status in files:
                self._add_file(path, status)
                if self._jobs:
                    self._step(0)
        except Exception:
            # The engine must be empty for its next user.
            while self._engine.schedule.unfinished:
                self._engine.step()
            raise
        while self._jobs:
            self._step()
        return self._result

    def _add_file(self, path: str, status: hdfs.HdfsFileStatusProto) -> None:
        policy = POLICY_BY_ID.get(status.storagePolicy or self._default_policy_id)
        if policy is None:
            log.warning("%s has the unknown storage policy %d", path, status.storagePolicy)
            self._result.stuck.add(path)
            return
        located = status.locations
        coding = status.ecPolicy if status.HasField("ecPolicy") else None
        for one in located.blocks:
            is_open = (
                not located.isLastBlockComplete and one.b.blockId == located.lastBlock.b.blockId
            )
            if is_open or one.corrupt:
                continue
            block = self._view.file_block(one, coding)
            while self._engine.schedule.is_full:
                self._step()
            if block.block_id not in self._jobs:
                self._plan(block, _Job(path, wanted_types(policy, status.block_replication, block)))

    def _plan(self, block: LocatedBlock, job: _Job) -> None:
        if not misplaced(block, job.wanted)[0]:
            return
        move = self._planner.next_move(block, job.wanted, job.left)
        if move is None:
            self._result.stuck.add(job.path)
            return
        self._jobs[block.block_id] = job
        self._engine.schedule.add(move)

    def _step(self, wait_ms: int = WAIT_MS) -> None:
        for move, outcome in self._engine.step(wait_ms):
            job = self._jobs.pop(move.block.block_id)
            if outcome is Outcome.MOVED:
                left = job.left if move.is_local else job.left | {move.source.uuid}
                self._plan(move.block_afterwards(), _Job(job.path, job.wanted, left))
            elif outcome is Outcome.PINNED:
                self._plan(move.block, job)
            else:
                self._result.failed.add(job.path)


def files_below(filesystem: HdfsFileSystem, paths: Iterable[str]) -> Iterator[File]:
    """Yields each file at or below the paths with its blocks, and then the files that only
    snapshots have. Paths that no longer exist are skipped."""
    request = client_namenode.GetSnapshottableDirListingRequestProto()
    listing = filesystem.call_active("getSnapshottableDirListing", request).snapshottableDirList
    roots = set(paths)
    directories = sorted(
        (path for path in roots if roots.isdisjoint(_ancestors(path))), reverse=True
    )
    snapshots = [
        _child(path, b".snapshot")
        for one in listing.snapshottableDirListing
        if (path := _child(one.parent_fullpath.decode() or "/", one.dirStatus.path)) in roots
        or not roots.isdisjoint(_ancestors(path))
    ]
    has_snapshots = bool(snapshots)
    seen: set[int] = set()
    while directories or snapshots:
        directory = (directories or snapshots).pop()
        for row in _entries(filesystem, directory):
            path = _child(directory, row.path)
            if row.fileType == hdfs.HdfsFileStatusProto.IS_DIR:
                directories.append(path)
            elif row.fileType == hdfs.HdfsFileStatusProto.IS_FILE and row.fileId not in seen:
                if has_snapshots:
                    seen.add(row.fileId)
                yield path, row


def _ancestors(path: str) -> Iterator[str]:
    while path != "/":
        path = path.rpartition("/")[0] or "/"
        yield path


def _child(directory: str, name: bytes) -> str:
    return f"{directory.rstrip('/')}/{name.decode(errors='replace')}" if name else directory


def _entries(filesystem: HdfsFileSystem, path: str) -> Iterator[hdfs.HdfsFileStatusProto]:
    request = client_namenode.GetListingRequestProto(src=path, startAfter=b"", needLocation=True)
    with suppress(FileNotFound):
        while True:
            page = filesystem.call_active("getListing", request).dirList
            yield from page.partialListing
            if not page.remainingEntries or not page.partialListing:
                return
            request.startAfter = page.partialListing[-1].path
