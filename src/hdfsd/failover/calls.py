"""Driver. Calls to NameNodes about their HA state, and to other failover controllers."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from enum import Enum
from typing import Any, Protocol, runtime_checkable

from hdfsd.base.errors import IOFault, ServiceFailed
from hdfsd.base.ids import Address, StorageInfo
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.failover.policy import ServiceState
from hdfsd.journal.rules.members import MISSES_JOURNALS, namespace_of, storage_in
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.intended_host import meant_for, wrong_address
from hdfsd.protocol.transfer.probes import connected_within
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.integers import uint32
from hdfsd.protocol.wire.messages import Message, generic_refresh, ha_service, zkfc
from hdfsd.protocol.wire.services import (
    GENERIC_REFRESH_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    ZKFC_PROTOCOL,
)
from hdfsd.protocol.wire.status_texts import IN_SAFE_MODE


class RequestSource(Enum):
    """The source of a request (HAServiceProtocol.RequestSource); the values are the names on the
    wire."""

    USER = "REQUEST_BY_USER"
    USER_FORCED = "REQUEST_BY_USER_FORCED"
    CONTROLLER = "REQUEST_BY_ZKFC"


@dataclass(frozen=True, slots=True)
class ServiceStatus:
    state: ServiceState
    ready: bool
    """Whether the NameNode could become active."""
    not_ready_reason: str
    misses_journals: bool = False
    """Whether the NameNode is active, but answers no client because the JournalNodes do not confirm
    it as their writer. Hadoop's NameNode never reports that."""

    @property
    def in_safe_mode(self) -> bool:
        """Whether the NameNode is a standby that lacks only the end of its safe mode."""
        return self.not_ready_reason.startswith(IN_SAFE_MODE)


class HaClient(Protocol):
    """A client for HAServiceProtocol of one NameNode. The first call connects. Any call may raise
    RemoteFault, LinkError or PeerError."""

    async def connect(self, *, deadline_ms: int) -> None:
        """Connects without sending a request. Raises ConnectFailed."""
        ...

    async def status(self, *, deadline_ms: int) -> ServiceStatus: ...

    async def monitor_health(self, *, deadline_ms: int) -> None:
        """Raises HealthCheckFailed when the NameNode reports that it is unhealthy."""
        ...

    async def transition(
        self, state: ServiceState, source: RequestSource, *, deadline_ms: int
    ) -> None:
        """Changes the NameNode's state to ACTIVE, STANDBY or OBSERVER, and returns when that is
        done."""
        ...

    async def lost(self) -> None:
        """Waits until the connection ends."""
        ...

    async def close(self) -> None: ...


class ZkfcClient(Protocol):
    """A client for ZKFCProtocol of one failover controller."""

    async def connect(self, *, deadline_ms: int) -> None: ...

    async def cede_active(self, millis: int, *, deadline_ms: int) -> None: ...

    async def graceful_failover(self, *, deadline_ms: int) -> None: ...

    async def close(self) -> None: ...


class Connectable(Protocol):
    async def connect(self, *, deadline_ms: int) -> None: ...


@runtime_checkable
class Named(Protocol):
    """A client that must resolve a name before it connects."""

    async def look_up(self) -> bool:
        """Works like ports.network.look_up."""
        ...


async def is_confirmed(service: object) -> bool:
    """Waits until a client has resolved its host's name. Returns False if the client has only the
    address from an earlier look-up, which may be outdated."""
    return not isinstance(service, Named) or await service.look_up()


async def reach(service: Connectable, limit_ms: int, deadline_ms: int) -> None:
    """Connects. Raises ConnectFailed if that takes longer than `limit_ms`, not counting time in
    which this process gets no processor time or waits for the name service (F10)."""
    await is_confirmed(service)
    await connected_within(service.connect(deadline_ms=max(limit_ms, deadline_ms)), limit_ms)


class ExtensionClient(Protocol):
    """A client for GenericRefreshProtocol of an hdfsd daemon. Hadoop's daemons answer with a
    RemoteFault."""

    async def call(self, identifier: str, *, deadline_ms: int) -> str:
        """Returns the answer to this extension call. Raises RemoteFault, LinkError or PeerError."""
        ...

    async def close(self) -> None: ...


class Clients(Protocol):
    """A factory of clients for other daemons. Each call returns a new client that is not
    connected."""

    def ha_service(self, address: Address) -> HaClient: ...

    def zkfc(self, address: Address) -> ZkfcClient: ...

    def extensions(self, address: Address) -> ExtensionClient: ...


class RpcClients:
    """A factory of clients that use RPC."""

    def __init__(
        self, network: Network, dice: Dice, user: str, local: Collection[Address | None] = ()
    ) -> None:
        """`local` has the addresses of the controller's own NameNode. That NameNode's status names
        the cluster. Requests to all other daemons carry this name, so that a daemon of another
        cluster refuses them (Q11)."""
        self.local = local
        self.storage: StorageInfo | None = None
        self._network = network
        self._dice = dice
        self._user = user

    def namespace(self) -> str:
        return namespace_of(self.storage) if self.storage else ""

    def ha_service(self, address: Address) -> HaClient:
        return RpcHaClient(self._client(address, HA_SERVICE_PROTOCOL), self)

    def zkfc(self, address: Address) -> ZkfcClient:
        return RpcZkfcClient(self._client(address, ZKFC_PROTOCOL), self)

    def extensions(self, address: Address) -> ExtensionClient:
        return RpcExtensionClient(self._client(address, GENERIC_REFRESH_PROTOCOL), self)

    def _client(self, address: Address, protocol: str) -> RpcClient:
        return RpcClient(self._network, address, protocol, user=self._user, dice=self._dice)


_TRANSITIONS: dict[ServiceState, tuple[str, Callable[..., Message]]] = {
    ServiceState.ACTIVE: ("transitionToActive", ha_service.TransitionToActiveRequestProto),
    ServiceState.STANDBY: ("transitionToStandby", ha_service.TransitionToStandbyRequestProto),
    ServiceState.OBSERVER: ("transitionToObserver", ha_service.TransitionToObserverRequestProto),
}


class _RpcCaller:
    """The part that all clients share."""

    def __init__(self, client: RpcClient, factory: RpcClients) -> None:
        self._client, self._factory = client, factory
        self._is_local = client.address in factory.local

    async def look_up(self) -> bool:
        return await self._client.look_up()

    async def connect(self, *, deadline_ms: int) -> None:
        await self._client.look_up()
        await self._client.connect(deadline_ms=deadline_ms)

    async def _call(self, method: str, request: Message, deadline_ms: int) -> Any:
        client = self._client
        host = "" if await client.look_up() else client.address.host
        meant_for(request, host, "" if self._is_local else self._factory.namespace())
        try:
            return await client.call(method, request, deadline_ms=deadline_ms)
        except IOFault as error:
            if (wrong := wrong_address(error)) is None:
                raise
            await client.disconnect(error.message)
            raise type(wrong)(f"{client.address}: {wrong}") from error

    async def close(self) -> None:
        await self._client.close()


class RpcHaClient(_RpcCaller):
    async def status(self, *, deadline_ms: int) -> ServiceStatus:
        request = ha_service.GetServiceStatusRequestProto()
        answer = await self._call("getServiceStatus", request, deadline_ms)
        if self._is_local:
            self._factory.storage = storage_in(answer) or self._factory.storage
        return ServiceStatus(
            ServiceState(answer.state),
            answer.readyToBecomeActive,
            answer.notReadyReason,
            bool(details_in(answer).get(MISSES_JOURNALS)),
        )

    async def monitor_health(self, *, deadline_ms: int) -> None:
        await self._call("monitorHealth", ha_service.MonitorHealthRequestProto(), deadline_ms)

    async def transition(
        self, state: ServiceState, source: RequestSource, *, deadline_ms: int
    ) -> None:
        method, request_class = _TRANSITIONS[state]
        info = ha_service.HAStateChangeRequestInfoProto(reqSource=source.value)
        await self._call(method, request_class(reqInfo=info), deadline_ms)

    async def lost(self) -> None:
        await self._client.lost()


class RpcZkfcClient(_RpcCaller):
    async def cede_active(self, millis: int, *, deadline_ms: int) -> None:
        request = zkfc.CedeActiveRequestProto(millisToCede=uint32(millis))
        await self._call("cedeActive", request, deadline_ms)

    async def graceful_failover(self, *, deadline_ms: int) -> None:
        request = zkfc.GracefulFailoverRequestProto()
        await self._call("gracefulFailover", request, deadline_ms)


class RpcExtensionClient(_RpcCaller):
    async def call(self, identifier: str, *, deadline_ms: int) -> str:
        request = generic_refresh.GenericRefreshRequestProto(identifier=identifier)
        answer = await self._call("refresh", request, deadline_ms)
        for response in answer.responses:
            if response.exitStatus == 0:
                return str(response.userMessage)
        reasons = "; ".join(response.userMessage for response in answer.responses)
        raise ServiceFailed(f"{identifier} was refused: {reasons or 'no reason was given'}")
