"""Driver. Random calls that reach the rare rules for names, new files and reads."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog import ops
from hdfsd.namenode.blocks.located import located_block
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, SYMLINK
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.wire.messages import Message, hdfs
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.small_namenode import POOL, HandlerRig, extended
from tests.support.random_calls import (
    LONG_MAX,
    NODES,
    READING,
    SITE_CHANGES,
    XOR,
    CodedJobCalls,
    RandomCalls,
    written,
)

ODD_PATHS = (
    *(
        "",
        "/",
        "/.reserved",
        "/.reserved",
        "/.reserved",
        "/.reserved/x",
        "/.reservedx",
        "/.reserved/raw/x",
    ),
    *("/.reserved/.inodes/16385/.reserved", "/missing/x", "/d" * 1001),
    *("/.reserved/raw", "/.reserved/raw/.reserved", "/.snapshot/s/a"),
)
LIMITS = (
    {"dfs__namenode__fs_limits__max_component_length": "0", "dfs__permissions__enabled": "false"},
    {"dfs__namenode__fs_limits__max_directory_items": "4", "dfs__namenode__replication__min": "2"},
    {
        "dfs__namenode__max__objects": "25",
        "dfs__namenode__posix__acl__inheritance__enabled": "false",
        "dfs__permissions__enabled": "false",
    },
    {
        "dfs__namenode__fs_limits__max_blocks_per_file": "2",
        "dfs__namenode__posix__acl__inheritance__enabled": "false",
    },
    {"dfs__namenode__replication__min": "2", "dfs__namenode__fs_limits__min_block_size": "2"},
    {
        "fs__protected__directories": "/a,/z/absent,/z/nested",
        "dfs__namenode__file__close__num_committed_allowed": "1",
    },
    {
        "fs__protected__directories": "/b,/plain",
        "dfs__protected__subdirectories__enable": "true",
        "dfs__content_summary__limit": "2",
    },
)
READ_SETTINGS = (
    {
        "dfs__ls__limit": "2",
        "dfs__namenode__accesstime__precision": "50",
        "dfs__namenode__avoid__read__stale__datanode": "true",
    },
    {
        "dfs__permissions__enabled": "false",
        "dfs__namenode__accesstime__precision": "0",
        "dfs__namenode__snapshot__capture__openfiles": "false",
        "dfs__ls__limit": "3",
        "dfs__namenode__avoid__read__stale__datanode": "false",
    },
    {
        "dfs__block__access__token__enable": "true",
        "dfs__namenode__read__considerStorageType": "true",
        "dfs__namenode__avoid__read__slow__datanode": "true",
    },
    {
        "dfs__permissions__ContentSummary__subAccess": "true",
        "dfs__namenode__read__considerLoad": "true",
        "dfs__namenode__random__node__order__enabled": "true",
    },
    {
        "dfs__content_summary__limit": "0",
        "dfs__namenode__posix__acl__inheritance__enabled": "false",
    },
)
METHODS = (
    *("create", "create", "mkdirs", "delete", "rename", "rename2", "rename2", "setPermission"),
    *("addBlock", "addBlock", "addBlock", "complete", "append", "allowSnapshot", "setReplication"),
)
BUILDING = (
    *("create", "create", "addBlock", "addBlock", "complete", "complete", "mkdirs"),
    *("allowSnapshot", "createSnapshot", "setPermission", "setStoragePolicy"),
)
FOREIGN = Block(BlockId(7), 1, GenStamp(1))
LINKED = "/target"
READER = "10.1.2.3"
STALE_MS = 30_000


class UnusualCalls(CodedJobCalls):
    """The calls of jobs, with reserved paths, symbolic links, wrong blocks and old block ids."""

    always = (*CodedJobCalls.always, *METHODS, *SITE_CHANGES)

    def _any_method(self) -> str:
        return self.random.choice(METHODS) if self._chance(0.6) else super()._any_method()

    def request(self, method: str) -> Message:
        if method == "setReplication":
            return c.SetReplicationRequestProto(src=self._existing(FILE), replication=513)
        request, pick = super().request(method), self.random.choice
        match method:
            case "create":
                request.ecPolicyName = XOR.name if self._chance(0.1) else ""
                request.createFlag |= c.SHOULD_REPLICATE * self._chance(0.3)
                request.replication = pick((1, 513)) if self._chance(0.1) else request.replication
                request.blockSize *= self._chance(0.95)
                if self._chance(0.7):
                    request.unmasked.perm = pick((0, 0o666, 0o777))
                request.src = self._existing(FILE) if self._chance(0.15) else request.src
                request.src = f"/.reserved/raw{request.src}" if self._chance(0.1) else request.src
            case "setStoragePolicy" if self._chance(0.3):
                request.policyName = "LAZY_PERSIST"
            case "append":
                request.src, request.flag = self._existing(FILE), pick((4, 0x24, 0x24))
            case "setQuota" if self._chance(0.4):
                request.namespaceQuota, request.storageType = LONG_MAX, hdfs.DISK
                request.storagespaceQuota = pick((5000, 10**9))
            case "delete" if self._chance(0.05):
                request.src, request.recursive = "/z", True
            case "rename2" if self._chance(0.25):
                request.src, request.moveToTrash = self._existing(DIRECTORY), True
            case "allowSnapshot":
                request.snapshotRoot = self._existing(DIRECTORY)
            case "addBlock" if self._chance(0.3):
                self._misname_previous(request)
            case "addBlock" if self._chance(0.1):
                request.flags.append(c.IGNORE_CLIENT_LOCALITY)
            case "complete":
                self._misname_last(request)
            case "rename" | "rename2" if self._chance(0.5):
                request.src, request.dst = pick(self._unusual_moves(request.src, request.dst))
                if method == "rename2":
                    request.overwriteDest = self._chance(0.8)
        if method in METHODS and hasattr(request, "src") and self._chance(0.12):
            request.src = pick((pick(ODD_PATHS), self._existing(SYMLINK), f"{request.src}/x"))
        return request

    def _unusual_moves(self, source: str, target: str) -> list[tuple[str, str]]:
        pick, ns = self.random.choice, self._ns
        roots = [ns.path_of_row(row) for row, _ in sorted(ns.snapshots.snapshottable())] or ["/"]
        return [
            (source, pick(ODD_PATHS)),
            (source, f"{source}/x"),
            (source, source),
            (self._existing(SYMLINK), pick((LINKED, target))),
            (pick(roots), f"{pick(roots)}/moved"),
            (self._existing(DIRECTORY), self._existing(DIRECTORY)),
            (self._existing(DIRECTORY), self._existing(FILE).rpartition("/")[0] or "/"),
        ]

    def _misname_previous(self, request: c.AddBlockRequestProto) -> None:
        """Names no block as an append does, an earlier one as a retry does, or a foreign one."""
        row = self._ns.row_of(request.fileId)
        earlier = self._ns.blocks.of(row)[:-1] if row >= 0 else ()
        request.ClearField("previous")
        if earlier and self._chance(0.6):
            request.previous.CopyFrom(extended(written(earlier[-1])))
        elif self._chance(0.3):
            request.previous.CopyFrom(extended(FOREIGN))

    def _misname_last(self, request: c.CompleteRequestProto) -> None:
        """May name no block, as a client does that has appended nothing, or a foreign block."""
        record = self._ns.open_files.get(self._ns.row_of(request.fileId))
        if self._chance(0.1) or (record and not record.last_open and request.HasField("last")):
            request.ClearField("last")
        elif not request.HasField("last") and request.fileId % 4 == 0:
            request.last.CopyFrom(extended(FOREIGN))

    def event(self) -> Callable[[HandlerRig], None]:
        usual, kind = super().event(), self.random.randrange(60)
        link = f"/link{self._ns.last_inode_id}"

        def happen(rig: HandlerRig) -> None:
            usual(rig)
            ns = rig.state.namespace
            if kind < 3:
                owner = ops.PermissionStatus("ann", "g", 0o777)
                op = ops.SymlinkOp(ns.last_inode_id + 1, link, LINKED, 1, 2, owner)
                rig.state.commit([op], 0)
            elif kind == 3 and rig.state.blocks.status.stored(BlockId(ns.last_block_id)):
                # The next id is taken, as by a block with a random id from before Hadoop 2.
                ns.gen_stamp_v1_limit, ns.last_block_id = GenStamp(1), BlockId(ns.last_block_id - 1)

        return happen

    def _chance(self, share: float) -> bool:
        return self.random.random() < share


class UnusualReads(UnusualCalls):
    """Unusual calls of which half are reads: in snapshots, in safe mode, on an observer, and of
    DataNodes that readers avoid."""

    always = (*UnusualCalls.always, *READING)
    _is_reading = False

    def _any_method(self) -> str:
        self._is_reading = self._chance(0.5)
        if self._is_reading:
            return self.random.choice((*READING, "getBlockLocations", "getListing"))
        return self.random.choice(BUILDING) if self._chance(0.6) else super()._any_method()

    def request(self, method: str) -> Message:
        if method == "setXAttr" and self._chance(0.7):
            secret = RandomCalls.request(self, method)
            secret.src = self._existing(FILE)
            return secret
        if method == "create" and self._chance(0.3):
            striped = CodedJobCalls.request(self, method)
            striped.ecPolicyName = XOR.name
            return striped
        if method == "allowSnapshot":
            return c.AllowSnapshotRequestProto(snapshotRoot=self.random.choice(("/", "/z")))
        if method == "setStoragePolicy":
            policy = CodedJobCalls.request(self, method)
            # A summary names the type NVDIMM only if it is in use.
            policy.policyName = policy.policyName.replace("HOT", "ALL_NVDIMM")
            return policy
        if method not in READING:
            return (
                CodedJobCalls.request(self, method)
                if method in BUILDING
                else super().request(method)
            )
        request, pick = super().request(method), self.random.choice
        field = "path" if method == "getContentSummary" else "src"
        path = getattr(request, field)
        if self._chance(0.3):
            path = pick((self._existing(FILE), self._existing(FILE), self._existing(SYMLINK)))
        if method == "getBlockLocations" and self._chance(0.7):
            ns = self._ns
            rows = [row for row in ns.rows_by_id() if ns.blocks.count(row) and ns.is_current(row)]
            path = ns.path_of_row(pick(rows)) if rows else path
        if self._chance(0.35):
            path = self._in_snapshot(path)
        if self._chance(0.15):
            path = pick(
                (pick(ODD_PATHS), f"{path}/x", f"{path}/.snapshot", f"{path}/.snapshots/.snapshots")
            )
        elif method == "getListing" and self._chance(0.4):
            path, request.needLocation = self._existing(FILE).rpartition("/")[0] or "/", True
        elif self._chance(0.1):
            path = pick((f"/.reserved/raw{path}", "/.snapshot", "/z/.snapshot"))
        setattr(request, field, path)
        if method == "getBlockLocations" and self._chance(0.5):
            request.offset, request.length = 0, LONG_MAX
        return request

    def _in_snapshot(self, path: str) -> str:
        ns = self._ns
        for row, directory in sorted(ns.snapshots.snapshottable()):
            root = ns.path_of_row(row).rstrip("/")
            if f"{path}/".startswith(f"{root}/") and directory.snapshots:
                name = self._usually(self.random.choice(directory.snapshots).name, "none")
                return f"{root}/.snapshot/{name}{path.removeprefix(root)}"
        return path

    def event(self) -> Callable[[HandlerRig], None]:
        """Disturbs the cluster only for a read, so that files can still be written."""
        usual, is_reading, seed = super().event(), self._is_reading, self.random.random()

        def happen(rig: HandlerRig) -> None:
            rig.clock.ms = max(rig.clock.ms, 2 * STALE_MS)
            _calm(rig)
            usual(rig)
            if is_reading:
                _disturb(rig, Random(seed))

        return happen


def _disturb(rig: HandlerRig, random: Random) -> None:
    blocks = rig.state.blocks
    for storage in random.sample(blocks.datanodes.storages, random.choice((0, 1, 2, 4))):
        node, held = storage.node, sorted(map(blocks.blocks.block_id, storage.rows))
        match random.randrange(9):
            case 0:
                node.set_admin_state(random.choice(hdfs.DatanodeInfoProto.AdminState.values()))
            case 1:
                node.connected = False
            case 2 | 3:
                node.suspect = True
            case 4:
                node.host = READER
            case 5:
                node.last_update_ms -= STALE_MS
            case 6:
                blocks.datanodes.slow_nodes = frozenset([node])
            case 7:
                blocks.cached.report(node, held[-1:])
            case 8 if held:
                bad = blocks.blocks.block(blocks.blocks.row(random.choice(held)))
                blocks.reports.report_bad_blocks([located_block(bad, POOL, 0, [storage])])
        node.info = None
    for storage in random.sample(blocks.datanodes.storages, random.choice((0, 0, 0, 0, 1, 4))):
        storage.failed = True
    if random.random() < 0.2:
        blocks.safe_mode.enter()
    elif random.random() < 0.25:
        rig.state.ha_state = HAState.OBSERVER


def _calm(rig: HandlerRig) -> None:
    blocks = rig.state.blocks
    rig.state.ha_state = HAState.ACTIVE
    if blocks.safe_mode.active:
        blocks.safe_mode.leave(rig.clock.ms)
    for storage in blocks.datanodes.storages:
        storage.node.set_admin_state(hdfs.DatanodeInfoProto.NORMAL)
        storage.node.suspect, storage.node.host, storage.node.info = False, "dn", None
        blocks.cached.report(storage.node, [])
    for name in NODES:
        rig.heartbeat(name)
