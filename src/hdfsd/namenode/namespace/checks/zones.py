"""Core. Finds the encryption zone of a path and the key of a file, and checks renames
(EncryptionZoneManager).

A zone is a directory with an xattr, which `Namespace.zones` holds in parsed form. Each file in it
has an xattr with its encrypted key.
"""

from __future__ import annotations

from collections.abc import Iterable

from google.protobuf.message import DecodeError

from hdfsd.base.errors import IOFault
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import XATTR_RAW, XAttr
from hdfsd.namenode.namespace.checks.resolve import Resolved
from hdfsd.namenode.namespace.state.tables.inode import KEY_XATTR as KEY_XATTR
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs

Zone = hdfs.ZoneEncryptionInfoProto


@restated_in("tree::inherited")
def zone_above(ns: Namespace, row: int) -> int:
    """Returns the root of the nearest zone at or above a current row, or NO_ROW."""
    return ns.zone_search.nearest(row) if ns.zones else NO_ROW


@restated_in("tree::inherited")
def zone_at(ns: Namespace, at: Resolved) -> int:
    """Returns the root of the zone of a path, which need not exist, or NO_ROW."""
    if at.snapshot_id != CURRENT:
        return at.zone
    return zone_above(ns, at.row if at.row >= 0 else at.ancestor)


def current_zones(ns: Namespace) -> list[int]:
    """Returns the roots of the zones that exist outside of snapshots, by ascending inode id."""
    inode_ids = set(map(ns.ids.__getitem__, ns.zones))  # A zone's snapshot copies share its id.
    return [row for row in map(ns.row_of, sorted(inode_ids)) if row in ns.zones]


def is_reencrypting(zone: Zone) -> bool:
    return zone.HasField("reencryptionProto") and not zone.reencryptionProto.HasField(
        "completionTime"
    )


@restated_in("file_keys::is_key")
def is_key(attribute: XAttr) -> bool:
    """Returns whether an xattr is the one that holds the key of a file."""
    return attribute.namespace == XATTR_RAW and attribute.name == KEY_XATTR


def key_xattr(key: EncryptedKey) -> XAttr:
    stored = hdfs.PerFileEncryptionInfoProto(
        key=key.material, iv=key.iv, ezKeyVersionName=key.version_name
    )
    return XAttr(XATTR_RAW, KEY_XATTR, stored.SerializeToString())


@restated_in("file_keys::of")
def file_key(zone: Zone, xattrs: Iterable[XAttr]) -> EncryptedKey | None:
    """Returns the key among a file's xattrs. A file that was created below /.reserved/raw has none
    at first. Raises IOFault if the xattr is malformed."""
    attribute = next(filter(is_key, xattrs), None)
    if attribute is None:
        return None
    try:
        stored = hdfs.PerFileEncryptionInfoProto.FromString(attribute.value or b"")
    except DecodeError:
        stored = hdfs.PerFileEncryptionInfoProto()
    if not stored.IsInitialized() or not isinstance(stored.ezKeyVersionName, str):
        raise IOFault(f"Could not parse file encryption info: raw.{KEY_XATTR} is malformed")
    return EncryptedKey(zone.keyName, stored.ezKeyVersionName, stored.iv, stored.key)


@restated_in("file_keys::write_info")
def encryption_info(zone: Zone, xattrs: Iterable[XAttr]) -> hdfs.FileEncryptionInfoProto | None:
    """Returns what a client needs to have a file's key decrypted, or None like `file_key`."""
    key = file_key(zone, xattrs)
    if key is None:
        return None
    return hdfs.FileEncryptionInfoProto(
        suite=zone.suite,
        cryptoProtocolVersion=zone.cryptoProtocolVersion,
        key=key.material,
        iv=key.iv,
        keyName=key.name,
        ezKeyVersionName=key.version_name,
    )


@restated_in("writes::check_move")
def check_rename(ns: Namespace, source: Resolved, target: Resolved) -> None:
    """Raises IOFault unless both parents are in the same zone or in none. The root of a zone may
    therefore move. A zone that is being re-encrypted allows no renames, because the walk could miss
    the moved files."""
    if not ns.zones:
        return
    old, new = zone_above(ns, source.ancestor), zone_above(ns, target.ancestor)
    if old == new:
        if old == NO_ROW or not is_reencrypting(ns.zones[old]):
            return
        why = f"because encryption zone {ns.path_of_row(old)} is currently under re-encryption"
    elif new == NO_ROW:
        why = "from an encryption zone."
    elif old == NO_ROW:
        why = "into an encryption zone."
    else:
        why = (
            f"from encryption zone {ns.path_of_row(old)} to encryption zone {ns.path_of_row(new)}."
        )
    raise IOFault(f"{source.path} can't be moved {why}")
