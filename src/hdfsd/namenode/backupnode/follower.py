"""Driver. Receives the stream of edits: into the local edits directories, and into the namespace.

`stream_position` decides what to do with each batch. A batch is acknowledged when it is on
disk, so the directories of a BackupNode can replace those of a lost NameNode.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager

from hdfsd.base.errors import CorruptData, NotBuilt, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.editlog import codec, segment
from hdfsd.journal.editlog.frames import Run, offset_of
from hdfsd.namenode.backupnode.stream_position import Ending, Phase, StreamPosition
from hdfsd.namenode.edits.local_edits import EditsLost, LocalEdits
from hdfsd.namenode.secondary.signature import Segment
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage

log = logging.getLogger(__name__)


class Follower:
    def __init__(
        self,
        *,
        state: NameNodeState,
        storage: NameStorage,
        local: LocalEdits,
        clock: Clock,
        fail: Callable[[BaseException], None],
    ) -> None:
        """Starts at the applied transaction. `fail` ends the daemon when it can no longer
        follow."""
        self._state = state
        self._storage = storage
        self._local = local
        self._clock = clock
        self._fail = fail
        self._position = StreamPosition(state.applied_txid)
        self._writing = asyncio.Lock()
        self.is_behind = asyncio.Event()
        """An event that is set when there are transactions to catch up on."""
        self._frozen = asyncio.Event()

    @property
    def phase(self) -> Phase:
        return self._position.phase

    @property
    def written_txid(self) -> TxId:
        return self._position.written_txid

    # --- calls of the NameNode ---

    async def start_segment(self, first_txid: TxId) -> None:
        with self._fatal():
            await self._start_segment(first_txid)
        if self._position.freezes_next:
            self._frozen.set()
        elif self.phase is Phase.CATCHING_UP:
            self.is_behind.set()

    async def write(self, run: Run) -> None:
        with self._fatal():
            await self._write(run)

    @contextmanager
    def _fatal(self) -> Iterator[None]:
        """Ends the daemon if its disks fail, or for edits that it can't apply. The NameNode gets
        the error as well."""
        try:
            yield
        except (EditsLost, NotBuilt, OSError, StorageError) as error:
            self._fail(error)
            raise

    async def _start_segment(self, first_txid: TxId) -> None:
        async with self._writing:
            position = self._position
            open_segment, written = position.segment_first_txid, position.written_txid
            ending = position.start_segment(first_txid, self._state.applied_txid)
            if ending is Ending.REPEATED:
                return
            if ending is Ending.TORN:
                log.warning(
                    "the segment from transaction %d on ends at %d here, and the next one starts at"
                    " %d: fetching the rest",
                    open_segment,
                    written,
                    first_txid,
                )
            if ending is not Ending.NOTHING_OPEN and written >= open_segment:
                # If the NameNode has more of a torn segment, its copy replaces this file later.
                await self._local.finalize_segment(open_segment, written)
            else:
                self._local.close()
                await self._local.recover_unclosed()
            await self._local.start_segment(first_txid)
            await self._storage.write_seen_txid(first_txid)

    async def _write(self, run: Run) -> None:
        async with self._writing:
            if not self._position.expects(run.first_txid):
                return
            ops = list(codec.iter_ops(run.data, where="the edits from the NameNode"))
            if not ops or (ops[0][1], ops[-1][1]) != (run.first_txid, run.last_txid):
                raise CorruptData(
                    "the edits from the NameNode",
                    None,
                    f"{run.count} transactions from {run.first_txid} on were announced, and"
                    f" {len(ops)} arrived",
                )
            await self._local.write(run.data)
            self._position.wrote(run.last_txid)
            if self.phase is not Phase.IN_SYNC:
                return
            for count, (op, txid) in enumerate(ops, 1):
                self._state.replay(op, txid, self._clock.now_ms())
                if count % self._state.namespace.sizes.replayed_txns_step == 0:
                    await asyncio.sleep(0)

    # --- checkpoints ---

    @asynccontextmanager
    async def freezing(self) -> AsyncIterator[None]:
        """Keeps the namespace unchanged from the start of the next segment until the block ends.
        Images have to end with a segment, because Hadoop's NameNode offers edits only from the
        start of one."""
        self._position.freezes_next = True
        try:
            yield
        finally:
            self.thaw()

    async def frozen(self) -> bool:
        """Waits until the next segment has started, and returns whether everything before it is
        applied."""
        await self._frozen.wait()
        return self._state.applied_txid == self._position.segment_first_txid - 1

    def thaw(self) -> None:
        """Ends the freeze, so that the transactions that have arrived since, and all that follow,
        are applied."""
        self._position.freezes_next = False
        if self._frozen.is_set():
            self._frozen.clear()
            self.is_behind.set()

    # --- catching up ---

    def missing(self) -> Segment | None:
        """Returns the transactions that have to be fetched, or None if everything up to the newest
        is here."""
        return self._position.missing(self._state.applied_txid)

    async def apply_local(self) -> bool:
        """Applies the local edits up to the first gap, and returns whether the namespace has caught
        up."""
        await apply_contiguous(self._state, self._local, self._clock)
        async with self._writing:
            if self._position.has_caught_up(self._state.applied_txid):
                self.is_behind.clear()
                return True
            return False


async def apply_contiguous(state: NameNodeState, local: LocalEdits, clock: Clock) -> None:
    """Applies the local edits up to their end or the first gap."""
    now_ms = clock.now_ms()
    for path, data, last_txid in local.read_from(TxId(state.applied_txid + 1)):
        layout_version, offset = segment.read_header(data, path)
        first = next(codec.iter_ops(data, layout_version, offset, path, last_txid), None)
        next_txid = state.applied_txid + 1
        if first is None or first[1] > next_txid:
            return
        for _ in replay(
            data,
            layout_version,
            next_txid=next_txid,
            where=path,
            apply=lambda op, txid: state.replay(op, txid, now_ms),
            apply_run=lambda edits: replay_run(state, edits, now_ms),
            # The offset skips applied transactions, which would take long to decode in a large
            # segment.
            offset=offset + offset_of(data[offset:], first[1], next_txid),
            last_txid=last_txid,
            sizes=state.namespace.sizes,
        ):
            await asyncio.sleep(0)
