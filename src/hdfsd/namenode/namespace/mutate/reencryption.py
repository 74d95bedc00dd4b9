"""Core. Re-encrypts the keys of a zone's files with a newer version of the zone's key
(ReencryptionHandler, ReencryptionUpdater). Enforces P14.

The zone's xattr is the only record of a re-encryption: its target version, its counts, and the last
file that is done. So any NameNode that becomes active can continue it. Renames in the zone are
refused meanwhile, and new files get keys of the new version, so one walk in the order of names
finds every file.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from hdfsd.base.errors import FileNotFound, IOFault
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.checks.open_paths import fits_into_edit
from hdfsd.namenode.namespace.checks.resolve import Resolved, resolve
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.mutate.zones import zone_xattr
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs

Progress = hdfs.ReencryptionInfoProto
LAST_FILE_BYTES_MAX = 16_000
"""The longest path that is recorded as the last file; an edit limits the size of an xattr."""


def key_name(ns: Namespace, request: RequestInfo, path: str) -> str:
    """Returns the name of the key of the zone whose root is at a path."""
    if resolve(ns, request.who, path).row < 0:
        raise FileNotFound(f"INode does not exist for {path}")
    return ns.zones[_zone_root(ns, request, path).row].keyName


def _zone_root(ns: Namespace, request: RequestInfo, path: str) -> Resolved:
    """Resolves a path that must be the root of a zone."""
    at = resolve(ns, request.who, path)
    if at.row < 0:
        raise FileNotFound(f"{at.path} does not exist.")
    if at.row not in ns.zones:
        raise IOFault(f"Path {at.path} is not the root of an encryption zone.")
    return at


def start(ns: Namespace, request: RequestInfo, path: str, version_name: str) -> list[EditOp]:
    at = _zone_root(ns, request, path)
    if zones.is_reencrypting(ns.zones[at.row]):
        raise IOFault(f"Zone {at.path} is already submitted for re-encryption.")
    progress = Progress(
        ezKeyVersionName=version_name,
        submissionTime=request.now_ms,
        canceled=False,
        numReencrypted=0,
        numFailures=0,
    )
    return [_recording(ns, at.row, progress, request)]


def cancel(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    at = _zone_root(ns, request, path)
    if not zones.is_reencrypting(ns.zones[at.row]):
        raise IOFault(f"Zone {at.path} is not under re-encryption")
    progress = _completed(ns, at.row, request.now_ms)
    progress.canceled = True
    return [_recording(ns, at.row, progress, request)]


def next_zone(ns: Namespace) -> int:
    """Returns the root of the next zone to re-encrypt, or NO_ROW."""
    waiting = (row for row in zones.current_zones(ns) if zones.is_reencrypting(ns.zones[row]))
    return next((row for row in waiting if fits_into_edit(ns.path_of_row(row))), NO_ROW)


def _progress(ns: Namespace, root: int) -> Progress:
    progress = Progress()
    progress.CopyFrom(ns.zones[root].reencryptionProto)
    return progress


def _completed(ns: Namespace, root: int, now_ms: int) -> Progress:
    progress = _progress(ns, root)
    progress.completionTime = now_ms
    progress.ClearField("lastFile")
    return progress


def _recording(
    ns: Namespace, root: int, progress: Progress, request: RequestInfo | None = None
) -> EditOp:
    zone = zones.Zone()
    zone.CopyFrom(ns.zones[root])
    zone.reencryptionProto.CopyFrom(progress)
    path, xattrs = ns.path_of_row(root), (zone_xattr(zone),)
    if request is None:
        return ops.SetXAttrOp(path, xattrs)
    return ops.SetXAttrOp(path, xattrs, request.client_id, request.call_id)


class OldKey(NamedTuple):
    inode_id: int
    key: EncryptedKey


class Walk:
    """One NameNode's work on one re-encryption. The tree may change between any two calls; each
    call requires `is_wanted`."""

    def __init__(self, ns: Namespace, root: int) -> None:
        self._ns = ns
        self.zone_id = ns.ids[root]
        self._progress = ns.zones[root].reencryptionProto
        """The progress when the walk began or last recorded it."""
        self._open = self._resumed(root)
        """The directories from the zone's root to the current one, each as its inode id and the
        name of the last child that was visited."""

    def _resumed(self, root: int) -> list[tuple[int, bytes]]:
        ns, last = self._ns, self._progress.lastFile
        prefix = f"{ns.path_of_row(root).rstrip('/')}/"
        if not last.startswith(prefix):
            # No file is done, or the zone has been renamed since.
            return [(self.zone_id, b"")]
        found, row = [], root
        for name in last.removeprefix(prefix).encode().split(b"/"):
            found.append((ns.ids[row], name))
            row = ns.children.find(row, name)
            if row < 0 or ns.kinds[row] != DIRECTORY or row in ns.zones:
                break
        return found

    @property
    def is_wanted(self) -> bool:
        """Returns False once the zone is deleted, or anything but this walk has changed its
        progress, such as a cancellation."""
        zone = self._ns.zones.get(self._root)
        return (
            zone is not None
            and zone.reencryptionProto == self._progress
            and fits_into_edit(self._ns.path_of_row(self._root))
        )

    @property
    def is_at_end(self) -> bool:
        return not self._open

    @property
    def _root(self) -> int:
        return self._ns.row_of(self.zone_id)

    def advance(self, inodes_max: int) -> list[OldKey]:
        """Visits the next inodes, and returns the keys that have another version than the target.
        Nested zones have keys of their own and are skipped."""
        ns, zone, found = self._ns, self._ns.zones[self._root], []
        for _ in range(inodes_max):
            if not self._open:
                break
            directory_id, after = self._open.pop()
            directory = ns.row_of(directory_id)
            rows = ns.children.rows.get(directory, ())
            index = ns.children.index_after(directory, after) if after else 0
            if index >= len(rows):
                continue
            row = rows[index]
            self._open.append((directory_id, ns.names[row]))
            if ns.kinds[row] == DIRECTORY and row not in ns.zones:
                self._open.append((ns.ids[row], b""))
            elif ns.kinds[row] == FILE:
                key = _key_of(ns, zone, row)
                if key is not None and key.version_name != self._progress.ezKeyVersionName:
                    found.append(OldKey(ns.ids[row], key))
        return found

    def replace(self, old: Sequence[OldKey], new: Sequence[EncryptedKey] | None) -> list[EditOp]:
        """Returns the ops that store new keys and then the progress; the caller must commit them at
        once. Without `new`, the KMS has refused, and the files count as failures."""
        ns, root = self._ns, self._root
        progress = _progress(ns, root)
        made: list[EditOp] = []
        for index, (inode_id, key) in enumerate(old):
            row = ns.row_of(inode_id)
            if row < 0 or _key_of(ns, ns.zones[root], row) != key:
                continue
            path = ns.path_of_row(row)
            if new is None or not fits_into_edit(path):
                progress.numFailures += 1
            else:
                made.append(ops.SetXAttrOp(path, (zones.key_xattr(new[index]),)))
                progress.numReencrypted += 1
            if len(path.encode()) <= LAST_FILE_BYTES_MAX:
                progress.lastFile = path
        self._progress = progress
        return [*made, _recording(ns, root, progress)]

    def finish(self, now_ms: int) -> list[EditOp]:
        ns, root = self._ns, self._root
        return [_recording(ns, root, _completed(ns, root, now_ms))]


def _key_of(ns: Namespace, zone: zones.Zone, row: int) -> EncryptedKey | None:
    try:
        return zones.file_key(zone, ns.xattrs.get(row, ()))
    except IOFault:
        return None  # No version of the zone's key can decrypt a malformed key.
