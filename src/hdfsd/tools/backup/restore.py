"""Adapter. Restores a backup into a new directory, or into the empty directories of a daemon."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import TxId
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.service_user import require_service_user
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.security.key_file import RESTORED_ENDING
from hdfsd.io.site import is_local_host
from hdfsd.protocol.kms.keyring import first_version_after_restore
from hdfsd.protocol.kms.settings import KmsSettings
from hdfsd.tools.backup.folder import Backup, new_directory, write_private
from hdfsd.tools.backup.manifest import KEYS, KMS_SITE, SITE, SavedNamespace
from hdfsd.tools.backup.restore_plan import PARTIAL, data_among, places_to_fill
from hdfsd.tools.backup.restored_files import Files, journal_files, name_files

Stops = Mapping[SavedNamespace, TxId]
"""The namespaces to restore, each with its last transaction."""


@dataclass(frozen=True, slots=True)
class Target:
    """A place that a restore fills."""

    path: Path
    write: Callable[[], None]
    is_storage: bool = False
    """Whether it is a daemon's directory, which may exist while it is empty."""
    is_done: Callable[[], bool] = lambda: False
    """The function that says whether the place has exactly what `write` would put there."""

    def obstacle(self) -> str:
        """Returns why the place must not be filled, or "" if it may be."""
        if not self.is_storage:
            return f"{self.path} exists" if os.path.lexists(self.path) else ""
        names = data_among(os.listdir(self.path) if self.path.exists() else ())
        held = [name for name in names if not _is_empty_directory(self.path / name)]
        return f"{self.path} contains {', '.join(held[:3])}" if held else ""


def write_all(targets: Sequence[Target]) -> None:
    """Fills the targets, or none of them if one has data or a running daemon. Raises HdfsdError or
    OSError."""
    free = refuse_obstacles(targets)
    disk = RealDisk()
    with ExitStack() as locks:
        for target in targets:
            if target.is_storage:
                target.path.mkdir(0o700, parents=True, exist_ok=True)
                locks.callback(disk.lock(str(target.path)).release)
                for interrupted in target.path.glob(f"{PARTIAL}*"):
                    shutil.rmtree(interrupted)
        for target in free:
            target.write()


def refuse_obstacles(targets: Sequence[Target]) -> list[Target]:
    """Returns the targets that remain to be filled. Raises HdfsdError."""
    return places_to_fill({one: one.obstacle() for one in targets}, lambda one: one.is_done())


def into_directory(backup: Backup, stops: Stops, path: Path) -> list[Target]:
    """Plans a new directory with everything that the backup has."""

    def files() -> Files:
        for saved, last in stops.items():
            for name, data in name_files(saved, backup.read, last):
                yield f"{saved.label}/name/{CURRENT}/{name}", data
            for name, data in journal_files(saved, backup.read, last) if saved.journal_id else ():
                yield f"{saved.label}/journal/{saved.journal_id}/{CURRENT}/{name}", data
        for folder in (SITE, KMS_SITE, KEYS):
            yield from ((name, backup.read(name)) for name in backup.manifest.files_in(folder))
        if backup.manifest.key_store:
            yield f"{backup.manifest.key_store}{RESTORED_ENDING}", _first_key_version()

    return [Target(path, partial(_fill, path, files))]


def into_namenode(backup: Backup, stops: Stops, conf: Configuration) -> list[Target]:
    settings = NameNodeSettings.from_configuration(conf, is_local_host)
    saved = next((one for one in stops if one.nameservice == settings.nameservice), None)
    if saved is None:
        raise HdfsdError(f"this NameNode's nameservice {settings.nameservice!r} is not restored")
    directories = list(dict.fromkeys([*settings.name_dirs, *settings.edits_dirs]))
    require_service_user(conf, directories)
    for directory in directories:
        refuse_unmounted(directory)
    files = partial(name_files, saved, backup.read, stops[saved])
    return [
        _storage(
            Path(one),
            partial(files, image=one in settings.name_dirs, edits=one in settings.edits_dirs),
        )
        for one in directories
    ]


def into_journalnode(backup: Backup, stops: Stops, conf: Configuration) -> list[Target]:
    settings = JournalNodeSettings.from_configuration(conf)
    targets = [
        _storage(
            Path(settings.edits_dir_of(saved.journal_id), saved.journal_id),
            partial(journal_files, saved, backup.read, last),
        )
        for saved, last in stops.items()
        if saved.journal_id
    ]
    if not targets:
        raise HdfsdError("the backup is of a cluster without JournalNodes")
    require_service_user(conf, [str(target.path) for target in targets])
    for target in targets:
        refuse_unmounted(str(target.path.parent))
    return targets


def into_kms(backup: Backup, conf: Configuration) -> list[Target]:
    if not backup.manifest.key_store:
        raise HdfsdError("the backup has no key store")
    path = Path(KmsSettings.from_configuration(conf).store_path)
    require_service_user(conf, [str(path.parent)])
    refuse_unmounted(str(path.parent))

    def write() -> None:
        temporary = path.with_name(f"{path.name}.partial-{os.getpid()}")
        try:
            # In a container, an interrupted attempt had the same pid and may have left this file.
            temporary.unlink(missing_ok=True)
            write_private(temporary, [_first_key_version()])
            temporary.replace(f"{path.resolve()}{RESTORED_ENDING}")
            sync_directory(path.parent)
            write_private(temporary, [backup.read(backup.manifest.key_store)])
            os.link(temporary, path)  # Unlike a rename, this never replaces a file.
        finally:
            temporary.unlink(missing_ok=True)
        sync_directory(path.parent)

    return [Target(path, write)]


def _storage(path: Path, files: Callable[[], Files]) -> Target:
    write, is_done = partial(_fill, path / CURRENT, files), partial(_holds, path / CURRENT, files)
    return Target(path, write, is_storage=True, is_done=is_done)


def _first_key_version() -> bytes:
    return b"%d\n" % first_version_after_restore(time.time_ns() // 1_000_000)


def _is_empty_directory(path: Path) -> bool:
    return path.is_dir() and not any(path.iterdir())


def _holds(path: Path, files: Callable[[], Files]) -> bool:
    names = set()
    try:
        for name, data in files():
            names.add(name.rstrip("/"))
            if not name.endswith("/") and (path / name).read_bytes() != data:
                return False
        return names == set(os.listdir(path))
    except OSError:
        return False


def _fill(path: Path, files: Callable[[], Files]) -> None:
    with new_directory(path) as temporary:
        for name, data in files():
            if name.endswith("/"):
                (temporary / name).mkdir(0o700)
            else:
                write_private(temporary / name, [data])
