"""Adapter. Finds out which parts of a cluster already hold data. It changes nothing."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import directories
from hdfsd.base.config.nameservices import JournalAddress, NameNodeAddresses, namenode_ids
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import (
    DENIALS,
    REFUSED_LOGINS,
    HdfsdError,
    LinkError,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import Coordination
from hdfsd.base.storage.upgrade_states import CURRENT, PREVIOUS, TEMPORARY, has_content
from hdfsd.daemons.lock_choice import coordination_of
from hdfsd.daemons.namenode.format import new_info
from hdfsd.daemons.namenode.name_directories import name_storage
from hdfsd.daemons.namenode.unused_journal import is_left_by_format
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.web.metrics.jmx_client import read_bean
from hdfsd.io.site import is_local_host
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.node import layout
from hdfsd.journal.rules.members import Membership, newest, record_in
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import hdfs_server, qjournal
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL, QJOURNAL_PROTOCOL
from hdfsd.tools.deploy.roles import is_set
from hdfsd.tools.deploy.steps import Content, NameNodeFacts, Unknown

ANSWER_MS = 10_000
DATANODE_BEAN = "Hadoop:service=DataNode,name=DataNodeInfo"


def directory_content(root: str) -> Content:
    """Returns whether a storage directory has files. Raises OSError if it can't be read."""
    return Content.DATA if has_content(root, os.listdir) else Content.EMPTY


def journal_directory_content(root: str) -> Content:
    """Works like `directory_content` for a JournalNode's journal. A journal without VERSION counts
    as empty if it has only the files of an interrupted format, and as incomplete if it has more."""
    current = f"{root}/{CURRENT}"
    names = os.listdir(current) if os.path.exists(current) else []
    if layout.VERSION in names or any(os.path.exists(f"{root}/{name}") for name in TEMPORARY):
        return Content.DATA
    is_empty = layout.is_unfinished_format(names) and not os.path.exists(f"{root}/{PREVIOUS}")
    return Content.EMPTY if is_empty else Content.INCOMPLETE


async def namenode_facts(
    conf: Configuration, settings: NameNodeSettings, workers: Sequence[str], ports: RealPorts
) -> NameNodeFacts:
    """Collects the facts for steps.namenode_step. It asks only as many peers as the step needs."""
    facts = NameNodeFacts(
        own=_name_directories(settings, ports),
        is_first=namenode_ids(conf, settings.nameservice)[0] == settings.node_id,
        peers={},
    )
    if facts.own is not Content.EMPTY:
        return facts
    peers = {f"{n.node_id} at {n.for_servers}": await _namenode(n, ports) for n in settings.peers}
    facts = replace(facts, peers=peers)
    if not facts.is_first or Content.DATA in peers.values():
        return facts
    is_repeated = await is_left_by_format(settings, name_storage(settings, ports), ports)
    return replace(
        facts,
        journal=Content.EMPTY if is_repeated else await _shared_journal(settings, ports),
        election=await _election(conf) if settings.automatic_failover else Content.EMPTY,
        other_data=(*_local_data(conf), *await _serving_datanodes(conf, workers, ports)),
    )


def _name_directories(settings: NameNodeSettings, ports: RealPorts) -> Content:
    storage = name_storage(settings, ports)
    used = [root for root in storage.all_dirs if directory_content(root) is Content.DATA]
    if not used or storage.is_unfinished():
        return Content.EMPTY
    # The NameNode itself repairs an upgrade or a rollback that was interrupted.
    is_changing = any(os.path.exists(f"{root}/{name}") for root in used for name in TEMPORARY)
    if is_changing or (any(map(storage.is_formatted, used)) and storage.images()):
        return Content.DATA
    return Content.INCOMPLETE


async def _namenode(node: NameNodeAddresses, ports: RealPorts) -> Content | Unknown:
    rpc = _client(node.for_servers, NAMENODE_PROTOCOL, ports)
    try:
        await rpc.call("versionRequest", hdfs_server.VersionRequestProto(), deadline_ms=ANSWER_MS)
        return Content.DATA
    except (*DENIALS, *REFUSED_LOGINS):
        raise
    except (LinkError, RemoteFault) as error:
        return Unknown(str(error))
    finally:
        await rpc.close()


async def journal_content(address: Address, journal_id: str, ports: RealPorts) -> Content | Unknown:
    rpc = _client(address, QJOURNAL_PROTOCOL, ports)
    request = qjournal.IsFormattedRequestProto(jid=qjournal.JournalIdProto(identifier=journal_id))
    try:
        reply = await rpc.call("isFormatted", request, deadline_ms=ANSWER_MS)
        return Content.DATA if reply.isFormatted else Content.EMPTY
    except (*DENIALS, *REFUSED_LOGINS):
        raise
    except (LinkError, RemoteFault) as error:
        return Unknown(
            f"JournalNode {error}" if str(address) in str(error) else f"{address}: {error}"
        )
    finally:
        await rpc.close()


async def journal_nodes(journal: JournalAddress, ports: RealPorts) -> tuple[Address, ...]:
    """Returns the JournalNodes of the site file, or the seats behind its shared names."""
    return await SeatSearch(journal, ports.network, ports.dice, ports.user).nodes()


async def journal_record(
    nodes: Sequence[Address], journal_id: str, ports: RealPorts, answer_ms: int = ANSWER_MS
) -> Membership | None:
    """Returns the highest membership record on those of the JournalNodes that answer."""
    request = qjournal.IsFormattedRequestProto(jid=qjournal.JournalIdProto(identifier=journal_id))

    async def ask(address: Address) -> Membership | None:
        rpc = _client(address, QJOURNAL_PROTOCOL, ports)
        try:
            return record_in(await rpc.call("isFormatted", request, deadline_ms=answer_ms))
        except LinkError, RemoteFault:
            return None
        finally:
            await rpc.close()

    return newest(*await asyncio.gather(*map(ask, nodes)))


def _client(address: Address, protocol: str, ports: RealPorts) -> RpcClient:
    return RpcClient(ports.network, address, protocol, user=ports.user, dice=ports.dice)


async def _shared_journal(settings: NameNodeSettings, ports: RealPorts) -> Content | Unknown:
    if settings.journal is None:
        return Content.EMPTY
    if isinstance(settings.journal, JournalAddress):
        name, nodes = settings.journal.journal_id, await journal_nodes(settings.journal, ports)
        found = await asyncio.gather(*(journal_content(node, name, ports) for node in nodes))
        if Content.DATA in found:
            return Content.DATA
        reasons = [one.reason for one in found if isinstance(one, Unknown)]
        return Unknown("; ".join(reasons)) if reasons else Content.EMPTY
    journal = open_journal(settings, new_info(None, ports), ports, ports.user)
    try:
        return Content.DATA if await journal.has_data() else Content.EMPTY
    except QuorumLost as error:
        return Unknown(str(error))
    finally:
        await journal.close()


@asynccontextmanager
async def lock_service(conf: Configuration) -> AsyncIterator[tuple[Coordination, str]]:
    """Yields a session with the lock service, and the place of the lock. Raises LinkError."""
    coordination, place = coordination_of(FailoverSettings.from_configuration(conf, is_local_host))
    try:
        await coordination.open(lambda _: None)
        yield coordination, place
    finally:
        await coordination.close()


async def _election(conf: Configuration) -> Content | Unknown:
    try:
        async with lock_service(conf) as (coordination, _):
            return Content.EMPTY if await coordination.read_breadcrumb() is None else Content.DATA
    except LinkError as error:
        return Unknown(str(error))


def _local_data(conf: Configuration) -> list[str]:
    """Returns this host's directories with blocks or checkpoints. The default directories are left
    out, because they are in /tmp, where any earlier experiment may have left files."""
    roots: list[str] = []
    if is_set(conf, "dfs.datanode.data.dir"):
        roots += [one.path for one in DataNodeSettings.from_configuration(conf).directories]
    if is_set(conf, "dfs.namenode.checkpoint.dir"):
        roots += directories(conf, "dfs.namenode.checkpoint.dir")
    return [root for root in roots if directory_content(root) is Content.DATA]


async def _serving_datanodes(
    conf: Configuration, workers: Sequence[str], ports: RealPorts
) -> list[str]:
    """Returns the running DataNodes that have joined a cluster."""
    pages = DataNodeSettings.from_configuration(conf).http

    async def has_joined(host: str) -> bool:
        url = url_of(replace(pages, host=host))
        try:
            bean = await read_bean(ports.http_client, url, DATANODE_BEAN, timeout_ms=ANSWER_MS)
        except HdfsdError:
            return False
        return bool(bean.get("ClusterId"))

    joined = await asyncio.gather(*map(has_joined, workers))
    return [f"the DataNode on {host}" for host, found in zip(workers, joined) if found]
