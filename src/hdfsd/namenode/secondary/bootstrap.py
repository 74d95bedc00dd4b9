"""Driver. Fills name directories with a copy of another NameNode (BootstrapStandby)."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import (
    CorruptData,
    HdfsdError,
    InconsistentStorage,
    LinkError,
    QuorumLost,
    RemoteFault,
    StorageError,
)
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import JournalReader
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.storage.name_version import HADOOP_3_3_LAYOUT, write_version
from hdfsd.base.storage.upgrade_states import ARRIVING, PREVIOUS, SEEN_TXID
from hdfsd.base.storage.version_file import date_comment
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.history.histories import OtherHistory, difference
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.history.same_history import require_history_of
from hdfsd.namenode.history.way_back_marks import mark_way_back
from hdfsd.namenode.secondary.primary import PrimaryNameNode, image_query
from hdfsd.namenode.storage.name_directories import NameStorage, make_directory
from hdfsd.namenode.upgrade.directories import name_directories

FAILED_CONNECT, INVALID_VERSION, ALREADY_FORMATTED, LOGS_UNAVAILABLE = 2, 3, 5, 6
"""Exit codes of BootstrapStandby."""
RPC_DEADLINE_MS = 20_000


class NotBootstrapped(HdfsdError):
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


@dataclass(frozen=True, slots=True)
class Operator:
    """The callbacks and options through which the command talks to the operator."""

    tell: Callable[[str], None]
    may_destroy: Callable[[Sequence[str]], bool]
    keep_copies: Callable[[NamespaceInfo, TxId], None]
    """Keeps a copy of the old directories before they are replaced, unless the other NameNode has
    all their transactions. It gets that NameNode's namespace and newest txid."""
    checks_journal: bool = True


async def bootstrap(
    settings: NameNodeSettings,
    ports: ProcessPorts,
    user: str,
    storage: NameStorage,
    operator: Operator,
) -> None:
    """Copies the newest image of another NameNode into `storage`. Raises HdfsdError."""
    found = await _ask_peers(settings, ports, user)
    peer, info = found.node, found.info
    if not found.layout_fits:
        raise NotBootstrapped(
            INVALID_VERSION,
            f"{peer.node_id} has layout version {info.storage.layout_version}, this NameNode "
            f"{NAMENODE_LAYOUT_VERSION}: upgrade it first",
        )
    operator.tell(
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
        f"====================================================="
    )
    storage.lock()
    try:
        directories = name_directories(ports.disk, storage)
        try:
            await directories.repair()
        except InconsistentStorage as error:
            operator.tell(f"{error.message} It is copied anew.")
        follows = not found.upgrade_finalized and not directories.upgraded()
        # The present content of the directories is kept for a rollback.
        keeps = follows and all(map(storage.is_formatted, storage.all_dirs))
        existing = [] if keeps else storage.has_data()
        if not operator.may_destroy([f"Storage Directory {d}" for d in existing]):
            raise NotBootstrapped(ALREADY_FORMATTED, "Nothing was copied.")
        journal: _Journal | None = None
        if settings.journal is not None and operator.checks_journal:
            journal = _Journal(lambda: open_journal(settings, info, ports, user), ports.disk, found)
            await journal.require_edits(operator)
        if existing:
            operator.keep_copies(info, found.newest_txid)
        if keeps:
            await _follow_upgrade(storage, found, ports, journal)
        else:
            if follows:
                operator.tell("The original storage directory is not formatted.")
            async with storage.replacing() as arriving:
                await arriving.format(info, date_comment(ports.clock.wall_ms()))
                if await _fetch(arriving, found, journal):
                    await mark_way_back(ports.disk, storage)
                if not found.upgrade_finalized:
                    await _add_previous(storage, info, ports)
            if found.upgrade_finalized:
                await directories.finalize()
    finally:
        storage.unlock()


async def _add_previous(storage: NameStorage, info: NamespaceInfo, ports: ProcessPorts) -> None:
    """Gives each directory a `previous`, which shows that the upgrade is not finalized. As in
    Hadoop, the `previous` of a directory that had no namespace has no image."""
    disk = ports.disk
    for directory in storage.all_dirs:
        if not disk.exists(previous := f"{directory}/{PREVIOUS}"):
            new = f"{directory}/{ARRIVING}/{PREVIOUS}"
            make_directory(disk, new, storage.mode)
            await disk.write_atomic(f"{new}/{SEEN_TXID}", b"0\n")
            await write_version(disk, new, info, date_comment(ports.clock.wall_ms()))
            await disk.rename(new, previous)


async def _follow_upgrade(
    storage: NameStorage, found: _Peer, ports: ProcessPorts, journal: _Journal | None
) -> None:
    """Copies the image and keeps a `previous` directory, as the upgraded NameNode does until the
    upgrade is finalized (BootstrapStandby.doPreUpgrade)."""
    directories = name_directories(ports.disk, storage)
    await directories.set_aside(link_edits=False)
    try:
        if await _fetch(storage, found, journal):
            await mark_way_back(ports.disk, storage)
    except HdfsdError, OSError:
        await directories.repair()
        raise
    await directories.complete(found.info, date_comment(ports.clock.wall_ms()))


async def _ask_peers(settings: NameNodeSettings, ports: ProcessPorts, user: str) -> _Peer:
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
    raise NotBootstrapped(FAILED_CONNECT, f"no other NameNode answered: {'; '.join(reasons)}")


@dataclass(frozen=True, slots=True)
class _Journal:
    """The checks that the shared journal continues the image of the other NameNode."""

    open: Callable[[], JournalReader]
    disk: Disk
    peer: _Peer

    async def require_edits(self, operator: Operator) -> None:
        """Checks that the journal has the edits after the image (checkLogsAvailableForRead)."""
        image_txid, newest_txid = self.peer.image_txid, self.peer.newest_txid
        if image_txid >= newest_txid:
            return
        journal = self.open()
        try:
            found = (await journal.edits(TxId(image_txid + 1), 1)).count > 0
        except (QuorumLost, CorruptData) as error:
            operator.tell(str(error))
            found = False
        finally:
            await journal.close()
        if not found:
            raise NotBootstrapped(
                LOGS_UNAVAILABLE,
                f"Unable to read transaction ids {image_txid + 1}-{newest_txid} from the configured"
                " shared edits storage. Please copy these logs into the shared edits storage or"
                " call saveNamespace on the active node.",
            )

    async def require_history(self, path: str) -> None:
        """Checks that the image at `path` has the journal's history (P24)."""
        try:
            history = history_in(self.disk.read(path, limit=self.disk.size(path)), path)
        except CorruptData as error:
            raise StorageError(
                f"the new image of {self.peer.image_txid} can't be loaded, so it is dropped:"
                f" {error}"
            ) from error
        journal = self.open()
        try:
            if not await require_history_of(journal, history, self.peer.image_txid):
                raise difference(history, "the journal ends before it")
        except (OtherHistory, QuorumLost) as error:
            raise NotBootstrapped(
                LOGS_UNAVAILABLE, f"The image of {self.peer.node.node_id} was refused: {error}"
            ) from error
        finally:
            await journal.close()


async def _fetch(storage: NameStorage, found: _Peer, journal: _Journal | None) -> bool:
    """Copies the newest image of the other NameNode. Returns whether that NameNode was rewound
    and has not been active since. The caller must then mark the copy too, because whichever
    becomes active first has to skip the lost ids and begin the new history (P23, P24)."""
    txid = found.image_txid
    query = {**image_query(txid), "bootstrapstandby": "true"}
    admit = None if journal is None else journal.require_history
    async with found.files.download(found.info.storage, query) as (offered, content):
        storage.lineage = lambda: offered.lineage.with_decided(txid)
        await storage.receive_image(
            txid, content, size=offered.size, md5_hex=offered.md5_hex, admit=admit
        )
    await storage.write_seen_txid(txid)
    return offered.went_back
