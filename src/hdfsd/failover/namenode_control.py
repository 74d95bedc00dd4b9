"""Driver. The steps of a failover: fence the old active NameNode, then make the local one active.

Source: Hadoop's ZKFailoverController (fenceOldActive, becomeActive and becomeStandby).
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Awaitable, Callable, Container

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.locks import CONFIRMED_MS
from hdfsd.base.errors import CorruptData, HdfsdError, ServiceFailed, StorageError
from hdfsd.failover.calls import RequestSource
from hdfsd.failover.causes import FormerController, cause_of
from hdfsd.failover.delayed_candidate import status_of
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.fence.fencing import Fencer, FencingFailed, FencingPlan, FencingPorts
from hdfsd.failover.fence.former_host import is_other_machine
from hdfsd.failover.history import History
from hdfsd.failover.policy import Policy, ServiceState
from hdfsd.failover.target import FORMAT_CURE, LOST_BREADCRUMB, decode, describe, on_host, resolve
from hdfsd.protocol.wire.extension_ids import EXPLAIN

log = logging.getLogger(__name__)

PEER_MS = 1000
"""The time limit for another controller's answer about the health of its NameNode."""
TO_BE_ACTIVE = (ElectionState.PROMOTING, ElectionState.PROMOTING_BLIND)
_Question = Callable[[], Awaitable[bool]]


class NameNodeControl:
    """The implementation of candidate.ElectionOperations for the local NameNode."""

    def __init__(
        self,
        settings: FailoverSettings,
        ports: FencingPorts,
        policy: Policy,
        history: History,
        election: Callable[[], ElectionState],
        why_not_to_wait: Callable[[NameNodeAddresses], str] = lambda _: "",
        *,
        hostname: str = "",
    ) -> None:
        """Prepares the steps, or raises ConfigError. `election` returns the current state of the
        election, and `why_not_to_wait` the known fault of a NameNode's machine, if any. `hostname`
        is the local NameNode's host in a breadcrumb."""
        self._hostname = hostname
        self._addresses_of = ports.addresses_of
        self._why_not_to_wait = why_not_to_wait
        self._settings = settings
        self._local = settings.namenode
        self._name = describe(self._local)
        self._clients = ports.clients
        self._clock = ports.clock
        self._policy = policy
        self._history = history
        self._election = election
        self._fencer = Fencer(
            FencingPlan.of(settings),
            ports,
            RequestSource.CONTROLLER,
            record=history.fencing_tried,
        )
        self._service = ports.clients.ha_service(self._local.for_servers)
        self._transition_lock = asyncio.Lock()

    async def close(self) -> None:
        await self._service.close()

    @property
    def fencing_methods(self) -> list[str]:
        return [str(method) for method in self._fencer.methods]

    @property
    def in_transition(self) -> bool:
        """Whether this controller is changing the state of its NameNode right now."""
        return self._transition_lock.locked()

    def names_local_namenode(self, data: bytes) -> bool:
        """Returns whether a lock names the local NameNode. Only the ids are compared, because
        controllers of one NameNode may have different ports."""
        try:
            info = decode(data, "the lock")
        except CorruptData:
            return False
        own = (self._local.nameservice, self._local.node_id)
        return (info.nameserviceId, info.namenodeId) == own

    async def fence(self, data: bytes) -> str:
        """Fences the node that a breadcrumb names. It was made active at the breadcrumb's address,
        so it is fenced there even if the configuration has changed since (F2)."""
        try:
            if data == LOST_BREADCRUMB:
                return await self._fence_all_others()
            recorded, host = self._named_by(data), decode(data, "the breadcrumb").hostname
            known = {node.node_id: node for node in (self._local, *self._settings.peers)}
            configured = known[recorded.node_id]
            is_local = configured is self._local
            if await self._has_moved(configured, host):
                how = await self._fence_former_address(on_host(recorded, host))
                # The two host names may belong to one machine, and only the configured one may work
                # from here. So the NameNode is fenced at its configured address too.
                return how if is_local else f"{how}, and {await self._fencer.fence(configured)}"
            own = (self._local.rpc, self._local.service_rpc, self._local.lifeline_rpc)
            if is_local and recorded.for_servers in own:
                return "the breadcrumb names this NameNode, with earlier settings"
            if recorded.for_servers == configured.for_servers:
                return await self._fence(recorded)

            async def has_restarted() -> bool:
                return is_local or await self._fencer.try_graceful(configured) is None

            return await self._fence_former_address(recorded, has_restarted)
        except HdfsdError as error:
            status = f"Unable to fence old active: {error}"
            self._history.attempt_ended(succeeded=False, status=status)
            raise

    async def _fence_all_others(self) -> str:
        self._history.timeline.add_cause("the lock service had lost the election")
        peers = self._settings.peers
        ways = [await self._fencer.fence(peer) for peer in peers if not await self._observes(peer)]
        return ", and ".join(ways)

    async def fence_former_holder(self, data: bytes) -> str:
        try:
            holder = resolve(data, self._settings.peers, "the lock")
        except HdfsdError:
            return "the lock's last holder was no NameNode of this configuration"
        if await self._observes(holder):
            return f"{describe(holder)} is an observer"
        return await self._fencer.fence(holder)

    async def _observes(self, namenode: NameNodeAddresses) -> bool:
        """Returns whether a NameNode is an observer, which must not be asked to become standby."""
        status = await status_of(self._clients, namenode)
        return status is not None and status.state is ServiceState.OBSERVER

    async def _has_moved(self, namenode: NameNodeAddresses, recorded_host: str) -> bool:
        host = namenode.for_servers.host
        if recorded_host == host or (namenode is self._local and recorded_host == self._hostname):
            return False
        old, new = await asyncio.gather(*map(self._addresses_of, (recorded_host, host)))
        return is_other_machine(recorded_host, old, host, new)

    async def _fence_former_address(
        self, target: NameNodeAddresses, has_restarted: _Question | None = None
    ) -> str:
        try:
            return await self._fence(target, has_restarted)
        except FencingFailed as error:
            raise FencingFailed(
                f"{error}. {target.node_id} had that address when it became active. If no NameNode"
                f" runs there any more, {FORMAT_CURE}"
            ) from error

    async def _fence(
        self, target: NameNodeAddresses, has_restarted: _Question | None = None
    ) -> str:
        log.info("fencing %s, which was active before", describe(target))
        self._history.timeline.add_cause(f"{describe(target)} was active before")
        controller, name = FormerController(), target.node_id

        def record_cause(refusal: str | None) -> None:
            self._history.timeline.add_former(name, cause_of(name, refusal, controller))

        known = self._known_not_to_answer(target, controller)
        return await self._fencer.fence(
            target, known, on_asked=record_cause, has_restarted=has_restarted
        )

    async def _known_not_to_answer(
        self, target: NameNodeAddresses, controller: FormerController
    ) -> str | None:
        """Returns why waiting for the NameNode is pointless: its machine has a fault, or its own
        controller reports a fault. That report is stored in `controller`. Hadoop's controllers give
        none."""
        if reason := self._why_not_to_wait(target):
            return reason
        extensions = self._clients.extensions(target.zkfc)
        try:
            health = json.loads(await extensions.call(EXPLAIN, deadline_ms=PEER_MS))["health"]
            controller.is_mute, controller.reason = health["is_mute"], str(health["reason"])
            controller.health = health.get("state", "")
            if controller.is_mute:
                return f"its controller reports that {controller.reason}"
        except (HdfsdError, ValueError, KeyError, TypeError) as error:
            controller.error = str(error)
            log.info("the controller of %s does not report its health: %s", describe(target), error)
        finally:
            await extensions.close()
        return None

    def _named_by(self, data: bytes) -> NameNodeAddresses:
        """Returns the NameNode that a breadcrumb names. Raises HdfsdError if it is not a known
        NameNode, because it then can't be fenced."""
        known = (self._local, *self._settings.peers)
        try:
            return resolve(data, known, "the breadcrumb of the last active node")
        except CorruptData as error:
            raise StorageError(
                f"{error}: it is unknown which node to fence. When no NameNode is active,"
                f" {FORMAT_CURE}"
            ) from error

    async def promote(self) -> None:
        log.info("trying to make %s active", self._name)
        started_ms = self._clock.now_ms()
        # The new NameNode may have to wait until the former one can no longer answer reads, which
        # takes up to CONFIRMED_MS. If the attempt timed out during that wait, the next one would
        # have to wait for this NameNode in turn, and no attempt would ever succeed.
        limit_ms = self._settings.new_active_timeout_ms + CONFIRMED_MS
        try:
            done = await self._transition(ServiceState.ACTIVE, limit_ms, TO_BE_ACTIVE)
        except HdfsdError as error:
            status = f"Couldn't make {self._name} active: {error}"
            self._history.attempt_ended(succeeded=False, status=status)
            raise
        if not done:
            raise ServiceFailed(
                f"the election state changed before {self._name} could be made active"
            )
        if self._election() in TO_BE_ACTIVE:
            self._policy.became(ServiceState.ACTIVE)
        took_ms = self._clock.now_ms() - started_ms
        status = f"Successfully transitioned {self._name} to active state"
        log.info("%s in %d ms", status, took_ms)
        self._history.attempt_ended(succeeded=True, status=status)

    async def demote(self) -> None:
        log.info("the election requires %s to be standby", self._name)
        try:
            await self.make_standby()
        except HdfsdError as error:
            # The NameNode is probably being fenced; its health decides what happens next.
            log.error("couldn't make %s standby: %s", self._name, error)
        if self._election() in (
            ElectionState.STANDBY,
            ElectionState.CONTENDING,
            ElectionState.LOOKING,
        ):
            self._policy.became(ServiceState.STANDBY)

    async def make_standby(self) -> None:
        """Makes the local NameNode standby. Raises HdfsdError."""
        await self._transition(ServiceState.STANDBY, self._settings.graceful_fence_timeout_ms)

    async def _transition(
        self,
        state: ServiceState,
        deadline_ms: int,
        wanted_in: Container[ElectionState] | None = None,
    ) -> bool:
        """Changes the NameNode's state after earlier transitions have finished. Returns False
        instead if the election has left the states in `wanted_in` by then."""
        # Transitions run one at a time, so that the NameNode receives them in order.
        async with self._transition_lock:
            if wanted_in is not None and self._election() not in wanted_in:
                # Another node may have fenced this NameNode by now, and would not do so again (F3).
                log.info("the election no longer requires %s to be %s", self._name, state.name)
                return False
            await self._service.transition(state, RequestSource.CONTROLLER, deadline_ms=deadline_ms)
            return True
