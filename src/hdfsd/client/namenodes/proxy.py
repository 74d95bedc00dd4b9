"""Driver. Calls to the NameNodes of a nameservice, as if they were one server.

client.namenodes.route (for the active NameNode) and client.namenodes.observer_reads decide which
NameNode gets a call. calling.retry decides whether a failed call is repeated on the same NameNode,
on another one, or not at all. A call keeps its client id and call id in all attempts, so that a
NameNode that has executed it already answers from its retry cache.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NAMENODE_RPC_PORT, logical_authority
from hdfsd.base.config.proxy_providers import ProxyProvider, Search, host_of, provider_of
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.shared_names import FoundHost, SharedName, for_clients
from hdfsd.base.errors import (
    ConfigError,
    HdfsdError,
    HostUnknown,
    ObserverRetryOnActive,
    RemoteFault,
    StandbyError,
    WrongPort,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.tokens import Token
from hdfsd.client.namenodes.observer_reads import ObserverRead, Observers, ReadAction
from hdfsd.client.namenodes.older_calls import ACTIVE_PROBE
from hdfsd.client.namenodes.route import FailoverRoute, HedgedRoute, NameNodeRoute
from hdfsd.client.silence.namenode_watch import NameNodeWatch
from hdfsd.protocol.rpc.calling.client import ClientLimits, Parse, RpcClient
from hdfsd.protocol.rpc.calling.client_connection import parse_reply
from hdfsd.protocol.rpc.calling.retry import (
    Action,
    Backoff,
    decide,
    decisive_error,
    delay_ms,
    is_answer,
)
from hdfsd.protocol.rpc.frames import CALL_ID_MAX, OLD_CONNECTION
from hdfsd.protocol.wire.messages import Message, client_namenode, ha_service
from hdfsd.protocol.wire.methods import Memory
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method

log = logging.getLogger(__name__)

SILENT_ATTEMPTS = 3
"""The number of attempts after which a warning tells users why they are waiting."""
SHORTCUTS_MAX = 2
"""The maximum number of pauses that a call skips because a NameNode reports that it is active. The
limit keeps a failing NameNode from using up all attempts at once."""
QUESTION_MS = 5_000
"""The time limit of the background calls that ask the NameNodes which one is active. After it, a
dead connection is replaced by a new one."""
PATIENT_MS = 120_000
"""Hadoop's default of ipc.client.rpc-timeout.ms. It limits only the silence of the server, while a
value that the site has chosen limits the whole attempt."""
CONFIGURED = ProxyProvider()
"""The default proxy provider of clients (ConfiguredFailoverProxyProvider)."""


def limits_of(settings: ClientSettings) -> ClientLimits:
    return ClientLimits(
        frame_bytes_max=settings.reply_bytes_max,
        connect_ms=settings.rpc_connect_ms,
        renews_deadlines=settings.rpc_timeout_ms == PATIENT_MS,
    )


def namenodes_behind(
    authority: str, conf: Configuration, settings: ClientSettings
) -> tuple[list[Address], ProxyProvider]:
    """Returns the NameNodes that `hdfs://authority` stands for, in configured order, and the
    provider that chooses among them. Raises ConfigError."""
    authority = logical_authority(conf, authority)
    provider = provider_of(conf, host_of(authority))
    nodes = settings.nameservices.get(authority)
    if nodes is not None and provider.search is not Search.BY_ADDRESS:
        return [for_clients(conf, authority, node.rpc) for node in nodes], provider
    try:
        return [Address.parse(authority, NAMENODE_RPC_PORT)], provider
    except ValueError as error:
        raise ConfigError(f"fs.defaultFS=hdfs://{authority}: {error}") from error


class _Call(NamedTuple):
    """What all attempts of a call share."""

    method: Method
    request: Message
    call_id: int
    parse: Parse


class NameNodeProxy:
    """A client for one protocol of the NameNodes of one nameservice."""

    def __init__(
        self,
        addresses: Sequence[Address],
        *,
        network: Network,
        dice: Dice,
        user: str,
        backoff: Backoff,
        timeout_ms: int,
        protocol: str = CLIENT_PROTOCOL,
        provider: ProxyProvider = CONFIGURED,
        limits: ClientLimits | None = None,
        real_user: str | None = None,
        token: Token | None = None,
        silence_ms: int = 0,
    ) -> None:
        """Creates a client for each NameNode. `timeout_ms` bounds each attempt of a call
        (ipc.client.rpc-timeout.ms). `real_user` is the user who acts for `user`, if there is
        one. `token` replaces the network's login. `silence_ms` is hdfsd.client.silence.timeout.
        A SharedName is looked up before the first call, and again after each failover."""
        assert addresses, "a nameservice without NameNodes"
        client_id = dice.token(16)
        observing = provider.search is Search.READING_OBSERVERS
        self._client_at = partial(
            RpcClient,
            network,
            protocol=protocol,
            user=user,
            real_user=real_user,
            dice=dice,
            client_id=client_id,
            # Without state ids, an observer refuses reads: only the active NameNode answers them.
            aligned=observing,
            limits=limits,
            token=token,
        )
        self._clients = [self._client_at(address) for address in addresses]
        self._network = network
        self._names = list(dict.fromkeys(one for one in addresses if isinstance(one, SharedName)))
        self._look_up: asyncio.Task[None] | None = None
        self._methods = PROTOCOLS[protocol].methods
        self._dice = dice
        self._backoff = backoff
        self._timeout_ms = timeout_ms
        self._provider = provider
        self._route = _route(len(addresses), provider)
        self._observers = _observers(len(addresses), provider, dice) if observing else None
        self._msync = asyncio.Lock()
        self._call_ids = itertools.count()
        self._watch: NameNodeWatch | None = None
        if silence_ms and protocol == CLIENT_PROTOCOL:
            self._watch = NameNodeWatch(
                self._clients,
                silence_ms,
                self._ask_state,
                self._on_active,
                partial(self._ask, *ACTIVE_PROBE),
            )
        self._findings = 0
        """How often the background calls that look for the active NameNode have found one."""

    @property
    def address(self) -> Address:
        """Returns the address of the NameNode that is called first: the last active one."""
        return self._clients[self._route.first].address

    @property
    def state_id(self) -> int | None:
        """Returns the highest transaction id that any NameNode has reported in a reply. Reads from
        an observer send it."""
        seen = [client.state_id for client in self._clients if client.state_id is not None]
        return max(seen, default=None)

    @property
    def has_fallen_back(self) -> bool:
        """Returns whether a client with Kerberos has found a NameNode without security."""
        return any(client.has_fallen_back for client in self._clients)

    async def call(self, method: str, request: Message, parse: Parse = parse_reply) -> Any:
        """Returns the response of the active NameNode, or of an observer if the call is a read that
        it may answer.

        Raises RemoteFault if the reply is an error. Raises LinkError if no NameNode accepted the
        call in dfs.client.failover.max.attempts attempts, or if it may have been executed and must
        not be repeated.
        """
        if self._names and self._look_up is None:
            self._follow_names()
        if self._look_up is not None and isinstance(self._clients[0].address, SharedName):
            await asyncio.wait([self._look_up])
        call = self._new_call(method, request, parse)
        if self._observers is None:
            return await self._call_active(call)
        if call.method.read_only and not call.method.active_only:
            return await self._read(self._observers, call)
        return await self._call_and_note_active(self._observers, call)

    def _new_call(self, method: str, request: Message, parse: Parse = parse_reply) -> _Call:
        """Takes the next call id. All connections share one counter, because they
        share the client id, and the two ids together identify a call."""
        return _Call(self._methods[method], request, next(self._call_ids) & CALL_ID_MAX, parse)

    # --- shared names ---

    def _follow_names(self) -> None:
        """Looks the shared names up in the background, so that a slow resolver delays no call to a
        known NameNode."""
        if self._names and (self._look_up is None or self._look_up.done()):
            self._look_up = asyncio.ensure_future(self._add_new_hosts())

    async def _add_new_hosts(self) -> None:
        """Adds a client for each new host behind the shared names. It replaces the client of a host
        that is neither listed nor connected, if there is one. The list never shrinks, because
        running calls refer to clients by their indexes."""
        listed = [
            FoundHost(host, name.port, name.host)
            for name in self._names
            for host in await self._network.hosts_of(name.host, by_name=name.by_name)
        ]
        clients, count, replaced = self._clients, len(self._clients), []
        free = [
            index
            for index, client in enumerate(clients)
            if isinstance(client.address, SharedName)
            or not (client.address in listed or client.connected)
        ]
        for address in dict.fromkeys(listed):
            if all(client.address != address for client in clients):
                client = self._client_at(address)
                client.state_id = self.state_id
                if free:
                    replaced.append(clients[free[0]])
                    clients[free.pop(0)] = client
                else:
                    clients.append(client)
        if len(clients) > count:
            first, self._route = self._route.first, _route(len(clients), self._provider)
            if self._provider.search is not Search.HEDGED:
                self._route.prefer(first)
            if self._observers is not None:
                self._observers = _observers(len(clients), self._provider, self._dice)
        for client in replaced:
            await client.close()

    # --- the active NameNode ---

    async def _call_active(self, call: _Call) -> Any:
        failovers = retries = shortcuts = 0
        while True:
            targets, findings = self._route.targets(), self._findings
            try:
                return await self._attempt(targets, call, failovers + retries)
            except HdfsdError as error:
                is_old = isinstance(error, RemoteFault) and error.message == OLD_CONNECTION
                if is_old and failovers + retries < self._backoff.attempts_max:
                    if isinstance(error, StandbyError):
                        await self._clients[targets[0]].disconnect("the connection is too old")
                    retries += 1
                    continue  # A new connection needs no pause.
                decision = decide(error, call.method.retry)
                if decision.action is Action.FAIL or self._has_no_other(error):
                    raise
                if failovers + retries >= self._backoff.attempts_max:
                    raise
                if failovers + retries == SILENT_ATTEMPTS:
                    attempts_max = self._backoff.attempts_max
                    log.warning("%s; trying again, at most %d times", error, attempts_max)
                log.info(
                    "%s of %s: %s: %s, because %s",
                    call.method.name,
                    ", ".join(str(self._clients[index].address) for index in targets),
                    error,
                    decision.action.value,
                    decision.reason,
                )
            if decision.action is Action.FAIL_OVER:
                self._route.failed(targets)
                self._follow_names()
                wait_ms = delay_ms(self._backoff, failovers, self._dice)
                failovers += 1
                if self._watch and len(self._clients) > 1 and shortcuts < SHORTCUTS_MAX:
                    if findings == self._findings:
                        await self._watch.sleep(wait_ms / 1000)
                    shortcuts += findings != self._findings
                    continue
            else:
                retries += 1
                wait_ms = delay_ms(self._backoff, retries, self._dice)
            await asyncio.sleep(wait_ms / 1000)

    def _on_active(self, index: int) -> None:
        self._route.prefer(index)
        self._findings += 1

    def _ask_state(self, index: int) -> asyncio.Future[Any]:
        return self._ask("getHAServiceState", client_namenode.HAServiceStateRequestProto(), index)

    def _ask(self, method: str, request: Message, index: int) -> asyncio.Future[Any]:
        call_id = self._new_call(method, request).call_id
        return self._clients[index].send(method, request, deadline_ms=QUESTION_MS, call_id=call_id)

    def _has_no_other(self, error: HdfsdError) -> bool:
        """Returns whether there is only one NameNode, and its address is wrong or it does not serve
        such calls in its state, as is the case for a BackupNode."""
        is_alone = len(self._clients) == 1 and not self._names
        return is_alone and isinstance(error, StandbyError | HostUnknown | WrongPort)

    async def _attempt(self, targets: Sequence[int], call: _Call, retry_count: int) -> Any:
        """Returns the first reply of `targets`, or raises the most informative error."""
        if len(targets) > 1 and call.method.facts.memory is not Memory.NONE:
            # Each copy of the call is marked as a retry. If a NameNode refuses a retry, it records
            # that in the journal, so that no other copy can succeed later (P4).
            retry_count = max(retry_count, 1)
        replies = {index: self._send(index, call, retry_count) for index in targets}
        errors: list[HdfsdError] = []
        try:
            while replies:
                index = await _first_done(replies) if len(replies) > 1 else next(iter(replies))
                try:
                    answer = await replies.pop(index)
                except HdfsdError as error:
                    if is_answer(error, call.method.retry):
                        self._route.answered(index)
                        raise
                    errors.append(error)
                else:
                    self._route.answered(index)
                    return answer
        finally:
            for reply in replies.values():
                reply.cancel()
        raise decisive_error(errors, call.method.retry)

    def _send(
        self, index: int, call: _Call, retry_count: int = 0, timeout_ms: int = 0
    ) -> asyncio.Future[Any]:
        client = self._clients[index]
        if client.aligned:
            # A NameNode must first apply every transaction that another one has reported.
            client.state_id = self.state_id
        reply = client.send(
            call.method.name,
            call.request,
            deadline_ms=timeout_ms or self._timeout_ms,
            call_id=call.call_id,
            retry_count=retry_count,
            parse=call.parse,
        )
        if self._watch is not None:
            self._watch.add(index, reply)
        return reply

    # --- observers ---

    async def _read(self, observers: Observers, call: _Call) -> Any:
        reading = ObserverRead(observers, _now_ms())
        while True:
            step = reading.next(_now_ms())
            if step.action is ReadAction.MSYNC:
                await self._sync(observers)
            elif step.action is ReadAction.PROBE:
                observers.probed(step.index, is_observer=await self._is_observer(step.index))
            elif step.action is ReadAction.READ_ACTIVE:
                log.debug("calling %s on the active NameNode: %s", call.method.name, step.reason)
                return await self._call_and_note_active(observers, call)
            else:
                try:
                    return await self._send(step.index, call)
                except HdfsdError as error:
                    if is_answer(error, call.method.retry):
                        raise
                    address = self._clients[step.index].address
                    log.info("%s failed on observer %s: %s", call.method.name, address, error)
                    reading.failed(step.index, on_active=isinstance(error, ObserverRetryOnActive))

    async def _call_and_note_active(self, observers: Observers, call: _Call) -> Any:
        answer = await self._call_active(call)
        observers.active_replied(_now_ms())
        return answer

    async def _sync(self, observers: Observers) -> None:
        request = client_namenode.MsyncRequestProto()
        if self._provider.auto_msync_ms == 0:
            await self._call_and_note_active(observers, self._new_call("msync", request))
            return
        # All reads that are waiting share one msync.
        async with self._msync:
            if observers.must_msync(_now_ms()):
                await self._call_and_note_active(observers, self._new_call("msync", request))

    async def _is_observer(self, index: int) -> bool:
        """Returns whether a NameNode is an observer. The result is False if it does not answer in
        time."""
        call = self._new_call("getHAServiceState", client_namenode.HAServiceStateRequestProto())
        try:
            answer = await self._send(index, call, timeout_ms=self._provider.state_probe_timeout_ms)
        except HdfsdError as error:
            log.info("can't get the HA state of %s: %s", self._clients[index].address, error)
            return False
        return bool(answer.state == ha_service.OBSERVER)

    async def close(self) -> None:
        self._names = []
        if self._look_up is not None:
            self._look_up.cancel()
            await asyncio.wait([self._look_up])
        if self._watch is not None:
            await self._watch.close()
        for client in self._clients:
            await client.close()


async def _first_done(replies: Mapping[int, asyncio.Future[Any]]) -> int:
    await asyncio.wait(replies.values(), return_when=asyncio.FIRST_COMPLETED)
    return next(index for index, reply in replies.items() if reply.done())


def _route(count: int, provider: ProxyProvider) -> NameNodeRoute:
    return HedgedRoute(count) if provider.search is Search.HEDGED else FailoverRoute(count)


def _observers(count: int, provider: ProxyProvider, dice: Dice) -> Observers:
    order = list(range(count))
    if provider.random_order:
        dice.shuffle(order)
    return Observers(
        order, auto_msync_ms=provider.auto_msync_ms, probe_ms=provider.observer_probe_ms
    )


def _now_ms() -> float:
    return asyncio.get_running_loop().time() * 1000


def proxy_of(
    settings: ClientSettings,
    addresses: Sequence[Address],
    *,
    network: Network,
    dice: Dice,
    user: str,
    real_user: str | None = None,
    protocol: str = CLIENT_PROTOCOL,
    provider: ProxyProvider = CONFIGURED,
    token: Token | None = None,
) -> NameNodeProxy:
    """Creates a proxy that waits and repeats calls as `settings` specify. The caller must `close`
    it."""
    return NameNodeProxy(
        addresses,
        network=network,
        dice=dice,
        user=user,
        real_user=real_user,
        backoff=_backoff(settings, addresses),
        timeout_ms=settings.rpc_timeout_ms,
        protocol=protocol,
        provider=provider,
        limits=limits_of(settings),
        token=token,
        silence_ms=settings.silence_ms,
    )


def _backoff(settings: ClientSettings, namenodes: Sequence[Address]) -> Backoff:
    """Returns how often and when a call is repeated."""
    if len(namenodes) == 1 and not isinstance(namenodes[0], SharedName):
        # No other NameNode can take over: Hadoop's ipc.Client only waits for a restart.
        return Backoff(
            settings.connect_retry_ms, settings.connect_retry_ms, settings.connect_retries_max
        )
    return Backoff(
        settings.failover_delay_ms, settings.failover_delay_max_ms, settings.failover_attempts_max
    )
