"""Driver. The operators of a simulated cluster, on a machine outside of it.

They keep every NameNode in its role: an observer that was restarted is a standby until an operator
makes it an observer again. On request of the nemesis, they start graceful failovers, or force a
NameNode into another state.
"""

from __future__ import annotations

import asyncio
import json
from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.failover.calls import RequestSource, RpcClients
from hdfsd.failover.policy import ServiceState
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.extension_ids import EXPLAIN
from hdfsd.protocol.wire.messages import generic_refresh
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL
from simulator.cluster import CONTROLLER_PORT, RPC_PORT, USER, Cluster
from simulator.ports.world import Process

CHECK_S = 0.2
TIMEOUT_MS = 3_000


class Operators:
    """The operators of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._extra_observers: dict[str, None] = {}
        """The NameNodes that are to be observers for a while."""

    def add_observer(self, name: str) -> None:
        """Makes this NameNode an observer from now on."""
        self._extra_observers[name] = None

    def remove_observer(self, name: str) -> None:
        self._extra_observers.pop(name, None)

    async def keep_roles(self, process: Process) -> None:
        """Checks the role of every NameNode until killed."""
        while True:
            await asyncio.sleep(CHECK_S)
            for name in self._cluster.layout.namenodes:
                await self._correct_role(process, name)

    async def _correct_role(self, process: Process, name: str) -> None:
        state = self._cluster.state_of(name)
        if state is None:
            return
        observes = name in self._cluster.layout.observers or name in self._extra_observers
        if observes and state.ha_state is HAState.STANDBY:
            await self.order(process, name, ServiceState.OBSERVER)
        elif not observes and state.ha_state is HAState.OBSERVER:
            await self.order(process, name, ServiceState.STANDBY)

    async def order(self, process: Process, name: str, state: ServiceState) -> None:
        """Forces a NameNode into a state, like `haadmin -transitionTo… --forcemanual`. Errors are
        ignored."""
        service = _clients(process).ha_service(Address(name, RPC_PORT))
        try:
            await service.transition(state, RequestSource.USER_FORCED, deadline_ms=TIMEOUT_MS)
        except HdfsdError:
            pass
        finally:
            await service.close()

    async def make_all_active(self, process: Process) -> None:
        """Forces all NameNodes to be active at the same time."""
        async with asyncio.TaskGroup() as group:
            for name in self._cluster.layout.voters:
                group.create_task(self.order(process, name, ServiceState.ACTIVE))

    async def fail_over(self, process: Process, name: str) -> None:
        """Asks this NameNode's controller to take over, like `haadmin -failover`."""
        service = _clients(process).zkfc(Address(name, CONTROLLER_PORT))
        try:
            await service.graceful_failover(deadline_ms=TIMEOUT_MS)
        except HdfsdError:
            pass
        finally:
            await service.close()

    async def election_of(self, process: Process, name: str) -> str:
        """Returns the election state that a controller reports to `haadmin -explain`; "" if it does
        not answer."""
        request = generic_refresh.GenericRefreshRequestProto(identifier=EXPLAIN)
        address = Address(name, CONTROLLER_PORT)
        client = RpcClient(
            process.network, address, GENERIC_REFRESH_PROTOCOL, user=USER, dice=process.dice
        )
        try:
            answer: Any = await client.call("refresh", request, deadline_ms=TIMEOUT_MS)
        except HdfsdError:
            return ""
        finally:
            await client.close()
        return str(json.loads(answer.responses[0].userMessage)["election"]["state"])


def _clients(process: Process) -> RpcClients:
    return RpcClients(process.network, process.dice, USER)
