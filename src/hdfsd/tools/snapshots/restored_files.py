"""Adapter. Restores one file: compares it with the entry that has its name, or else copies it."""

from __future__ import annotations

import secrets
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any

from hdfsd.base.errors import (
    DENIALS,
    AccessControl,
    FileAlreadyExists,
    FileNotFound,
    HadoopIllegalArgument,
    HdfsdError,
    IOFault,
)
from hdfsd.base.paths import RESERVED_RAW
from hdfsd.client.file_reader import Span
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.copying.attributes import xattrs_of
from hdfsd.tools.copying.file_copy import ATTEMPTS, FileCopier
from hdfsd.tools.copying.handles import HdfsHandle
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.replacement import prefetched, write_copy
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.copying.tally import COPY, SKIP, Tally, Unreadable, reading
from hdfsd.tools.snapshots.aside import Aside, require_no_writer
from hdfsd.tools.snapshots.exposure import Way, interim_mode
from hdfsd.tools.snapshots.outcomes import NOT_KEPT, OPEN, UPDATE, Differs
from hdfsd.tools.snapshots.restored_attributes import Difference, access_of

NO_ZONE = "the file was encrypted, so it is restored only into an encryption zone"
REPLACES = "--overwrite moves it aside and restores the earlier one"


def kind_of(status: FileStatus) -> str:
    if status.symlink:
        return f"a link to {status.symlink.decode(errors='replace')}"
    return "a directory" if status.is_directory else "a file"


def settle(difference: Difference, target: Place, rules: Rules, tally: Tally, aside: Aside) -> bool:
    """Sets the attributes in which an existing entry differs, and returns whether there were any.
    Raises Differs instead if the rules do not allow overwriting."""
    if not (described := difference.describe(difference.names)):
        return False
    if not rules.overwrite:
        raise Differs(f"the snapshot has other attributes: {described}; --overwrite sets them")
    if not rules.dry_run:
        difference.resolve(aside.keep_xattrs)
    if difference.names and not rules.dry_run:
        tally.add(NOT_KEPT, target, difference.describe_rest())
    else:
        tally.add(UPDATE, target, described)
    return True


class _CreatingHandle(HdfsHandle):
    """A handle that keeps the status of the file that it creates, which saves a call."""

    created: FileStatus

    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        writer, self.created = self.filesystem.create_with_status(self.path, new)
        with writer:
            for chunk in chunks:
                writer.write(chunk)


class FileRestorer(FileCopier):
    """Restores files one after another. Each worker thread has its own restorer."""

    way: Way
    """The way to the file that is being restored. The caller of `update` sets it."""

    def __init__(self, rules: Rules, tally: Tally, temporary_prefix: str, aside: Aside) -> None:
        super().__init__(rules, tally, temporary_prefix)
        self._aside = aside
        self._checksum: ChunkChecksum | None = None
        """The kind of checksums that the source has turned out to have."""

    def update(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        for _ in range(ATTEMPTS - 1):
            # Another restore of the same tree may delete the temporary file as a leftover, and
            # another client may take the name during the copy.
            with suppress(FileNotFound, FileAlreadyExists):
                return self._restore_plain_or_raw(source, status, target, present)
            present = target.status()
        return self._restore_plain_or_raw(source, status, target, present)

    def _restore_plain_or_raw(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        try:
            self._restore(source, status, target, present)
        except (Unreadable, *DENIALS) as error:
            if not (status.is_encrypted and isinstance(error.__cause__ or error, DENIALS)):
                raise
            # Most sites do not let the superuser decrypt, who may still copy the stored bytes.
            raw = [one.at(RESERVED_RAW + one.path) for one in (source, target)]
            try:
                self._restore(raw[0], status, raw[1], present)
            except AccessControl:
                raise error from None

    def _restore(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        if present is not None:
            if not (differing := self._reason_to_copy(source, status, target, present)):
                return self._keep(source, status, target, present)
            require_no_writer(target, present)
            if not self._rules.overwrite:
                raise Differs(f"{differing}; {REPLACES}")
        self._length = 0
        if not self._rules.dry_run:
            self._copy_with_retries(source, status, target, present)
        if self._length > status.length or _has_time_of_creation(status):
            self._name_as_open(target, is_certain=self._length > status.length)
        return self._tally.add(COPY, target, "" if present is None else "replaces another entry")

    def _reason_to_copy(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus
    ) -> str:
        """Returns the difference that only a new copy removes, or "" if there is none."""
        if kind_of(status) != kind_of(present):
            return f"it is {kind_of(present)}, but was {kind_of(status)}"
        # Blocks never change their bytes, so a file that was left alone need not be read.
        is_same_file = (status.file_id, status.length) == (present.file_id, present.length)
        if is_same_file and _blocks(source) == _blocks(target):
            return ""
        if not self._has_same_bytes(source, status, target, present):
            return "its content differs"
        if _layout(source, status) != _layout(target, present):
            return "it has another size of blocks, erasure coding policy or kind of checksums"
        if status.is_encrypted and not present.is_encrypted:
            return "it is not encrypted"
        return ""

    def _has_same_bytes(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus
    ) -> bool:
        # The listing of a file that was open lacks the bytes of its last block.
        if status.length > present.length or _blocks(target)[0]:
            return False
        with reading():
            if source.handle.readable_length(status) != present.length:
                return False
            crc = source.handle.crc(present.length)
        with suppress(IOFault, AccessControl):  # A file that can't be read counts as different.
            return crc is not None and crc == target.handle.crc(present.length)
        return False

    def _keep(self, source: Place, status: FileStatus, target: Place, present: FileStatus) -> None:
        """Handles an existing file that has the right bytes."""
        difference = Difference(source, status, target, present, self.way)
        difference.compare_all()
        if difference.names:
            require_no_writer(target, present)
        has_time = present.modified_ms == status.modified_ms
        # If the original itself is closed and still has this time, it was closed at the snapshot.
        is_untouched = has_time and present.file_id == status.file_id
        if _has_time_of_creation(status) and (not is_untouched or _blocks(target)[0]):
            self._name_as_open(target, is_certain=False)
        elif self._rules.overwrite and not (self._rules.dry_run or has_time or difference.names):
            difference.set_times()
        if not settle(difference, target, self._rules, self._tally, self._aside):
            self._tally.add(SKIP, target)
        self._tally.add_bytes(skipped=present.length)

    def _name_as_open(self, target: Place, *, is_certain: bool) -> None:
        was = "it was" if is_certain else "by its times, it was"
        self._tally.add(OPEN, target, f"{was} being written at the snapshot; check how it ends")

    def _read(self, source: Place) -> Iterator[bytes]:
        def note(checksum: ChunkChecksum) -> None:
            self._checksum = self._checksum or checksum

        return source.hdfs.read(source.path, Span(on_checksum=note))

    def _copy(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        is_restricted = status.has_acl or bool(self.way.gaps)
        mode = interim_mode(access_of(status, []), has_acl=is_restricted) & 0o777
        new = NewFile(FLAGS["CREATE"], mode, mode, False, block_size=status.block_size)
        if not status.erasure_coding:
            flags = new.flags | FLAGS["SHOULD_REPLICATE"]
            new = replace(new, flags=flags, replication=status.replication)
        try:
            named = replace(new, erasure_coding=status.erasure_coding or None)
            self._write(source, status, target, present, named)
        except HadoopIllegalArgument:
            # A policy that was disabled meanwhile can't be named, but may still be inherited.
            if not status.erasure_coding:
                raise
            self._write(source, status, target, present, new)

    def _write(
        self,
        source: Place,
        status: FileStatus,
        target: Place,
        present: FileStatus | None,
        new: NewFile,
    ) -> None:
        written = target.parent / f"{self._prefix}{secrets.token_hex(8)}"
        handle = _CreatingHandle(written.hdfs, written.path)
        difference: Difference

        def begin() -> None:
            nonlocal difference
            created = handle.created
            if status.is_encrypted and not created.is_encrypted:
                raise HdfsdError(NO_ZONE)
            for one in xattrs_of(source.handle).values() if source.is_raw else ():
                if one.namespace == xattr.XAttrProto.RAW:  # It holds the key of the stored bytes.
                    written.hdfs.attributes.set_xattr(written.path, one)
            # Closing the file will change its time.
            created = replace(created, modified_ms=-1)
            difference = Difference(source, status, written, created, self.way)
            difference.set_policies()

        def finish() -> None:
            self._verify(source, written)
            difference.compare_all(is_new=True)
            difference.resolve(self._aside.keep_xattrs)
            self._tally.check()
            if present is not None:
                self._aside.move(target.at(target.path.removeprefix(RESERVED_RAW)), present)

        self._crc, self._length, self._checksum = 0, 0, None
        chunks = prefetched(self._chunks(source, status))
        if self._length and self._checksum is None:  # Striped and local reads do not report it.
            with reading():
                self._checksum = HdfsHandle(source.hdfs, source.path).chunk_checksum()
        write_copy(
            chunks,
            replace(new, checksum=self._checksum),
            handle,
            target.handle,
            begin=begin,
            finish=finish,
            overwrite=False,
            is_tidied_later=True,
        )
        if difference.names:
            self._tally.add(NOT_KEPT, target, difference.describe_rest())


def _has_time_of_creation(status: FileStatus) -> bool:
    """Returns whether a file in a snapshot seems to have been open. Snapshots do not record that,
    but a new file gets two equal times, and closing it changes one of them."""
    return status.modified_ms == status.accessed_ms


def _layout(file: Place, status: FileStatus) -> tuple[object, ...]:
    checksum = HdfsHandle(file.hdfs, file.path).chunk_checksum() if status.length else None
    return status.block_size, status.erasure_coding, checksum


def _blocks(file: Place) -> tuple[bool, list[int]]:
    """Returns whether a file is open, and its block ids, without changing its time of access."""

    def describe(row: Any, path: str) -> tuple[bool, list[int]]:
        located = row.locations
        return located.underConstruction, [block.b.blockId for block in located.blocks]

    return next(file.hdfs.described(file.path, describe, located=True), (False, []))
