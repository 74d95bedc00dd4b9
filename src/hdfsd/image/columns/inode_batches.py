"""Core. Reads all inodes of an image in batches, each of which is a table with typed columns.

`hdfsd usage` and `oiv -p Parquet` use these tables. Neither builds a namespace.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.erasure.layout import BUILT_IN, Layout, layout_of
from hdfsd.image import sections
from hdfsd.image.columns.file_columns import DirectoryColumns, FileColumns, Places
from hdfsd.image.inodes import DELETED_BLOCK_BYTES, blocks_of
from hdfsd.image.sections import ImageReader, Records
from hdfsd.image.string_table import read_strings
from hdfsd.namespace.state.file_space import of_blocks, size_and_space
from hdfsd.namespace.state.inode import DIRECTORY, FILE, SYMLINK
from hdfsd.namespace.state.pending_recovery import parse_machine, parse_machine_after
from hdfsd.namespace.state.storage_policy import policy_of_xattrs
from hdfsd.wire.integers import int64, saturated
from hdfsd.wire.messages import fsimage as pb

_RECORD_BYTES_MIN = 5
_BLOCK_BYTES_END, _REPLICATION_END = 1 << 40, 1 << 16
"""A file with a larger value is parsed by itself, because its space might overflow a column."""
Inode: TypeAlias = pb.INodeSection.INode
Column: TypeAlias = NDArray[Any]
_NUMBERS = (
    *("id", "kind", "permission", "modified_ms", "accessed_ms", "has_acl", "is_open"),
    *("length", "space", "blocks", "replication", "block_size", "storage_policy", "ec_policy"),
    *("name_quota", "space_quota", "name_start", "name_end"),
)
"""The columns of a batch. A column that does not apply to an inode has 0. `permission` is packed as
in the image, and `space` is what a quota counts for the file without its snapshots."""


@dataclass(slots=True)
class InodeBatch:
    columns: dict[str, NDArray[np.int64]]
    positions: Places
    """Where each inode's record begins, for `Records.seek`."""
    data: bytes
    parsed: dict[int, Inode]
    """The messages of the inodes that could not be read as columns, by their index."""

    def names(self, indexes: Places) -> list[bytes]:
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
            batch = self._batch(first, np.column_stack((starts, ends)))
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

    def _batch(self, first: int, spans: Places) -> InodeBatch:
        data, places = self.records.data[first : int(spans[-1, 1])], spans - first
        positions = np.concatenate(([first], spans[:-1, 1]))
        columns = {key: np.zeros(len(spans), np.int64) for key in _NUMBERS}
        batch = InodeBatch(columns, positions, data, {})
        kinds = np.frombuffer(data, np.uint8).take(places[:, 0] + 1, mode="clip")
        for kind, read in ((FILE, self._files), (DIRECTORY, _directories)):
            if len(indexes := np.flatnonzero(kinds == kind)):
                fits, values = read(data, places[indexes])
                is_whole = len(indexes) == len(spans) and fits.all()
                rows, chosen = (slice(None),) * 2 if is_whole else (indexes[fits], fits)
                columns["kind"][rows] = kind
                for key, column in values.items():
                    columns[key][rows] = column[chosen]
        for index in np.flatnonzero(columns["kind"] == 0).tolist():
            self.records.pos = int(positions[index])
            inode = batch.parsed[index] = self.records.parse(Inode, *spans[index].tolist())
            for key, value in self._values_of(inode).items():
                columns[key][index] = int64(value)
        return batch

    def _files(self, data: bytes, places: Places) -> tuple[Column, Mapping[str, Column]]:
        files = FileColumns(data, places, 0, self.sizes)
        files.fits &= files.replication < _REPLICATION_END
        for rows, lengths in files.blocks:
            files.fits[rows] &= lengths < _BLOCK_BYTES_END
        policies = np.where(files.fits, files.ec_policy, 0)
        replications = files.replication.astype(np.int64)
        _, space = size_and_space(files.size.astype(np.int64), replications)
        for policy in np.unique(policies[policies > 0]).tolist():
            layout, stored = self.layouts[policy], np.zeros_like(space)
            for rows, lengths in files.blocks:
                stored[rows] += layout.stored_bytes(lengths.astype(np.int64))
            _, striped = size_and_space(stored, replications, is_striped=True)
            space = np.where(policies == policy, striped, space)
        return files.fits, {
            **_shared_columns(files),
            "accessed_ms": files.used,
            "length": files.size,
            "space": space,
            "blocks": files.block_count,
            "replication": files.replication,
            "block_size": files.block_size,
            "storage_policy": files.storage_policy,
            "ec_policy": files.ec_policy,
        }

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


def _directories(data: bytes, places: Places) -> tuple[Column, Mapping[str, Column]]:
    found = DirectoryColumns(data, places)
    quotas = {"name_quota": found.name_quota, "space_quota": found.space_quota}
    return found.fits, _shared_columns(found) | quotas


def _shared_columns(found: FileColumns | DirectoryColumns) -> dict[str, Column]:
    return {
        "id": found.ids,
        "permission": found.permission,
        "modified_ms": found.changed,
        "has_acl": found.has_acl,
        "name_start": found.name_starts,
        "name_end": found.name_ends,
    }


def _layouts(reader: ImageReader) -> dict[int, Layout]:
    layouts = dict(BUILT_IN)
    for message in reader.messages(sections.ERASURE_CODING):
        for policy in message.policies:  # type: ignore[attr-defined]
            with suppress(IllegalArgument):  # Such a policy is an error only if a file has it.
                layouts[policy.id] = layout_of(policy)
    return layouts
