"""A batch of inodes: ordinary ones are restored, the reader stands at each of the others."""

from __future__ import annotations

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.journal.editlog.ops import ACL_USER, AclEntry
from hdfsd.namenode.image.columns.load_inodes import restore_ordinary
from hdfsd.namenode.image.inodes import InodeUnpacker
from hdfsd.namenode.image.packing import StringTable
from hdfsd.namenode.image.sections import Records, delimited
from hdfsd.namenode.namespace.state.tables.inode import FileLayout, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import fsimage as pb
from tests.unit.namenode.image.columns.test_plain_inodes import INODE, a_directory, a_file

ANN = 1 << 40 | 0o644
NOBODY_KNOWN = 9 << 40
ANN_MAY_READ = 1 << 6 | ACL_USER << 3 | 4


def with_acl(inode: INODE, *entries: int) -> INODE:
    data = inode.file if inode.HasField("file") else inode.directory
    data.acl.CopyFrom(pb.INodeSection.AclFeatureProto(entries=entries))
    return inode


def run(*inodes: INODE, count: int | None = None) -> tuple[Namespace, list[int]]:
    """The namespace, and the ids of the inodes that were left."""
    strings = StringTable(3)
    strings.add(1 << 29 | 1, "ann")
    namespace = Namespace(Limits(), Permission("root", "root", 0), 1)
    data = b"".join(map(delimited, inodes))
    records = Records(data, 0, len(data), "image")
    unpacker = InodeUnpacker(namespace, strings)
    left = []
    for _ in restore_ordinary(records, count or len(inodes), namespace, unpacker, 20_000):
        left.append(records.take(pb.INodeSection.INode).id if records else 0)
    assert not records
    return namespace, left


def test_only_others_are_left() -> None:
    written = a_file(16388, b"m", (1, 2), ANN, 2)
    written.file.fileUC.clientName = "client"
    namespace, left = run(
        a_file(16386, b"f", (1, 2), ANN, 1), written, a_directory(16387, b"d", 1, ANN)
    )
    assert left == [16388]
    row = namespace.row_of(16386)
    assert namespace.names[row] == b"f"
    assert namespace.permissions[namespace.perms[row]] == Permission("ann", "", 0o644)
    assert namespace.layouts[namespace.layout_of[row]] == FileLayout(3, 1 << 27, 7, 0)
    assert namespace.names[namespace.row_of(16387)] == b"d"
    assert namespace.row_of(16388) == -1


def test_inodes_with_acls_are_ordinary() -> None:
    namespace, left = run(
        with_acl(a_file(16386, b"f", (1, 2), ANN, 1), ANN_MAY_READ),
        a_file(16387, b"none", (1, 2), ANN, 0),
        with_acl(a_file(16388, b"unusual", (1 << 60, 2), ANN, 2), ANN_MAY_READ),
        with_acl(a_directory(16389, b"d", 1, ANN), ANN_MAY_READ, ANN_MAY_READ | 1 << 5),
        with_acl(a_directory(16390, b"no entries", 1, ANN)),
        with_acl(a_file(16391, b"empty", (1, 2), ANN, 0), ANN_MAY_READ),
    )
    access, default = (AclEntry(ACL_USER, scope, 4, "ann") for scope in (0, 1))
    assert left == [16388]
    assert {namespace.ids[row]: entries for row, entries in namespace.acls.items()} == {
        16386: (access,),
        16389: (access, default),
        16391: (access,),
    }


def test_all_are_left_when_one_is_wrong() -> None:
    good = a_file(16386, b"f", (1, 2), ANN, 1)
    for wrong in (
        a_file(16387, b"a/b", (1, 2), ANN, 1),
        a_file(16387, b"g", (1, 2), NOBODY_KNOWN, 1),
        with_acl(a_file(16387, b"g", (1, 2), ANN, 1), 9 << 6 | ANN_MAY_READ),
        a_file(16386, b"again", (1, 2), ANN, 1),
    ):
        namespace, left = run(good, wrong)
        assert (left, len(namespace.ids)) == ([16386, wrong.id], 1)


def test_an_id_above_the_last_one_is_left() -> None:
    assert run(a_file(20_001, b"f", (1, 2), ANN, 1))[1] == [20_001]


def test_missing_records_are_asked_for() -> None:
    assert run(a_file(16386, b"f", (1, 2), ANN, 1), count=3)[1] == [0, 0]
