"""New zones, new files in zones, and the xattrs that describe them."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    IOFault,
    UnknownCryptoProtocolVersion,
)
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import XATTR_RAW, XAttr
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.checks.zones import KEY_XATTR, key_xattr
from hdfsd.namenode.namespace.mutate.zones import KeyNeeded, create_zone
from tests.support.fakes.zones import AES, REQUEST, Tree

NO_BLOCKS: Any = None


@pytest.mark.parametrize(
    ("path", "cipher", "kind", "message"),
    [
        ("/missing", AES, FileNotFound, "cannot find /missing"),
        ("/plain/f", AES, IOFault, "encryption zone for a file"),
        ("/plain", AES, IOFault, "encryption zone for a non-empty directory"),
        ("/z", AES, IOFault, "Directory /z is already an encryption zone"),
        ("/plain", "AES", IllegalArgument, "Invalid cipher suite name: AES"),
    ],
)
def test_refused_zones(path: str, cipher: str, kind: type[Exception], message: str) -> None:
    tree = Tree()
    tree.create("/plain/f")
    with pytest.raises(kind, match=message):
        create_zone(tree.ns, REQUEST, path, "k", cipher)


def test_the_xattr_of_a_zone_has_hadoops_bytes() -> None:
    ns = Tree().ns
    assert ns.xattrs[ns.lookup("/z")] == (
        XAttr(XATTR_RAW, ZONE_XATTR, b"\x08\x02\x10\x02\x1a\x01k"),
    )


def test_no_file_is_created_without_a_key() -> None:
    tree = Tree()
    with pytest.raises(UnknownCryptoProtocolVersion, match=r"Client provided: \[\] NameNode"):
        tree.create("/z/f", crypto_versions=[])
    with pytest.raises(KeyNeeded) as needed:
        tree.create("/z/nested/new/f", take_key=lambda name: None)
    assert needed.value.name == "n"
    tree.commit([ops.SetXAttrOp("/plain", (XAttr(XATTR_RAW, ZONE_XATTR, b"damaged"),))])
    with pytest.raises(UnknownCryptoProtocolVersion):
        tree.create("/plain/f", crypto_versions=[1, 2])


def test_a_raw_file_gets_its_key_later_and_takes_no_plain_text_before() -> None:
    tree, raw = Tree(), "/.reserved/raw/z/f"
    tree.create(raw, crypto_versions=[])
    with pytest.raises(IOFault, match="in an encryption zone and has no key"):
        mutate.append(tree.ns, REQUEST, "/z/f", ("c", "h"), False, NO_BLOCKS)
    assert mutate.append(tree.ns, REQUEST, raw, ("c", "h"), False, NO_BLOCKS).ops
    key = key_xattr(EncryptedKey("k", "k@3", b"iv", b"secret"))
    tree.commit(mutate.set_xattr(tree.ns, REQUEST, raw, key, 1))
    assert tree.status("/z/f").fileEncryptionInfo.ezKeyVersionName == "k@3"
    assert mutate.append(tree.ns, REQUEST, "/z/f", ("c", "h"), False, NO_BLOCKS).ops


@pytest.mark.parametrize(
    ("path", "attribute", "message"),
    [
        ("/plain/f", key_xattr(EncryptedKey("k", "k@0", b"", b"")), "in a non-encryption zone"),
        ("/z/f", key_xattr(EncryptedKey("n", "n@0", b"", b"")), "does not belong to the key 'k'"),
        ("/z/f", XAttr(XATTR_RAW, KEY_XATTR, b"\xff"), "Could not parse file encryption info"),
        ("/z/f", XAttr(XATTR_RAW, KEY_XATTR), "Could not parse file encryption info"),
        ("/z", XAttr(XATTR_RAW, ZONE_XATTR, b"\x08\x02"), "Could not parse encryption zone"),
    ],
)
def test_xattrs_that_hadoop_could_not_replay(path: str, attribute: XAttr, message: str) -> None:
    tree = Tree()
    tree.create("/plain/f", "/z/f")
    with pytest.raises((IOFault, IllegalArgument), match=message):
        mutate.set_xattr(tree.ns, REQUEST, f"/.reserved/raw{path}", attribute, 3)


def test_a_zone_stays_a_zone_and_only_superusers_write_raw() -> None:
    tree = Tree()
    tree.create("/z/f", "/z/g")
    with pytest.raises(IllegalArgument, match="should never be deleted"):
        mutate.remove_xattr(tree.ns, REQUEST, "/.reserved/raw/z", XAttr(XATTR_RAW, ZONE_XATTR))
    bob = REQUEST._replace(who=Principal("bob"))
    with pytest.raises(AccessControl, match="Superuser privilege is required"):
        mutate.remove_xattr(tree.ns, bob, "/.reserved/raw/z/f", XAttr(XATTR_RAW, KEY_XATTR))
    with pytest.raises(HadoopIllegalArgument, match="concat can not be called for files in an"):
        mutate.concat(tree.ns, REQUEST, "/z/f", ["/z/g"])


def test_a_zone_with_entries_keeps_its_key() -> None:
    tree = Tree()
    tree.create("/z/f")
    same, other = (
        XAttr(XATTR_RAW, ZONE_XATTR, b"\x08\x02\x10\x02\x1a\x01" + k) for k in (b"k", b"n")
    )
    assert mutate.set_xattr(tree.ns, REQUEST, "/.reserved/raw/z", same, 3)
    with pytest.raises(IOFault, match="its files would become unreadable"):
        mutate.set_xattr(tree.ns, REQUEST, "/.reserved/raw/z", other, 3)
