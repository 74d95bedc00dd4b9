"""Driver. Follows the shared journal while a NameNode is not active. Enforces P10 and P24.

namenode.ha.lifecycle starts and stops this work at each transition.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError, NotBuilt
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.journal import EditsChunk, Journal
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.quorum.manifests import highest_txid
from hdfsd.journal.quorum.writer_silence import ask_last_txid, ask_silence
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.background.retry_cache_loader import RecentCalls
from hdfsd.namenode.ha.held_retries import ANSWER_MS
from hdfsd.namenode.ha.observer_reads import ObserverReads
from hdfsd.namenode.history.histories import CURE, OtherHistory, history_of
from hdfsd.namenode.history.known_lineage import KnownLineage, timeline_of_image
from hdfsd.namenode.history.reached_txid import describe_loss
from hdfsd.namenode.history.restored_journal import require_same_restore
from hdfsd.namenode.history.same_history import HistoryWatch
from hdfsd.namenode.history.way_back_marks import WayBackMarks
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.standby.replay import Edits
from hdfsd.namenode.standby.roller import Roller
from hdfsd.namenode.standby.tailer import Tailer
from hdfsd.namenode.state.allowed_calls import HAState, refusal
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.status_texts import TAKEOVER_WOULD_FAIL

log = logging.getLogger(__name__)

JOURNALS_MS = 500
"""The time in which a majority of the JournalNodes must answer a standby that is to take over."""
MANIFESTS_MS = 250
"""The further time in which the list of segments may show that the journal is long enough."""
SHORTFALL_CHECK_S = 5
STANDBY_TASKS = ("tail", "checkpoint", "roll")
REMEDY = (
    "Keep the other NameNode active. Once the cause is removed, run `hdfs dfsadmin -saveNamespace`"
    " there and `hdfsd namenode -bootstrapStandby` here"
)
"""The advice for a transaction that hdfsd can't apply. A restart would meet it again, unless it
loads an image that was saved after it."""


class Follower:
    """The work of a standby or an observer: it checks and replays edits, and saves checkpoints."""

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
        make_journal: Callable[[], Journal] | None,
        peers: Sequence[RpcClient],
        http: HttpClient,
        rolling_upgrade: RollingUpgrade,
        is_recovered: Callable[[], bool],
        reached_txid: Callable[[], TxId],
    ) -> None:
        """`make_journal` opens the shared journal, and is None without HA. `is_recovered` returns
        whether this NameNode has claimed an epoch, and `reached_txid` the last transaction that it
        knows to have been durable."""
        self._settings = settings
        self._state = state
        self._storage = storage
        self._clock = clock
        self._disk = disk
        self._tasks = tasks
        self._images = images
        self._marks = marks
        self._lineage = lineage
        self._make_journal = make_journal
        self._peers = peers
        self._http = http
        self._rolling_upgrade = rolling_upgrade
        self._is_recovered = is_recovered
        self._reached_txid = reached_txid
        self._shortfall = ""
        self.reader = make_journal() if make_journal is not None else None
        self.history: HistoryWatch | None = None
        if make_journal is not None:
            self.history = HistoryWatch(make_journal, state, storage, clock)
        self._recent_calls = RecentCalls(
            state, clock, settings.retry_cache_expiry_ms, settings.tail.log_roll_period_ms
        )
        self.has_caught_up = False
        self.checkpointer: Checkpointer | None = None
        """The checkpointer of the last period as a standby, for the web pages."""
        self.reads = ObserverReads()
        self.wake_tailer = asyncio.Event()

    # --- tasks ---

    async def start_tailing(self) -> None:
        """Starts the tasks of a standby. This is also part of the transition from INITIALIZING."""
        self._state.replayed_ms = self._clock.now_ms()
        self._tasks.start("tail", self.tail_journal())
        await self.start_checkpoints()
        roller = Roller(
            peers=self._peers,
            applied_txid=lambda: self._state.applied_txid,
            settings=self._settings.tail,
        )
        self._tasks.start("roll", roller.run())

    async def stop_tailing(self) -> None:
        await self._tasks.end(*STANDBY_TASKS)

    async def start_checkpoints(self) -> None:
        if self._settings.checkpoint.on_standby and self._state.unfit is None:
            self.checkpointer = self.new_checkpointer()
            self._tasks.start("checkpoint", self.checkpointer.run())

    async def stop_checkpoints(self) -> None:
        await self._tasks.end("checkpoint")

    def new_checkpointer(self) -> Checkpointer:
        return Checkpointer(
            clock=self._clock,
            disk=self._disk,
            http=self._http,
            peers=[peer.http for peer in self._settings.peers],
            storage=lambda: self._state.info.storage,
            history=lambda: str(history_of(self._state.namespace)),
            timeline=lambda txid: timeline_of_image(self._lineage.own, txid),
            settings=self._settings.checkpoint,
            applied_txid=lambda: self._state.applied_txid,
            image_txid=lambda: self._storage.newest_image_txid() or TxId(0),
            image_age_ms=self._images.age_ms(),
            save=self._images.save,
        )

    async def tail_journal(self) -> None:
        try:
            await self.tailer(self._rolling_upgrade.save_if_due).run()
        except (NotBuilt, OtherHistory) as error:
            await self.stop_following(error)

    async def stop_following(self, error: NotBuilt | OtherHistory) -> None:
        """Makes this NameNode an unusable standby: it stays up to report the reason, but does no
        work."""
        self._state.has_other_history = isinstance(error, OtherHistory)
        remedy = CURE if self._state.has_other_history else REMEDY
        self._state.unfit = (
            f"This NameNode no longer follows the journal and can't be active: {error}. {remedy}"
        )
        log.error("%s", self._state.unfit)
        self._state.blocks.lifecycle.stop_following()
        if self._state.ha_state is HAState.OBSERVER:
            await self.fail_waiting_reads()
        await self._tasks.end("checkpoint", "roll")

    async def fail_waiting_reads(self) -> None:
        self._state.ha_state = HAState.STANDBY
        self.reads.fail_all(refusal(HAState.STANDBY, Category.READ))

    # --- replay ---

    def tailer(self, between_steps: Callable[[], Awaitable[None]] | None = None) -> Tailer:
        assert self.reader is not None
        assert self.history is not None
        return Tailer(
            reader=self.reader,
            apply=self._replay,
            apply_run=self._replay_run,
            applied_txid=lambda: self._state.applied_txid,
            clock=self._clock,
            settings=self._settings.tail,
            on_caught_up=self.on_caught_up,
            prepare=self._restore_calls,
            between_steps=between_steps,
            wake=self.wake_tailer,
            check=self._check_edits,
            sizes=self._settings.sizes,
        )

    def on_caught_up(self) -> None:
        if not self.has_caught_up:
            self.has_caught_up = True
            now_ms = self._clock.now_ms()
            self._state.startup.edits_loaded(self._state.applied_txid, now_ms)
            self._state.blocks.lifecycle.finish_loading(now_ms)
            if self._has_seen_more():
                self._shortfall = "The NameNode has not compared its seen_txid with the journal yet"
                self._tasks.start("shortfall", self._watch_shortfall())

    async def check_restore(self) -> None:
        """Raises an error unless the shared journal is known to fit a restored NameNode (P24)."""
        if (restore := self._marks.restored) is None:
            return
        # A later image means that Hadoop's NameNode has used the directories since the restore.
        if self._make_journal is not None and self._state.applied_txid <= restore.txid:
            journal = self._make_journal()
            try:
                await require_same_restore(journal, restore)
            finally:
                await journal.close()
        await self._marks.clear_restored()

    async def _restore_calls(self) -> None:
        assert self.reader is not None
        await self.check_restore()
        await self._recent_calls.restore(self.reader, is_recovered=self._is_recovered())

    async def _check_edits(self, chunk: EditsChunk, asked_ms: int) -> None:
        assert self.history is not None
        await self.history.check(chunk, asked_ms)
        if isinstance(self.reader, QuorumJournal):
            self._lineage.check(chunk, self.reader.lineage)

    def _replay(self, op: EditOp, txid: TxId) -> bool:
        self._state.replay(op, txid, self._clock.now_ms())
        if self.reads:
            self.reads.reached(txid)
        return self._rolling_upgrade.replayed(op)

    def _replay_run(self, edits: Edits) -> tuple[int, int]:
        replayed = replay_run(self._state, edits, self._clock.now_ms())
        if self.reads:
            self.reads.reached(self._state.applied_txid)
        return replayed

    # --- questions before a takeover ---

    async def is_writer_silent(self) -> bool:
        """Returns whether a majority of the JournalNodes has not heard the active NameNode for half
        of `hdfsd.ha.takeover.silence`, which makes a takeover likely."""
        half_ms = self._settings.takeover_silence_ms // 2
        if not half_ms or not isinstance(self.reader, QuorumJournal):
            return False
        _, silent_ms = await ask_silence(self.reader.channels, half_ms, ANSWER_MS)
        return silent_ms is not None and silent_ms >= half_ms

    @property
    def shortfall(self) -> str:
        """Says why the journal seemed too short for a takeover at the last check (P19), or ""."""
        return self._shortfall if self._has_seen_more() else ""

    def _has_seen_more(self) -> bool:
        """Returns whether the name directories are ahead of the namespace. That alone is no loss,
        because the last edits of an unfinished segment may be unreadable until its recovery."""
        return self._state.applied_txid < self._reached_txid()

    async def _watch_shortfall(self) -> None:
        """Asks in the background, because a request for the status must not wait for journals."""
        while self._has_seen_more() and self._state.unfit is None:
            _, self._shortfall = await self.ask_journal_end()
            await asyncio.sleep(SHORTFALL_CHECK_S)

    async def ask_journal_end(self) -> tuple[int | None, str]:
        """Returns the last txid that the JournalNodes report, or None without a quorum, and the
        reason why a takeover would fail, or ""."""
        # The journal grows, so this value must be older than the JournalNodes' answers.
        reached = self._reached_txid()
        last: int | None = 0
        if isinstance(self.reader, QuorumJournal):
            last = await ask_last_txid(self.reader.channels, JOURNALS_MS)
        if last is None or self._is_recovered():
            return last, ""
        loss = await self._foreseen_loss(last, reached)
        return last, loss and f"{TAKEOVER_WOULD_FAIL}: {loss}"

    async def _foreseen_loss(self, reported_txid: int, reached: int) -> str:
        """Returns the refusal that a takeover would certainly meet (P19), or "". Without a
        `reported_txid` from hdfsd's JournalNodes, the segments are listed."""
        last = reported_txid or self._state.applied_txid
        if last >= reached or self.reader is None:
            return ""
        if not reported_txid:
            try:
                async with asyncio.timeout(MANIFESTS_MS / 1000):
                    last = max(last, await _recoverable_txid(self.reader, reached))
            except HdfsdError, OSError:
                return ""
        return describe_loss("the shared journal", last, reached) if last < reached else ""


async def _recoverable_txid(reader: Journal, reached: int) -> int:
    """Returns the furthest end that a recovery could find, or `reached` if that is not known.
    Readers may not see the last edits of an unfinished segment, although they are durable."""
    if isinstance(reader, QuorumJournal):
        return await highest_txid(reader.channels)
    newest = await reader.newest_txid()
    segments = await reader.manifest(newest, in_progress_ok=True) if newest else ()
    return reached if any(one.in_progress for one in segments) else newest
