"""What the read-only server finds in an image."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData, FileNotFound
from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from tests.support.written_images import ROOT, WrittenImage


@pytest.fixture
def browser() -> ImageBrowser:
    """/d/f, /d/link, /d/moved, /lost"""
    image = WrittenImage()
    directory = image.add_directory(2, "d", 0o1777).directory
    directory.nsQuota, directory.dsQuota = 10, (1 << 64) - 1
    directory.acl.CopyFrom(image.strings.acl((AclEntry(1, 0, 5, "dev"),)))
    directory.xAttrs.CopyFrom(image.strings.xattrs((XAttr(0, "a", b"1"),)))
    image.add_file(3, "f", 10, 5)
    link = image.add_file(4, "link")
    link.type = link.SYMLINK
    link.symlink.target = b"/d/f"
    link.symlink.permission = link.file.permission
    image.add_file(5, "moved", 1).file.erasureCodingPolicyID = 1
    tree = {ROOT: [2, 9], 2: [3, 4]}
    return ImageBrowser(image.reader(tree, references=[5], reference_children={2: [0]}))


def test_status(browser: ImageBrowser) -> None:
    assert browser.status("/d//f/") == {
        "accessTime": 0,
        "blockSize": 0,
        "childrenNum": 0,
        "fileId": 3,
        "group": "staff",
        "length": 15,
        "modificationTime": 0,
        "owner": "ann",
        "pathSuffix": "",
        "permission": "640",
        "replication": 3,
        "type": "FILE",
    }
    assert browser.status("/d")["childrenNum"] == 3
    assert browser.status("/d/link")["symlink"] == "/d/f"


def test_listing(browser: ImageBrowser) -> None:
    rows = browser.listing("/d")
    assert [(row["pathSuffix"], row["replication"]) for row in rows] == [
        *(("f", 3), ("link", 0), ("moved", 1))
    ]
    assert [row["pathSuffix"] for row in browser.listing("/d/f")] == [""]


def test_summary(browser: ImageBrowser) -> None:
    assert browser.summary("/d") == {
        "directoryCount": 1,
        "fileCount": 3,
        "length": 16,
        "quota": 10,
        "spaceConsumed": 48,
        "spaceQuota": -1,
    }
    assert browser.summary("/d/f")["quota"] == -1


def test_acl_and_attributes(browser: ImageBrowser) -> None:
    assert browser.acl("/d") == {
        "entries": ["group:dev:r-x"],
        "group": "staff",
        "owner": "ann",
        "permission": "1777",
        "stickyBit": True,
    }
    assert browser.acl("/d/link")["entries"] == []
    assert browser.xattrs("/d") == (XAttr(0, "a", b"1"),)
    assert browser.xattrs("/d/link") == ()


def test_what_is_missing(browser: ImageBrowser) -> None:
    for path in ("/d/none", "/d/f/below"):
        with pytest.raises(FileNotFound, match=path):
            browser.status(path)
    with pytest.raises(CorruptData, match="inode 9 is missing"):
        browser.listing("/")
