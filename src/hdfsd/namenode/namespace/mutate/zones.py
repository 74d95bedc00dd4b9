"""Core. Builds the edit ops that create encryption zones and give files their keys
(FSDirEncryptionZoneOp). Enforces P14."""

from __future__ import annotations

from collections.abc import Container

from hdfsd.base.errors import (
    HdfsdError,
    IllegalArgument,
    IOFault,
    UnknownCryptoProtocolVersion,
)
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import XATTR_RAW, EditOp, XAttr
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.checks.resolve import Resolved, is_raw_path, require_any, resolve
from hdfsd.namenode.namespace.mutate.requests import NewFile, RequestInfo
from hdfsd.namenode.namespace.state.attributes import is_zone, zone_of_xattrs
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs

SUITES = {
    "AES/CTR/NoPadding": hdfs.AES_CTR_NOPADDING,
    "SM4/CTR/NoPadding": hdfs.SM4_CTR_NOPADDING,
}
_VERSION_TEXTS = {
    version: f"CryptoProtocolVersion{{description='{text}', version={version}, unknownValue=null}}"
    for version, text in enumerate(("Unknown", "Encryption zones"), start=1)
}


class KeyNeeded(HdfsdError):
    """A new file needs an encrypted key, and none is at hand. The caller fetches keys for the zone
    key `name`, and plans the creation again."""

    def __init__(self, name: str) -> None:
        super().__init__(f"no encrypted key of {name} is at hand")
        self.name = name


def zone_xattr(zone: zones.Zone) -> XAttr:
    return XAttr(XATTR_RAW, ZONE_XATTR, zone.SerializeToString())


def create_zone(
    ns: Namespace, request: RequestInfo, path: str, key_name: str, cipher: str
) -> list[EditOp]:
    """Returns the op that makes an empty directory a zone. `cipher` is that of the key."""
    if cipher not in SUITES:
        raise IllegalArgument(f"Invalid cipher suite name: {cipher}")
    at = resolve(ns, request.who, path)
    row = require_any(at)
    if ns.kinds[row] != DIRECTORY:
        raise IOFault("Attempt to create an encryption zone for a file.")
    if row in ns.zones:
        raise IOFault(f"Directory {at.path} is already an encryption zone.")
    if row in ns.children.rows:
        raise IOFault("Attempt to create an encryption zone for a non-empty directory.")
    zone = zones.Zone(
        suite=SUITES[cipher], cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES, keyName=key_name
    )
    return [ops.SetXAttrOp(at.path, (zone_xattr(zone),), request.client_id, request.call_id)]


def can_encrypt(zone: zones.Zone, crypto_versions: Container[int]) -> bool:
    """Returns whether a client with these protocol versions can write a file in the zone."""
    return zone.suite != hdfs.UNKNOWN and zone.cryptoProtocolVersion in crypto_versions


@restated_in("file_keys::take")
def xattrs_of_new_file(ns: Namespace, new: NewFile, at: Resolved) -> tuple[XAttr, ...]:
    """Returns the xattr with the key of a file in a zone. Raises KeyNeeded, and refuses a client
    that can't encrypt."""
    root = zones.zone_above(ns, at.ancestor)
    if root == NO_ROW or is_raw_path(new.path):
        return ()
    zone = ns.zones[root]
    if not can_encrypt(zone, new.crypto_versions):
        offered = ", ".join(_VERSION_TEXTS[version] for version in new.crypto_versions)
        raise UnknownCryptoProtocolVersion(
            "No crypto protocol versions provided by the client are supported. Client provided:"
            f" [{offered}] NameNode supports: [{', '.join(_VERSION_TEXTS.values())}]"
        )
    key = None if new.take_key is None else new.take_key(zone.keyName)
    if key is None:
        raise KeyNeeded(zone.keyName)
    return (zones.key_xattr(key),)


def check_append(ns: Namespace, path: str, row: int) -> None:
    """Refuses to append to a file that is in a zone and has no key. Hadoop allows that, and its
    client then writes plain text."""
    if zones.zone_above(ns, row) == NO_ROW or is_raw_path(path):
        return
    if not any(map(zones.is_key, ns.xattrs.get(row, ()))):
        raise IOFault(
            f"Cannot append to {path}: it is in an encryption zone and has no key. Copy it to a new"
            " file, which gets one."
        )


def check_raw_xattr(ns: Namespace, row: int, attribute: XAttr) -> None:
    """Checks a zone or a file's key that a client sets itself, as `distcp` does below
    /.reserved/raw."""
    if is_zone(attribute):
        zone = zone_of_xattrs((attribute,))
        if zone is None or zone.suite == hdfs.UNKNOWN:
            raise IOFault(f"Could not parse encryption zone: raw.{ZONE_XATTR} is malformed")
        old = ns.zones.get(row)
        has_other_key = old is not None and old.keyName not in ("", zone.keyName)
        if has_other_key and row in ns.children.rows:
            raise IOFault(
                f"Cannot give the encryption zone {ns.path_of_row(row)} the key '{zone.keyName}':"
                " it is not empty, and its files would become unreadable"
            )
    elif zones.is_key(attribute) and ns.kinds[row] == FILE:
        root = zones.zone_above(ns, row)
        if root == NO_ROW:
            raise IOFault("Cannot add raw feInfo XAttr to a file in a non-encryption zone")
        key = zones.file_key(ns.zones[root], (attribute,))
        if key is not None and key.version_name.rpartition("@")[0] != key.name:
            raise IllegalArgument(
                f"KeyVersion '{key.version_name}' does not belong to the key '{key.name}'"
            )
