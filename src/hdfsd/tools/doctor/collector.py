"""Driver. Queries all daemons of a configuration at the same time.

DataNodes are asked afterwards, because their addresses come from a NameNode. So a collection takes
a few time limits at most, however many machines are dead.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from urllib.parse import urlsplit

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.nameservices import (
    JOURNALNODE_RPC_PORT,
    ZOOKEEPER_PORT,
    BookKeeperAddress,
    JournalAddress,
    NameNodeAddresses,
    SharedEdits,
    journal_of,
    namenode_ids,
    namenodes,
    nameservice_ids,
)
from hdfsd.base.config.protection.java_protections import SECURE
from hdfsd.base.config.protection.key_provider import KeyProviderSettings, servers_of
from hdfsd.base.config.web_addresses import TlsAddress, web_address, web_addresses
from hdfsd.base.errors import ConfigError, HdfsdError, NotBuilt
from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import (
    OURS,
    Cluster,
    Contact,
    DataNode,
    ElectionCopies,
    JournalNode,
    Machine,
    NameNode,
    Nameservice,
    OtherDaemon,
    Reply,
    StoredPolicy,
    answered,
)
from hdfsd.tools.doctor.questions import Questions

DATANODES_AT_ONCE = 200
SECONDARY_KEY = "dfs.namenode.secondary.http-address"
ZOOKEEPER_TLS_KEYS = ("hadoop.zk.ssl.enabled", "dfs.ha.zkfc.client.ssl.enabled")
JOURNAL_PAGE_KEYS = ("dfs.journalnode.http-address", "dfs.journalnode.https-address")
Bookies = Callable[[BookKeeperAddress, str], Awaitable[Sequence[str]]]
"""A function that lists the bookies that are registered below a znode."""
LeaseServers = Callable[[], Awaitable[Sequence[tuple[str, Reply[bool]]]]]
"""A function that asks each server of etcd or Kubernetes for the election's record."""
ZooKeeperCopies = Callable[[Sequence[Address]], Awaitable[ElectionCopies]]
"""A function that asks these ZooKeeper servers for their copies of the elections."""


def members(conf: Configuration) -> tuple[Nameservice, ...]:
    """Returns the nameservices and their daemons, without asking them. A nameservice that is
    configured incorrectly is left out."""
    found = []
    for service in nameservice_ids(conf):
        try:
            nodes = tuple(NameNode(addresses) for addresses in namenodes(conf, service))
            journal = _journal(conf, service)
        except HdfsdError:
            continue  # settings_rules reports the error.
        journalnodes: tuple[JournalNode, ...] = ()
        if isinstance(journal, JournalAddress):
            journalnodes = tuple(JournalNode(a, journal.journal_id) for a in journal.nodes)
        found.append(
            Nameservice(service, nodes, journal, journalnodes, others=_others(conf, nodes))
        )
    return tuple(found)


def _journal(conf: Configuration, service: str) -> SharedEdits | None:
    journals = (journal_of(conf, service, node) for node in namenode_ids(conf, service))
    return next((journal for journal in journals if journal is not None), None)


def _others(conf: Configuration, nodes: Sequence[NameNode]) -> tuple[OtherDaemon, ...]:
    """Returns the SecondaryNameNode if one is configured. Its key has a default, which does not
    count."""
    scoped = conf.scoped(nodes[0].addresses.nameservice, nodes[0].addresses.node_id)
    if len(nodes) > 1 or scoped.source(SECONDARY_KEY) == "default":
        return ()
    http, _ = web_addresses(scoped, SECONDARY_KEY, "dfs.namenode.secondary.https-address")
    return (OtherDaemon("SecondaryNameNode", http),)


def journal_page(conf: Configuration, rpc: Address) -> Address | None:
    """Returns the web address of a secure JournalNode, if the configuration shows it. The default
    port counts only for a JournalNode whose RPC port is the default one too."""
    try:
        page, _ = web_addresses(conf, *JOURNAL_PAGE_KEYS)
        is_set = conf.source(JOURNAL_PAGE_KEYS[isinstance(page, TlsAddress)]) != "default"
        is_own = rpc.port == conf.value("dfs.journalnode.rpc-address").port
        is_known = is_own and (is_set or rpc.port == JOURNALNODE_RPC_PORT)
        return replace(page, host=rpc.host) if is_known and uses_kerberos(conf) else None
    except ConfigError:
        return None


def zookeeper_servers(conf: Configuration) -> tuple[Address, ...]:
    """Returns the ZooKeeper servers of the election. Invalid addresses are left out."""
    listed = (conf.get("ha.zookeeper.quorum") or "").partition("/")[0]
    found = []
    for part in filter(None, (part.strip() for part in listed.replace("\n", ",").split(","))):
        try:
            found.append(Address.parse(part, ZOOKEEPER_PORT))
        except ValueError:
            continue
    return tuple(found)


def key_servers(conf: Configuration) -> tuple[OtherDaemon, ...]:
    """Returns the servers of the KMS. An invalid URI has none."""
    try:
        uri = KeyProviderSettings.from_configuration(conf).uri
        urls = [*map(urlsplit, servers_of(uri) if uri else ())]
    except ConfigError, NotBuilt:
        return ()
    return tuple(
        OtherDaemon("KMS", web_address(url.hostname or "", port, tls=url.scheme == "https"))
        for url in urls
        for port in [url.port or (443 if url.scheme == "https" else 80)]
    )


def hosts(conf: Configuration) -> frozenset[str]:
    """Returns all host names in the configuration."""
    found = {address.host for address in zookeeper_servers(conf)}
    for service in members(conf):
        for node in service.namenodes:
            found |= {node.addresses.rpc.host, node.addresses.http.host}
        found |= {node.address.host for node in service.journalnodes}
    return frozenset(found)


class Collector:
    def __init__(
        self,
        conf: Configuration,
        questions: Questions,
        bookies: Bookies,
        as_user: Questions | None = None,
        lease_servers: LeaseServers | None = None,
        zookeeper_copies: ZooKeeperCopies | None = None,
    ) -> None:
        """`as_user` has the user's own login, if `questions` has that of a daemon."""
        self._as_user = as_user
        self._lease_servers = lease_servers
        self._zookeeper_copies = zookeeper_copies
        self._conf = conf
        self._ask = questions
        self._bookies = bookies
        self._at_once = asyncio.Semaphore(DATANODES_AT_ONCE)

    async def collect(self, machine: Machine, earlier: Cluster | None = None) -> Cluster:
        """Asks all daemons. `earlier` is the result of the first look, if this is the second."""
        servers = zookeeper_servers(self._conf)
        tls = next(filter(None, map(self._conf.get, ZOOKEEPER_TLS_KEYS)), "").lower() == "true"
        tls = tls or self._conf.java_options("zkfc").get(SECURE, "").lower() == "true"
        services, zookeepers, lease_servers, kms = await asyncio.gather(
            _all(self._nameservice(service) for service in members(self._conf)),
            _all(self._ask.zookeeper(address, tls=tls) for address in servers),
            self._lease_servers() if self._lease_servers else _all(()),
            _all(map(self._other, key_servers(self._conf))),
        )
        serving = [at for at, reply in zip(servers, zookeepers, strict=True) if reply.value]
        copies: ElectionCopies = {}
        if self._zookeeper_copies and len(serving) > 1:
            copies = await self._zookeeper_copies(serving)
        return Cluster(
            conf=self._conf,
            wall_ms=self._ask.clock.wall_ms(),
            nameservices=services,
            zookeepers=tuple(zip(servers, zookeepers, strict=True)),
            lease_servers=lease_servers,
            election_copies=copies,
            key_servers=kms,
            machine=machine,
            earlier=earlier,
        )

    async def _nameservice(self, service: Nameservice) -> Nameservice:
        if isinstance(journal := service.journal, JournalAddress) and journal.is_resolved:
            seating = await self._ask.seating(journal)
            service = replace(
                service,
                journalnodes=tuple(JournalNode(a, journal.journal_id) for a in seating.nodes),
                size_doubt=seating.doubt if seating.record is None else "",
            )
        nodes, journalnodes, others, bookies = await asyncio.gather(
            _all(self._namenode(n.addresses, has_ha=service.has_ha) for n in service.namenodes),
            _all(self._journalnode(node) for node in service.journalnodes),
            _all(self._other(daemon) for daemon in service.others),
            self._registered(service),
        )
        asked = replace(
            service, namenodes=nodes, journalnodes=journalnodes, others=others, bookies=bookies
        )
        asked = await self._with_present_members(asked)
        reporting = asked.leader or next((n for n in nodes if n.datanodes.value), None)
        rows = reporting.datanodes.value or () if reporting else ()
        datanodes, copies, policies = await asyncio.gather(
            _all(self._datanode(DataNode(row)) for row in rows if not row.is_dead),
            _all(self._other(daemon) for daemon in _copies(reporting)),
            self._snapshot_policies(asked.leader),
        )
        return replace(
            asked, datanodes=datanodes, others=(*others, *copies), snapshot_policies=policies
        )

    async def _snapshot_policies(self, active: NameNode | None) -> Reply[Sequence[StoredPolicy]]:
        if active is None or active.bean("NameNodeInfo").get("NumberOfSnapshottableDirs") == 0:
            return Reply()
        return await self._ask.snapshot_policies(active.addresses.rpc)

    async def _with_present_members(self, service: Nameservice) -> Nameservice:
        """Replaces the JournalNodes of an outdated site file by the stored members."""
        rank = (-1, -1)
        while (record := service.membership) is not None and record.rank > rank:
            rank, journal_id = record.rank, service.journalnodes[0].journal_id
            if set(record.members) == {node.address for node in service.journalnodes}:
                break
            nodes = await _all(
                self._journalnode(JournalNode(a, journal_id)) for a in record.members
            )
            service = replace(service, journalnodes=nodes)
        return service

    async def _namenode(self, addresses: NameNodeAddresses, *, has_ha: bool) -> NameNode:
        automatic = has_ha and self._conf.get_bool("dfs.ha.automatic-failover.enabled")
        status, health, datanodes, page, settings, controller = await asyncio.gather(
            _if(has_ha, self._ask.status, addresses.for_servers),
            _if(has_ha, self._ask.health, addresses.for_servers),
            self._ask.datanodes(addresses.rpc),
            self._ask.page(addresses.http),
            self._ask.settings(addresses.http, self._conf),
            _if(automatic, self._ask.controller, addresses.zkfc),
        )
        node = NameNode(addresses, status, health, datanodes, page, settings, controller)
        if OURS in node.version:
            node = replace(node, errors=await self._ask.errors(addresses.http))
        if self._as_user is None or not node.is_alive:
            return node
        return replace(node, own_login=await self._as_user.login(addresses.rpc))

    async def _journalnode(self, node: JournalNode) -> JournalNode:
        formatted, page = await self._ask.journal(node.address, node.journal_id)
        identity = await _if(
            formatted.value is not None,
            lambda address: self._ask.journal_identity(address, node.journal_id),
            node.address,
        )
        node = replace(node, formatted=formatted, page=page, identity=identity.value or "")
        is_denied = formatted.contact is Contact.REFUSED and formatted.cause is None
        if is_denied and (address := journal_page(self._conf, node.address)) is not None:
            # In secure mode, only daemons may call a JournalNode, but every user may see its page.
            node = replace(node, page=await self._ask.page(address))
            if (is_formatted := node.formatted_by_page()) is not None:
                return replace(node, formatted=answered(is_formatted))
        return node

    async def _datanode(self, node: DataNode) -> DataNode:
        async with self._at_once:
            return replace(node, page=await self._ask.page(node.row.http))

    async def _other(self, daemon: OtherDaemon) -> OtherDaemon:
        return replace(daemon, page=await self._ask.page(daemon.http))

    async def _registered(self, service: Nameservice) -> Reply[Sequence[str]]:
        if not isinstance(service.journal, BookKeeperAddress):
            return Reply()
        path = self._conf.get("dfs.namenode.bookkeeperjournal.zk.availablebookies") or ""
        try:
            async with asyncio.timeout(self._ask.timeout_ms / 1000):
                return answered(await self._bookies(service.journal, path))
        except (HdfsdError, TimeoutError) as error:
            return Reply(Contact.UNREACHABLE, str(error) or "no answer in time")


async def _all[T](questions: Iterable[Awaitable[T]]) -> tuple[T, ...]:
    return tuple(await asyncio.gather(*questions))


async def _if[T](
    wanted: bool, ask: Callable[[Address], Awaitable[Reply[T]]], at: Address
) -> Reply[T]:
    return await ask(at) if wanted else Reply()


def _copies(node: NameNode | None) -> Sequence[OtherDaemon]:
    """Returns the CheckpointNodes and BackupNodes that have registered with a NameNode."""
    rows = node.own_bean("Subordinates").get("Nodes") or () if node else ()
    found = []
    for row in rows:
        try:
            found.append(OtherDaemon(str(row["Role"]), Address.parse(row["HttpAddress"])))
        except ConfigError, ValueError:
            continue
    return found
