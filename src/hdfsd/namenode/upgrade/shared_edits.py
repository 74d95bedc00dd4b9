"""Driver. The shared edits, which are upgraded and rolled back with the name directories."""

from __future__ import annotations

import logging

from hdfsd.base.config.nameservices import BookKeeperAddress, SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal_upgrade import JournalUpgrade
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.ports.shared_files import Names
from hdfsd.base.storage import version_file
from hdfsd.base.storage.upgrade_states import SEEN_TXID, TEMPORARY, check_can_roll_back
from hdfsd.journal.bookkeeper.upgrade import BookKeeperUpgrade
from hdfsd.journal.quorum.upgrade import QuorumUpgrade
from hdfsd.journal.shared_dir.segments import COMMITTED, WRITER
from hdfsd.namenode.edits.shared_journal import open_channels, open_ledgers
from hdfsd.namenode.upgrade.directories import UpgradeDirectories

log = logging.getLogger(__name__)


def shared_directories(disk: Disk, path: str) -> UpgradeDirectories:
    """Returns the shared directory of an upgrade. The new state gets the epoch of the last writer
    and the end of the acknowledged edits too."""
    return UpgradeDirectories(disk, [path], kept=(SEEN_TXID, WRITER, COMMITTED))


async def repair_shared(path: str, timeout_ms: int, ports: ProcessPorts) -> None:
    """Finishes or undoes what a crash interrupted in a shared directory.

    A NameNode starts while its mount hangs: this process touches it only if there is work to do.
    """
    shared = ports.shared_files(timeout_ms)
    try:
        (names,) = await shared.run(Names(path))
    except FileNotFoundError:
        return
    except OSError as error:
        log.warning("can't see whether an upgrade of %s was interrupted: %s", path, error)
        return
    finally:
        await shared.close()
    if not set(TEMPORARY).isdisjoint(names):
        await shared_directories(ports.disk, path).repair()


def open_shared_upgrade(
    settings: NameNodeSettings, info: NamespaceInfo, ports: ProcessPorts, user: str
) -> JournalUpgrade | None:
    """Opens the shared edits for an upgrade or rollback. Returns None without HA."""
    journal = settings.journal
    if journal is None:
        return None
    if isinstance(journal, SharedDirectory):
        return DirectoryUpgrade(shared_directories(ports.disk, journal.path), ports)
    if isinstance(journal, BookKeeperAddress):
        return BookKeeperUpgrade(open_ledgers(journal, settings, info, ports))
    return QuorumUpgrade(open_channels(journal, settings, info, ports, user))


class DirectoryUpgrade:
    """The implementation of ports.journal_upgrade.JournalUpgrade for `file://` addresses."""

    def __init__(self, directories: UpgradeDirectories, ports: ProcessPorts) -> None:
        self._directories = directories
        self._clock = ports.clock

    async def ctime_ms(self) -> int:
        await self._directories.repair()
        (state,) = self._directories.states().values()
        return state.current.storage.ctime_ms

    async def pre_upgrade(self) -> None:
        await self._directories.set_aside()

    async def upgrade(self, info: NamespaceInfo) -> None:
        comment = version_file.date_comment(self._clock.wall_ms())
        await self._directories.complete(info, comment)

    async def finalize(self) -> None:
        await self._directories.repair()
        await self._directories.finalize()

    async def can_roll_back(self, target_layout_version: int) -> bool:
        await self._directories.repair()
        ((root, state),) = self._directories.states().items()
        if state.previous is None:
            return False
        check_can_roll_back(
            state.previous.storage,
            state.current.storage,
            root=root,
            target_layout_version=target_layout_version,
        )
        return True

    async def roll_back(self) -> None:
        await self._directories.roll_back(self._directories.upgraded())

    async def undo_pre_upgrade(self) -> str:
        await self._directories.repair()
        return ""

    async def close(self) -> None:
        """Does nothing, because nothing is open."""
