"""Adapter. `hdfsd namenode -bootstrapStandby`: a copy of another NameNode (BootstrapStandby)."""

from __future__ import annotations

import sys
from dataclasses import dataclass

from hdfsd.base.errors import (
    ConfigError,
    CorruptData,
    HdfsdError,
    InconsistentStorage,
    LinkError,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, TxId
from hdfsd.config.nameservices import NameNodeAddresses
from hdfsd.config.settings.namenode import NameNodeSettings
from hdfsd.config.web_addresses import url_of
from hdfsd.daemons.namenode.kept_copies import keep_only_copies
from hdfsd.daemons.namenode.name_directories import FormatOptions, may_destroy, name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.directories import name_directories
from hdfsd.secondary.primary import PrimaryNameNode, image_query
from hdfsd.storage.name_version import HADOOP_3_3_LAYOUT
from hdfsd.storage.version_file import date_comment

FAILED_CONNECT, INVALID_VERSION, ALREADY_FORMATTED, LOGS_UNAVAILABLE = 2, 3, 5, 6
"""Exit codes of BootstrapStandby."""
RPC_DEADLINE_MS = 20_000


class _NotBootstrapped(HdfsdError):
    """Nothing was copied; `code` is the exit code for the reason."""

    def __init__(self, code: int, text: str) -> None:
        super().__init__(text)
        self.code = code


@dataclass(frozen=True, slots=True)
class _Peer:
    """The NameNode to copy from: its namespace, newest image and newest transaction."""

    node: NameNodeAddresses
    files: PrimaryNameNode
    info: NamespaceInfo
    image_txid: TxId
    newest_txid: TxId
    upgrade_finalized: bool
    layout_fits: bool
    """Whether a NameNode of hdfsd can start on a copy of its files."""


async def bootstrap_standby(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> int:
    """Copies the namespace's newest image from another NameNode into the name directories."""
    if not settings.peers:
        raise ConfigError(
            "-bootstrapStandby needs an HA nameservice: set dfs.ha.namenodes.NAMESERVICE"
        )
    try:
        await _bootstrap(settings, options, ports, user)
    except _NotBootstrapped as failure:
        print(failure, file=sys.stderr)
        return failure.code
    return 0


async def _bootstrap(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> None:
    found = await _ask_peers(settings, ports, user)
    peer, info = found.node, found.info
    if not found.layout_fits:
        raise _NotBootstrapped(
            INVALID_VERSION,
            f"{peer.node_id} has layout version {info.storage.layout_version}, this NameNode "
            f"{NAMENODE_LAYOUT_VERSION}: upgrade it first",
        )
    print(
        f"=====================================================\n"
        f"About to bootstrap Standby ID {settings.node_id} from:\n"
        f"           Nameservice ID: {settings.nameservice}\n"
        f"        Other Namenode ID: {peer.node_id}\n"
        f"  Other NN's HTTP address: {url_of(peer.http)}\n"
        f"  Other NN's IPC  address: {peer.for_servers}\n"
        f"             Namespace ID: {info.storage.namespace_id}\n"
        f"            Block pool ID: {info.block_pool_id}\n"
        f"               Cluster ID: {info.storage.cluster_id}\n"
        f"           Layout version: {info.storage.layout_version}\n"
        f"       isUpgradeFinalized: {str(found.upgrade_finalized).lower()}\n"
        f"=====================================================",
        file=sys.stderr,
    )
    storage = name_storage(settings, ports)
    storage.lock()
    try:
        directories = name_directories(ports.disk, storage)
        try:
            await directories.repair()
        except InconsistentStorage as error:
            print(f"{error.message} It is copied anew.", file=sys.stderr)
        follows = not found.upgrade_finalized and not directories.upgraded()
        # The present content of the directories is kept for a rollback.
        keeps = follows and all(map(storage.is_formatted, storage.all_dirs))
        existing = [] if keeps else storage.has_data()
        if not may_destroy([f"Storage Directory {d}" for d in existing], options):
            raise _NotBootstrapped(ALREADY_FORMATTED, "Nothing was copied.")
        if settings.journal is not None and not options.skip_shared_edits_check:
            await _check_journal(settings, info, ports, user, found.image_txid, found.newest_txid)
        if existing:
            keep_only_copies(ports.disk, storage, "before-bootstrap", (info, found.newest_txid))
        if follows:
            await _follow_upgrade(settings, storage, found, ports)
        else:
            async with storage.replacing() as arriving:
                await arriving.format(info, date_comment(ports.clock.wall_ms()))
                await _fetch(arriving, found)
            if found.upgrade_finalized:
                await directories.finalize()
    finally:
        storage.unlock()


async def _follow_upgrade(
    settings: NameNodeSettings, storage: NameStorage, found: _Peer, ports: RealPorts
) -> None:
    """Copies the image and keeps a `previous` directory, as the upgraded NameNode does until the
    upgrade is finalized (BootstrapStandby.doPreUpgrade)."""
    directories = name_directories(ports.disk, storage)
    if not all(map(storage.is_formatted, storage.all_dirs)):
        print("The original storage directory is not formatted.", file=sys.stderr)
        await storage.format(found.info, date_comment(ports.clock.wall_ms()))
    await directories.set_aside(link_edits=False)
    try:
        await _fetch(storage, found)
    except (HdfsdError, OSError):
        await directories.repair()
        raise
    await directories.complete(found.info, date_comment(ports.clock.wall_ms()))


async def _ask_peers(settings: NameNodeSettings, ports: RealPorts, user: str) -> _Peer:
    """Asks the other NameNodes in turn, and returns the first one that replies."""
    reasons = []
    for node in settings.peers:
        peer = PrimaryNameNode.at(
            node,
            ports,
            user,
            call_timeout_ms=RPC_DEADLINE_MS,
            transfer_timeout_ms=settings.checkpoint.transfer_timeout_ms,
        )
        try:
            info = await peer.namespace()
            layout = info.storage.layout_version
            return _Peer(
                node,
                peer,
                info=info,
                layout_fits=layout == NAMENODE_LAYOUT_VERSION
                or (layout == HADOOP_3_3_LAYOUT and await peer.in_rolling_upgrade()),
                image_txid=await peer.image_txid(),
                newest_txid=await peer.last_txid(),
                upgrade_finalized=await peer.upgrade_finalized(),
            )
        except (LinkError, RemoteFault) as error:
            reasons.append(f"{node.node_id} at {node.for_servers}: {error}")
        finally:
            await peer.rpc.close()
    raise _NotBootstrapped(FAILED_CONNECT, f"no other NameNode answered: {'; '.join(reasons)}")


async def _check_journal(
    settings: NameNodeSettings,
    info: NamespaceInfo,
    ports: RealPorts,
    user: str,
    image_txid: TxId,
    newest_txid: TxId,
) -> None:
    """Checks that the journal has the transactions after the image (checkLogsAvailableForRead)."""
    if image_txid >= newest_txid:
        return
    journal = open_journal(settings, info, ports, user)
    try:
        found = (await journal.edits(TxId(image_txid + 1), 1)).count > 0
    except (QuorumLost, CorruptData) as error:
        print(error, file=sys.stderr)
        found = False
    finally:
        await journal.close()
    if not found:
        raise _NotBootstrapped(
            LOGS_UNAVAILABLE,
            f"Unable to read transaction ids {image_txid + 1}-{newest_txid} from the configured "
            "shared edits storage. Please copy these logs into the shared edits storage or call "
            "saveNamespace on the active node.",
        )


async def _fetch(storage: NameStorage, found: _Peer) -> None:
    """Copies the newest image of the other NameNode."""
    txid = found.image_txid
    query = {**image_query(txid), "bootstrapstandby": "true"}
    async with found.files.download(found.info.storage, query) as (offered, content):
        await storage.receive_image(txid, content, size=offered.size, md5_hex=offered.md5_hex)
    await storage.write_seen_txid(txid)
