"""Adapter. Keeps a daemon from formatting the mount point of a disk that failed to mount.

A disk is expected where /etc/fstab or an enabled mount unit says so, and where another volume or
name directory has seen one. Only the mount point counts, so a new disk in the same place needs no
further step.
"""

from __future__ import annotations

import glob
import logging
import os
from collections.abc import Collection, Iterable

from hdfsd.base.errors import StorageError
from hdfsd.base.storage import mount_points
from hdfsd.base.storage.directory_sync import write_durably
from hdfsd.base.storage.name_version import VERSION
from hdfsd.base.storage.upgrade_states import CURRENT

log = logging.getLogger(__name__)
MOUNTS, FSTAB, UNITS = "/proc/self/mounts", "/etc/fstab", "/etc/systemd/system/*/*.mount"
RECORD = "hdfsd-mounts"
"""The file in a volume or name directory with the mount points of the daemon's other disks."""


def refuse_unmounted(path: str, volumes: Iterable[str] = ()) -> None:
    """Raises StorageError for a directory that must not be formatted."""
    if point := bare_mount_point(path, volumes):
        raise StorageError(
            f"{path}: its disk is not mounted, so its data would fill the file system below:"
            f" {mount_points.remedy(path, point)}"
        )


def is_read_only(path: str) -> bool:
    """Returns whether a path's file system refuses all writes. Raises OSError."""
    if os.statvfs(path).f_flag & os.ST_RDONLY:
        return True
    return mount_points.is_stopped_by_errors(os.path.realpath(path), _text(MOUNTS))


def bare_mount_point(path: str, volumes: Iterable[str] = ()) -> str:
    """Works like `missing_mount`, but returns "" for a formatted directory. A site may have used it
    for years, so it stays in use, and `hdfsd doctor` reports it."""
    point = missing_mount(path, volumes)
    versions = (os.path.join(journal, CURRENT, VERSION) for journal in ("", "*"))
    return "" if not point or any(glob.glob(one, root_dir=path) for one in versions) else point


def missing_mount(path: str, volumes: Iterable[str] = ()) -> str:
    """Returns the mount point of a directory's disk if that is not mounted, or "". The records in
    the `volumes` count only for an unformatted directory, because a volume may be moved."""
    is_accepted = os.path.exists(os.path.join(path, mount_points.NO_MOUNT))
    mounted = mount_points.listed_in(_text(MOUNTS))  # The access above triggers an automount.
    if is_accepted or not mounted:
        return ""
    fstab = _text(FSTAB)
    expected = mount_points.listed_in(fstab)
    for unit in glob.glob(UNITS):
        expected |= mount_points.named_by_unit(_text(unit))
    # A mounted file system may hang, so only the other paths are resolved.
    expected = set(map(os.path.realpath, set(map(os.path.normpath, expected)) - mounted))
    if not _is_formatted(path):
        expected.update(*map(_recorded, volumes))
    places = mount_points.through_binds(os.path.realpath(path), fstab)
    missing = (mount_points.missing_for(one, expected=expected, mounted=mounted) for one in places)
    return next(filter(None, missing), "")


def record_mounts(volumes: Collection[str]) -> None:
    """Notes in each volume that is in use where the other disks are mounted. A mount point stays
    in the record while its disk is away, until a volume is used there without a disk."""
    mounted = mount_points.listed_in(_text(MOUNTS))
    real = {path: os.path.realpath(path) for path in volumes}
    own = {path: mount_points.innermost(real[path], mounted) for path in volumes}
    records = {path: _recorded(path) for path in volumes}
    known = set(own.values()).union(*records.values())
    known -= {mount_points.missing_for(p, expected=known, mounted=mounted) for p in real.values()}
    for path, recorded in records.items():
        if (others := known - {own[path], "/"}) != recorded:
            lines = "".join(f"{point}\n" for point in sorted(others))
            try:
                write_durably(os.path.join(path, RECORD), os.fsencode(lines))
            except OSError as error:
                log.warning("%s: can't record the mount points of the other disks: %s", path, error)


def _is_formatted(path: str) -> bool:
    return os.path.exists(os.path.join(path, CURRENT, VERSION))


def _recorded(volume: str) -> set[str]:
    lines = _text(os.path.join(volume, RECORD)).split("\n")
    return {line for line in lines if line.startswith("/")}


def _text(path: str) -> str:
    """Returns "" for a file that can't be read: each source is optional, and the volume's own
    check reports a failed disk."""
    try:
        with open(path, "rb") as file:
            return os.fsdecode(file.read())
    except OSError:
        return ""
