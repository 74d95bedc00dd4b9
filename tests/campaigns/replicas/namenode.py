"""One run of a NameNode's process: its real state and handlers, without a network or a disk."""

from __future__ import annotations

from collections.abc import Coroutine
from itertools import count
from typing import Any

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import RetriableError
from hdfsd.base.ids import TxId
from hdfsd.base.priorities import Job, Priority, steps_while
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.history import ways_back
from hdfsd.namenode.history.discarded_history import skip_ids
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.services.client import ClientService
from hdfsd.namenode.services.client_reads import ClientReads
from hdfsd.namenode.services.datanode import DatanodeService
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from simulator.drawn_sizes import with_drawn_sizes
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas.works import Steps, Works
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.small_namenode import INFO, FrameLog, RecordedImages, call, new_context

_METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
_UNUSED: Any = None


def image_of(state: NameNodeState) -> bytes:
    for _ in state.free_snapshot_states():
        pass
    header = ImageHeader(INFO.storage.namespace_id, state.applied_txid)
    return b"".join(save(state.namespace, header))


class NameNode:
    """A NameNode with its own drawn sizes. It starts as a standby."""

    def __init__(
        self,
        settings: NameNodeSettings,
        image: bytes,
        journal: FrameLog,
        works: Works,
        clock: ManualClock,
        dice: SimDice,
    ) -> None:
        settings = with_drawn_sizes(settings, dice)
        namespace = new_namespace(settings, "hdfs", 0)
        txid = load(image, namespace, "the image").txid
        self.blocks = BlockManager(settings.blocks, dice, INFO)
        self.state = NameNodeState(
            info=INFO, namespace=namespace, blocks=self.blocks, applied_txid=txid, retry_life_ms=1
        )
        for _ in self.state.load_blocks_in_steps():
            pass
        self.state.ha_state = HAState.STANDBY
        self._journal, self._works, self._clock = journal, works, clock
        context = new_context(settings, self.state, clock)
        self._client = ClientService(context, settings.server_defaults, RecordedImages())
        self._reads = ClientReads(context, settings.server_defaults)
        self.datanode_service = DatanodeService(context)
        self._monitors = Monitors(
            state=self.state, storage=_UNUSED, clock=clock, disk=_UNUSED, settings=settings
        )
        self._jobs = [
            *self.blocks.jobs(),
            Job(Priority.REPAIR, self._end_safe_mode),
            Job(Priority.HOUSEKEEPING, lambda _: self.state.free_waiting()),
        ]
        self._lease_job = Job(Priority.REPAIR, self._recover_leases)
        self._tail_job = Job(Priority.URGENT, lambda _: self.follow())
        self._running: set[Job] = set()
        self._call_ids = count()
        self.role = object()
        """The owner of the works that end with the present role."""
        for _ in self.follow():
            pass
        self.blocks.lifecycle.finish_loading(clock.ms)

    def ask(self, method: str, request: Any, address: str = "10.1.0.1") -> Any:
        """Calls a handler of ClientProtocol. If the reply would wait, the caller must try again."""
        about = call(method, call_id=next(self._call_ids), address=address)
        about.client_id = b"%16d" % self.state.applied_txid
        answer = getattr(self._client, _METHODS[method].handler)(request, about)
        if isinstance(answer, Coroutine):
            answer.close()
            raise RetriableError(f"{method} waits")
        return answer

    def list_located(self, path: str, address: str) -> Steps:
        request = client_namenode.GetListingRequestProto(src=path, needLocation=True)
        return self._reads.partial_listing(request, call("getListing", address=address))

    def start_round(self, *, follows: bool) -> None:
        """Starts each periodic job that is not running."""
        for job in self._jobs:
            self._start(job, self)
        if self.state.is_active:
            self._start(self._lease_job, self.role)
        elif follows:
            self._start(self._tail_job, self.role)
        self.blocks.events.take(self._clock.ms)

    def _start(self, job: Job, owner: object) -> None:
        def steps() -> Steps:
            self._running.add(job)
            try:
                yield from job.steps(self._clock.ms)
            finally:
                self._running.remove(job)

        if job not in self._running:
            self._works.start(steps(), owner)

    def _end_safe_mode(self, now_ms: int) -> Steps:
        yield from self.blocks.safe_mode.shorten_extension(now_ms)
        self.blocks.lifecycle.check_safe_mode(self._clock.ms)

    def _recover_leases(self, now_ms: int) -> Steps:
        return steps_while(lambda: self.state.is_serving, self._monitors._recover_leases())

    def follow(self) -> Steps:
        """Replays what the journal has now."""
        state, clock = self.state, self._clock
        yield from replay(
            b"".join(self._journal.frames[state.applied_txid :]),
            INFO.storage.layout_version,
            next_txid=TxId(state.applied_txid + 1),
            where="the journal",
            apply=lambda op, txid: state.replay(op, txid, clock.ms),
            apply_run=lambda edits: replay_run(state, edits, clock.ms),
            sizes=state.namespace.sizes,
        )

    def end_role(self) -> None:
        self._works.end(self.role)

    def become_active(self) -> Steps:
        """Takes the steps of namenode.ha.transition that concern blocks."""
        state = self.state
        yield from self.follow()
        yield from self.blocks.lifecycle.replay_backlog()
        state.log, state.ha_state = self._journal, HAState.ACTIVE
        if ways_back.is_pending(state.namespace):
            skip_ids(state, self._clock.wall_ms())
        state.namespace.leases.renew_all(self._clock.ms)
        self._works.start(self.blocks.lifecycle.become_active(self._clock.ms), self.role)

    def become_standby(self) -> None:
        self.state.log, self.state.ha_state = None, HAState.STANDBY
        self.end_role()
        self.state.caching.stop()
        self.blocks.lifecycle.become_standby()

    def stop(self) -> None:
        self.end_role()
        self._works.end(self)
