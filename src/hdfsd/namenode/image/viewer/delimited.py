"""Core. The inodes of an image as text, one per line: `oiv -p Delimited` (Hadoop's
PBImageDelimitedTextWriter).

Inodes that only snapshots contain have no path, and are left out.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice

import numpy as np

from hdfsd.base.control_characters import CONTROL
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.journal.editlog.ops import XATTR_SYSTEM, XAttr
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.plain_inodes import PlainInodes, decode
from hdfsd.namenode.image.sections import ImageReader, Records
from hdfsd.namenode.image.string_table import read_strings
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from hdfsd.namenode.namespace.checks.permission import mode_text
from hdfsd.namenode.namespace.state.inode_columns import Flags
from hdfsd.namenode.namespace.state.tables.retained import BUILT_IN_EC_NAMES
from hdfsd.namenode.namespace.state.tables.storage_policy import policy_of_xattrs
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import fsimage as pb

HEADER = (
    *("Path", "Replication", "ModificationTime", "AccessTime", "PreferredBlockSize"),
    *("BlocksCount", "FileSize", "NSQUOTA", "DSQUOTA", "Permission", "UserName", "GroupName"),
)
MINUTE_MS = 60_000
EC_POLICY = "hdfs.erasurecoding.policy"
_QUOTED = re.compile('[,"\r\n]')
_ESCAPED = re.compile(f"^[-=+@]|[\t\n]|{CONTROL.pattern}")
"""The characters that a spreadsheet, a terminal or a reader of lines would act on."""
_INODE = pb.INodeSection.INode


@dataclass(frozen=True, slots=True)
class Columns:
    """The delimiter and the optional columns of the output."""

    delimiter: str = "\t"
    storage_policy: bool = False
    ec_policy: bool = False

    @property
    def has_policies(self) -> bool:
        return self.storage_policy or self.ec_policy

    def header(self) -> str:
        names = [*HEADER]
        if self.storage_policy:
            names.append("StoragePolicyId")
        if self.ec_policy:
            names.append("ErasureCodingPolicy")
        return self.delimiter.join(names) + "\n"


def csv(text: str, delimiter: str = "\t") -> str:
    """Makes a text safe as one column. It is quoted where CSV needs that. Control characters and
    the sign that begins a formula are written as Hadoop writes a line feed: `%x0A`."""
    safe = _ESCAPED.sub(lambda found: "".join(f"%x{b:02X}" for b in found[0].encode()), text)
    if _QUOTED.search(text) or (delimiter and delimiter in safe):
        return '"' + safe.replace('"', '""') + '"'
    return safe


class DelimitedText:
    """Formats the inodes of an image.

    There are millions of them, most of them files, so those are read together (PlainInodes), and
    times, owners and paths of directories are formatted only once.
    """

    def __init__(
        self,
        reader: ImageReader,
        paths: InodePaths,
        columns: Columns,
        minute_text: Callable[[int], str],
    ) -> None:
        """Prepares the output. `minute_text` formats a time in ms like `2026-11-22 01:12`, in the
        local time zone."""
        self._reader = reader
        self._sizes = reader.sizes
        self._paths = paths
        self._columns = columns
        self._delimiter = columns.delimiter
        self._strings = read_strings(reader)
        self._minute_text = minute_text
        self._minutes: dict[int, str] = {}
        self._owners: dict[int, str] = {}
        self.ignored = 0
        """Number of inodes without a path."""

    def lines(self, part: int = 0, parts: int = 1) -> Iterator[str]:
        """Yields many lines at a time, in the order of the image. Raises CorruptData.

        With several parts, each call yields its share, and the shares together are the whole
        output.
        """
        if not part:
            yield self._columns.header()
        records = self._reader.records(sections.INODE)
        count = records.take(pb.INodeSection).numInodes
        start, stop = (count * number // parts for number in (part, part + 1))
        deque(islice(records.spans(), start), maxlen=0)
        # The last part ends with the section, whatever the head says.
        spans = islice(records.spans(), None if part == parts - 1 else stop - start)
        first = records.next
        while batch := list(islice(spans, self._sizes.viewer_inodes)):
            try:
                yield from self._checked_batch(records, batch)
            except CorruptData as error:
                records.seek(first)
                raise next(self._single_errors(records, len(batch)), error) from error.__cause__
            first = records.next

    def _single_errors(self, records: Records, count: int) -> Iterator[CorruptData]:
        """Formats the next records one by one, so that each error has the offset of its record."""
        for span in islice(records.spans(), count):
            try:
                list(self._checked_batch(records, [span]))
            except CorruptData as error:
                yield error

    def _checked_batch(self, records: Records, spans: list[tuple[int, int]]) -> Iterator[str]:
        try:
            yield from _joined(self._batch(records, spans), self._sizes.viewer_lines)
        except (KeyError, ValueError, IndexError) as error:
            raise records.corrupt(
                f"an inode has an invalid value ({type(error).__name__}: {error})"
            ) from error

    def _batch(self, records: Records, spans: list[tuple[int, int]]) -> Iterator[str]:
        base = spans[0][0]
        data = records.data[base : spans[-1][1]]
        bounds = np.fromiter(chain.from_iterable(spans), np.int64) - base
        files = decode(data, bounds[::2], bounds[1::2], blocks_max=self._sizes.decoded_file_blocks)
        is_usual = (files.kinds == _INODE.FILE) & (files.ec_policies == 0)
        is_usual &= ~(files.has_acl() | files.has_xattrs())
        parsed = {int(row): records.parse(_INODE, *spans[row]) for row in np.flatnonzero(~is_usual)}
        for row, inode in parsed.items():
            files.ids[row] = inode.id
        parents = self._paths.parents(files.ids)
        values = self._files(files, is_usual)
        # Hadoop removes one character from the start of a line, however long the delimiter is.
        begin, cut = self._delimiter[1:], 0 if self._delimiter else 1
        last, above = 0, None
        delimiter = self._delimiter
        for row, (parent, start, end, value) in enumerate(
            zip(parents, files.name_starts.tolist(), files.name_ends.tolist(), values, strict=True)
        ):
            if parent != last:
                last, above = parent, self._paths.path(parent)
                if above is not None and above != "/":
                    above += "/"
            name = data[start:end]
            if row in parsed:
                name, value = parsed[row].name, self._parsed(parsed[row])
            if parent and above is not None:
                path = above + name.decode(errors="replace")
            elif files.ids[row] == ROOT_INODE_ID:
                path = "/"
            else:
                self.ignored += 1
                continue
            if not path.isprintable() or "," in path or '"' in path or delimiter in path:
                path = csv(path, delimiter)
            yield f"{begin}{path[cut:]}{value}"

    def _files(self, files: PlainInodes, is_usual: Flags) -> Iterator[str]:
        """Yields the part of each usual file's line that follows its path, and an empty text for
        each other inode."""
        counts, lengths = files.block_totals()
        d = self._delimiter
        minutes, owners = self._minutes, self._owners
        policies = self._columns.has_policies
        for usual, replication, changed, used, block_size, count, size, permission, policy in zip(
            is_usual.tolist(),
            files.replications.tolist(),
            (files.mtimes // MINUTE_MS).tolist(),
            (files.atimes // MINUTE_MS).tolist(),
            files.block_sizes.tolist(),
            counts.tolist(),
            lengths.tolist(),
            files.permissions.tolist(),
            files.policies.tolist(),
            strict=True,
        ):
            if not usual:
                yield ""
                continue
            changed_text = minutes.get(changed) or self._minute(changed)
            used_text = minutes.get(used) or self._minute(used)
            owner = owners.get(permission) or self._owner(permission)
            more = self._policies(policy, "-") if policies else ""
            yield (
                f"{d}{replication}{d}{changed_text}{d}{used_text}{d}{block_size}{d}{count}{d}{size}"
                f"{d}0{d}0{d}-{owner}{more}\n"
            )

    def _parsed(self, inode: pb.INodeSection.INode) -> str:
        """Returns the part of any inode's line that follows its path."""
        return self._file(inode.file) if inode.type == _INODE.FILE else self._other(inode)

    def _file(self, file: pb.INodeSection.INodeFile) -> str:
        d = self._delimiter
        times = f"{self._time(file.modificationTime)}{d}{self._time(file.accessTime)}"
        size = sum([block.numBytes for block in file.blocks])
        acl = "+" if file.acl.entries else ""
        owner = self._owner(file.permission)
        return (
            f"{d}{file.replication}{d}{times}{d}{file.preferredBlockSize}{d}{len(file.blocks)}"
            f"{d}{size}{d}0{d}0{d}-{owner[:9]}{acl}{owner[9:]}{self._file_policies(file)}\n"
        )

    def _file_policies(self, file: pb.INodeSection.INodeFile) -> str:
        policy = file.erasureCodingPolicyID if file.HasField("erasureCodingPolicyID") else 0
        return self._policies(file.storagePolicyID, BUILT_IN_EC_NAMES.get(policy, "-"))

    def _other(self, inode: pb.INodeSection.INode) -> str:
        """Returns the part of a directory's or symbolic link's line that follows its path."""
        d = self._delimiter
        if inode.type == _INODE.SYMLINK:
            link = inode.symlink
            times = (self._time(link.modificationTime), self._time(link.accessTime))
            owner = self._owner(link.permission)
            zeros = d.join("00000")
            return f"{d}0{d}{d.join(times)}{d}{zeros}{d}-{owner}{self._policies(0, '-')}\n"
        directory = inode.directory
        xattrs = self._strings.xattrs(directory.xAttrs)
        policies = self._policies(policy_of_xattrs(xattrs), csv(_ec_policy(xattrs), d) or "-")
        owner = self._owner(directory.permission)
        acl = "+" if directory.acl.entries else ""
        return (
            f"{d}0{d}{self._time(directory.modificationTime)}{d}{self._time(0)}{d}0{d}0{d}0"
            f"{d}{int64(directory.nsQuota)}{d}{int64(directory.dsQuota)}"
            f"{d}d{owner[:9]}{acl}{owner[9:]}{policies}\n"
        )

    def _policies(self, storage: int, coding: str) -> str:
        """Returns the policy columns that were requested."""
        shown = f"{self._delimiter}{storage}" if self._columns.storage_policy else ""
        return f"{shown}{self._delimiter}{coding}" if self._columns.ec_policy else shown

    def _owner(self, packed: int) -> str:
        """Formats the mode (like `rwxr-xr-x`), the user and the group, with delimiters between
        them."""
        known = self._owners.get(packed)
        if known is None:
            user, group, mode = self._strings.permission(packed)
            d = self._delimiter
            known = d.join((mode_text(mode), csv(user, d), csv(group, d)))
            self._owners[packed] = known
        return known

    def _time(self, time_ms: int) -> str:
        return self._minute(time_ms // MINUTE_MS)

    def _minute(self, minute: int) -> str:
        text = self._minutes.get(minute)
        if text is None:
            if len(self._minutes) >= self._sizes.viewer_times:
                self._minutes.clear()
            text = self._minutes[minute] = self._minute_text(int64(minute * MINUTE_MS))
        return text


def _joined(lines: Iterator[str], count: int) -> Iterator[str]:
    while text := "".join(islice(lines, count)):
        yield text


def _ec_policy(xattrs: Sequence[XAttr]) -> str:
    """Returns the name of a directory's erasure-coding policy, or "" if it has none."""
    for xattr in xattrs:
        if xattr.namespace == XATTR_SYSTEM and xattr.name == EC_POLICY:
            # The value is a string preceded by its length (WritableUtils).
            return (xattr.value or b"")[4:].decode(errors="replace")
    return ""
