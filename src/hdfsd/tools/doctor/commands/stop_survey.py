"""Adapter. Collects the facts for `hdfsd ok-to-stop`, and applies rules.stop_rules to them."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import BookKeeperAddress, journal_of, nameservice_ids
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.io.site import addresses_of, is_local_host
from hdfsd.protocol.transfer.probes import answers
from hdfsd.tools.doctor.commands.doctor import Arguments, collecting
from hdfsd.tools.doctor.commands.doctor_machine import this_machine
from hdfsd.tools.doctor.commands.stop_locks import LockQuestions
from hdfsd.tools.doctor.description import Cluster, Nameservice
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
