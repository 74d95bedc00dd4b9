"""Adapter. Asks each server of ZooKeeper, etcd or Kubernetes whether it is in the quorum."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.locks import EtcdSettings, LeaseSettings
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.daemons.lock_choice import zookeeper_context
from hdfsd.io.locks.etcd import EtcdStore
from hdfsd.io.locks.lease_stores import servers_of, store_of
from hdfsd.io.zookeeper.sasl import CONTROLLER_OPTIONS, JOURNAL_OPTIONS, login_for
from hdfsd.io.zookeeper.tls import context_for
from hdfsd.io.zookeeper.znodes import ZooKeeperZnodes
from hdfsd.tools.doctor.collector import zookeeper_servers
from hdfsd.tools.doctor.description import Contact, Reply, answered
from hdfsd.tools.doctor.ensembles import Ensemble, etcd_ensemble, host_of, zookeeper_ensemble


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
