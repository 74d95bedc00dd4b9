"""Adapter. Restores one file: compares it with the file that has its name, or else copies it."""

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
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.copying.attributes import xattrs_of
from hdfsd.copying.file_copy import ATTEMPTS, FileCopier
from hdfsd.copying.handles import HdfsHandle
from hdfsd.copying.places import Place
from hdfsd.copying.replacement import write_copy
from hdfsd.copying.tally import COPY, SKIP, Tally, Unreadable, reading
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.snapshots.restored_attributes import ESSENTIAL, INHERITED, XATTRS, Difference
from hdfsd.wire.messages import xattr

DIFFERS, UPDATE, NOT_KEPT, NEWER = "DIFFERS", "UPDATE", "NOT KEPT", "NEWER"
"""The events that a restore has besides those of `copying.tally`."""
NO_ZONE = "the file was encrypted, so it is restored only into an encryption zone"


class Differs(HdfsdError):
    """An existing entry is not the snapshot's, and is left alone."""


def remove_difference(difference: Difference, target: Place, tally: Tally) -> None:
    """Sets the attributes of a restored entry, and reports those that were refused."""
    difference.remove()
    if difference.names:
        tally.add(NOT_KEPT, target, difference.describe(difference.names))
    if XATTRS in difference.names:
        tally.failure = tally.failure or f"{target} lacks extended attributes"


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

    def update(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        for _ in range(ATTEMPTS - 1):
            # Another restore of the same tree may delete the temporary file as a leftover.
            with suppress(FileNotFound):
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
            if self._has_same_bytes(source, status, target, present):
                return self._keep(Difference(source, status, target, present), target, present)
            if not self._rules.overwrite:
                raise Differs("its content differs")
        try:
            if not self._rules.dry_run:
                self._copy_with_retries(source, status, target, present)
        except FileAlreadyExists:
            # Someone has taken the name during the copy.
            if present is not None or (present := target.status()) is None:
                raise
            return self._restore(source, status, target, present)
        return self._tally.add(COPY, target, "" if present is None else "replaces another file")

    def _has_same_bytes(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus
    ) -> bool:
        if status.length != present.length:
            return False
        # Blocks never change their bytes, so a file that was left alone need not be read.
        if status.file_id == present.file_id and _blocks(source) == _blocks(target):
            return True
        if (
            target.handle.is_being_written()
            or source.handle.readable_length(status) > status.length
        ):
            return False
        with reading():
            crc = source.handle.crc(status.length)
        with suppress(IOFault):  # A file whose blocks are lost differs.
            return crc is not None and crc == target.handle.crc(status.length)
        return False

    def _keep(self, difference: Difference, target: Place, present: FileStatus) -> None:
        """Handles an existing file that has the right bytes."""
        difference.compare_all()
        described = difference.describe(difference.names)
        if not described:
            self._tally.add(SKIP, target)
        elif self._rules.overwrite:
            before = set(difference.names)
            if not self._rules.dry_run:
                remove_difference(difference, target, self._tally)
            is_changed = self._rules.dry_run or before != difference.names
            self._tally.add(UPDATE if is_changed else SKIP, target, described)
        elif difference.names & ESSENTIAL:
            raise Differs(f"the snapshot has other attributes: {described}")
        else:
            self._tally.add(NOT_KEPT, target, described)
            self._tally.add(SKIP, target)
        self._tally.add_bytes(skipped=present.length)

    def _copy(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        # The group and the ACL come later, so only a file that everybody may read starts as such.
        is_public = status.mode & 0o044 == 0o044 and not status.has_acl
        mode = status.mode & 0o777 | 0o600 if is_public else 0o600
        new = NewFile(FLAGS["CREATE"], mode, mode, False, block_size=status.block_size)
        if not status.erasure_coding:
            flags = new.flags | FLAGS["SHOULD_REPLICATE"]
            new = replace(new, flags=flags, replication=status.replication)
        try:
            named = replace(new, erasure_coding=status.erasure_coding or None)
            self._write(source, status, target, named)
        except HadoopIllegalArgument:
            # A policy that was disabled meanwhile can't be named, but may still be inherited.
            if not status.erasure_coding:
                raise
            self._write(source, status, target, new)

    def _write(self, source: Place, status: FileStatus, target: Place, new: NewFile) -> None:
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
            difference = Difference(source, status, written, replace(created, modified_ms=-1))
            difference.remove(INHERITED)

        def finish() -> None:
            self._verify(source, written)
            difference.compare_all(is_new=True)
            remove_difference(difference, target, self._tally)
            self._tally.check()

        self._crc = self._length = 0
        write_copy(
            self._chunks(source, status),
            new,
            handle,
            target.handle,
            begin=begin,
            finish=finish,
            overwrite=self._rules.overwrite,
            is_tidied_later=True,
        )


def _blocks(file: Place) -> list[object]:
    """Returns whether a file is open, and its blocks. Unlike a read, this leaves its time alone."""

    def describe(row: Any, path: str) -> object:
        located = row.locations
        return located.underConstruction, [block.b.blockId for block in located.blocks]

    return list(file.hdfs.described(file.path, describe, located=True))
