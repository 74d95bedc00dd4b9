"""Driver. Compares the extension's reads with Python's while every feature changes one tree."""

from __future__ import annotations

import asyncio
import inspect
from collections import Counter
from collections.abc import Iterator
from random import Random

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.mutate.zones import zone_xattr
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.rpc.calling.client_connection import Response
from hdfsd.protocol.wire.messages import Message, acl, hdfs
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.served_namenode import METHODS, ServedNameNode, frame_of
from tests.support.random_calls import (
    LONG_MAX,
    MODES,
    NODES,
    ODD_NAMES,
    READING,
    USERS,
    RandomCalls,
    damaged,
)
from tests.support.random_features import FeatureWalk
from tests.support.random_snapshots import Walk
from tests.support.sizes import default_sizes, draw_default_sizes
from tests.support.twin_seeds import KEYS, comparable
from tests.support.unusual_calls import READER, STALE_MS

ROUNDS = 30
STEPS_PER_ROUND = 15
CALLS_PER_RUN = 4
ZONE = hdfs.ZoneEncryptionInfoProto(
    suite=hdfs.AES_CTR_NOPADDING, cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES, keyName="k"
)
MARKS = (
    "fileEncryptionInfo",
    "ecPolicy",
    "blockIndices",
    "underConstruction: true",
    "typeQuotaInfo {",
    "symlink",
)
"""Texts that show a feature in a reply."""


def compare_reads(seed: int) -> Counter[str]:
    """Returns how often the extension has answered each method and shown each feature."""
    keys = {**KEYS[seed % len(KEYS)], "dfs__namenode__accesstime__precision": "0"}
    keys["dfs__namenode__avoid__read__stale__datanode"] = ("false", "true")[seed % 2]
    return asyncio.run(
        _Comparison(seed, ServedNameNode(extension=True, sizes_seed=seed, **keys)).play()
    )


def compare_histories(seed: int) -> Counter[str]:
    """Compares statuses and summaries while snapshots are nested, and their directories move."""
    with default_sizes():
        draw_default_sizes(seed)
        return asyncio.run(_Comparison(seed, ServedNameNode(extension=True)).follow(Walk(seed)))


class _Comparison:
    def __init__(self, seed: int, node: ServedNameNode) -> None:
        self._node, self._ns, self._random = node, node.state.namespace, Random(seed)
        self._walk, self._calls = FeatureWalk(seed, node), RandomCalls(seed, node)
        self._seen: Counter[str] = Counter()

    async def play(self) -> Counter[str]:
        node = self._node
        node.clock.ms += STALE_MS
        for number in range(ROUNDS):
            self._restore_datanodes()
            for _ in range(STEPS_PER_ROUND):
                self._walk.step()
            self._add_rarities(number)
            self._disturb_datanodes()
            paths = list(_paths(self._ns, "", ROOT, CURRENT))
            for method in READING:
                chosen = [self._path(method, paths) for _ in range(CALLS_PER_RUN)]
                await self._compare(method, chosen)
            files = [path for path, kind in paths if kind == FILE]
            for method in ("getFileInfo", "getListing", "getContentSummary"):
                await self._compare(method, ["/", *files[number::ROUNDS][:CALLS_PER_RUN], "/none"])
        # A summary names the newer storage types only if they are in use.
        quota = c.SetQuotaRequestProto(
            path="/", namespaceQuota=LONG_MAX, storagespaceQuota=1 << 40, storageType=hdfs.NVDIMM
        )
        self._walk.ask("set_quota", quota)
        await self._compare("getContentSummary", ["/"])
        await node.server.stop()
        return self._seen + node.answered_natively

    async def follow(self, walk: Walk) -> Counter[str]:
        for _ in range(ROUNDS):
            for _ in range(STEPS_PER_ROUND // 3):
                walk.step()
            self._node.state.namespace = walk.ns
            paths = list(_paths(walk.ns, "", ROOT, CURRENT))
            present = [path for path, kind in paths if kind == DIRECTORY and "/." not in path]
            await self._compare("getContentSummary", present[1:])
            await self._compare("getContentSummary", ["/"])
            await self._compare("getContentSummary", [p for p, kind in paths if kind == FILE][::3])
            for method in ("getFileInfo", "getContentSummary"):
                await self._compare(
                    method, [self._path(method, paths) for _ in range(CALLS_PER_RUN)]
                )
        await self._node.server.stop()
        return self._seen + self._node.answered_natively

    def _add_rarities(self, number: int) -> None:
        """Changes a mode, and may add a link, or a zone with the keys of its files."""
        ns, random = self._ns, self._random
        row = random.choice(list(ns.rows_by_id())[1:])
        path, mode = ns.path_of_row(row), acl.FsPermissionProto(perm=random.choice(MODES))
        self._walk.ask("set_permission", c.SetPermissionRequestProto(src=path, permission=mode))
        if ns.kinds[row] == DIRECTORY and random.random() < 0.2:
            owner = ops.PermissionStatus("ann", "g", 0o777)
            link = ops.SymlinkOp(ns.last_inode_id + 1, f"{path}/l{number}", "/a", 1, 2, owner)
            self._node.state.commit([link], 0)
        # The walk creates no files in zones, so these come late.
        if ns.kinds[row] == DIRECTORY and number > ROUNDS * 0.7:
            files = [ns.path_of_row(one) for one in ns.subtree(row) if ns.kinds[one] == FILE]
            keys = [ops.SetXAttrOp(file, (self._key(),)) for file in files]
            self._node.state.commit([ops.SetXAttrOp(path, (zone_xattr(ZONE),)), *keys], 0)

    def _disturb_datanodes(self) -> None:
        """Changes the ranks of two DataNodes."""
        pick, datanodes = self._random.choice, self._node.state.blocks.datanodes
        self._calls.event()(self._node)
        node = pick(datanodes.storages).node
        node.location, node.host = pick(("/default-rack", "/far")), pick(("dn", READER))
        node.last_update_ms -= pick((0, 0, STALE_MS))
        node.suspect, node.info = self._random.random() < 0.2, None

    def _key(self) -> ops.XAttr:
        random = self._random
        key = zones.key_xattr(EncryptedKey("k", "k@0", random.randbytes(16), random.randbytes(16)))
        value = damaged(key.value, random) if random.random() < 0.1 else key.value
        return ops.XAttr(key.namespace, key.name, value)

    def _restore_datanodes(self) -> None:
        for storage in self._node.state.blocks.datanodes.storages:
            storage.node.set_admin_state(hdfs.DatanodeInfoProto.NORMAL)
            storage.node.suspect, storage.node.location = False, "/default-rack"
        for name in NODES:
            self._node.heartbeat(name)

    def _path(self, method: str, paths: list[tuple[str, int]]) -> str:
        pick = self._random.choice
        wanted = {"getBlockLocations": FILE, "getFileInfo": pick((FILE, DIRECTORY))}.get(
            method, DIRECTORY
        )
        if self._random.random() < 0.1:
            return f"{pick(paths)[0]}/{pick(('q', 'q/r', pick(ODD_NAMES), f'q/{pick(ODD_NAMES)}'))}"
        candidates = [path for path, kind in paths if kind == wanted] or ["/a"]
        # Short paths have larger trees.
        return min(pick(candidates), pick(candidates), key=len)

    def _request(self, method: str, path: str) -> Message:
        pick = self._random.choice
        match method:
            case "getListing":
                after, located = pick((b"", b"", b"w")), pick((False, True))
                return c.GetListingRequestProto(src=path, startAfter=after, needLocation=located)
            case "getBlockLocations":
                offset, length = pick((0, 0, 7, 1024, 2048)), pick((1, 1024, LONG_MAX))
                return c.GetBlockLocationsRequestProto(src=path, offset=offset, length=length)
            case "getContentSummary":
                return c.GetContentSummaryRequestProto(path=path)
        return c.GetFileInfoRequestProto(src=path)

    async def _compare(self, method: str, paths: list[str]) -> None:
        node, user = self._node, self._random.choice(USERS)
        requests = [self._request(method, path) for path in paths]
        frames = [frame_of(method, one.SerializeToString(), n) for n, one in enumerate(requests)]
        before = node.answered_natively[method]
        replies = await node.exchange(await node.connect(user), frames)
        # Later calls overtake a content summary that waits for the cleanup of a deleted snapshot.
        replies.sort(key=lambda reply: reply.call_id)
        is_native = node.answered_natively[method] - before == len(frames)
        for path, request, reply in zip(paths, requests, replies, strict=True):
            answer = await self._check(method, request, user, reply)
            if answer is None:
                self._seen["refusal"] += 1
            elif is_native:
                text = str(answer)
                self._seen.update(mark for mark in MARKS if mark in text)
                self._seen[f"{method} in a snapshot"] += "/.snapshot/" in path
                self._seen["deleted"] += (
                    method == "getContentSummary" and answer.summary.snapshotFileCount
                )

    async def _check(
        self, method: str, request: Message, user: str, reply: Response
    ) -> Message | None:
        """Compares a reply with the answer of Python's handler. Returns None for a refusal."""
        node = self._node
        try:
            answer = node.ask(METHODS[method].handler, request, user, address=READER)
            answer = await answer if inspect.isawaitable(answer) else answer
        except RemoteFault:
            assert reply.fault is not None, (user, request)
            return None
        expected = reply._replace(payload=answer.SerializeToString(), fault=None)
        step = self._ns.sizes.located_blocks_step
        found, wanted = (comparable(node, method, one, step=step) for one in (reply, expected))
        assert found == wanted, (user, request, found, wanted)
        return answer


def _paths(ns: Namespace, path: str, row: int, snapshot_id: int) -> Iterator[tuple[str, int]]:
    """Yields the path and the kind of all inodes in a tree and in its snapshots."""
    yield path, ns.kinds[row]
    for child in ns.children.rows.get(ns.snapshots.version_at(row, snapshot_id), ()):
        yield from _paths(ns, f"{path}/{ns.names[child].decode()}", child, snapshot_id)
    if snapshot_id == CURRENT and row in ns.snapshots.directories:
        for snapshot in ns.snapshots.directories[row].snapshots:
            yield from _paths(ns, f"{path}/.snapshot/{snapshot.name}", row, snapshot.snapshot_id)
