"""Adapter. The edits of a large namespace: an OP_ADD and an OP_CLOSE with a block for each file."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain, pairwise
from pathlib import Path
from zlib import crc32

import numpy as np

from bench.clients.namenode_client import USER
from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import codec, files, ops, segment
from hdfsd.journal.editlog.ops import EditOp, PermissionStatus

PER_DIRECTORY = 1000
FIRST_INODE, FIRST_BLOCK, FIRST_STAMP = 16386, 1073741825, 1001
BLOCK_BYTES = 128 << 20
BLOCK_FILE_BYTES = 4096
NOW_MS = 1_790_000_000_000
DIRECTORIES = "/bench/d"
"""The path of each directory, without its number."""
BATCH = 1000
TXID_AT = 5


@dataclass(frozen=True, slots=True)
class ManyFiles:
    """A namespace of `count` closed files and `open_count` open ones, each with its own writer."""

    count: int
    open_count: int = 0
    per_directory: int = PER_DIRECTORY
    empty_count: int = 0
    """The number of closed files that have no block. They are the last ones."""

    @property
    def total(self) -> int:
        return self.count + self.open_count

    @property
    def directories(self) -> int:
        return -(-self.total // self.per_directory)

    @property
    def blocks(self) -> int:
        """The number of complete blocks."""
        return self.count - self.empty_count

    def path(self, number: int) -> str:
        return f"{DIRECTORIES}{number // self.per_directory}/file-{number}"

    def ops(self) -> Iterator[EditOp]:
        """Returns the operations of the whole segment."""
        closed = chain.from_iterable(map(self._closed_file, range(self.count)))
        return chain(self._first_ops(), closed, self._last_ops())

    def write_segment(self, directory: Path) -> Path:
        """Writes the operations as a finalized segment that starts at txid 1."""
        first, last = list(self._first_ops()), list(self._last_ops())
        before_last = len(first) + 2 * self.count
        path = directory / files.finalized_name(TxId(1), TxId(before_last + len(last)))
        with open(path, "wb") as target:
            target.write(segment.header())
            target.writelines(codec.encode(op, txid) for txid, op in enumerate(first, 1))
            for numbers in self._batches():
                target.write(self._encoded(numbers, len(first) + 1 + 2 * numbers.start))
            target.writelines(codec.encode(op, n) for n, op in enumerate(last, before_last + 1))
            # Otherwise the kernel would write it during a measurement.
            target.flush()
            os.fsync(target)
        return path

    def _first_ops(self) -> Iterator[EditOp]:
        status = PermissionStatus(USER, "supergroup", 0o755)
        paths = ["/bench", *(f"{DIRECTORIES}{number}" for number in range(self.directories))]
        yield ops.StartLogSegmentOp()
        for inode_id, path in enumerate(paths, FIRST_INODE):
            yield ops.MkdirOp(inode_id, path, NOW_MS, NOW_MS, status)

    def _last_ops(self) -> Iterator[EditOp]:
        for number in range(self.count, self.total):
            yield self._add(number, (block_of(number, 0),), f"bench-{number}")
        yield ops.SetGenstampV2Op(FIRST_STAMP + self.total)
        yield ops.AllocateBlockIdOp(FIRST_BLOCK + self.total)
        yield ops.EndLogSegmentOp()

    def _closed_file(self, number: int) -> tuple[EditOp, EditOp]:
        blocks = (block_of(number, BLOCK_FILE_BYTES),) if number < self.blocks else ()
        close = ops.CloseOp(0, self.path(number), *_ATTRIBUTES, blocks, _STATUS)
        return self._add(number, (), "bench"), close

    def _add(self, number: int, blocks: tuple[Block, ...], client: str) -> EditOp:
        file = self._inode_id(number), self.path(number), *_ATTRIBUTES, blocks, _STATUS
        return ops.AddOp(*file, (), (), client, "127.0.0.1", False, 0, 0)

    def _inode_id(self, number: int) -> int:
        return FIRST_INODE + 1 + self.directories + number

    def _batches(self) -> Iterator[range]:
        """Groups closed files that share a directory and all but three digits of their numbers."""
        starts = {10, 100, self.blocks}
        starts |= {*range(0, self.count, BATCH), *range(0, self.count, self.per_directory)}
        bounds = [*sorted(start for start in starts if start < self.count), self.count]
        return (range(start, end) for start, end in pairwise(bounds))

    def _encoded(self, numbers: range, txid: int) -> bytes:
        """Copies the frames of the first file and changes what differs: encoding is far slower."""
        add, close = self._closed_file(numbers.start)
        adds = _Copies(codec.encode(add, txid), self.path(numbers.start), numbers)
        adds.count_up(TXID_AT + 8)
        closes = _Copies(codec.encode(close, txid + 1), self.path(numbers.start), numbers)
        if numbers.start < self.blocks:
            block_at = closes.frame.rindex((FIRST_BLOCK + numbers.start).to_bytes(8))
            closes.count_up(block_at)
            closes.count_up(block_at + 16)
        return np.hstack([adds.with_checksums(), closes.with_checksums()]).tobytes()


_STATUS = PermissionStatus(USER, "supergroup", 0o644)
_ATTRIBUTES = 3, NOW_MS, NOW_MS, BLOCK_BYTES


def block_of(number: int, length: int) -> Block:
    return Block(BlockId(FIRST_BLOCK + number), length, GenStamp(FIRST_STAMP + number))


class _Copies:
    """A frame for each file of a batch, with its own txid and path."""

    def __init__(self, frame: bytes, path: str, numbers: range) -> None:
        self.frame = frame
        self._table = np.tile(np.frombuffer(frame, np.uint8), (len(numbers), 1))
        self.count_up(TXID_AT, step=2)
        last_digit = frame.index(path.encode()) + len(path) - 1
        for place in range(min(3, len(str(numbers.start)))):
            digits = np.arange(numbers.start, numbers.stop) // 10**place % 10
            self._table[:, last_digit - place] = ord("0") + digits

    def count_up(self, at: int, step: int = 1) -> None:
        """Makes the 8 bytes at this offset grow from frame to frame."""
        self._table[:, at : at + 8].view(">i8")[:, 0] += step * np.arange(len(self._table))

    def with_checksums(self) -> np.ndarray:
        self._table[:, -4:].view(">u4")[:, 0] = list(map(crc32, self._table[:, :-4]))
        return self._table
