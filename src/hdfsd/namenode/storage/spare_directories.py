"""Driver. Lets a NameNode start although some of its name directories are empty or out of reach.

An empty directory has nothing to lose, and is filled from the others. One that is absent, is not
mounted or can't be written may have newer edits than the others, which may have failed in the last
run. So the NameNode starts without that directory only if a shared journal has the edits.
"""

from __future__ import annotations

from contextlib import suppress

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import VERSION
from hdfsd.base.storage.upgrade_states import CURRENT, TEMPORARY, has_content
from hdfsd.namenode.storage.name_directories import NameStorage


def lock_usable(disk: Disk, storage: NameStorage, *, has_journal: bool) -> None:
    """Locks the directories, and sets aside those that the start can do without. Raises
    StorageError."""
    storage.is_only_journal = not has_journal
    if not has_journal:
        storage.require_present()
    whole = [directory for directory in storage.image_dirs if _is_formatted(storage, directory)]
    if not whole or len(storage.all_dirs) == 1:
        storage.lock()
        return
    for directory in storage.all_dirs:
        try:
            storage.lock_again(directory)
            if not has_content(directory, disk.list):
                storage.set_aside_empty(directory)
            elif has_journal and _lacks_version(disk, storage, directory):
                storage.set_aside(directory, f"it has no {CURRENT}/{VERSION}")
        except OSError as error:
            if not has_journal:
                raise storage.unusable(directory, str(error)) from error
            storage.set_aside(directory, str(error))
    storage.require_one()


def outdated_directories(disk: Disk, storage: NameStorage) -> list[str]:
    """Returns the directories that lack the newest segment or image, for example because they
    failed during the last run or were restored from a copy."""
    if len(storage.all_dirs) == 1:
        return []
    seen: dict[str, int] = {}
    for directory in storage.all_dirs:
        with suppress(OSError, CorruptData):
            alone = NameStorage(disk=disk, image_dirs=[directory], edits_dirs=[])
            seen[directory] = alone.read_seen_txid()
    outdated = [directory for directory, txid in seen.items() if txid < max(seen.values())]
    for image in storage.images()[:1]:
        name = image.path.rpartition("/")[2]
        outdated += [d for d in storage.image_dirs if not disk.exists(f"{d}/{CURRENT}/{name}")]
        for segment, _ in storage.segments(image.txid + 1) if storage.is_only_journal else ():
            path = f"{CURRENT}/{segment.name}"
            outdated += [d for d in storage.edits_dirs if not disk.exists(f"{d}/{path}")]
    return list(dict.fromkeys(outdated))


def _lacks_version(disk: Disk, storage: NameStorage, directory: str) -> bool:
    """Returns whether VERSION is missing, and not because an upgrade was interrupted."""
    is_changing = any(disk.is_dir(f"{directory}/{name}") for name in TEMPORARY)
    return not is_changing and not storage.is_formatted(directory)


def _is_formatted(storage: NameStorage, directory: str) -> bool:
    try:
        return storage.is_formatted(directory)
    except OSError:
        return False
