"""Driver. The failover controller of one NameNode: combines health, policy and election.

The steps of a failover are in namenode_control and graceful_failover. Source: Hadoop's
ZKFailoverController.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import Any

from hdfsd import __version__
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.coordination import Coordination
from hdfsd.base.ports.heartbeat import Heartbeats
from hdfsd.base.ports.shell import Shell
from hdfsd.base.ports.ssh import Ssh
from hdfsd.failover.calls import Clients, ServiceStatus
from hdfsd.failover.candidate import Candidate, ElectionFailed
from hdfsd.failover.delayed_candidate import DelayedCandidate
from hdfsd.failover.elector import ElectionState, ElectionStep, EventKind
from hdfsd.failover.fence.fencing import (
    AddressesOf,
    AddressText,
    FencingPorts,
    no_addresses,
    unresolved,
)
from hdfsd.failover.graceful_failover import GracefulFailover
from hdfsd.failover.health import HealthState
from hdfsd.failover.heartbeat_watch import HeartbeatWatch
from hdfsd.failover.history import History
from hdfsd.failover.monitor import HealthMonitor
from hdfsd.failover.namenode_control import NameNodeControl
from hdfsd.failover.policy import INELIGIBLE, Policy, PolicyAction, PolicyDecision, ServiceState
from hdfsd.failover.precedence import Precedence
from hdfsd.failover.takeover.handover import Handover
from hdfsd.failover.takeover.questions import NameNodeQuestions
from hdfsd.failover.takeover.watch import HolderWatch
from hdfsd.failover.target import describe, encode, resolve

log = logging.getLogger(__name__)

LOCK_SERVICE_S = 2.0
"""How long a request of an operator waits for the lock service."""
NOT_WATCHING = frozenset({ElectionState.OUT, ElectionState.PROMOTING, ElectionState.FAILED})
"""In these states, the controller stops checking whether the machine of the lock's holder is
lost."""


class FailoverController:
    """The controller that watches one NameNode and makes it active or standby according to the
    election."""

    def __init__(
        self,
        settings: FailoverSettings,
        coordination: Coordination,
        clients: Clients,
        shell: Shell,
        clock: Clock,
        *,
        hostname: str,
        ssh: Ssh | None = None,
        address_text: AddressText = unresolved,
        transitions: Callable[[], Awaitable[Sequence[str]]] | None = None,
        heartbeats: Heartbeats | None = None,
        holder_watch: HolderWatch | None = None,
        addresses_of: AddressesOf = no_addresses,
    ) -> None:
        """Creates a controller, or raises ConfigError.

        `hostname` is the local NameNode's host name in the lock (see target.encode). `transitions`
        returns the NameNode's record of its last transitions, for the timeline. `heartbeats` is
        None if the NameNode sends none. Without a `holder_watch`, a lost machine keeps the lock
        until its session ends.
        """
        self._holder_watch = holder_watch
        self._may_seize = False
        """Whether the lock may be seized now. Each probe of the holder's machine allows one
        attempt, so that failing attempts do not flood the lock service."""
        self._transitions = transitions
        self._tasks: asyncio.TaskGroup | None = None
        self._settings = settings
        self._clients = clients
        self._clock = clock
        self._local = settings.namenode
        self._name = describe(self._local)
        self._data = encode(self._local, hostname)
        self._policy = Policy(eligible=settings.election_eligible)
        never = "" if self._policy.eligible else f"{INELIGIBLE}: it is never elected"
        self._history = History(self._name, clock, never)
        self._control = NameNodeControl(
            settings,
            FencingPorts(clients, shell, clock, ssh, address_text, addresses_of),
            self._policy,
            self._history,
            lambda: self.election,
            self._why_not_to_wait,
            hostname=hostname,
        )
        self._handover: Handover | None = None
        if holder_watch is not None:
            self._handover = Handover(self, holder_watch, clients, clock, self._history.timeline)
        self._precedence = Precedence(settings, clients, clock, self._history.note)
        self._candidate = Candidate(
            coordination,
            self._control,
            self._election_changed,
            yield_ms=settings.election_yield_ms,
            precedence=self._precedence,
            has_epochs=not settings.shares_directory,
        )
        self._monitor = HealthMonitor(
            lambda: clients.ha_service(self._local.lifeline_rpc or self._local.for_servers),
            settings.health,
            on_health=self._health_changed,
            on_status=self._status_reported,
            heartbeat=self._heartbeat_of(heartbeats),
        )
        self._recheck_timer: asyncio.TimerHandle | None = None
        self._status = ServiceStatus(ServiceState.INITIALIZING, False, "it has not answered yet")
        self._delayed_candidate = DelayedCandidate(clients, clock, self._local, settings.peers)
        self._delayed_join: asyncio.Task[None] | None = None
        self._delay_reason = ""
        """Why the NameNode does not join the election yet; "" when it is not waiting."""

    async def run(self) -> None:
        """Runs until cancelled. Raises ElectionFailed when the election can't continue."""
        try:
            async with asyncio.TaskGroup() as tasks:
                self._tasks = tasks
                tasks.create_task(self._candidate.run())
                tasks.create_task(self._monitor.run())
                if self._holder_watch is not None:
                    tasks.create_task(self._holder_watch.run(self._holder_probed))
                if self._handover is not None:
                    tasks.create_task(self._handover.run())
        except* ElectionFailed as refused:
            raise refused.exceptions[0] from None
        finally:
            if self._recheck_timer is not None:
                self._recheck_timer.cancel()
            await self._control.close()

    def _heartbeat_of(self, heartbeats: Heartbeats | None) -> HeartbeatWatch | None:
        limit_ms = self._settings.health.heartbeat_ms
        if heartbeats is None or limit_ms <= 0:
            return None
        return HeartbeatWatch(heartbeats, self._local.for_servers, self._clock, limit_ms=limit_ms)

    @property
    def election(self) -> ElectionState:
        return self._candidate.state

    @property
    def health(self) -> HealthState:
        return self._policy.health

    @property
    def stays_out(self) -> bool:
        """Whether the NameNode is never elected, because of a setting or as an observer."""
        return not self._policy.eligible or self._status.state is ServiceState.OBSERVER

    # Callbacks of the health monitor and of the election

    def _health_changed(self, health: HealthState, reason: str) -> None:
        self._history.health_changed(health.value, reason)
        self._apply(self._policy.health_changed(health, self._clock.now_ms()))
        self._history.announce()

    def _status_reported(self, status: ServiceStatus) -> None:
        self._status = status
        self._precedence.note(status)
        if not self._control.in_transition:
            self._apply(self._policy.state_reported(status.state, self._clock.now_ms()))

    def _election_changed(self, turn: ElectionStep) -> None:
        ended = self._history.election_changed(turn)
        if ended is not None and ended.succeeded and self._transitions and self._tasks:
            self._tasks.create_task(self._history.add_namenode_record(ended, self._transitions))
        self._follow_holder(turn)

    def _apply(self, decision: PolicyDecision) -> None:
        action = decision.action
        if action is PolicyAction.NOTHING:
            return
        self._history.note(f"the NameNode will {action.value}, because {decision.reason}")
        if self._recheck_timer is not None:
            self._recheck_timer.cancel()
        if action is PolicyAction.JOIN:
            self._join_when_ready()
            return
        self._end_delay()
        if action is PolicyAction.WAIT:
            loop = asyncio.get_running_loop()
            self._recheck_timer = loop.call_later(decision.wait_ms / 1000, self._recheck)
        else:
            self._candidate.quit(need_fence=action is PolicyAction.QUIT_FENCED)

    def _recheck(self) -> None:
        self._recheck_timer = None
        self._apply(self._policy.recheck(self._clock.now_ms()))

    # The machine of the lock's holder

    def _follow_holder(self, turn: ElectionStep) -> None:
        """Tells the `HolderWatch` which machine to probe. The watch continues while the lock
        service is unreachable, because one of its servers may have been on the lost machine too."""
        if self._holder_watch is None:
            return
        if turn.kind is EventKind.LOCK_OTHERS:
            try:
                holder = resolve(self._candidate.rival, self._settings.peers, "the lock")
            except HdfsdError:
                holder = None
            self._holder_watch.follow(holder)
            asyncio.get_running_loop().call_soon(self._report_holder)
        elif turn.kind is EventKind.LOCK_SAME_NAMENODE or turn.after in NOT_WATCHING:
            self._holder_watch.follow(None)

    def _holder_probed(self) -> None:
        self._may_seize = True
        self._report_holder()

    def _report_holder(self) -> None:
        if self._holder_watch is not None and self._may_seize:
            self._candidate.report_holder(self._holder_watch.evidence)
            self._may_seize = self.election is not ElectionState.SEIZING

    def _why_not_to_wait(self, namenode: NameNodeAddresses) -> str:
        return self._holder_watch.why_not_to_wait(namenode) if self._holder_watch else ""

    async def can_take_over(self) -> bool:
        """Returns whether this standby could serve at once, and could write the lock. It waits
        while the lock's client moves to another server."""
        with suppress(TimeoutError, HdfsdError):
            async with asyncio.timeout(LOCK_SERVICE_S):
                while self.election is not ElectionState.STANDBY:
                    await self._history.next_change()
                await self._candidate.lock_holder()
                await self._candidate.rehearse()
                return not await NameNodeQuestions(self._clients, self._local).own_obstacle()
        return False

    def step_down(self, millis: int, requested_by: str) -> None:
        """Makes the NameNode standby and leaves the election, in the background. The breadcrumb
        stays, because a standby may seize the lock only from the NameNode that the breadcrumb
        names."""
        assert self._tasks is not None, "the controller does not run"
        self._tasks.create_task(self.cede_active(millis, requested_by, need_fence=True))

    # Joining the election

    def _join_when_ready(self) -> None:
        """Joins at once, or waits until the NameNode has caught up or no other one can be
        active."""
        has_caught_up = self._status.ready or self._status.in_safe_mode
        if has_caught_up or self.election is not ElectionState.OUT:
            self._join()
        elif self._delayed_join is None:
            assert self._tasks is not None, "the controller does not run"
            self._delayed_join = self._tasks.create_task(self._join_later())

    def _join(self) -> None:
        self._end_delay()
        self._candidate.join(self._data)

    def _end_delay(self) -> None:
        if self._delayed_join is not None:
            self._delayed_join.cancel()
        self._delayed_join, self._delay_reason = None, ""

    async def _join_later(self) -> None:
        reason = await self._delayed_candidate.wait(self._delayed)
        await self._precedence.ask_namenode()  # The last health check is older than the wait's end.
        self._history.note(f"the NameNode joins the election: {reason}")
        self._delayed_join = None  # `_join` must not cancel this task.
        self._join()

    def _delayed(self, reason: str) -> None:
        if not self._delay_reason:
            self._history.note(f"the NameNode does not join the election yet: {reason}")
        self._delay_reason = reason

    # Requests of other controllers and of operators (service.ZkfcProtocolService)

    async def hand_over(self) -> int:
        """Answers a standby that sees packet loss; see Handover.answer."""
        return await self._handover.answer() if self._handover and self._tasks else 0

    async def cede_active(
        self, millis: int, requested_by: str, *, need_fence: bool = False
    ) -> None:
        """Makes the NameNode standby and stays out of the election for `millis`; with 0 or less,
        rejoins at once."""
        if millis <= 0:
            self._apply(self._policy.hold_ended(self._clock.now_ms()))
            return
        self._history.note(f"{requested_by} asks this controller to cede for {millis} ms")
        try:
            await self._control.make_standby()
        except HdfsdError as error:
            log.warning("couldn't make %s standby, so it must be fenced: %s", self._name, error)
            need_fence = True
        self._policy.ceded(millis, self._clock.now_ms())
        self._candidate.quit(need_fence=need_fence)
        await self._candidate.left()
        self._apply(self._policy.recheck(self._clock.now_ms()))

    async def graceful_failover(self, requested_by: str = "an operator") -> None:
        """Makes the local NameNode active after the others have ceded. Raises ServiceFailed."""
        failover = GracefulFailover(
            self._settings, self._clients, self._candidate, self._policy, self._history
        )
        failover.require_eligible()
        if self._status.state is not ServiceState.ACTIVE:
            await failover.catch_up()
            if self._delayed_join is not None:
                await self._join_now()
        await failover.run(requested_by)

    async def _join_now(self) -> None:
        """Joins without waiting for the next check of the NameNode's readiness."""
        self._join()
        try:
            async with asyncio.timeout(LOCK_SERVICE_S):
                while self.election in (ElectionState.OUT, ElectionState.OPENING):
                    await self._history.next_change()
        except TimeoutError:
            log.warning(
                "%s has no session with the lock service after %g s", self._name, LOCK_SERVICE_S
            )

    async def explain(self) -> dict[str, Any]:
        """Returns the state of this controller and its recent failovers, as JSON."""
        lock, takeover, refusal = await asyncio.gather(
            self._explain_lock(), self._explain_takeover(), self.lock_refusal()
        )
        if refusal:
            lock["refusal"] = refusal
        history = self._history
        return {
            "release": __version__,
            "namenode": {
                "nameservice": self._local.nameservice,
                "id": self._local.node_id,
                "address": str(self._local.for_servers),
            },
            "election": {
                "state": self.election.name,
                "means": self.election.value,
                "since_wall_ms": history.election.wall_ms,
                "reason": history.election.reason,
            },
            "health": {
                "state": self.health.value,
                "since_wall_ms": history.health.wall_ms,
                "reason": history.health.reason,
                "is_mute": self._monitor.is_mute,
            },
            "expected_state": self._policy.expected.name,
            "hold_ms": self._policy.hold_ms(self._clock.now_ms()),
            "waits": self._delay_reason,
            "not_ready": self._precedence.obstacle,
            "eligible": self._policy.eligible,
            "lock": lock,
            "takeover": takeover,
            "packet_loss": list(self._handover.findings) if self._handover else [],
            "fencing_methods": self._control.fencing_methods,
            **history.timeline.as_json(),
        }

    async def lock_refusal(self) -> str:
        """Returns why this standby could not take the lock if it became free, or "" if it could. A
        lock service may answer reads and renewals, and still refuse writes."""
        if self.election is not ElectionState.STANDBY:
            return ""
        try:
            async with asyncio.timeout(LOCK_SERVICE_S):
                await self._candidate.rehearse()
        except TimeoutError:
            return f"the lock service did not answer a write in {LOCK_SERVICE_S:g} s"
        except HdfsdError as error:
            return str(error)
        return ""

    async def _explain_takeover(self) -> dict[str, Any] | None:
        return None if self._holder_watch is None else await self._holder_watch.explain()

    async def _explain_lock(self) -> dict[str, Any]:
        try:
            async with asyncio.timeout(LOCK_SERVICE_S):
                holder = await self._candidate.lock_holder()
            if holder is None:
                return {"holder": None, "mine": False}
            known = (self._local, *self._settings.peers)
            return {
                "holder": resolve(holder.data, known, "the lock").node_id,
                "mine": holder.mine,
            }
        except TimeoutError:
            return {"error": f"the lock service did not answer in {LOCK_SERVICE_S:g} s"}
        except HdfsdError as error:
            return {"error": str(error)}
