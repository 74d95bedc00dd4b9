"""Adapter. Writes the history of a data warehouse as edits, and places its replicas.

The namespace has ten areas of equal size. It has 16 files in a directory, names of 63 characters
and 1.4 blocks a file. A tenth of the files is striped, a tenth is encrypted, half have ACLs, and
four fifths are in daily snapshots of a week.
"""

from __future__ import annotations

import random
import struct
import uuid
from array import array
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from hdfsd.base.ids import FIRST_BLOCK_ID, ROOT_INODE_ID, Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog import codec, files, ops, segment
from hdfsd.protocol.erasure.layout import BUILT_IN
from hdfsd.protocol.wire.messages import hdfs

TOP, RAW, LOGS = "/warehouse", "/data/landing/ingest/raw", "/data/landing/ingest/logs"
AREAS = (*(f"{TOP}/tablespace/hive/mart{number}.db" for number in range(8)), RAW, LOGS)
REPLAYED = "/replayed"
"""The directory that the last edit creates."""
RACKS, RACK_NODES, DAYS, BLOCK_BYTES = 10, 10, 7, 128 << 20
Edits = Iterator[ops.EditOp]


@dataclass(frozen=True, slots=True)
class Shape:
    striped: range = range(1)
    """The areas with erasure coding."""
    encrypted: range = range(1, 2)
    directory_files: int = 16


SHAPES = {
    "mixed": Shape(),
    "striped": Shape(striped=range(10)),
    "encrypted": Shape(encrypted=range(10)),
    "small-directories": Shape(directory_files=3),
}


def _acl(area: int, *scopes: int) -> tuple[ops.AclEntry, ...]:
    named = ((0, 7, None), (0, 7, "hive"), (1, 5, None), (1, 5, f"team{area}"))
    rights = (*named, (2, 7, None), (3, 0, None)) if area < 5 else ()
    return tuple(ops.AclEntry(kind, s, bits, name) for s in scopes for kind, bits, name in rights)


class History:
    def __init__(self, file_count: int, shape: Shape) -> None:
        self._file_count, self._shape, self._dice = file_count, shape, random.Random(1)
        self._now_ms, self._inode_id, self._stamp = 1_790_000_000_000, int(ROOT_INODE_ID), 1000
        self._block_id, self._group_id = int(FIRST_BLOCK_ID), -(1 << 63) + 16
        self._directories, self._jobs = {""}, 0
        self.txid = self.blocks = 0
        self.partitions: list[tuple[int, str, list[str]]] = []
        """The area, the path and the file names of each directory that has files."""
        self.replicas = [array("q") for _ in range(RACKS * RACK_NODES)]
        """The id, the length and the generation stamp of each replica, for each DataNode."""

    def write(self, directory: Path, edits: Iterable[ops.EditOp]) -> Path:
        """Writes the next segment."""
        first, path = self.txid + 1, directory / "segment"
        with open(path, "wb") as file:
            file.write(segment.header())
            for op in chain([ops.StartLogSegmentOp()], edits, [ops.EndLogSegmentOp()]):
                self.txid += 1
                file.write(codec.encode(op, self.txid))
        return path.rename(directory / files.finalized_name(first, self.txid))

    def past(self) -> Edits:
        """Yields the edits up to the image."""
        policy = struct.pack(">i", 12) + b"RS-6-3-1024k"
        zone = hdfs.ZoneEncryptionInfoProto(
            suite=hdfs.AES_CTR_NOPADDING, cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES, keyName="pii"
        ).SerializeToString()
        for area, path in enumerate(AREAS):
            yield from self._mkdirs(path)
            if area in self._shape.striped:
                xattr = ops.XAttr(ops.XATTR_SYSTEM, "hdfs.erasurecoding.policy", policy)
                yield ops.SetXAttrOp(path, (xattr,))
            if area in self._shape.encrypted:
                xattr = ops.XAttr(ops.XATTR_RAW, "hdfs.crypto.encryption.zone", zone)
                yield ops.SetXAttrOp(path, (xattr,))
        yield from self._partitions(0.93, as_jobs=False)
        yield from (ops.AllocateBlockIdOp(BlockId(n)) for n in (self._block_id, self._group_id))
        yield from (ops.SetGenstampV2Op(self._stamp), ops.AllowSnapshotOp(TOP))
        for number in range(DAYS):
            yield from self._day(number, 0.01)

    def today(self) -> Edits:
        yield from self._day(DAYS, 0.04)
        yield from self._mkdirs(REPLAYED)

    def _call(self) -> tuple[bytes, int]:
        return b"warehouse-client", self.txid

    def _new_inode(self) -> InodeId:
        self._inode_id += 1
        return InodeId(self._inode_id)

    def _day(self, number: int, share: float) -> Edits:
        """Takes a snapshot, deletes, trashes and reads partitions, and adds this share of files."""
        now = self._now_ms = self._now_ms + 86_400_000
        yield ops.CreateSnapshotOp(TOP, f"day{number}", now, *self._call())
        before, self.partitions = self.partitions, []
        for area, path, names in before:
            lot, top = self._dice.random() / share, path.rpartition("/")[0]
            if lot < 0.5 and 2 <= area < 8:
                yield ops.DeleteOp(top, now, *self._call())
            elif lot < 0.8 and 2 <= area < 8:
                home = AREAS[area] if area in self._shape.encrypted else "/user/hive"
                trash = f"{home}/.Trash/{number}{top}"
                yield from self._mkdirs(trash.rpartition("/")[0])
                yield ops.RenameOp(top, trash, now, b"\2", *self._call())
            else:
                self.partitions.append((area, path, names))
                if 1 < lot < 4:
                    yield from (ops.TimesOp(f"{path}/{name}", -1, now) for name in names)
        yield from self._partitions(share, as_jobs=True)

    def _partitions(self, share: float, *, as_jobs: bool) -> Edits:
        """Adds files. A job writes each into a directory of its own and renames it, like Spark."""
        dice, left, now = self._dice, self._file_count * share, self._now_ms
        while left > 0:
            self._jobs += 1
            area, job = self._jobs % len(AREAS), uuid.UUID(int=dice.getrandbits(128))
            table = dice.randrange(1 + self._file_count // 20_000)
            path = f"{AREAS[area]}/fact_table_{table:04}/dt=2026-{self._jobs:07}/region=eu"
            count = 1 + int(dice.expovariate(1 / (self._shape.directory_files - 0.5)))
            names = [f"part-{number:05}-{job}-c000.snappy.orc" for number in range(count)]
            for number, name in enumerate(names):
                attempt = f"{path}/_temporary/0/_temporary/attempt_202601010000_0001_m_{number:06}"
                place = attempt if as_jobs else path
                yield from self._mkdirs(place, area)
                yield from self._file(f"{place}/{name}", area, as_job=as_jobs)
                if as_jobs:
                    yield ops.RenameOldOp(f"{place}/{name}", f"{path}/{name}", now, *self._call())
            if as_jobs:
                yield ops.DeleteOp(f"{path}/_temporary", now, *self._call())
            else:  # Nine of ten ids went to files that are gone.
                self._inode_id += 9 * count
                self._block_id += 9 * count
            self.partitions.append((area, path, names))
            left -= count

    def _mkdirs(self, path: str, area: int = 9) -> Edits:
        if path not in self._directories:
            yield from self._mkdirs(path.rpartition("/")[0], area)
            self._directories.add(path)
            status, now = ops.PermissionStatus(f"etl{area}", "hadoop", 0o775), self._now_ms
            yield ops.MkdirOp(self._new_inode(), path, now, now, status, _acl(area, 0, 1))

    def _file(self, path: str, area: int, *, as_job: bool) -> Edits:
        dice, is_striped = self._dice, area in self._shape.striped
        if is_striped:
            sizes = [dice.randrange(4 << 20, 6 * BLOCK_BYTES)]
        else:
            full = dice.choice((1, 1, 1, 2, 2, 3, 4, 7)) if dice.random() < 0.17 else 0
            sizes = [*[BLOCK_BYTES] * full, int(2 ** dice.uniform(13, 27))]
        xattrs: tuple[ops.XAttr, ...] = ()
        if area in self._shape.encrypted:
            key = hdfs.PerFileEncryptionInfoProto(
                key=dice.randbytes(16), iv=dice.randbytes(16), ezKeyVersionName="pii@0"
            ).SerializeToString()
            xattrs = (ops.XAttr(ops.XATTR_RAW, "hdfs.crypto.file.encryption.info", key),)
        status = ops.PermissionStatus(f"etl{area}", "hadoop", 0o664)
        head = path, 1 if is_striped else 3, self._now_ms, self._now_ms, BLOCK_BYTES
        tail = "DFSClient_NONMAPREDUCE_1", "127.0.0.1", True, 0, int(is_striped)
        call = self._call() if as_job else (b"", -2)
        yield ops.AddOp(self._new_inode(), *head, (), status, _acl(area, 0), xattrs, *tail, *call)
        blocks: list[Block] = []
        for size in sizes:
            self._stamp, self.blocks = self._stamp + 1, self.blocks + 1
            block_id = BlockId(self._place_group(size) if is_striped else self._place_block(size))
            stamp = GenStamp(self._stamp)
            if as_job:
                yield from (ops.AllocateBlockIdOp(block_id), ops.SetGenstampV2Op(stamp))
                yield ops.AddBlockOp(path, (*blocks[-1:], Block(block_id, 0, stamp)))
            blocks.append(Block(block_id, size, stamp))
        yield ops.CloseOp(InodeId(0), *head, tuple(blocks), status)

    def _place_group(self, size: int) -> int:
        self._group_id += 16
        for index, rack in enumerate(self._dice.sample(range(RACKS), 9)):
            if length := BUILT_IN[1].unit_bytes(size, index):
                node = rack * RACK_NODES + self._dice.randrange(RACK_NODES)
                self.replicas[node].extend((self._group_id + index, length, self._stamp))
        return self._group_id

    def _place_block(self, size: int) -> int:
        self._block_id += 1
        for count, rack in enumerate(self._dice.sample(range(RACKS), 2), 1):
            for place in self._dice.sample(range(RACK_NODES), count):
                self.replicas[rack * RACK_NODES + place].extend((self._block_id, size, self._stamp))
        return self._block_id
