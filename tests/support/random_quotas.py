"""Driver. Random calls under quotas that are nearly used up. The charges are compared with the
block map, so that no expected value comes from the arithmetic of the namespace."""

from __future__ import annotations

from collections import Counter
from posixpath import commonpath, dirname
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.journal.editlog import ops
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, Permission
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.storage_policy import ARCHIVE, DISK, SSD
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import Message, hdfs
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.served_namenode import METHODS, ServedNameNode, frame_of
from tests.support.random_features import BLOCK_BYTES, FeatureWalk
from tests.support.steps import finished
from tests.support.usage_images import image_of, usage_of

BASE = "/all"
"""The directory with all files. The extension leaves summaries of the root to Python."""
ROOTS = (f"{BASE}/a", f"{BASE}/b", f"{BASE}/plain")
AMPLE = 1 << 50
TYPES = {"DISK": DISK, "SSD": SSD, "ARCHIVE": ARCHIVE}
SENT = {
    METHODS[name].handler: name
    for name in (
        *("create", "mkdirs", "addBlock", "complete", "append", "truncate", "concat"),
        *("setReplication", "rename2", "delete", "fsync", "abandonBlock", "updatePipeline"),
        "createSnapshot",
    )
}
"""The methods whose charges are compared with the quotas. Hadoop checks no quota for a change of a
storage policy or for the deletion of a snapshot."""

Amounts = dict[tuple[str, str], int]
"""A number for each directory and kind of quota."""


def occupied(blocks: BlockMap) -> int:
    """Returns the bytes of all replicas and units that the block map wants."""
    parts = [part for row in blocks.rows() for part in blocks.parts(row)]
    return sum(blocks.length(part) * blocks.replication(part) for part in parts)


def spaces_of_root(ns: Namespace) -> dict[str, int]:
    """Returns the space of the whole namespace according to each part that reports it."""
    image, loaded = image_of(ns), Namespace(Limits(), Permission("", "", 0), 0)
    load(image, loaded, "image")
    report = usage_of(image)
    found = {"hdfsd usage": int(report.columns["disk_bytes"][report.tree.root])}
    for name, one in (("running", ns), ("loaded", loaded)):
        found[f"{name} quota"] = finished(status.quota_usage(one, None, "/")).spaceConsumed
        found[f"{name} summary"] = finished(status.content_summary(one, None, "/")).spaceConsumed
    return found


class QuotaWalk(FeatureWalk):
    """Sends the calls that change usage over a connection, where the extension may answer them."""

    base = BASE

    def __init__(self, seed: int, node: ServedNameNode, connection: Any, *, tight: bool) -> None:
        self._node, self._connection, self._is_tight = node, connection, False
        self.refused: Counter[str] = Counter()
        super().__init__(seed, node)
        self._is_tight = tight
        self._limit({})

    def ask(self, handler: str, request: Message) -> None:
        if handler in SENT and self._is_tight:
            self._ask_near_limits(SENT[handler], request)
        elif handler in SENT:
            self._send(SENT[handler], request)
        elif handler != "set_quota":
            super().ask(handler, request)
        finished(self.rig.state.free_snapshot_states())

    def _send(self, method: str, request: Any) -> Any:
        if method in ("addBlock", "complete"):
            request.fileId = self._ns.ids[self._ns.lookup(request.src)]  # The extension needs it.
        self._number += 1
        frame = frame_of(method, request.SerializeToString(), self._number)
        (reply,) = self._node.send(self._connection, [frame])
        return reply

    def _ask_near_limits(self, method: str, request: Any) -> None:
        """Checks that a call is refused exactly if its charge exceeds a quota. A refused call is
        repeated without quotas, which shows its charge."""
        before, kind = self._used(), self.random.choice(("names", "space", "space", *TYPES))
        room = self.random.choice((0, 1, self.random.randrange(4 * BLOCK_BYTES)))
        limits = {(root, kind): before[root, kind] + room for root in ROOTS}
        may_ask_more = self._may_ask_more(method, request)
        unchecked = [key for key in limits if self._is_unchecked(method, request, *key)]
        self._limit(limits)
        fault = self._send(method, request).fault
        self._limit({})
        is_refused = fault is not None and "Quota" in fault.wire_class
        if is_refused:
            self.refused[method] += 1
            if self._send(method, request).fault is not None:
                return
        after = self._used()
        exceeded = [key for key, limit in limits.items() if after[key] > limit]
        if is_refused:
            assert exceeded or may_ask_more, (method, request, fault)
        else:
            assert set(exceeded) <= set(unchecked), (method, request, exceeded)

    def _may_ask_more(self, method: str, request: Any) -> bool:
        """Returns whether the check of a call may demand more room than the call is charged."""
        ns = self._ns
        if method == "append":
            return bool(request.flag & c.NEW_BLOCK)
        if method not in ("create", "rename2"):
            return False
        # The part that snapshots keep of a renamed directory is charged to its former place.
        rows = [ns.lookup(path) for path in (request.src, getattr(request, "dst", request.src))]
        moved = ns.search_for(tuple(ns.snapshots.renamed_from))
        return any(
            ns.kinds[row] == DIRECTORY or row in ns.open_files or moved.covers(row)
            for row in rows
            if row >= 0
        )

    def _is_unchecked(self, method: str, request: Any, root: str, kind: str) -> bool:
        """Returns whether a call may exceed this quota. It stores no new byte in such a case."""
        if method == "rename2":
            if kind in TYPES and self._ns.lookup(request.src) in self._ns.directory_policies:
                return True  # Its deleted files stay at the old place, without that policy.
            # Hadoop checks no other directories either.
            common = commonpath([dirname(request.src), dirname(request.dst)])
            return not request.dst.startswith(f"{root}/") or (
                common != BASE and newest_snapshot(self._ns, self._ns.lookup(common)) == NO_SNAPSHOT
            )
        # A deleted or replaced inode returns to the place and the policy that a snapshot has.
        if method == "create" and self._ns.lookup(request.src) >= 0:
            return kind != "names" or not request.src.startswith(f"{root}/")
        return method == "delete"

    def _used(self) -> Amounts:
        found = {(root, kind): 0 for root in ROOTS for kind in TYPES}
        for root in ROOTS:
            use = finished(status.quota_usage(self._ns, None, root))
            found[root, "names"] = use.fileAndDirectoryCount
            found[root, "space"] = use.spaceConsumed
            for one in use.typeQuotaInfos.typeQuotaInfo:
                found[root, hdfs.StorageTypeProto.Name(one.type)] = one.consumed
        return found

    def _limit(self, limits: Amounts) -> None:
        edits: list[ops.EditOp] = []
        for root in ROOTS:
            names, space = (limits.get((root, kind), AMPLE) for kind in ("names", "space"))
            edits.append(ops.SetQuotaOp(root, names, space))
            edits += [
                ops.SetQuotaByStorageTypeOp(root, ordinal, limits.get((root, kind), -1))
                for kind, ordinal in TYPES.items()
            ]
        self.rig.state.commit(edits, 0)

    def come_to_rest(self) -> None:
        """Closes all files, and finishes the blocks of deleted ones."""
        for _ in range(5):
            for row in list(filter(self._ns.is_current, self._ns.open_files)):
                path = self._ns.path_of_row(row)
                self.ask("recover_lease", c.RecoverLeaseRequestProto(src=path, clientName="other"))
            self.recover_blocks()
        finished(self.rig.state.free_waiting())
        assert not self._ns.open_files
        assert not self._ns.snapshots.unfinished_blocks

    async def served_space(self) -> int:
        request = c.GetContentSummaryRequestProto(path=BASE).SerializeToString()
        frame = frame_of("getContentSummary", request, 0)
        (reply,) = await self._node.exchange(self._connection, [frame])
        return c.GetContentSummaryResponseProto.FromString(reply.payload).summary.spaceConsumed
