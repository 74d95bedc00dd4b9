"""Driver. Writes the edit log while a NameNode is active. Enforces P2 and P19.

namenode.ha.lifecycle calls the steps that open and close the log, in the order that
namenode.ha.transition defines.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from functools import partial

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError, QuorumLost, StorageError
from hdfsd.base.ids import TxId, era_of
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import JournalWriter
from hdfsd.base.storage.name_version import written_layout
from hdfsd.journal.history.lineage import Lineage
from hdfsd.journal.quorum.former_writer import FormerWriter
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.recovery import LostEdits
from hdfsd.journal.rules.failures import ShortRecovery
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.edits.backup_nodes import Subordinates
from hdfsd.namenode.edits.committer import Committer, confirmation_ms
from hdfsd.namenode.edits.lagging_edits import LaggingEdits
from hdfsd.namenode.edits.local_edits import LocalEdits, may_sync_late
from hdfsd.namenode.ha.predecessor import await_predecessor
from hdfsd.namenode.ha.successor import fail_when_replaced
from hdfsd.namenode.history import discarded_history
from hdfsd.namenode.history.histories import history_of, ops_to_repeat
from hdfsd.namenode.history.known_lineage import KnownLineage
from hdfsd.namenode.history.reached_txid import describe_loss, reached_txid, ways_out
from hdfsd.namenode.history.way_back_marks import WayBackMarks
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.rpc.calling.client import RpcClient

log = logging.getLogger(__name__)


class ActiveLog:
    """The edit log of a NameNode, from the claim of an epoch until the NameNode steps down."""

    def __init__(
        self,
        *,
        settings: NameNodeSettings,
        state: NameNodeState,
        storage: NameStorage,
        clock: Clock,
        disk: Disk,
        tasks: Tasks,
        images: Images,
        marks: WayBackMarks,
        lineage: KnownLineage,
        local: LocalEdits,
        make_writer: Callable[[], JournalWriter] | None,
        subordinates: Subordinates | None,
        ha_peers: Sequence[RpcClient],
    ) -> None:
        """`make_writer` opens the shared journal, and is None without HA."""
        self._settings = settings
        self._state = state
        self._storage = storage
        self._clock = clock
        self._disk = disk
        self._tasks = tasks
        self._images = images
        self._marks = marks
        self._lineage = lineage
        self._local = local
        self._make_writer = make_writer
        self._subordinates = subordinates
        self._ha_peers = ha_peers
        self.writer: JournalWriter | None = None
        self.recovered_txid = TxId(0)
        self._stored_txid = TxId(0)
        """The txid that the name directories had reached at the start or at the last takeover."""
        self._former_writer: FormerWriter | None = None
        self._length_checked_ms: int | None = None
        """The time of the last check of the segment's length; None while a long one is rolled."""
        self.committer: Committer | None = None
        self._lagging: LaggingEdits | None = None

    @property
    def durable_txid(self) -> TxId:
        committer = self.committer
        return self._state.applied_txid if committer is None else committer.durable_txid

    @property
    def disk_hang(self) -> str | None:
        """Describes a hanging disk for which clients wait, or would wait after a failover (R8)."""
        serves_without_disk = self.committer is not None and self._lagging is not None
        if serves_without_disk or not self._storage.hanging_dirs:
            return None
        return f"The disk of {', '.join(self._storage.hanging_dirs)} does not answer"

    @property
    def reached_txid(self) -> TxId:
        """The last transaction that a standby knows to have been durable."""
        return max(self._stored_txid, self._state.applied_txid)

    def read_reached_txid(self) -> None:
        """Updates `reached_txid` from the name directories. Raises CorruptData."""
        self._stored_txid = reached_txid(self._disk, self._storage)

    def present_lineage(self) -> Lineage:
        """Returns the namespace's lineage, including the edits that this NameNode has written."""
        self._note_written()
        return self._lineage.own

    def _note_written(self) -> None:
        if self.committer is not None and isinstance(self.writer, ReconnectingWriter):
            self._lineage.advance(self.writer.current.channels.lineage, self.durable_txid)

    # --- opening ---

    async def claim_epoch(self) -> None:
        if self._make_writer is not None:
            before = self._stored_txid
            self.read_reached_txid()
            if self._stored_txid < before:
                # The operator may have removed `seen_txid` while this NameNode was a standby.
                await self._marks.note_accepted_loss()
            self.writer = self._make_writer()
            self.recovered_txid = await recover_journal(self.writer, self.reached_txid)
            self._former_writer = FormerWriter(self._clock.now_ms())
            if isinstance(self.writer, ReconnectingWriter):
                self._former_writer = self.writer.current.channels.former_writer
            log.info(
                "the journal is recovered: epoch %d, last transaction %d",
                self.writer.epoch,
                self.recovered_txid,
            )

    def require_reached(self) -> None:
        """Raises StorageError if the recovered journal lacks durable transactions (P19)."""
        if (last := self.recovered_txid) < self.reached_txid:
            raise StorageError(describe_loss("the shared journal", last, self.reached_txid))

    async def give_up_epoch(self) -> None:
        """Closes the writer after CATCH_UP has failed. Nothing was written to the journal yet: the
        next NameNode claims a higher epoch."""
        if self.writer is not None:
            await self.writer.close()
            self.writer = None

    async def close_local(self) -> None:
        await self._tasks.end("own copy")
        if self._lagging is not None:
            await self._lagging.caught_up()
        await self._local.recover_unclosed()

    async def await_predecessor(self) -> None:
        if self._former_writer is not None:
            valid_ms = confirmation_ms(self._settings.takeover_silence_ms)
            await await_predecessor(self._former_writer, valid_ms, self._ha_peers, self._clock)

    async def open_segment(self) -> None:
        is_late = may_sync_late(self._settings.journal)
        delay_ms = self._settings.local_sync_delay_ms if is_late else 0
        if delay_ms and self._settings.local_roll_ms:
            self._lagging = LaggingEdits(self._local, self._settings.local_roll_ms)
        committer = Committer(
            local=self._lagging or self._local,
            shared=self.writer,
            clock=self._clock,
            on_segment=self._write_seen_txid,
            followers=self._subordinates,
            counts=self._state.edit_counts,
            local_sync_delay_ms=delay_ms,
            gather_ms=0 if self.writer is None else self._settings.gather_ms,
            layout_version=lambda: written_layout(self._state.info),
            takeover_silence_ms=self._settings.takeover_silence_ms,
            marks=lambda: ops_to_repeat(history_of(self._state.namespace)) if self.writer else (),
        )
        era = era_of(self.writer.epoch) if self.writer else 0
        went_back = self._marks.went_back or discarded_history.has_gone_back(self._state, era)
        marks = discarded_history.begin_branch(self._state, era) if went_back else ()
        await committer.open(self._state.applied_txid, marks)
        self._state.applied_txid = committer.last_txid
        self._state.log = self.committer = committer
        self._tasks.start("commit", committer.run())
        self._length_checked_ms = self._clock.now_ms()
        self._tasks.start("confirm", committer.watch(partial(self._check_length, committer)))
        if self.writer is not None:
            self._tasks.start("rejoin", self._roll_for_returned_journals(self.writer))
        if went_back:
            discarded_history.skip_ids(self._state, self._clock.wall_ms())
            self._tasks.start("way back", self._end_rewind(committer))

    async def _end_rewind(self, committer: Committer) -> None:
        stamp = self._state.namespace.gen_stamp
        await committer.durable()
        await self._marks.clear_went_back()
        log.info("the namespace went back in time, so its ids continue after %d", stamp)

    async def _write_seen_txid(self, txid: TxId) -> None:
        write = partial(self._storage.write_seen_txid, txid)
        await (write() if self._lagging is None else self._lagging.in_order(write))

    # --- rolling ---

    def _check_length(self, committer: Committer) -> None:
        """Rolls the edit log when neither a standby nor a checkpoint has done so for many
        transactions."""
        auto_roll, last_ms = self._settings.auto_roll, self._length_checked_ms
        now_ms = self._clock.now_ms()
        if auto_roll is None or last_ms is None or now_ms - last_ms < auto_roll.check_interval_ms:
            return
        self._length_checked_ms = now_ms
        count = committer.last_txid - committer.segment_first_txid + 1
        if committer.may_end_segment and count > auto_roll.segment_txns_max:
            log.info("rolling the edit log: its open segment has %d transactions", count)
            self._length_checked_ms = None
            self._tasks.start("auto roll", self._roll_long_segment())

    async def _roll_long_segment(self) -> None:
        if self._state.is_serving:
            await self._images.roll_edits()
        self._length_checked_ms = self._clock.now_ms()

    async def _roll_for_returned_journals(self, writer: JournalWriter) -> None:
        """Rolls the edit log whenever a journal returns, so that journals can be restarted one
        after the other without a pause."""
        while True:
            await writer.journal_returned()
            await self._images.roll_edits()

    # --- closing ---

    async def drain(self) -> None:
        """Makes the remaining edits durable, and closes the log."""
        committer, writer = self.committer, self.writer
        if committer is None:
            return
        if (hang := self.disk_hang) is not None:
            # The end of this process sends the waiting clients to the successor.
            raise HdfsdError(f"the edit log can't be closed. {hang}")
        await self._tasks.end("confirm", "rejoin", "auto roll")
        self._tasks.start("successor", fail_when_replaced(self._ha_peers, committer.is_confirmed))
        try:
            await committer.close()
        finally:
            await self._tasks.end("successor")
        self._state.applied_txid = committer.last_txid
        self._note_written()
        self.committer = None
        if writer is not None:
            await writer.close()
            self.writer = None
        if self._lagging is not None:
            self._tasks.start("own copy", self._lagging.caught_up())

    async def abandon_local(self) -> None:
        """Closes the local copy of the edits as a crash would."""
        if self._lagging is not None:
            await self._lagging.abandon()
        self._local.close()


async def recover_journal(writer: JournalWriter, reached: TxId) -> TxId:
    """Recovers the journal and returns its last txid. Raises QuorumLost instead of ending the log
    before `reached` while a JournalNode is absent (Q10), and StorageError if no JournalNode has
    the committed edits (Q1)."""
    if isinstance(writer, ReconnectingWriter):
        writer.current.reached_txid = reached
    try:
        return await writer.recover()
    except ShortRecovery as error:
        advice = ways_out("the journal's end")
        what = f"{error.what}. Start the absent JournalNodes first. {advice}. The recovery failed"
        raise QuorumLost(what, error.reasons) from error
    except LostEdits as error:
        raise StorageError(
            f"no JournalNode has all acknowledged edits ({error}). If directories were put back to"
            " older copies, bring back the newest ones. To accept the loss instead, stop the"
            " JournalNodes, and run `hdfsd journal salvage` on each"
        ) from error
