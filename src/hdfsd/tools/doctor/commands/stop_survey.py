"""Adapter. Collects the facts for `hdfsd ok-to-stop`, and applies rules.stop_rules to them."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    BookKeeperAddress,
    NameNodeAddresses,
    journal_of,
    nameservice_ids,
)
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.locks import EtcdSettings, LeaseSettings
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.daemons.lock_choice import zookeeper_context
from hdfsd.io.locks.etcd import EtcdStore
from hdfsd.io.locks.lease_stores import servers_of, store_of
from hdfsd.io.site import addresses_of, is_local_host
from hdfsd.io.zookeeper.sasl import CONTROLLER_OPTIONS, JOURNAL_OPTIONS, login_for
from hdfsd.io.zookeeper.tls import context_for
from hdfsd.io.zookeeper.znodes import ZooKeeperZnodes
from hdfsd.protocol.transfer.probes import answers
from hdfsd.tools.doctor.collector import zookeeper_servers
from hdfsd.tools.doctor.commands.doctor import Arguments, collecting
from hdfsd.tools.doctor.commands.doctor_machine import this_machine
from hdfsd.tools.doctor.description import Cluster, Contact, Nameservice, Reply, answered
from hdfsd.tools.doctor.ensembles import Ensemble, etcd_ensemble, host_of, zookeeper_ensemble
from hdfsd.tools.doctor.questions import Questions
from hdfsd.tools.doctor.rules.failover_rules import AUTOMATIC
from hdfsd.tools.doctor.rules.stop_rules import (
    HOSTS,
    Reason,
    StopFacts,
    datanode_rows,
    names_of,
    reasons_against,
)

WALK_MS = 120_000
"""The extra time in which the active NameNode may check the blocks."""


async def survey(conf: Configuration, hosts: Sequence[str], timeout_s: float) -> list[Reason]:
    """Returns the reasons against stopping all of these machines now. Raises ConfigError."""
    _identities.cache_clear()
    machine = this_machine(conf, timeout_s)
    options = Arguments(timeout_s=timeout_s, tries_own_login=False)
    async with collecting(conf, machine, options) as (collector, questions):
        cluster = await collector.collect(machine)
        if not 0 < len(cluster.nameservices) == len(nameservice_ids(conf)):
            raise ConfigError("a nameservice is missing or invalid: run `hdfsd doctor`")
        return await _Survey(cluster, questions, hosts).reasons()


@cache
def _identities(host: str) -> frozenset[str]:
    """Returns the name and the addresses of a host. All addresses of this machine share a mark,
    because its own name often resolves to a loopback address."""
    return frozenset({host.lower(), *addresses_of(host), *["this machine"] * is_local_host(host)})


def _is_same(one: str, other: str) -> bool:
    return not _identities(one).isdisjoint(_identities(other))


class _Survey:
    def __init__(self, cluster: Cluster, questions: Questions, hosts: Sequence[str]) -> None:
        self._cluster = cluster
        self._ask = questions
        self._hosts = hosts
        # A DataNode shows that its name and its address belong to one machine.
        pairs = {names_of(row) for one in cluster.nameservices for row in datanode_rows(one)}
        self._names = [*hosts]
        self._names += [name for pair in pairs if any(map(self._stops, pair)) for name in pair]
        login = questions.network.login
        security = login.settings if login else SecuritySettings()
        self._locks = LockQuestions(security, _is_same, questions.timeout_ms)

    def _stops(self, host: str) -> bool:
        return any(_is_same(host, name) for name in self._names)

    async def reasons(self) -> list[Reason]:
        found = await asyncio.gather(*map(self._facts, self._cluster.nameservices))
        known = {host for facts in found for host in facts.hosts()}
        reasons = [
            Reason(HOSTS, f"no daemon of this cluster is known on {host}", is_certain=False)
            for host in self._hosts
            if not any(_is_same(host, other) for other in known)
        ]
        reasons += [
            Reason(HOSTS, f"{host} has no address, so it may be one of these machines", False)
            for host, addresses in self._cluster.machine.addresses.items()
            if not addresses and not self._stops(host)
        ]
        for facts in found:
            reasons += reasons_against(self._cluster, facts, self._stops)
        return reasons

    async def _facts(self, service: Nameservice) -> StopFacts:
        node = service.leader or service.namenodes[0]
        conf, facts = self._cluster.conf_of(node), StopFacts(service)
        if service.journal is None and journal_of(conf, service.name, node.addresses.node_id):
            raise ConfigError(
                f"the site files lack the journal of {service.title}: ask on a server"
            )
        if service.has_ha and conf.get_bool(AUTOMATIC):
            lock = await self._locks.election(self._cluster.conf, node.addresses, self._names)
            facts = replace(facts, lock=lock)
        if isinstance(service.journal, BookKeeperAddress):
            store = await self._locks.ledger_store(service.journal.servers)
            facts = replace(facts, ledger_store=store, bookies=await self._bookies(service))
        stopping = {r.name for r in datanode_rows(service) if any(map(self._stops, names_of(r)))}
        # A NameNode may not have noticed yet that a DataNode is gone.
        doubted = {one.row.name for one in service.datanodes if not one.page.is_alive}
        patient = replace(self._ask, timeout_ms=self._ask.timeout_ms + WALK_MS)
        views = await asyncio.gather(
            *(
                patient.stop_impact(one.addresses.http, stopping, doubted)
                if one is service.leader and one.page.is_alive
                else self._ask.stop_impact(one.addresses.http, (), stopping | doubted)
                for one in service.namenodes
            )
        )
        return replace(facts, views={one.name: v for one, v in zip(service.namenodes, views)})

    async def _bookies(self, service: Nameservice) -> Mapping[Address, bool] | None:
        if service.bookies.value is None:
            return None
        try:
            addresses = [Address.parse(name) for name in service.bookies.value]
        except ValueError:
            return None
        network, limit_ms = self._ask.network, self._ask.timeout_ms
        probes = (answers(network, address, limit_ms, in_process=True) for address in addresses)
        return dict(zip(addresses, await asyncio.gather(*probes), strict=True))


# --- whether each server of ZooKeeper, etcd or Kubernetes is in the quorum ---


class LockQuestions:
    def __init__(
        self, security: SecuritySettings, is_same: Callable[[str, str], bool], timeout_ms: int
    ) -> None:
        self._security = security
        self._is_same = is_same
        self._timeout_ms = timeout_ms

    async def election(
        self, conf: Configuration, node: NameNodeAddresses, hosts: Sequence[str]
    ) -> Ensemble | None:
        """Asks the lock service of a NameNode's controller. A file lock has no servers."""
        own = {"dfs.nameservice.id": node.nameservice, "dfs.ha.namenode.id": node.node_id}
        try:
            settings = FailoverSettings.from_configuration(conf.with_overrides(own), lambda _: True)
            if settings.lease is not None:
                return await self._leases(settings.lease, settings.environment, hosts)
            if settings.zookeeper is not None:
                return await self._zookeeper(
                    zookeeper_servers(conf.scoped(node.nameservice, node.node_id)),
                    login=login_for(os.environ, CONTROLLER_OPTIONS, self._security),
                    tls=zookeeper_context(settings, settings.zookeeper.tls),
                )
            if settings.lock_dir is None:
                raise ConfigError("the site files of this machine name none")
        except ConfigError as error:
            return Ensemble("the lock service", doubt=str(error))
        return None

    async def ledger_store(self, servers: Sequence[Address]) -> Ensemble:
        login = login_for(os.environ, JOURNAL_OPTIONS, self._security)
        return await self._zookeeper(servers, login=login, tls=context_for("namenode"))

    async def _zookeeper(self, servers: Sequence[Address], **options: Any) -> Ensemble:
        sessions: dict[Address, int] = {}

        async def ask(server: Address) -> Reply[str]:
            limit_ms = self._timeout_ms
            znodes = ZooKeeperZnodes(
                str(server), session_timeout_ms=limit_ms, patience_ms=limit_ms, **options
            )
            try:
                # The quorum must agree to a new session, so a server that is cut off can't answer.
                if (config := await znodes.get("/zookeeper/config")) is None:
                    return Reply(Contact.REFUSED, "it does not list its members")
                if znodes.session_id is not None:
                    sessions[server] = znodes.session_id
                return answered((config.data or b"").decode(errors="replace"))
            except HdfsdError as error:
                return Reply(Contact.UNREACHABLE, str(error))
            finally:
                await znodes.close()

        replies = await asyncio.gather(*map(ask, servers))
        return zookeeper_ensemble(dict(zip(servers, replies, strict=True)), self._is_same, sessions)

    async def _leases(
        self, settings: LeaseSettings, values: Mapping[str, str], hosts: Sequence[str]
    ) -> Ensemble:
        async def ask(url: str) -> Reply[Mapping[str, Any]]:
            store = store_of(replace(settings, servers=(url,)), values, self._timeout_ms)
            try:
                await store.read()
                return answered(await store.members() if isinstance(store, EtcdStore) else {})
            except HdfsdError as error:
                return Reply(Contact.UNREACHABLE, str(error))
            finally:
                await store.close()

        urls = servers_of(settings)
        replies = dict(zip(urls, await asyncio.gather(*map(ask, urls)), strict=True))
        if isinstance(settings, EtcdSettings):
            return etcd_ensemble(replies)
        if any(self._is_same(host, host_of(url)) for host in hosts for url in urls):
            return Ensemble("Kubernetes", doubt="the quorum behind its API servers is not visible")
        serving = [[host_of(url)] for url in urls if replies[url].value is not None]
        troubles = [reply.detail for reply in replies.values() if reply.value is None]
        return Ensemble("Kubernetes", 1, serving=serving, troubles=troubles)
