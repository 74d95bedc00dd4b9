"""Driver. Watches the machine of the lock's holder, and reports when to take the lock from it.

The watch keeps opening and closing a connection to the holder's controller. It asks the
JournalNodes after each attempt that fails, and after some of the others. Without a holder it asks
them every few seconds, so that its connections stay open and it follows changes of their set.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.ids import Address, NamespaceInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.coordination import SeizableLock
from hdfsd.base.ports.network import Network
from hdfsd.failover.causes import NO_JOURNALS, NO_MACHINE
from hdfsd.failover.takeover.attempts import first_answer, survey_path
from hdfsd.failover.takeover.cut_rule import CutSuspicion
from hdfsd.failover.takeover.loss_rule import SURVEY_ATTEMPTS, PathSurvey
from hdfsd.failover.takeover.questions import NameNodeQuestions
from hdfsd.failover.takeover.rule import SUSPICIOUS, Suspicion, Testimony
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.writer_silence import ask_silence
from hdfsd.protocol.transfer.probes import Answer, probe

log = logging.getLogger(__name__)

REFRESH_S = 5.0
"""The time between two questions to the JournalNodes that keep the connections open."""
AVOID_S = 10.0
"""How long the servers of the lock service that have not answered are avoided."""
LOCK_SURVEY_ATTEMPTS = 10
SURVEY_LIMIT_MS_MAX = 900
"""The longest wait for an attempt of a survey. After a second, TCP would repeat a lost packet."""


class HolderWatch:
    """The watch of one controller. Its method `run` must run in the background."""

    def __init__(
        self,
        open_journals: Callable[[NamespaceInfo], JournalChannels],
        namespace: Callable[[], NamespaceInfo],
        lock: SeizableLock,
        network: Network,
        clock: Clock,
        *,
        limit_ms: int,
        yield_ms: int,
        namenodes: NameNodeQuestions | None = None,
    ) -> None:
        """If `namenodes` is None, the watch asks only the holder's machine and the JournalNodes."""
        self._namenodes = namenodes
        self._cut = CutSuspicion(limit_ms + yield_ms)
        self._is_cleared = False
        """Whether the last checks before a takeover have passed."""
        self._obstacle = ""
        """Why the local NameNode has not taken over, as last logged."""
        self._open_journals, self._namespace = open_journals, namespace
        self._journals = open_journals(namespace())
        self._lock = lock
        self._network = network
        self._clock = clock
        self._limit_ms = limit_ms
        self._yield_ms = yield_ms
        self.holder: NameNodeAddresses | None = None
        """The NameNode whose machine is watched."""
        self._suspicion = Suspicion(limit_ms, yield_ms)
        self._testimony = Testimony({}, None)
        """The latest answer of the JournalNodes."""
        self._holder_changed = asyncio.Event()
        self._is_suspicious = asyncio.Event()
        self._is_erratic = asyncio.Event()
        self._is_refusing = False
        """Whether the machine has refused the ports of both daemons in the last attempt."""
        self._end_avoidance: asyncio.TimerHandle | None = None

    def follow(self, holder: NameNodeAddresses | None) -> None:
        """Watches this NameNode's machine from now on; with None, no machine is watched."""
        if holder != self.holder:
            self.holder, self._suspicion = holder, Suspicion(self._limit_ms, self._yield_ms)
            self._cut.holder_changed(self._clock.now_ms())
            self._is_cleared = False
            self._holder_changed.set()

    @property
    def evidence(self) -> str:
        """Why the lock should be taken from its holder; "" if it should not."""
        if self.holder is None or not (self._is_holder_out and self._is_cleared):
            return ""
        name, failures = self.holder.node_id, self._suspicion.failures
        fact = f"the machine of {name} answered none of {failures} attempts to connect"
        if self._is_handing_over:
            fact = f"{name} has agreed to hand over"
        elif not self._suspicion.is_lost:
            fact = f"{name} reported that the JournalNodes do not answer it"
        elif self._is_refusing:
            fact = f"the machine of {name} refused connections to its NameNode and its controller"
        return f"{fact}, and the JournalNodes last heard their writer: {self._testimony.describe()}"

    @property
    def _is_holder_out(self) -> bool:
        return self._suspicion.is_lost or self._cut.is_cut_off

    @property
    def _is_handing_over(self) -> bool:
        return self._clock.now_ms() < self._suspicion.handover_until_ms

    def why_not_to_wait(self, namenode: NameNodeAddresses) -> str:
        """Returns why fencing need not wait for this NameNode's answer, or ""."""
        if namenode != self.holder:
            return ""
        if self._is_handing_over:
            return "its link loses many packets, and its own controller makes it standby"
        if self._suspicion.is_lost:
            return "" if self._is_refusing else NO_MACHINE
        return NO_JOURNALS if self._cut.is_cut_off else ""

    async def run(self, on_attempt: Callable[[], None]) -> None:
        """Watches until cancelled, and calls `on_attempt` whenever `evidence` may have changed."""
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._keep_journals_connected())
                tasks.create_task(self._avoid_lost_lock_servers())
                while True:
                    self._holder_changed.clear()
                    if self.holder is not None:
                        await self._watch(self.holder, self._suspicion, on_attempt)
                    await self._holder_changed.wait()
        finally:
            if self._end_avoidance is not None:
                self._end_avoidance.cancel()
            await self._journals.close()

    async def _watch(
        self, holder: NameNodeAddresses, suspicion: Suspicion, on_attempt: Callable[[], None]
    ) -> None:
        """Keeps connecting to the holder's machine until the lock has another holder. It uses the
        IP address that answered last, because the name server may be on the lost machine."""
        address = holder.zkfc
        while suspicion is self._suspicion:
            end_ms = self._clock.now_ms() + suspicion.attempt_ms
            if self._is_handing_over:
                self._testimony = await self._ask(suspicion.limit_ms)
                suspicion.handing_over(self._testimony)
            elif answer := await self._attempt(address, holder.for_servers, suspicion):
                address = answer.address
                suspicion.answered()
                if suspicion.is_erratic:
                    self._is_erratic.set()
                if self._clock.now_ms() >= self._cut.due_ms:
                    await self._look_for_cut(holder, suspicion)
            elif suspicion.has_answered:
                self._cut.doubt(self._clock.now_ms())
                failures = suspicion.failures
                self._testimony = await self._ask(suspicion.needed_silence_ms)
                suspicion.failed(self._testimony)
                if suspicion.failures == failures:
                    address = holder.zkfc  # The machine may have got another address.
                elif suspicion.failures == SUSPICIOUS:
                    self._is_suspicious.set()
            self._is_cleared = self._is_holder_out and await self._may_take_over(suspicion)
            on_attempt()
            await asyncio.sleep(max(end_ms - self._clock.now_ms(), 0) / 1000)

    async def _look_for_cut(self, holder: NameNodeAddresses, suspicion: Suspicion) -> None:
        has_reported = False
        if self._cut.is_writer_missed and self._namenodes is not None:
            has_reported = await self._namenodes.misses_journals(holder, self._limit_ms)
        began_ms = self._clock.now_ms()
        self._testimony = await self._ask(suspicion.limit_ms)
        now_ms = self._clock.now_ms()
        if now_ms - began_ms > suspicion.attempt_ms:
            self._cut.doubt(now_ms)
        if suspicion is self._suspicion:
            self._cut.testified(self._testimony.quorum_silent_ms, now_ms, has_reported=has_reported)

    async def _may_take_over(self, suspicion: Suspicion) -> bool:
        """Returns whether the local NameNode could serve at once, and the writer has not returned
        while that NameNode was asked."""
        logged, self._obstacle = self._obstacle, await self._own_obstacle()
        if self._obstacle:
            if self._obstacle != logged:
                log.warning("the local NameNode does not take over early: %s", self._obstacle)
            return False
        self._testimony = await self._ask(suspicion.limit_ms)
        return (self._testimony.quorum_silent_ms or 0) >= suspicion.limit_ms

    async def _own_obstacle(self) -> str:
        return await self._namenodes.own_obstacle() if self._namenodes and self.holder else ""

    async def _attempt(
        self, controller: Address, namenode: Address, suspicion: Suspicion
    ) -> Answer | None:
        """Returns None if the machine is silent, or if neither of the two daemons runs on it."""
        connect = partial(probe, self._network, limit_ms=suspicion.attempt_ms)
        answer = await first_answer(partial(connect, controller), suspicion.connections)
        second = await connect(namenode) if answer and answer.is_refusal else None
        self._is_refusing = second is not None and second.is_refusal
        return None if self._is_refusing else answer

    async def _ask(self, needed_ms: int | None) -> Testimony:
        if (namespace := self._namespace()) != self._journals.namespace:
            # Until the local NameNode had named its cluster, a JournalNode of another cluster may
            # have passed on its own list of members. So the channels are opened again.
            former, self._journals = self._journals, self._open_journals(namespace)
            await former.close()
        return Testimony(*await ask_silence(self._journals, needed_ms, self._limit_ms))

    async def _keep_journals_connected(self) -> None:
        while True:
            await self._ask(0)
            await asyncio.sleep(REFRESH_S)

    async def _avoid_lost_lock_servers(self) -> None:
        """Directs the lock's client away from a server on the lost machine. The client would
        otherwise wait for that server for a large part of the session's time-out."""
        while True:
            await self._is_suspicious.wait()
            servers = self._lock.servers
            alive = await asyncio.gather(*map(self._is_alive, servers))
            self._is_suspicious.clear()
            self._use_only(servers, alive)

    def _use_only(self, servers: Sequence[Address], usable: Sequence[bool]) -> None:
        bad = [server for server, is_usable in zip(servers, usable, strict=True) if not is_usable]
        if any(usable) and bad:
            log.info("avoiding the lock service at %s", ", ".join(map(str, bad)))
            self._lock.avoid(bad)
            if self._end_avoidance is not None:
                self._end_avoidance.cancel()
            loop = asyncio.get_running_loop()
            self._end_avoidance = loop.call_later(AVOID_S, self._lock.avoid, ())

    async def _is_alive(self, server: Address) -> bool:
        limit_ms = self._suspicion.attempt_ms
        return bool(
            await probe(self._network, server, limit_ms)
            or await probe(self._network, server, limit_ms)
        )

    async def explain(self) -> dict[str, Any]:
        """Returns the present evidence as JSON."""
        testimony, obstacle = await asyncio.gather(self._ask(None), self._own_obstacle())
        suspicion = self._suspicion
        return {
            "limit_ms": suspicion.limit_ms,
            "watches": self.holder and self.holder.node_id,
            "has_answered": suspicion.has_answered,
            "failed_attempts": suspicion.failures,
            "writer_silent_ms": dict(testimony.silent_ms),
            "has_witnesses": testimony.quorum_silent_ms is not None,
            "obstacle": obstacle,
        }

    # The steps of a handover

    async def erratic_holder(self) -> NameNodeAddresses:
        """Waits until the holder's machine answers only some attempts, and returns the holder."""
        while True:
            self._is_erratic.clear()
            await self._is_erratic.wait()
            if self.holder is not None:
                return self.holder

    async def survey(self, *others: Address) -> list[PathSurvey]:
        """Measures the paths to `others` and to the JournalNodes, in that order."""
        return await self._survey(
            (*others, *self._journals.nodes.membership.voters), SURVEY_ATTEMPTS
        )

    async def _survey(self, targets: Sequence[Address], count: int) -> list[PathSurvey]:
        limit_ms = min(self._suspicion.attempt_ms, SURVEY_LIMIT_MS_MAX)
        return await asyncio.gather(
            *(survey_path(self._network, target, count, limit_ms) for target in targets)
        )

    async def avoid_lossy_lock_servers(self) -> None:
        servers = self._lock.servers
        paths = await self._survey(servers, LOCK_SURVEY_ATTEMPTS)
        self._use_only(servers, [path.is_clean for path in paths])

    async def await_handover(self, holder: NameNodeAddresses, until_ms: int) -> None:
        """Records the holder's promise to stay out of the election. Returns when the lock has
        another holder, or the promise has expired."""
        if holder == self.holder:
            self._suspicion.handover_until_ms = until_ms
        while self._is_handing_over:  # noqa: ASYNC110 - nothing urgent follows
            await asyncio.sleep(self._suspicion.attempt_ms / 1000)
