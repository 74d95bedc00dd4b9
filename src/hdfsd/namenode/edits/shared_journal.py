"""Driver. The shared journal that a NameNode's configuration names."""

from __future__ import annotations

import logging

from hdfsd.base.config.nameservices import BookKeeperAddress, JournalAddress, SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.journal import JournalWriter, LeftJournal
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.journal.bookkeeper.bookie_clients import BookieClients
from hdfsd.journal.bookkeeper.entries import Seal
from hdfsd.journal.bookkeeper.journal import BookKeeperJournal
from hdfsd.journal.editlog.segment import EMPTY_TXNS, empty_frames
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers
from hdfsd.journal.quorum.channels import LAST_RECORDS_MS, JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.writer import QuorumWriter
from hdfsd.journal.shared_dir.writer import DirectoryJournal

log = logging.getLogger(__name__)

FENCING_NEEDED = (
    "%s is a shared directory: nothing in it can stop a NameNode whose host hangs. Fencing must"
    " stop it (dfs.ha.fencing.methods: sshfence, or a shell that cuts power or the export); a"
    " method that always succeeds, such as shell(/bin/true), may damage the namespace"
)


def check_shared_edits(settings: NameNodeSettings) -> None:
    """Raises ConfigError for a NameNode with HA but without a shared journal (P2): nothing would
    prevent two NameNodes from writing. Warns about a shared directory, which is only as safe as the
    fencing."""
    if settings.ha and settings.journal is None:
        raise ConfigError(
            f"dfs.namenode.shared.edits.dir is not set for {settings.node_id}: a NameNode with HA"
            " does not start without the journal that it shares with the others"
        )
    if isinstance(settings.journal, SharedDirectory):
        log.warning(FENCING_NEEDED, settings.journal.path)


def open_journal(
    settings: NameNodeSettings,
    info: NamespaceInfo,
    ports: ProcessPorts,
    user: str,
    known: KnownMembers | None = None,
) -> LeftJournal:
    """Opens the shared journal that `settings.journal` names, which must not be None."""
    assert settings.journal is not None
    if isinstance(settings.journal, SharedDirectory):
        return DirectoryJournal(
            settings.journal.path,
            info,
            files=ports.shared_files(settings.shared_directory_timeout_ms),
            clock=ports.clock,
            dice=ports.dice,
            sizes=settings.sizes,
        )
    if isinstance(settings.journal, BookKeeperAddress):
        return open_ledgers(settings.journal, settings, info, ports)
    channels = open_channels(settings.journal, settings, info, ports, user, known)
    return QuorumJournal(channels, ports.http_client)


def open_writer(
    settings: NameNodeSettings,
    info: NamespaceInfo,
    ports: ProcessPorts,
    user: str,
    known: KnownMembers | None = None,
) -> JournalWriter:
    """Opens the shared journal for the active NameNode, whose writer survives a restart of the
    JournalNodes."""
    journal = settings.journal
    if not isinstance(journal, JournalAddress):
        return open_journal(settings, info, ports, user)
    known = known or KnownMembers(LAST_RECORDS_MS)
    return ReconnectingWriter(
        lambda: QuorumWriter(open_channels(journal, settings, info, ports, user, known)),
        settings.quorum.write_ms,
    )


def open_ledgers(
    journal: BookKeeperAddress,
    settings: NameNodeSettings,
    info: NamespaceInfo,
    ports: ProcessPorts,
) -> BookKeeperJournal:
    bookkeeper = settings.bookkeeper
    seal = Seal(bookkeeper.password)
    znodes = ports.znodes(
        journal.quorum,
        session_ms=bookkeeper.session_ms,
        patience_ms=bookkeeper.lost_ms,
        owned=(journal.path, bookkeeper.owners) if bookkeeper.owners else None,
    )
    bookies = BookieClients(
        bookkeeper.ledgers_root,
        seal.master_key,
        network=ports.network,
        znodes=znodes,
        dice=ports.dice,
        add_ms=bookkeeper.add_ms,
        read_ms=bookkeeper.read_ms,
    )
    return BookKeeperJournal(
        journal.path,
        info,
        znodes=znodes,
        bookies=bookies,
        seal=seal,
        clock=ports.clock,
        dice=ports.dice,
        settings=bookkeeper,
        name=settings.node_id or "the NameNode",
    )


def open_channels(
    journal: JournalAddress,
    settings: NameNodeSettings,
    info: NamespaceInfo,
    ports: ProcessPorts,
    user: str,
    known: KnownMembers | None = None,
) -> JournalChannels:
    """Creates the channels to the JournalNodes. All channels of a daemon share `known`."""
    return JournalChannels(
        journal.nodes,
        journal.journal_id,
        info,
        network=ports.network,
        clock=ports.clock,
        dice=ports.dice,
        user=user,
        settings=settings.quorum,
        nameservice_id=settings.nameservice or None,
        known=known or KnownMembers(LAST_RECORDS_MS),
        names=journal,
    )


async def write_empty_segment(journal: JournalWriter, first_txid: TxId) -> None:
    """Writes a segment that changes nothing, so that the journal does not end before an image."""
    await journal.start_segment(first_txid)
    await journal.write(first_txid, EMPTY_TXNS, empty_frames(first_txid))
    await journal.finalize_segment(first_txid, TxId(first_txid + EMPTY_TXNS - 1))
