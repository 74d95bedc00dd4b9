"""Each kind of element: what it writes, that it reads it back, and what it refuses."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.journal.editlog.xml_records import BadXml, XmlElement, unescape
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.viewer.xml_elements import (
    DATE,
    HEX,
    INT64,
    NAME,
    NOBODY,
    TEXT,
    UINT32,
    UINT64,
    AclEntries,
    Element,
    Fields,
    Flag,
    Group,
    Groups,
    Kind,
    Leaf,
    Leaves,
    Permission,
    Wrapped,
    XAttrs,
    enum,
    escape,
    permission_text,
)
from hdfsd.protocol.wire.messages import fsimage as pb
from hdfsd.protocol.wire.messages import hdfs

File = pb.INodeSection.INodeFile


def leaf(value: str) -> XmlElement:
    return XmlElement(value)


def node(**children: list[XmlElement]) -> XmlElement:
    return XmlElement(children=children)


def table_of(numbers: StringNumbers) -> StringTable:
    table = StringTable(3)
    for string_id, text in numbers.entries():
        table.add(string_id, text)
    return table


def shown(element: Element | Fields, message: Any) -> str:
    return element.text(message, StringTable(3))


@given(st.text())
def test_escaped_text_returns(text: str) -> None:
    escaped = escape(text)
    assert not {"<", ">", '"', "'"} & set(escaped)
    for entity, character in (("lt", "<"), ("gt", ">"), ("quot", '"'), ("apos", "'"), ("amp", "&")):
        escaped = escaped.replace(f"&{entity};", character)
    units = text.encode("utf-16-le", "surrogatepass")
    assert unescape(escaped) == units.decode("utf-16-le", "surrogatepass")


VALUES: list[tuple[Kind, Any, str]] = [
    (UINT32, 0xFFFFFFFF, "-1"),
    (UINT64, (1 << 64) - 1, "-1"),
    (INT64, -5, "-5"),
    (TEXT, "a&b", "a&amp;b"),
    (NAME, "é".encode(), "é"),
    (HEX, b"\x00\xfe", "00fe"),
    (DATE, 0, "1970-01-01T00:00:00.000"),
    (DATE, (1 << 64) - 1, "1969-12-31T23:59:59.999"),
    (enum(hdfs.StorageTypeProto), 2, "SSD"),
]


@pytest.mark.parametrize(("kind", "value", "text"), VALUES)
def test_values(kind: Kind, value: Any, text: str) -> None:
    assert kind.text(value) == text
    assert kind.value(text.replace("&amp;", "&")) == value


def test_text_that_is_not_utf8() -> None:
    assert TEXT.text(b"\xff") == "\N{REPLACEMENT CHARACTER}"


@pytest.mark.parametrize(
    ("kind", "text"),
    [(UINT32, "2147483648"), (UINT64, "x"), (HEX, "0g"), (enum(hdfs.StorageTypeProto), "TAPE")],
)
def test_bad_values_name_the_element(kind: Kind, text: str) -> None:
    with pytest.raises(BadXml, match=r"^<tag>: "):
        Leaf("tag", "replication", kind).read(node(tag=[leaf(text)]), File(), StringNumbers())


def test_leaf_flag_and_leaves() -> None:
    message = File(replication=2)
    assert shown(Leaf("r", "replication", UINT32), message) == "<r>2</r>"
    assert shown(Leaf("s", "storagePolicyID", UINT32, only_with="storagePolicyID"), message) == ""
    with pytest.raises(BadXml, match="no entry found for r"):
        Leaf("r", "replication", UINT32, needed=True).read(node(), message, StringNumbers())
    diff = pb.SnapshotDiffSection.DirectoryDiff()
    for element, read in (
        (Flag("root", "isSnapshotRoot"), node(root=[leaf("")])),
        (Leaves("gone", "deletedINode", UINT64), node(gone=[leaf("7"), leaf("8")])),
    ):
        assert shown(element, diff) == ""
        element.read(read, diff, StringNumbers())
    assert shown(Flag("root", "isSnapshotRoot"), diff) == "<root/>"
    assert shown(Leaves("gone", "deletedINode", UINT64), diff) == "<gone>7</gone><gone>8</gone>"


BLOCK = Fields(Leaf("id", "blockId", UINT64), Leaf("n", "numBytes", UINT64))


def test_groups_within_an_element() -> None:
    blocks = Wrapped("blocks", Groups("block", "blocks", BLOCK))
    message = File()
    assert shown(blocks, message) == ""
    one = node(id=[leaf("1")], n=[leaf("2")])
    blocks.read(node(blocks=[node(block=[one])]), message, StringNumbers())
    assert shown(blocks, message) == "<blocks><block><id>1</id><n>2</n></block>\n</blocks>\n"
    with pytest.raises(BadXml, match="<blocks> has elements other than <block>"):
        blocks.read(node(blocks=[node(x=[one])]), message, StringNumbers())
    with pytest.raises(BadXml, match="unknown element <x>"):
        blocks.read(node(blocks=[node(block=[node(x=[one])])]), message, StringNumbers())


def test_a_group_that_hadoop_always_shows() -> None:
    fields = Fields(Leaf("replication", "replication", UINT32), Permission())
    group = Group("copy", "snapshotCopy", fields, always=True)
    diff = pb.SnapshotDiffSection.FileDiff()
    text = f"<copy><replication>0</replication><permission>{NOBODY}</permission></copy>\n"
    assert shown(group, diff) == text
    zeros = node(replication=[leaf("0")], permission=[leaf(NOBODY)])
    group.read(node(copy=[zeros]), diff, StringNumbers())
    assert not diff.HasField("snapshotCopy")
    group.read(node(copy=[node(replication=[leaf("1")])]), diff, StringNumbers())
    assert diff.snapshotCopy.replication == 1


def test_owner_acl_and_attributes() -> None:
    numbers = StringNumbers()
    message = File()
    Permission().read(node(permission=[leaf("a:b:staff:1750")]), message, numbers)
    entries = [leaf("default:user:ann:rwx"), leaf("mask::r--")]
    AclEntries().read(node(acl=entries), message, numbers)
    values = [
        node(ns=[leaf("USER")], name=[leaf("n")], val=[leaf("\n")]),
        node(ns=[leaf("RAW")], name=[leaf("m")], valHex=[leaf("ff")]),
    ]
    XAttrs().read(node(xattrs=[node(xattr=values)]), message, numbers)
    strings = table_of(numbers)
    assert permission_text(message.permission, strings) == "a:b:staff:1750"
    assert strings.acl(message.acl) == (AclEntry(0, 1, 7, "ann"), AclEntry(2, 0, 4))
    assert strings.xattrs(message.xAttrs) == (XAttr(0, "n", b"\n"), XAttr(4, "m", b"\xff"))
    assert AclEntries().text(message, strings) == (
        "<acl>default:user:ann:rwx</acl><acl>mask::r--</acl>"
    )
    assert XAttrs().text(message, strings) == (
        "<xattrs><xattr><ns>USER</ns><name>n</name><val>\n</val></xattr>"
        "<xattr><ns>RAW</ns><name>m</name><valHex>ff</valHex></xattr></xattrs>"
    )


@pytest.mark.parametrize(
    ("element", "bad"),
    [
        (Permission(), node(permission=[leaf("ann:755")])),
        (Permission(), node(permission=[leaf("ann:staff:rwx")])),
        (AclEntries(), node(acl=[leaf("user:ann")])),
        (AclEntries(), node(acl=[leaf("robot::rwx")])),
        (XAttrs(), node(xattrs=[node(xattr=[node(ns=[leaf("MY")])])])),
        (XAttrs(), node(xattrs=[node(xattr=[node(ns=[leaf("USER")], name=[leaf("n")])])])),
    ],
)
def test_what_is_refused(element: Element, bad: XmlElement) -> None:
    with pytest.raises(BadXml):
        element.read(bad, File(), StringNumbers())
