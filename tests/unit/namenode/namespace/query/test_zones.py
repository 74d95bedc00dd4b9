"""Tests how reads show encryption zones."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.query.zones import list_zones, zone_of_path
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs
from tests.support.fakes.zones import ADMIN, Tree

HAS_CRYPT = hdfs.HdfsFileStatusProto.HAS_CRYPT


def with_snapshot() -> Tree:
    """The snapshot has /z/nested, which is deleted, and /plain before it became a zone."""
    tree = Tree()
    tree.create("/z/f", "/z/nested/d/f", "/plain/old")
    tree.commit([ops.AllowSnapshotOp("/"), ops.CreateSnapshotOp("/", "s", 5)])
    tree.delete("/z/nested")
    tree.delete("/plain/old")
    tree.zone("/plain", "late")
    return tree


@pytest.mark.parametrize(
    ("path", "zone"),
    [
        ("/", None),
        ("/z", ("/z", "k")),
        ("/z/missing/below", ("/z", "k")),
        ("/.reserved/raw/z/f", ("/z", "k")),
        ("/.snapshot/s/z/f", ("/z", "k")),
        ("/.snapshot/s/z/nested/d/missing", ("/.snapshot/s/z/nested", "n")),
        ("/.snapshot/s/plain/old", None),
    ],
)
def test_the_zone_of_a_path(path: str, zone: tuple[str, str] | None) -> None:
    found = zone_of_path(with_snapshot().ns, ADMIN, path)
    assert (found and (found.path, found.keyName)) == zone


@pytest.mark.parametrize(
    ("path", "key_name", "is_marked"),
    [
        ("/z/f", "k", True),
        ("/.reserved/raw/z/f", "", True),
        ("/.snapshot/s/z/nested/d/f", "n", True),
        ("/.reserved/raw/.snapshot/s/z/f", "", True),
        ("/.snapshot/s/plain/old", "", False),
    ],
)
def test_every_read_shows_the_key_of_a_file(path: str, key_name: str, is_marked: bool) -> None:
    tree = with_snapshot()
    statuses = [tree.status(path)]
    for listed in (path, path.rpartition("/")[0]):
        listing = query.listing(tree.ns, ADMIN, listed, b"")
        assert listing is not None
        statuses.append(listing.statuses[0])
    shown = {(s.fileEncryptionInfo.keyName, bool(s.flags & HAS_CRYPT)) for s in statuses}
    assert shown == {(key_name, is_marked)}
    located = query.located_file(tree.ns, ADMIN, path, 0).encryption
    assert located == (statuses[0].fileEncryptionInfo if key_name else None)


@pytest.mark.usefixtures("both_ways_to_load")
def test_an_image_keeps_zones_also_in_snapshots() -> None:
    tree, loaded = with_snapshot(), Tree()
    tree.rename("/other", "/renamed")
    loaded.ns = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    load(b"".join(save(tree.ns, ImageHeader(7, TxId(9)))), loaded.ns, "fsimage_9")
    assert list_zones(loaded.ns, 0, 9) == list_zones(tree.ns, 0, 9)
    for path in ("z/f", "z/nested/d/f", "plain/old", "other"):
        assert loaded.status(f"/.snapshot/s/{path}") == tree.status(f"/.snapshot/s/{path}")


def test_a_snapshot_inside_a_zone() -> None:
    tree = Tree()
    tree.create("/z/d/f")
    tree.commit([ops.AllowSnapshotOp("/z/d"), ops.CreateSnapshotOp("/z/d", "s", 5)])
    tree.delete("/z/d/f")
    assert tree.status("/z/d/.snapshot/s/f").fileEncryptionInfo.key == b"/z/d/f"


def test_the_roots_of_zones_are_marked_in_listings() -> None:
    ns = Tree().ns
    listing = query.listing(ns, ADMIN, "/", b"")
    assert listing is not None
    assert [s.path for s in listing.statuses if s.flags & HAS_CRYPT] == [b"other", b"z"]
    assert [query.listed_rows(ns, ADMIN, p, b"") is None for p in ("/", "/z", "/plain")] == [
        True,
        True,
        False,
    ]


def test_zones_are_listed_in_pages() -> None:
    ns = Tree().ns
    first = list_zones(ns, 0, 2)
    second = list_zones(ns, first.zones[-1].id, 2)
    assert [zone.path for zone in (*first.zones, *second.zones)] == ["/z", "/z/nested", "/other"]
    assert (first.hasMore, second.hasMore) == (True, False)
