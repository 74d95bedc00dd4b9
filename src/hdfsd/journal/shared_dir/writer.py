"""Driver. The shared journal in one directory, for example on a NAS (`file://`). Enforces P1, P2.

Implements ports.journal.Journal. The layout is that of Hadoop's FileJournalManager: `current/` with
VERSION, seen_txid and segments, and the files of shared_dir.segments.

A recovery first puts its own name into `hdfsd-writer`, and only then reads the segments. A writer
acknowledges a batch only if, after its sync, that file still names this writer and the segment
still has its name. So where one host reads what another one has synced (close-to-open consistency),
every recovery finds all acknowledged transactions, and a writer that was replaced notices this
before it acknowledges anything. What it still writes comes after the end that the recovery gave the
segment in its new name, and is never read.

A host that sees changes later than that, or a Hadoop NameNode, is stopped by fencing only.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, IOFault, QuorumLost, StorageError, ensure
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Epoch, NamespaceInfo, NodeId, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.shared_files import (
    Create,
    Cut,
    Expect,
    Find,
    MakeDirectory,
    Names,
    Read,
    Remove,
    Rename,
    Replace,
    SharedFiles,
    Step,
    Write,
)
from hdfsd.base.storage.name_version import VERSION, render_version
from hdfsd.base.storage.upgrade_states import SEEN_TXID
from hdfsd.base.storage.version_file import date_comment
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment import PREALLOCATION_BYTES, header
from hdfsd.journal.rules.journal_content import refusal_after_move
from hdfsd.journal.shared_dir.reader import LATE_MS, DirectoryReader
from hdfsd.journal.shared_dir.recovery import SETTLE_MS, close_unfinished
from hdfsd.journal.shared_dir.segments import (
    COMMITTED,
    MOVED,
    WRITER,
    DurableEnd,
    claim,
    claimed_epoch,
    moved_version,
    segments_of,
    successor_in,
)

log = logging.getLogger(__name__)

PUBLISH_MS = 200
"""How often `committed-txid` is synced. Other machines see a new value only after such a sync."""


@dataclass(frozen=True, slots=True)
class _Batch:
    """A batch that is not durable yet."""

    first_txid: TxId
    last_txid: TxId
    data: bytes
    done: asyncio.Future[None]


class DirectoryJournal(DirectoryReader):
    """One NameNode's handle on the directory."""

    def __init__(
        self,
        directory: str,
        namespace: NamespaceInfo,
        *,
        files: SharedFiles,
        clock: Clock,
        dice: Dice,
        late_ms: int = LATE_MS,
        settle_ms: int = SETTLE_MS,
        block_bytes: int = PREALLOCATION_BYTES,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """Prepares a journal that is not the writer yet. `block_bytes` is how much a segment grows
        at a time."""
        super().__init__(
            directory, namespace, files=files, clock=clock, late_ms=late_ms, sizes=sizes
        )
        self._dice = dice
        self._settle_ms = settle_ms
        self._block_bytes = block_bytes
        self._writer_path = f"{self._current}/{WRITER}"
        self._end_path = f"{self._current}/{COMMITTED}"
        self._epoch = Epoch(0)
        self._claim = b""
        self._committed = TxId(0)
        self._published_txid = TxId(0)
        self._published_ms = 0
        self._failure: QuorumLost | None = None
        self._segment: str | None = None
        """The path of the open segment."""
        self._segment_txid = TxId(0)
        self._next_txid = TxId(0)
        self._offset = 0
        self._waiting: list[_Batch] = []
        self._flushing: asyncio.Task[None] | None = None
        self._oldest_ms = 0
        self._renaming = asyncio.Lock()
        """Held while the open segment gets its final name. A confirmation that overlapped would
        miss the segment, and take that for the work of another writer."""

    @property
    def epoch(self) -> Epoch:
        return self._epoch

    @property
    def committed_txid(self) -> TxId:
        return self._committed

    # --- taking over ---

    async def recover(self) -> TxId:
        try:
            version, moved = await self._files.run(
                Find(f"{self._current}/{VERSION}"), Find(f"{self._current}/{MOVED}")
            )
            if moved is not None:
                raise StorageError(refusal_after_move(successor_in(moved)))
            self._check_namespace(version)
            token = self._dice.token(16)
            await self._take_over(token)
            last = await close_unfinished(
                self._current,
                self._files,
                self._as_writer,
                self._clock,
                self._settle_ms,
                token.hex(),
            )
            # The file is replaced, so that late writes from the previous writer's host go to the
            # old file.
            await self._as_writer(after=Replace(self._end_path, DurableEnd(last, TxId(0)).pack()))
        except (OSError, StorageError, CorruptData, QuorumLost) as error:
            raise self._fail("recovery", error) from error
        self._committed = self._published_txid = last
        self._next_txid = TxId(last + 1)
        return last

    async def _take_over(self, token: bytes) -> None:
        """Enters this writer in the directory, after which the previous writer can't acknowledge
        anything."""
        (before,) = await self._files.run(Find(self._writer_path))
        self._epoch = Epoch(claimed_epoch(before) + 1)
        self._claim = claim(self._epoch, token)
        # A change of the directory also shows this machine all names in it as they are now.
        await self._as_writer(Replace(self._writer_path, self._claim))

    # --- writing ---

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        self._check_not_failed("start of a segment")
        ensure("Q4", self._segment is None and not self._waiting, "a segment is open")
        path = f"{self._current}/{files.inprogress_name(first_txid)}"
        head = header(layout_version)
        try:
            await self._as_writer()
            await self._as_writer(
                Create(path, head.ljust(self._block_bytes, b"\xff")),
                Replace(f"{self._current}/{SEEN_TXID}", b"%d\n" % first_txid),
            )
        except (OSError, QuorumLost) as error:
            raise self._fail(f"start of the segment at {first_txid}", error) from error
        self._segment, self._offset = path, len(head)
        self._segment_txid = self._next_txid = first_txid

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        if self._failure is not None:
            done.set_exception(QuorumLost("write after a failure", self._failure.reasons))
            return done
        ensure("Q4", self._segment is not None, "no segment is open")
        ensure(
            "Q4", first_txid == self._next_txid, f"txid {first_txid} after {self._next_txid - 1}"
        )
        self._next_txid = TxId(first_txid + count)
        if not self._waiting:
            self._oldest_ms = self._clock.now_ms()
        self._waiting.append(_Batch(first_txid, TxId(first_txid + count - 1), data, done))
        if self._flushing is None:
            self._flushing = asyncio.get_running_loop().create_task(self._flush())
        return done

    async def _flush(self) -> None:
        """Syncs all waiting batches at once; those that arrive meanwhile wait for the next sync."""
        try:
            while self._waiting:
                batches = list(self._waiting)
                await self._make_durable(batches)
                del self._waiting[: len(batches)]
                self._oldest_ms = self._clock.now_ms()
                for batch in batches:
                    if not batch.done.done():
                        batch.done.set_result(None)
        except (OSError, QuorumLost) as error:
            first, last = self._waiting[0].first_txid, self._waiting[-1].last_txid
            self._fail(f"write of txns {first}-{last}", error)
        finally:
            self._flushing = None

    async def _make_durable(self, batches: Sequence[_Batch]) -> None:
        assert self._segment is not None
        data, last = b"".join(batch.data for batch in batches), batches[-1].last_txid
        written = Write(self._segment, self._offset, data, block_bytes=self._block_bytes)
        self._offset += len(data)
        # The check must follow the sync, because a writer that took over before the sync may not
        # have seen this batch.
        await self._as_writer(written, after=self._recorded_end(last))
        self._committed = last

    def _recorded_end(self, last: TxId) -> Write:
        now_ms = self._clock.now_ms()
        sync = now_ms - self._published_ms >= PUBLISH_MS
        if sync:
            self._published_txid, self._published_ms = last, now_ms
        return Write(self._end_path, 0, DurableEnd(last, self._segment_txid).pack(), sync=sync)

    async def _as_writer(self, *steps: Step, after: Step | None = None) -> list[Any]:
        """Runs `steps` and returns their results. Raises QuorumLost if another writer, hdfsd's or
        Hadoop's, has taken over by their end. `after` runs only if none has."""
        checks: list[Step] = [Expect(self._writer_path, self._claim)]
        if self._segment is not None:
            checks.append(Read(self._segment, 0, 1))
        rest = [] if after is None else [after]
        try:
            results = await self._files.run(*steps, *checks, *rest)
        except FileNotFoundError as error:
            if self._segment is None or error.filename != self._segment:
                raise
            name = files.inprogress_name(self._segment_txid)
            raise self._replaced(f"another process has renamed the open segment {name}") from error
        found = results[len(steps)]
        if found != self._claim:
            other = claimed_epoch(found) or "none"
            raise self._replaced(
                f"another writer, of epoch {other}, has replaced epoch {self._epoch}"
            )
        return results[: len(steps)]

    def _replaced(self, reason: str) -> QuorumLost:
        return QuorumLost("check of the writer", {self._directory: reason})

    async def confirm(self) -> None:
        async with self._renaming:
            self._check_not_failed("confirmation")
            behind = self._flushing is None and self._published_txid < self._committed
            try:
                await self._as_writer(after=self._recorded_end(self._committed) if behind else None)
            except (OSError, QuorumLost) as error:
                raise self._fail("confirmation", error) from error

    async def journal_returned(self) -> None:
        """Waits for ever: a directory that fails ends its writer, so there is no return to
        report."""
        await asyncio.Event().wait()

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        self._check_not_failed("end of a segment")
        ensure("Q4", not self._waiting, "batches wait for their sync")
        ensure("Q4", (first_txid, last_txid + 1) == (self._segment_txid, self._next_txid))
        assert self._segment is not None
        path = self._segment
        target = f"{self._current}/{files.finalized_name(first_txid, last_txid)}"
        async with self._renaming:
            try:
                await self._as_writer()
                await self._as_writer(Cut(path, self._offset), after=Rename(path, target))
            except (OSError, QuorumLost) as error:
                raise self._fail(f"end of the segment at {first_txid}", error) from error
            self._segment = None

    async def purge(self, min_txid: TxId) -> None:
        self._check_not_failed("purge")
        try:
            (names,) = await self._files.run(Names(self._current))
            for segment in segments_of(files.skip_retained(names, min_txid)):
                if segment.last_txid is not None and segment.last_txid < min_txid:
                    await self._files.run(Remove(f"{self._current}/{segment.name}"))
        except OSError as error:
            log.warning(
                "can't delete segments before transaction %s in %s: %s",
                min_txid,
                self._directory,
                error,
            )

    # --- other content ---

    async def mark_moved(self, successor: str) -> None:
        """Implements ports.journal.LeftJournal."""
        version, moved = f"{self._current}/{VERSION}", f"{self._current}/{MOVED}"
        try:
            (content,) = await self._as_writer(Find(version))
            await self._as_writer(after=Replace(moved, moved_version(successor, content or b"")))
            await self._files.run(Remove(version))
        except (OSError, QuorumLost) as error:
            raise self._fail("end of this journal", error) from error

    async def is_moved(self) -> bool:
        try:
            (moved,) = await self._files.run(Find(f"{self._current}/{MOVED}"))
        except OSError as error:
            raise QuorumLost("look for a successor", {self._directory: str(error)}) from error
        return moved is not None

    async def format(self, namespace: NamespaceInfo, force: bool = False) -> None:
        try:
            if not force and await self._names():
                raise IOFault(f"{self._directory} is not empty; it is not formatted")
            comment = date_comment(self._clock.wall_ms())
            # VERSION is written last: a directory without it counts as unformatted.
            await self._files.run(
                Remove(f"{self._current}/{VERSION}"),
                Remove(self._current),
                MakeDirectory(self._current),
                Replace(f"{self._current}/{SEEN_TXID}", b"0\n"),
                Replace(f"{self._current}/{VERSION}", render_version(namespace, comment)),
            )
        except OSError as error:
            raise IOFault(f"Could not format {self._directory}: {error}") from error
        self._namespace = namespace

    async def discard_segments(self, first_txid: TxId) -> None:
        """Implements ports.journal.DiscardingJournal."""
        self._check_not_failed("rollback")
        end = DurableEnd(TxId(first_txid - 1), TxId(0))
        try:
            (names,) = await self._files.run(Names(self._current))
            doomed = [s for s in segments_of(names) if (s.last_txid or s.first_txid) >= first_txid]
            if doomed and doomed[0].first_txid < first_txid:
                raise IOFault(f"{self._directory}: {doomed[0].name} straddles txid {first_txid}")
            # The files that record the end are changed first. Otherwise, if this stopped halfway,
            # the next recovery would find transactions missing.
            begun = Replace(f"{self._current}/{SEEN_TXID}", b"%d\n" % first_txid)
            await self._as_writer()
            await self._as_writer(begun, after=Replace(self._end_path, end.pack()))
            for segment in reversed(doomed):
                path = f"{self._current}/{segment.name}"
                await self._as_writer(after=Rename(path, f"{path}.trash", replaces=True))
        except (OSError, QuorumLost) as error:
            raise IOFault(f"can't discard segments in {self._directory}: {error}") from error
        self._committed = self._published_txid = end.last_txid
        self._next_txid = first_txid

    async def has_data(self) -> bool:
        try:
            return bool(await self._names())
        except OSError as error:
            raise QuorumLost("look for data", {self._directory: str(error)}) from error

    async def _names(self) -> list[str]:
        try:
            (names,) = await self._files.run(Names(self._current))
        except FileNotFoundError:
            return []
        return list(names)

    # --- state ---

    def health(self) -> Sequence[JournalHealth]:
        waiting = self._waiting
        return [
            JournalHealth(
                journal=NodeId(self._directory),
                acked_txid=self._committed,
                lag_txns=self._next_txid - 1 - self._committed if waiting else 0,
                lag_ms=self._clock.now_ms() - self._oldest_ms if waiting else 0,
                queued_bytes=sum(len(batch.data) for batch in waiting),
                in_sync=self._failure is None,
                reason="" if self._failure is None else str(self._failure),
            )
        ]

    async def close(self) -> None:
        if self._flushing is not None:
            self._flushing.cancel()
            await asyncio.wait([self._flushing])
        await super().close()

    def _check_not_failed(self, what: str) -> None:
        if self._failure is not None:
            raise QuorumLost(f"{what} after a failure", self._failure.reasons)

    def _fail(self, what: str, error: Exception) -> QuorumLost:
        """Ends the writer: all waiting batches fail with the returned error."""
        reasons = error.reasons if isinstance(error, QuorumLost) else None
        self._failure = failure = QuorumLost(what, reasons or {self._directory: str(error)})
        waiting, self._waiting = self._waiting, []
        for batch in waiting:
            if not batch.done.done():
                batch.done.set_exception(failure)
        return failure
