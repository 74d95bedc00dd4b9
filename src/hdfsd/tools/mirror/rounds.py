"""Adapter. The rounds of a mirror. Each brings the target from one snapshot of the source to the
next.

1. The target must still equal its last snapshot. The source takes a new one.
2. `copying.replay` applies the difference between the source's two snapshots to the target,
   and `growing` adds the flushed bytes of open files.
3. The target takes a snapshot, `audit` compares it, and it gets the name of the source's.
4. Both sides delete the snapshots that are no longer needed.

The stored state names the step, and each step can be repeated. So a round that was interrupted at
any point continues with the same two snapshots.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import DENIALS, IOFault, RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey, KmsUnreachable
from hdfsd.client.encrypted_files import key_in
from hdfsd.protocol.security.encryption import check_file_key
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.changes import EVERYTHING, Changes
from hdfsd.tools.copying.places import Place, snapshots_of, status_at
from hdfsd.tools.copying.replay import Replay, changes_between, with_hidden_moves
from hdfsd.tools.copying.tally import Tally
from hdfsd.tools.copying.unreported import Comparison, Listed
from hdfsd.tools.mirror.audit import ReplacementGuard, touched_entries
from hdfsd.tools.mirror.comparison import NoKey, loses_access
from hdfsd.tools.mirror.growing import GrowingFiles
from hdfsd.tools.mirror.open_files import take_snapshot
from hdfsd.tools.mirror.state import NeedsOperator, Step
from hdfsd.tools.mirror.target import CANDIDATE, Target, now_ms

COMPARISON_INTERVAL_S = 3600.0
"""The pause between two comparisons of all files, which find what Hadoop's reports leave out."""
COMPARISON_STEP_S = 1.0
"""The time that one round spends on such a comparison."""


class Rounds:
    def __init__(self, source: Place, target: Target) -> None:
        self._source, self._target = source, target
        self._keys = ZoneKeys(target.place)
        self._comparison: Comparison | None = None
        self._comparison_due_s = time.monotonic()

    def run_one(self, *, compares_all: bool = False) -> Tally | None:
        """Finishes the interrupted round, or else runs a new one. Returns what it has done, or None
        if nothing had changed. Raises NeedsOperator, or another HdfsdError for a fault that may
        be temporary."""
        target = self._target
        target.reload()
        target.commit()
        self._require_snapshots()
        is_continued = target.state.step is not Step.IDLE
        plan = self._stored_plan() if is_continued else self._begin(compares_all)
        tally = self._copy(plan, is_continued=is_continued) if plan else None
        self._clean_up()
        return tally

    def _require_snapshots(self) -> None:
        state, target = self._target.state, self._target.place
        for side, names in ((self._source, {state.last, state.pending}), (target, {state.last})):
            if missing := names.difference(snapshots_of(side), [""]):
                remedy = (
                    "start a new mirror into a directory with another name"
                    if state.last in missing
                    else "--discard-changes gives up the unfinished round"
                )
                raise NeedsOperator(f"{side} lacks the mirror's snapshot {min(missing)}: {remedy}")

    def _begin(self, compares_all: bool) -> Changes:
        source, target = self._source, self._target
        if target.state.last:
            target.refuse(target.changes().lines())
            target.refuse_writers()
        else:
            target.refuse(entry.name for entry in target.place.handle.entries())
        self._clean_up()
        began_ms = now_ms()
        name = target.state.next_name(began_ms)
        files = take_snapshot(source, name)
        plan, growing = self._reported(name), self._growing(name, files)
        unreported: set[str] = set()
        if target.state.last:
            unreported.update(
                self._grown(plan, growing), self._compare(plan, growing, compares_all)
            )
        if plan or unreported:
            target.records.save_open_files(name, files)
            target.records.save_unreported(name, unreported)
            target.save(pending=name, step=Step.DETACH)
        else:
            # The plan is empty even if a file was opened for an append, so the list is renewed.
            target.records.save_open_files(target.state.last, files)
            target.save(current_ms=began_ms, problem="")
        return replace(plan, modified=plan.modified | unreported)

    def _stored_plan(self) -> Changes:
        name, records = self._target.state.pending, self._target.records
        plan = self._reported(name)
        # Release 0.7 has stored no unreported files, but may have compared those that were open.
        was_open = map(plan.later, records.open_files(self._target.state.last))
        return replace(plan, modified=plan.modified.union(records.unreported(name), was_open))

    def _reported(self, name: str) -> Changes:
        source, last = self._source, self._target.state.last
        if not last:
            return EVERYTHING
        plan = changes_between(source, last, name)
        return with_hidden_moves(plan, source.in_snapshot(last), source.in_snapshot(name))

    def _growing(self, name: str, files: Mapping[str, int]) -> GrowingFiles:
        state, snapshot = self._target.state, self._target.stored(self._source).in_snapshot(name)
        # After a reversal, the target may have bytes of its own in the files that were open.
        is_reversed = bool(state.last) and not state.own([state.last])
        return GrowingFiles(snapshot, files, trusts_times=not is_reversed)

    def _grown(self, plan: Changes, growing: GrowingFiles) -> Iterator[str]:
        """Yields the files that are or were open, unless their copies are up to date."""
        last, earlier = self._target.state.last, plan.reversed().later
        copies, was_open = (
            self._target.place.in_snapshot(last),
            self._target.records.open_files(last),
        )
        # A file that was renamed just after the last snapshot was listed with its present path.
        for path in {*growing.paths, *was_open, *map(plan.later, was_open)}:
            status = status_at(file := growing.snapshot / path)
            if status and not status.is_directory and (copy := status_at(copies / earlier(path))):
                wanted = growing.newest(file, status).status.length, status.modified_ms
                if wanted != (copy.length, copy.modified_ms) or not growing.trusts_times:
                    yield path

    def _compare(self, plan: Changes, growing: GrowingFiles, compares_all: bool) -> Iterator[str]:
        """Goes on with the comparison of all files, and yields those whose copies are outdated."""

        def differ(copy: Listed, file: Listed) -> bool:
            has_same_length = copy.length == file.length or file.file_id in growing.ids
            return not has_same_length or copy.modified_ms != file.modified_ms

        def pauses() -> bool:
            return not compares_all and time.monotonic() > began_s + COMPARISON_STEP_S

        began_s = time.monotonic()
        if compares_all or (self._comparison is None and began_s >= self._comparison_due_s):
            self._comparison = Comparison(plan)
        if self._comparison is not None:
            copies = self._target.place.in_snapshot(self._target.state.last)
            yield from self._comparison.differing(plan, copies, growing.snapshot, differ, pauses)
            if self._comparison.is_finished:
                self._comparison = None
                self._comparison_due_s = time.monotonic() + COMPARISON_INTERVAL_S

    def _copy(self, plan: Changes, *, is_continued: bool) -> Tally:
        target, name = self._target, self._target.state.pending
        growing = self._growing(name, target.records.open_files(name))
        if target.state.is_raw:
            self._keys.require_for(plan, self._source.in_snapshot(name))
        if is_continued:
            target.refuse_foreign_changes(plan, growing)
        top = target.stored(target.place)
        guard = ReplacementGuard(plan, growing, top, target.state.last)
        with target.copying(target.state.job, growing, guard.may_replace) as copy:
            replay = Replay(copy, plan, growing.snapshot, top)
            if target.state.step is Step.DETACH:
                replay.detach()
                target.save(step=Step.FILL)
            replay.attach()
            if is_continued:
                replay.tidy()
            replay.fill()
        target.finish(name, plan, growing, target.state.last)
        return copy.tally

    def _clean_up(self) -> None:
        target, state = self._target, self._target.state
        older = set(state.own(snapshots_of(self._source))) - {state.last}
        target.delete_snapshots(self._source, older)
        names = snapshots_of(target.place)
        expired = state.keep.expired(state.own(names))
        target.delete_snapshots(target.place, {CANDIDATE, *expired}.intersection(names))
        target.records.forget_all_but(state.last)


# --- encrypted files ---
#
# Checks that the target's KMS can open the encrypted files that a round will copy.
#
# Files that a round does not touch are not checked again.

log = logging.getLogger(__name__)


class ZoneKeys:
    """The check for one target. It tries one file of each key version, once in each process."""

    def __init__(self, target: Place) -> None:
        self._target = target
        self._accepted: set[str] = set()

    def require_for(self, plan: Changes, source: Place) -> None:
        """Raises IOFault if the copy of a file of this snapshot would be unreadable, and
        KmsUnreachable if the target's KMS does not answer."""
        if source.hdfs.key_provider_uri() in (None, self._target.hdfs.key_provider_uri()):
            return
        for path, key in _keys(plan, source):
            if key.version_name not in self._accepted:
                self._require(key, path, source)
                self._accepted.add(key.version_name)

    def _require(self, key: EncryptedKey, path: str, source: Place) -> None:
        in_target = _decrypted(self._target, key)
        try:
            in_source = _decrypted(source, key)
        except KmsUnreachable:
            in_source = NoKey.UNTOLD
        is_untold = NoKey.UNTOLD in (in_source, in_target)
        if loses_access(in_source, in_target) or (is_untold and self._has_namesake(key, source)):
            raise IOFault(
                f"the KMS of {self._target.root} lacks the source's key {key.version_name}, so"
                f" {self._target / path} would be unreadable. Give it the source's key store, and"
                " the mirror goes on"
            )
        if is_untold:
            log.warning(
                "the key %s was not compared between the sites, because a KMS does not decrypt for"
                " this user. Let the owner of %s read that file once",
                one_line(key.version_name),
                one_line(str(self._target / path)),
            )

    def _has_namesake(self, key: EncryptedKey, source: Place) -> bool:
        """Returns whether the two sites have each created a key with this name. A copy of the key
        store would have the same time of creation."""
        with suppress(RemoteFault):
            theirs, ours = (
                side.hdfs.ask_kms(lambda kms: kms.metadata(key.name))
                for side in (source, self._target)
            )
            return theirs is not None and ours is not None and theirs.created_ms != ours.created_ms
        return False


def _keys(plan: Changes, source: Place) -> Iterator[tuple[str, EncryptedKey]]:
    for path, status in touched_entries(source, plan):
        if status.is_encrypted and not status.is_directory:
            request = client_namenode.GetFileInfoRequestProto(src=(source / path).path)
            yield (
                path,
                key_in(source.hdfs.call_active("getFileInfo", request).fs.fileEncryptionInfo),
            )


def _decrypted(side: Place, key: EncryptedKey) -> bytes | NoKey:
    """Asks the KMS of a side for the key of a file. Raises KmsUnreachable."""
    try:
        with suppress(*DENIALS):
            found = side.hdfs.ask_kms(lambda kms: kms.decrypt(key))
            check_file_key(found, key.iv, key.version_name)
            return found
        # Most sites let the superuser only re-encrypt. That stores nothing, and needs the version.
        with suppress(*DENIALS):
            side.hdfs.ask_kms(lambda kms: kms.reencrypt([key]))
    except KmsUnreachable:
        raise
    except RemoteFault as error:
        log.info("the KMS of %s answers: %s", side.root, one_line(str(error)))
        return NoKey.LACKING
    return NoKey.UNTOLD
