"""Core. Reads all inodes of an image in batches, each of which is a table with typed columns.

`hdfsd usage` and `oiv -p Parquet` use these tables. Neither builds a namespace.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.decode import Positions
from hdfsd.namenode.image.columns.plain_inodes import PlainInodes, decode
from hdfsd.namenode.image.inodes import DELETED_BLOCK_BYTES, blocks_of
from hdfsd.namenode.image.sections import ImageReader, Records
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.namenode.namespace.state.file_space import of_blocks, size_and_space
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE, SYMLINK
from hdfsd.namenode.namespace.state.tables.pending_recovery import (
    parse_machine,
    parse_machine_after,
)
from hdfsd.namenode.namespace.state.tables.storage_policy import policy_of_xattrs
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout, layout_of
from hdfsd.protocol.wire.integers import int64, saturated
from hdfsd.protocol.wire.messages import fsimage as pb

_RECORD_BYTES_MIN = 5
_FILE_BYTES_END = 1 << 44
"""A longer file is parsed by itself, because its space might overflow a column."""
Inode = pb.INodeSection.INode
type Column = NDArray[Any]


@dataclass(slots=True)
class InodeBatch:
    columns: dict[str, NDArray[np.int64]]
    """The columns by name, as `InodeBatches._columns` lists them. A column that does not apply to
    an inode has 0. `permission` is packed as in the image, and `space` is what a quota counts for
    the file without its snapshots."""
    positions: Positions
    """Where each inode's record begins, for `Records.seek`."""
    data: bytes
    parsed: dict[int, Inode]
    """The messages of the inodes that could not be read as columns, by their index."""

    def names(self, indexes: Positions) -> list[bytes]:
        starts, ends = (self.columns[key][indexes].tolist() for key in ("name_start", "name_end"))
        return [
            self.parsed[index].name if index in self.parsed else self.data[start:end]
            for index, start, end in zip(indexes.tolist(), starts, ends, strict=True)
        ]


@contextmanager
def valid_values(records: Records) -> Iterator[None]:
    """Converts the errors of unknown ids and of values out of range to CorruptData. A TypeError
    comes from a text that is not UTF-8, for which protobuf returns bytes."""
    try:
        yield
    except (LookupError, ValueError, OverflowError, TypeError) as error:
        raise records.corrupt(f"invalid value ({type(error).__name__}: {error})") from error


class InodeBatches:
    """The section INODE of an image. All methods raise CorruptData."""

    def __init__(self, reader: ImageReader) -> None:
        self.sizes = reader.sizes
        self.strings = read_strings(reader)
        self.layouts = _layouts(reader)
        """The erasure coding policies, by id."""
        self.records = reader.records(sections.INODE)
        self.section = reader.place_of(sections.INODE)
        """The location that errors name if they do not concern a single record."""
        self.count = self.records.take(pb.INodeSection).numInodes
        if self.count * _RECORD_BYTES_MIN > len(self.records.data):
            raise self.records.corrupt(f"the image is too short for {self.count} inodes")

    def __iter__(self) -> Iterator[InodeBatch]:
        """Yields the batches in the order of the image. This works only once."""
        records, size, done = self.records, self.sizes.decoded_inodes, 0
        while done < self.count:
            first = records.next
            try:
                batch = self._next_batch(done, min(size, self.count - done))
            except CorruptData:
                if size == 1:
                    raise
                records.seek(first)
                size = 1  # Reading the records singly finds the offset of the damaged one.
                continue
            done += len(batch.positions)
            yield batch
        records.finish()

    def _next_batch(self, done: int, count: int) -> InodeBatch:
        records = self.records
        first = records.pos = records.next
        starts, ends = records.skip(count)
        if len(starts) < count:
            raise records.corrupt(f"only {done + len(starts)} of {self.count} inodes are there")
        with valid_values(records):
            batch = self._batch(first, np.asarray(starts), np.asarray(ends))
            for permission in np.unique(batch.columns["permission"].view(np.uint64)).tolist():
                self.owners(permission)
        return batch

    def owners(self, permission: int) -> tuple[str, str]:
        """Returns the user and the group in a packed permission."""
        return self.strings.permission(permission)[:2]

    def space_of(
        self, lengths: Iterable[int], replication: int, ec_policy: int, open_bytes: int = 0
    ) -> int:
        """Returns the space from `file_space.of_blocks`, but at most a column's largest value."""
        striping = self.layouts[ec_policy] if ec_policy else None
        return saturated(of_blocks(lengths, replication, striping, open_bytes)[1])

    def counted_blocks(self, file: pb.INodeSection.INodeFile) -> tuple[list[int], int]:
        """Returns the lengths of a file's finished blocks, and the `open_bytes` for `space_of`."""
        lengths = _lengths(file)
        if lengths and file.HasField("fileUC"):
            machine, _ = parse_machine(file.fileUC.clientMachine)
            if parse_machine_after(machine, blocks_of(file.blocks[-1:])[0])[1]:
                return lengths[:-1], file.preferredBlockSize
        return lengths, 0

    def _batch(self, first: int, starts: Positions, ends: Positions) -> InodeBatch:
        data, limit = self.records.data[first : int(ends[-1])], self.sizes.decoded_file_blocks
        found = decode(data, starts - first, ends - first, blocks_max=limit, with_quotas=True)
        columns, positions = self._columns(found), np.append(first, ends[:-1])
        batch = InodeBatch(columns, positions, data, {})
        others = np.flatnonzero(columns["kind"] == FREE)
        for column in columns.values():
            column[others] = 0
        for index in others.tolist():
            self.records.pos = int(positions[index])
            inode = self.records.parse(Inode, int(starts[index]), int(ends[index]))
            batch.parsed[index] = inode
            for key, value in self._values_of(inode).items():
                columns[key][index] = int64(value)
        return batch

    def _columns(self, found: PlainInodes) -> dict[str, NDArray[np.int64]]:
        """Returns the columns of a batch. An inode that must still be parsed has the kind FREE."""
        counts, lengths = found.block_totals()
        found.kinds[lengths >= _FILE_BYTES_END] = FREE
        # The storage policy of a directory is one of its xattrs.
        found.kinds[(found.kinds == DIRECTORY) & found.has_xattrs()] = FREE
        columns: dict[str, Column] = {
            "id": found.ids,
            "kind": found.kinds.astype(np.int64),
            "permission": found.permissions,
            "modified_ms": found.mtimes,
            "accessed_ms": found.atimes,
            "has_acl": found.has_acl().astype(np.int64),
            "is_open": np.zeros_like(counts),
            "length": lengths,
            "space": self._spaces(found, lengths),
            "blocks": counts,
            "replication": found.replications,
            "block_size": found.block_sizes,
            "storage_policy": found.policies,
            "ec_policy": found.ec_policies,
            "name_quota": found.name_quotas,
            "space_quota": found.space_quotas,
            "name_start": found.name_starts,
            "name_end": found.name_ends,
        }
        return {key: column.view(np.int64) for key, column in columns.items()}

    def _spaces(self, found: PlainInodes, lengths: Column) -> Column:
        """Returns the space of each decoded file, given the lengths of the files."""
        policies = np.where(found.kinds == FILE, found.ec_policies, 0)
        owners, replications = found.block_owners, found.replications.view(np.int64)
        _, space = size_and_space(lengths, replications)
        for policy in np.unique(policies[policies > 0]).tolist():
            stored, at = np.zeros_like(space), np.flatnonzero(policies[owners] == policy)
            np.add.at(stored, owners[at], self.layouts[policy].stored_bytes(found.blocks[at, 2]))
            _, striped = size_and_space(stored, replications, is_striped=True)
            space = np.where(policies == policy, striped, space)
        return space

    def _values_of(self, inode: Inode) -> dict[str, int]:
        """Returns the values of an inode that was parsed by itself."""
        file, directory, link = inode.file, inode.directory, inode.symlink
        own = file if inode.type == FILE else directory if inode.type == DIRECTORY else link
        if not own.ListFields():
            raise ValueError(f"inode {inode.id} has no data of its type")
        values = {"id": inode.id, "kind": inode.type, "permission": own.permission}
        values["modified_ms"] = own.modificationTime
        if inode.type == SYMLINK:
            return values | {"accessed_ms": link.accessTime}
        if inode.type == DIRECTORY:
            return values | {
                "has_acl": bool(directory.acl.entries),
                "storage_policy": policy_of_xattrs(self.strings.xattrs(directory.xAttrs)),
                "name_quota": directory.nsQuota,
                "space_quota": directory.dsQuota,
            }
        policy = file.erasureCodingPolicyID
        finished, open_bytes = self.counted_blocks(file)
        return values | {
            "accessed_ms": file.accessTime,
            "has_acl": bool(file.acl.entries),
            "is_open": file.HasField("fileUC"),
            "length": saturated(sum(_lengths(file))),
            "space": self.space_of(finished, file.replication, policy, open_bytes),
            "blocks": len(file.blocks),
            "replication": file.replication,
            "block_size": file.preferredBlockSize,
            "storage_policy": file.storagePolicyID,
            "ec_policy": policy,
        }


def _lengths(file: pb.INodeSection.INodeFile) -> list[int]:
    lengths = [block.numBytes for block in file.blocks]
    return [file.preferredBlockSize if one == DELETED_BLOCK_BYTES else one for one in lengths]


def _layouts(reader: ImageReader) -> dict[int, Layout]:
    layouts = dict(BUILT_IN)
    for message in reader.messages(sections.ERASURE_CODING):
        for policy in message.policies:  # type: ignore[attr-defined]
            with suppress(IllegalArgument):  # Such a policy is an error only if a file has it.
                layouts[policy.id] = layout_of(policy)
    return layouts
