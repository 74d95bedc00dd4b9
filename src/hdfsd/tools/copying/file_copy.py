"""Adapter. Copies one file under a temporary name, verifies the copy, and renames it.

Files are compared by the CRC32C of their whole content. It is the same for all block sizes and
layouts, and DataNodes compute it without reading the data.
"""

from __future__ import annotations

import logging
import secrets
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

import google_crc32c

from hdfsd.base.errors import HdfsdError, IOFault, LinkError
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.local_checksums import is_checksum_file
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.tools.copying.aliases import is_linked, stored
from hdfsd.tools.copying.attributes import Attributes
from hdfsd.tools.copying.handles import LocalHandle
from hdfsd.tools.copying.places import Place, is_foreign
from hdfsd.tools.copying.replacement import prefetched, write_copy
from hdfsd.tools.copying.rules import Action, Kept, Rules
from hdfsd.tools.copying.tally import Stopped, Tally, reading, reason_of

log = logging.getLogger(__name__)

ATTEMPTS = 3


class FileCopier:
    """The work of one thread on one file after another."""

    def __init__(self, rules: Rules, tally: Tally, temporary_prefix: str) -> None:
        self._rules, self._tally, self._prefix = rules, tally, temporary_prefix
        self._throttle = Throttle(lambda: rules.bytes_per_s)
        self._crc = self._length = 0
        """The checksum and the length that the file being written should have."""

    def update(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        """Does what the rules say for a file. `present` is the status of its target."""
        action = Action.COPY if present is None else self._choose(source, status, target, present)
        self._tally.check()
        if not self._rules.dry_run:
            attributes = Attributes(self._rules, source, status, target)
            if present is not None and action is Action.APPEND:
                attributes.restrict(present)
                action = action if self._append(source, status, target) else Action.COPY
            if action is Action.COPY:
                self._copy_with_retries(source, status, target, present)
            else:
                attributes.apply(present if action is Action.SKIP else None)
        if present is not None and action is not Action.COPY:
            self._tally.add_bytes(skipped=present.length)
        self._tally.add(action.name, source, str(target))

    def _choose(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus
    ) -> Action:
        if self._rules.overwrite:
            return Action.COPY
        action = self._compare(source, status, target, present)
        if not (self._rules.update or action is Action.SKIP):
            raise HdfsdError(
                f"{target} exists and has other bytes. -update replaces it, but copies only the"
                " contents of a directory, so the target must then name the directory's copy"
            )
        return action

    def _compare(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus
    ) -> Action:
        """Returns what would make an existing target equal to its source."""
        rules, ours, theirs = self._rules, source.handle, target.handle
        if status.length <= present.length:
            with reading():
                status = replace(status, length=ours.readable_length(status))
        action = rules.action_if_equal(status, present)
        if action is Action.APPEND and is_linked(target):
            return Action.COPY  # An append would also change the other file, which may be a source.
        # A raw file's attributes include its key, which fits only the same stored bytes.
        if action is Action.COPY or not (rules.verify or source.is_raw):
            return action
        needs_download = is_foreign(str(source)) or is_foreign(str(target))
        is_newer = 0 < status.modified_ms < present.modified_ms
        if action is Action.SKIP and needs_download and rules.trusts_times and is_newer:
            return action
        is_plain = not (status.is_encrypted or present.is_encrypted or source.is_raw)
        with suppress(IOFault):  # A target whose blocks are lost is replaced.
            if theirs.is_being_written():
                return Action.COPY
            if action is Action.SKIP and (is_plain or needs_download):
                if theirs.proves_equality(ours) or ours.proves_equality(theirs):
                    return action
            with reading():
                crc = ours.crc(present.length)
            if crc is not None and theirs.crc(present.length) == crc:
                self._crc, self._length = crc, present.length
                return action
        return Action.COPY

    def _append(self, source: Place, status: FileStatus, target: Place) -> bool:
        """Adds the bytes after those that `_choose` has compared. Returns whether that worked."""
        try:
            chunks = self._chunks(source, status)
            target.handle.append(chunks, syncs_blocks=self._rules.syncs_blocks)
            self._verify(source, target)
        except Stopped, LinkError:
            raise
        except (HdfsdError, OSError) as error:
            log.info("copying all of %s, because the append failed: %s", source, reason_of(error))
            return False
        return True

    def _copy_with_retries(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        if is_checksum_file(target.name) and isinstance(target.handle, LocalHandle):
            log.warning("%r counts as a checksum file: a write of its file deletes it", str(target))
        for _ in range(ATTEMPTS - 1):
            try:
                return self._copy(source, status, target, present)
            except IOFault as error:
                log.info("copying %s again: %s", source, reason_of(error))
        return self._copy(source, status, target, present)

    def _copy(
        self, source: Place, status: FileStatus, target: Place, present: FileStatus | None
    ) -> None:
        # Unlike fsspec's `local`, a local handle can keep the access of the file that it replaces.
        rules, final = self._rules, stored(target).handle
        in_place = rules.writes_in_place(present, is_atomic=final.writes_atomically)
        written = target if in_place else target.parent / f"{self._prefix}{secrets.token_hex(8)}"
        attributes = Attributes(rules, source, status, written)
        handle = final if in_place else stored(written).handle
        with reading():
            new = attributes.new_file()

        def finish() -> None:
            self._verify(source, written)
            attributes.apply()
            if not in_place:
                self._tally.check_replacement(target)

        self._crc, self._length, handle.expected_length = 0, 0, status.length
        chunks = self._chunks(source, status)
        write_copy(
            prefetched(chunks) if in_place else chunks,
            new,
            handle,
            final,
            begin=attributes.set_first_group,
            finish=finish,
            is_tidied_later=not in_place,
            exists=present is not None,
        )
        if present is not None and new.keeps_access and rules.kept & {Kept.OWNER, Kept.GROUP}:
            # The old file has passed on its owner and group along with its mode.
            Attributes(rules, source, status, target).apply()

    def _chunks(self, source: Place, status: FileStatus) -> Iterator[bytes]:
        """Yields the rest of the source, and adds it to the expected checksum and length."""
        with reading():
            for chunk in self._paced(self._read(source)):
                self._crc = google_crc32c.extend(self._crc, chunk)
                self._length += len(chunk)
                self._tally.add_bytes(written=len(chunk))
                yield chunk
            if self._length < status.length:
                raise IOFault(
                    f"Mismatch in length of source:{source}: it was listed with {status.length}"
                    f" bytes, but has {self._length}"
                )

    def _read(self, source: Place) -> Iterator[bytes]:
        return source.handle.read(self._length)

    def _paced(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Applies the bandwidth limit in pieces of a tenth of a second, to avoid long pauses."""
        step = -(-self._rules.bytes_per_s // 10) or sys.maxsize
        for piece in (one[at : at + step] for one in chunks for at in range(0, len(one), step)):
            self._throttle.pace(len(piece), self._tally.check)
            yield piece

    def _verify(self, source: Place, written: Place) -> None:
        if self._rules.verify and written.handle.crc(self._length) != self._crc:
            raise IOFault(f"Checksum mismatch between {source} and {written}.")
