"""inode_records: an image holds everything, and damaged images are refused."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID, InodeId
from hdfsd.journal.editlog.ops import XATTR_USER, XAttr
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.inode_records import (
    all_records,
    check_restored,
    restore_children,
    restore_directory,
    restore_file,
    restore_root,
    restore_symlink,
)
from hdfsd.namenode.namespace.state.tables.inode import (
    QUOTA_DONT_SET,
    DirectoryRow,
    FileLayout,
    FileRow,
    Permission,
    SymlinkRow,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.child_ids import child_ids


def fresh() -> Namespace:
    return Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 1)


def fill(world: Any) -> None:
    world.mkdir("/d/sub", 0o750)
    world.write("/d/one", 10)
    world.write("/d/two", 128, 128, 7)
    world.open("/d/open", client="c9")
    world.add_block("/d/open", client="c9")
    world.write("/d/empty")
    world.do(mutate.set_quota, "/d", 100, QUOTA_DONT_SET)
    world.do(mutate.set_quota, "/d/sub", QUOTA_DONT_SET, 5000, 1)
    world.do(mutate.set_storage_policy, "/d/sub", "COLD")
    world.do(mutate.set_xattr, "/d/one", XAttr(XATTR_USER, "k", b"v"), 1)
    world.do(mutate.delete, "/d/empty", False)


def copy(source: Namespace) -> Namespace:
    """Copies a namespace row by row, as saving and loading an image does."""
    target = fresh()
    for row in all_records(source):
        permission = target.intern_permission(*source.permissions[row.permission])
        if isinstance(row, FileRow):
            layout = target.intern_layout(source.layouts[row.layout])
            restore_file(target, row._replace(permission=permission, layout=layout))
        elif isinstance(row, SymlinkRow):
            restore_symlink(target, row._replace(permission=permission))
        elif row.inode_id == ROOT_INODE_ID:
            restore_root(target, row._replace(permission=permission))
        else:
            restore_directory(target, row._replace(permission=permission))
    for parent, children in child_ids(source).items():
        restore_children(target, parent, children)
    check_restored(target)
    usage.count_all(target)
    target.last_inode_id, target.gen_stamp = source.last_inode_id, source.gen_stamp
    target.last_block_id = source.last_block_id
    return target


def test_an_image_holds_everything(world: Any, new_world: Callable[[], Any]) -> None:
    fill(world)
    other = new_world()
    other.ns = copy(world.ns)
    assert other.dump() == world.dump()
    other.check_counts()
    assert other.ns.blocks.total == world.ns.blocks.total == 5
    assert attributes.own_policy(other.ns, other.ns.lookup("/d/sub")) == 2
    kept = [quotas.types for _, quotas in sorted(other.ns.quotas.items())]
    assert len(kept) == 3
    # The file's writer can continue after the restart.
    assert other.ns.leases.holder_of(other.ns.ids[other.ns.lookup("/d/open")]) == "c9"
    other.close("/d/open", client="c9")


def test_ids_come_in_ascending_order(world: Any) -> None:
    fill(world)
    world.do(mutate.delete, "/d/one", False)
    world.mkdir("/later")
    ids = [row.inode_id for row in all_records(world.ns)]
    assert ids == sorted(ids)
    assert len(ids) == world.ns.inode_count


FILE_ROW = FileRow(InodeId(16400), b"f", 0, 0, 1, 1, (), (), (), None)
DIRECTORY_ROW = DirectoryRow(InodeId(16401), b"d", 0, 1, (), (), -1, -1, ())


def _restored() -> Namespace:
    ns = fresh()
    ns.intern_layout(FileLayout(3, 128, 0, 0))
    restore_file(ns, FILE_ROW)
    restore_directory(ns, DIRECTORY_ROW)
    return ns


@pytest.mark.parametrize(
    ("damage", "why"),
    [
        (lambda ns: restore_file(ns, FILE_ROW), "occurs twice"),
        (lambda ns: restore_directory(ns, DIRECTORY_ROW), "occurs twice"),
        (
            lambda ns: restore_file(ns, FILE_ROW._replace(inode_id=9, name=b"")),
            "has the name",
        ),
        (
            lambda ns: restore_file(ns, FILE_ROW._replace(inode_id=9, name=b"a/b")),
            "has the name",
        ),
        (lambda ns: restore_root(ns, DIRECTORY_ROW), "root inode has id 16401"),
        (lambda ns: restore_children(ns, 16400, [16401]), "is not a directory"),
        (lambda ns: restore_children(ns, 77, [16401]), "is not a directory"),
        (lambda ns: restore_children(ns, 16401, [77]), "is missing or has another parent"),
        (lambda ns: restore_children(ns, 16385, [16385]), "is missing or has another parent"),
        (lambda ns: restore_children(ns, 16385, [16400, 16401]), "not in name order"),
        (
            lambda ns: restore_children(ns, 16385, [16400, 16400]),
            "are repeated",
        ),
        (check_restored, "inode 16400 is in no directory"),
    ],
)
def test_a_damaged_image_is_refused(damage: Callable[[Namespace], None], why: str) -> None:
    with pytest.raises(CorruptData, match=why):
        damage(_restored())


def test_the_children_of_a_directory_are_listed_once() -> None:
    ns = _restored()
    restore_children(ns, InodeId(ROOT_INODE_ID), [InodeId(16401)])
    with pytest.raises(CorruptData, match="are listed twice"):
        restore_children(ns, InodeId(ROOT_INODE_ID), [InodeId(16400)])
