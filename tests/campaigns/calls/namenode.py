"""A NameNode without disks and network: its state, its handlers behind an RPC server, and its
background jobs. All NameNodes of a seed share one journal."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Any
from unittest.mock import patch

import pytest

from hdfsd.base import native
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import InvariantBroken, RemoteFault, StandbyError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.calls.native_calls import run_handlers, run_key
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.services.client import ClientService
from hdfsd.namenode.services.datanode import DatanodeService
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.background_work import repeat, run_in_steps
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.startup_progress import Phase, Step
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.rpc.policy import Stages
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from simulator.ports.key_provider import SimKeyProvider
from simulator.ports.randomness import SimDice
from tests.campaigns.calls.guarded_columns import guarding
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.recording_transport import OneAddress, RecordingTransport
from tests.support.fakes.served_namenode import METHODS
from tests.support.fakes.small_namenode import CLIENT, INFO, RecordedImages, call, new_context
from tests.support.fixed_states import gate_for

Reply = Message | RemoteFault
_UNUSED: Any = None
"""Stands for the disks, which the jobs of this campaign do not use."""


class Journal:
    """An edit log in memory, in which every transaction is durable at once."""

    op_bytes_max = codec.OP_BYTES_MAX

    def __init__(self, last_txid: int) -> None:
        self.last_txid = self.durable_txid = self.segment_first_txid = TxId(last_txid)
        self._appended: list[tuple[TxId, bytes]] = []

    def append(self, frames: bytes, count: int = 1) -> TxId:
        self.last_txid = self.durable_txid = TxId(self.last_txid + count)
        self._appended.append((self.last_txid, frames))
        return self.last_txid

    def after(self, txid: int) -> bytes:
        """Returns the edits after a transaction, and those that were appended with the first."""
        start = len(self._appended)
        while start and self._appended[start - 1][0] > txid:
            start -= 1
        return b"".join(frames for _, frames in self._appended[start:])


@dataclass
class Site:
    """What the NameNodes of a seed have in common."""

    journal: Journal
    clock: ManualClock = field(default_factory=ManualClock)
    kms: SimKeyProvider = field(default_factory=lambda: SimKeyProvider("k", "n"))
    call_ids: Iterator[int] = field(default_factory=count)
    failures: list[BaseException] = field(default_factory=list)
    """The exceptions that would have ended a NameNode, or that a client got as an unknown error."""


class _Connection(RecordingTransport):
    def __init__(self, client_id: bytes) -> None:
        super().__init__()
        self._client_id = client_id
        self.awaited: dict[int, tuple[str, asyncio.Future[Reply]]] = {}

    def write(self, data: bytes) -> None:
        for response in ClientConnection(self._client_id).receive(data):
            if (known := self.awaited.pop(response.call_id, None)) is not None:
                method, reply = known
                reply.set_result(
                    response.fault or METHODS[method].response.FromString(response.payload)
                )


class NameNode:
    def __init__(
        self,
        site: Site,
        settings: NameNodeSettings,
        image: bytes,
        dice: SimDice,
        *,
        extension: bool,
        is_guarded: bool = False,
    ) -> None:
        """Starts as a standby. With `is_guarded`, a negative index into a column is an error."""
        self.site, self._dice, self._extension = site, dice, extension and native.AVAILABLE
        now_ms = site.clock.now_ms()
        with self.switch():
            with guarding(is_guarded):
                self.ns = new_namespace(settings, "hdfs", 0)
            self.state = state = NameNodeState(
                info=INFO,
                namespace=self.ns,
                blocks=BlockManager(settings.blocks, dice, INFO),
                applied_txid=load(image, self.ns, "the image").txid,
                retry_life_ms=600_000,
                caching=settings.caching,
            )
            self._shown_share = 0.0
            self._check_progress()
            state.startup.begin(Phase.LOADING_FSIMAGE, now_ms, file="the image", size=len(image))
            for loaded in state.load_blocks_in_steps():
                state.startup.count(Phase.LOADING_FSIMAGE, Step.INODES, loaded, self.ns.inode_count)
            self._check_progress()
        state.startup.image_loaded(state.applied_txid, now_ms)
        self._check_progress()
        state.startup.edits_loaded(state.applied_txid, now_ms)
        state.blocks.lifecycle.finish_loading(now_ms)
        assert self._check_progress() == 1
        state.ha_state = HAState.STANDBY
        self.context = new_context(settings, state, site.clock)
        self.monitors = Monitors(
            state=state,
            storage=_UNUSED,
            clock=site.clock,
            disk=_UNUSED,
            settings=settings,
            key_provider=lambda: site.kms,
        )
        self.datanode = DatanodeService(self.context)
        self._client = ClientService(
            self.context,
            settings.server_defaults,
            RecordedImages(),
            file_keys=self.monitors.file_keys,
            reencrypter=self.monitors.reencrypter,
        )
        self._cleanup_pace = dice.pick((0.0, 0.05, 0.3, 0.8))
        self._connections: dict[str, _Connection] = {}
        self._jobs: dict[object, asyncio.Task[None]] = {}

    def _check_progress(self) -> float:
        """Returns the share of the start that its page shows, which must never shrink."""
        state, before = self.state, self._shown_share
        state.startup.follow(state.blocks.safe_mode, state.applied_txid)
        self._shown_share = state.startup.as_json(self.site.clock.now_ms())["percentComplete"]
        assert before <= self._shown_share <= 1
        return self._shown_share

    def switch(self) -> AbstractContextManager[object]:
        """Turns the extension off for the enclosed code, unless this NameNode has it."""
        return patch.object(native, "AVAILABLE", self._extension)

    # --- following ---

    def replay(self, last_txid: int | None = None) -> None:
        """Replays the journal, and does a part of the cleanup in the pauses."""
        state, journal, now_ms = self.state, self.site.journal, self.site.clock.now_ms()
        if state.applied_txid >= (last_txid or journal.last_txid):
            return
        with self.switch():
            for _ in replay(
                journal.after(state.applied_txid),
                NAMENODE_LAYOUT_VERSION,
                next_txid=state.applied_txid + 1,
                where="the journal",
                apply=lambda op, txid: state.replay(op, txid, now_ms),
                apply_run=lambda edits: replay_run(state, edits, now_ms),
                last_txid=TxId(last_txid or journal.last_txid),
                sizes=self.ns.sizes,
            ):
                self.clean_up_a_little()

    def recall_calls(self) -> None:
        """Fills the retry cache from the last edits of the image, as a start does."""
        state, now_ms = self.state, self.site.clock.now_ms()
        edits = self.site.journal.after(state.applied_txid - 20)
        for op, txid in codec.iter_ops(edits, NAMENODE_LAYOUT_VERSION, 0):
            if txid <= state.applied_txid and (
                found := state.replayed_calls.completed_by(op, txid)
            ):
                state.recall(found, op, now_ms)

    def clean_up_a_little(self) -> None:
        steps = self.state.free_waiting()
        with self.switch():
            while self._dice.chance(self._cleanup_pace) and next(steps, True) is None:
                pass

    def clean_up(self) -> None:
        with self.switch():
            list(self.state.free_waiting())

    def image(self) -> bytes:
        """Saves an image, for which only the cleanup of snapshots has to be finished."""
        with self.switch():
            list(self.state.free_snapshot_states())
            return b"".join(save(self.ns, ImageHeader(77, self.state.applied_txid)))

    def answer(self, method: str, request: Message, user: str) -> Any:
        """Calls the handler of a read. Returns an awaitable if the handler pauses."""
        try:
            with self.switch():
                return getattr(self._client, METHODS[method].handler)(request, call(method, user))
        except RemoteFault as fault:
            return fault

    # --- serving ---

    async def activate(self) -> None:
        self.replay()
        self.recall_calls()
        state, now_ms = self.state, self.site.clock.now_ms()
        list(state.blocks.lifecycle.replay_backlog())
        state.log, state.ha_state = self.site.journal, HAState.ACTIVE
        self.ns.leases.renew_all(now_ms)
        list(state.blocks.lifecycle.become_active(now_ms))
        self._server = RpcServer(
            {CLIENT_PROTOCOL: self._client},
            clock=self.site.clock,
            on_broken=self.site.failures.append,
        )
        with self.switch():
            runs = run_handlers(self.context, self.monitors.file_keys.take)
        self._server.policy.stages = Stages(
            check_state=gate_for(state.ha_state, allow_stale_reads=False),
            runs=runs,
            repeat=partial(repeat, state),
            run_key=run_key,
            runs_mix_users=True,
        )
        self._network = OneAddress()
        await self._server.start(self._network, self._network.address)
        for job in (self.monitors.file_keys, self.monitors.reencrypter, self.monitors.caching):
            self.start_job(job.run)

    async def step_down(self) -> None:
        """Ends the calls and jobs wherever they have paused."""
        await asyncio.sleep(0)  # The tasks of the last calls have not started yet.
        await self._server.stop()
        for connection in self._connections.values():
            for _, reply in connection.awaited.values():
                reply.cancel()
        self._connections.clear()
        for job in self._jobs.values():
            job.cancel()
        await asyncio.gather(*self._jobs.values(), return_exceptions=True)
        self.state.log, self.state.ha_state = None, HAState.STANDBY
        self.state.blocks.lifecycle.become_standby()

    def require_read_only(self) -> None:
        """Checks that a standby refuses a late change, an edit after a gap, and reads unless they
        may be stale."""
        with pytest.raises(StandbyError):
            self.state.commit([ops.DeleteOp("/a", 0)], 0)
        with pytest.raises(InvariantBroken, match="txid"):
            self.state.replay(ops.DeleteOp("/a", 0), TxId(self.state.applied_txid + 2), 0)
        allows_stale = self._dice.chance(0.5)
        gate = gate_for(self.state.ha_state, allow_stale_reads=allows_stale)
        with nullcontext() if allows_stale else pytest.raises(StandbyError):
            gate(METHODS["getFileInfo"])

    async def expire_calls(self) -> None:
        await run_in_steps(self.state.forget_expired_calls(self.site.clock.now_ms()), self.state)

    def start_job(self, job: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Starts a background job, unless it is still running."""
        if job not in self._jobs or self._jobs[job].done():
            self._jobs[job] = asyncio.ensure_future(job())
            self._jobs[job].add_done_callback(self._note_end)

    def _note_end(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()) is not None:
            self.site.failures.append(error)

    def send(self, method: str, request: Message, user: str, call_id: int) -> asyncio.Future[Reply]:
        client_id = b"" if user == "bob" else CLIENT  # The retry cache ignores bob's old client.
        if (connection := self._connections.get(user)) is None:
            connection = self._connections[user] = _Connection(client_id)
            connection.protocol = self._network.factory()
            connection.protocol.connection_made(connection)
            opening = ClientConnection(client_id).opening(CLIENT_PROTOCOL, user, None)
            connection.protocol.data_received(opening)
        reply: asyncio.Future[Reply] = asyncio.get_running_loop().create_future()
        connection.awaited[call_id] = method, reply
        frame = ClientConnection(client_id).request(
            METHODS[method], request.SerializeToString(), call_id=call_id
        )
        with self.switch():
            connection.protocol.data_received(frame)
        return reply
