"""Lines of Delimited: columns, quotes, policies."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.image.viewer.delimited import Columns, DelimitedText, csv
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from tests.support.written_images import ROOT, WrittenImage

TEXTS = [
    ("plain", "plain"),
    ("a,b", '"a,b"'),
    ('say "a"', '"say ""a"""'),
    ("a\nb", '"a%x0Ab"'),
    ("a\r\nb", '"a%x0D%x0Ab"'),
    ("a\tb", "a%x09b"),
    ("a\r\nb\nc\rd", '"a%x0D%x0Ab%x0Ac%x0Dd"'),
    ("\x1b[2J\u2028", "%x1B[2J%xE2%x80%xA8"),
    ("=1+1", "%x3D1+1"),
    ("day=1 -ü@%\u00a0", "day=1 -ü@%\u00a0"),
]


@pytest.mark.parametrize(("text", "shown"), TEXTS)
def test_quotes(text: str, shown: str) -> None:
    assert csv(text) == shown


def lines(image: WrittenImage, columns: Columns, tree: dict[int, list[int]]) -> list[str]:
    reader = image.reader(tree)
    text = DelimitedText(reader, InodePaths(reader), columns, lambda time_ms: f"<{time_ms}>")
    return "".join(text.lines()).splitlines()


@pytest.mark.parametrize(
    ("delimiter", "name", "start"), [("\t", "a\tb", "/a%x09b\t"), ("|", "a|b", '"/a|b"|')]
)
def test_a_name_shifts_no_column(delimiter: str, name: str, start: str) -> None:
    image = WrittenImage()
    image.add_file(2, name)
    assert lines(image, Columns(delimiter), {ROOT: [2]})[-1].startswith(start)


def test_every_kind_of_inode() -> None:
    image = WrittenImage()
    directory = image.add_directory(2, "d", 0o1770)
    directory.directory.acl.CopyFrom(image.strings.acl((AclEntry(0, 1, 7, "bob"),)))
    policies = (
        XAttr(3, "hsm.block.storage.policy.id", b"\x07"),
        XAttr(3, "hdfs.erasurecoding.policy", b"\0\0\0\x0cRS-6-3-1024k"),
    )
    directory.directory.xAttrs.CopyFrom(image.strings.xattrs(policies))
    file = image.add_file(3, "f,g", 10, 5)
    file.file.modificationTime = 120_000
    file.file.erasureCodingPolicyID = 4
    file.file.storagePolicyID = 12
    link = image.add_file(4, "link")
    link.type = link.SYMLINK
    link.symlink.permission = link.file.permission
    image.add_file(5, "only in a snapshot")
    assert lines(image, Columns(";", True, True), {ROOT: [2], 2: [3, 4]}) == [
        "Path;Replication;ModificationTime;AccessTime;PreferredBlockSize;BlocksCount;FileSize;"
        "NSQUOTA;DSQUOTA;Permission;UserName;GroupName;StoragePolicyId;ErasureCodingPolicy",
        "/;0;<0>;<0>;0;0;0;0;0;drwxr-xr-x;ann;staff;0;-",
        "/d;0;<0>;<0>;0;0;0;0;0;drwxrwx--T+;ann;staff;7;RS-6-3-1024k",
        '"/d/f,g";3;<120000>;<0>;0;2;15;0;0;-rw-r-----;ann;staff;12;XOR-2-1-1024k',
        "/d/link;0;<0>;<0>;0;0;0;0;0;-rw-r-----;ann;staff;0;-",
    ]


def test_a_long_delimiter_begins_the_line_as_in_hadoop() -> None:
    assert lines(WrittenImage(), Columns("::"), {})[1].startswith(":/::0::")
