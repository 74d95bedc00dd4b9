"""Core. What a cluster has gone through, and the namespace and edits that remain of it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import FIRST_BLOCK_ID, ROOT_INODE_ID, Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tables.snapshot import SNAPSHOT_ID_MAX
from hdfsd.namenode.namespace.state.tree import Namespace

CONTENT = b"ten years\n"
"""The content of every file."""
DIRECTORIES = 100
SEGMENT_EDITS = 4
SEGMENTS_PER_CHECKPOINT = 30
"""A standby rolls the log every two minutes by default, and saves an image every hour."""
RECENT_SEGMENTS = SEGMENTS_PER_CHECKPOINT * 3 // 2
"""The segments after the older image. The newer image is half an hour old."""
NUMBERS_LEFT = 3
"""How many more numbers the counters of an old cluster have before their limits."""
INT_MAX = 2**31 - 1
DAY_MS = 86_400_000
CHANGED_MS = 1_700_000_000_000
_SHARED = ops.PermissionStatus("hdfs", "supergroup", 0o777)


@dataclass(frozen=True)
class History:
    """The defaults describe a cluster of ten years."""

    files: int = 5000
    ids_used: int = 5_000_000_000
    """How many inode ids, block ids and generation stamps were used before the oldest file."""
    id_step: int = 1000
    old_segments: int = 10_000
    """The segments before the older image. The default retention keeps this many."""
    is_near_limits: bool = True
    snapshots: int = 2000
    users: int = 2000
    tokens: int = 2000
    key_versions: int = 2000
    epochs: int = 500
    retired_datanodes: int = 300
    has_all_subdirectories: bool = True

    @classmethod
    def of_new_cluster(cls, files: int) -> History:
        """Returns the history of a cluster that has received the same files in its first hours."""
        return cls(
            files=files,
            ids_used=0,
            id_step=1,
            old_segments=0,
            is_near_limits=False,
            snapshots=0,
            users=10,
            tokens=0,
            key_versions=1,
            epochs=1,
            retired_datanodes=0,
            has_all_subdirectories=False,
        )

    @property
    def last_txid(self) -> TxId:
        """The end of the log. The next edits of an old cluster no longer fit into 32 bits."""
        return TxId(2**32 - NUMBERS_LEFT if self.is_near_limits else self._edits)

    @property
    def first_txid(self) -> TxId:
        return TxId(self.last_txid - self._edits + 1)

    @property
    def _edits(self) -> int:
        return SEGMENT_EDITS * (self.old_segments + RECENT_SEGMENTS)

    @property
    def image_txids(self) -> tuple[TxId, TxId]:
        older = self.last_txid - SEGMENT_EDITS * RECENT_SEGMENTS
        return TxId(older), TxId(older + SEGMENT_EDITS * SEGMENTS_PER_CHECKPOINT)

    def directory(self, number: int) -> str:
        """Returns the directory of the file or snapshot with this number."""
        return f"/data/d{number % DIRECTORIES}"

    def path(self, number: int) -> str:
        return f"{self.directory(number)}/file-{number}"

    def block(self, number: int) -> Block:
        used = self.ids_used + self.id_step * number
        return Block(BlockId(FIRST_BLOCK_ID + used), len(CONTENT), GenStamp(1001 + used))

    def inode_id(self, number: int) -> int:
        """Returns the inode id of a file. Lower ids belong to directories."""
        return ROOT_INODE_ID + 1000 + self.ids_used + self.id_step * number

    def segments(self) -> Iterator[tuple[TxId, TxId, bytes]]:
        """Yields the first txid, the last txid and the edits of each segment. A segment creates a
        directory and deletes it, so the same namespace fits every image."""
        firsts = range(self.first_txid, self.last_txid, SEGMENT_EDITS)
        for number, first in enumerate(firsts):
            path, inode_id = f"/tmp/job-{number}", self.inode_id(self.files) + number
            edits = (
                ops.StartLogSegmentOp(),
                ops.MkdirOp(inode_id, path, CHANGED_MS, CHANGED_MS, _SHARED),
                ops.DeleteOp(path, CHANGED_MS),
                ops.EndLogSegmentOp(),
            )
            data = b"".join(codec.encode(op, txid) for txid, op in enumerate(edits, first))
            yield TxId(first), TxId(first + SEGMENT_EDITS - 1), data

    def namespace(self, now_ms: int) -> Namespace:
        """Returns the namespace of both images. Its tokens are valid for a day from `now_ms`."""
        namespace = Namespace(Limits(), Permission(*_SHARED), CHANGED_MS)
        if self.is_near_limits:
            namespace.snapshots.counter = SNAPSHOT_ID_MAX - self.snapshots - NUMBERS_LEFT
        for edits in (self._files(), self._snapshots(), self._tokens(now_ms)):
            for op in edits:
                apply(namespace, op)
        return namespace

    def _user(self, number: int) -> str:
        return f"user{number % self.users}"

    def _files(self) -> Iterator[ops.EditOp]:
        directories = ["/tmp", "/data", *map(self.directory, range(DIRECTORIES))]
        for inode_id, path in enumerate(directories, ROOT_INODE_ID + 1):
            yield ops.MkdirOp(inode_id, path, CHANGED_MS, CHANGED_MS, _SHARED)
        for number in range(self.files):
            owner = ops.PermissionStatus(self._user(number), "users", 0o644)
            file = self.path(number), 3, CHANGED_MS, CHANGED_MS, 128 << 20
            yield ops.AddOp(self.inode_id(number), *file, (), owner, (), (), "c", "", False, 0, 0)
            yield ops.CloseOp(0, *file, (self.block(number),), owner)
        yield ops.AllocateBlockIdOp(self.block(self.files).block_id)
        yield ops.SetGenstampV2Op(self.block(self.files).gen_stamp)

    def _snapshots(self) -> Iterator[ops.EditOp]:
        """Spreads the snapshots over the directories, and changes a file after each."""
        for number in range(self.snapshots):
            if number < DIRECTORIES:
                yield ops.AllowSnapshotOp(self.directory(number))
            yield ops.CreateSnapshotOp(self.directory(number), f"s{number}", CHANGED_MS)
            yield ops.SetPermissionsOp(self.path(number % self.files), 0o664)

    def _tokens(self, now_ms: int) -> Iterator[ops.EditOp]:
        key_id = INT_MAX - NUMBERS_LEFT if self.is_near_limits else 1
        last = INT_MAX - NUMBERS_LEFT if self.is_near_limits else self.tokens
        end_ms = now_ms + 7 * DAY_MS
        yield ops.UpdateMasterKeyOp(ops.DelegationKey(key_id, end_ms, b"8 bytes."))
        for number in range(last - self.tokens + 1, last + 1):
            token = ops.DelegationTokenIdentifier(
                self._user(number), "yarn", "", now_ms, end_ms, number, key_id
            )
            yield ops.GetDelegationTokenOp(token, now_ms + DAY_MS)
