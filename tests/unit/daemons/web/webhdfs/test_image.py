"""WebHDFS on an image: replies and refusals."""

from __future__ import annotations

import json
from typing import Any

import pytest

from hdfsd.daemons.web.webhdfs.image import ImagePages
from hdfsd.journal.editlog.ops import XAttr
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from tests.support.written_images import ROOT, WrittenImage

V1 = "/webhdfs/v1"


@pytest.fixture
def pages() -> ImagePages:
    image = WrittenImage()
    attributes = (XAttr(0, "a", b"1"), XAttr(1, "b", b"\xff"), XAttr(0, "c"))
    image.add_directory(2, "d e").directory.xAttrs.CopyFrom(image.strings.xattrs(attributes))
    return ImagePages(ImageBrowser(image.reader({ROOT: [2]})))


def asked(pages: ImagePages, path: str, query: str) -> tuple[int, Any]:
    response = pages.reply("GET", path, query)
    assert isinstance(response.body, bytes)
    return response.status, json.loads(response.body)


def test_operations(pages: ImagePages) -> None:
    assert asked(pages, f"{V1}/d e", "op=GETFILESTATUS")[1]["FileStatus"]["fileId"] == 2
    listing = asked(pages, f"{V1}/", "op=liststatus")[1]
    assert [row["pathSuffix"] for row in listing["FileStatuses"]["FileStatus"]] == ["d e"]
    assert asked(pages, V1, "op=GETCONTENTSUMMARY")[1]["ContentSummary"]["directoryCount"] == 2
    assert asked(pages, f"{V1}/", "op=GETACLSTATUS")[1]["AclStatus"]["owner"] == "ann"


def test_extended_attributes(pages: ImagePages) -> None:
    path = f"{V1}/d e"
    names = asked(pages, path, "op=LISTXATTRS")[1]["XAttrNames"]
    assert json.loads(names) == ["user.a", "trusted.b", "user.c"]
    query = "op=GETXATTRS&encoding=hex&xattr.name=trusted.b&xattr.name=USER.a"
    assert asked(pages, path, query)[1]["XAttrs"] == [
        {"name": "trusted.b", "value": "0xff"},
        {"name": "user.a", "value": "0x31"},
    ]
    values = [xattr["value"] for xattr in asked(pages, path, "op=GETXATTRS")[1]["XAttrs"]]
    assert (values[0], values[2]) == ('"1"', '""')
    assert asked(pages, path, "op=GETXATTRS&encoding=base64")[1]["XAttrs"][1]["value"] == "0s/w=="


REFUSED = [
    (f"{V1}/none", "op=LISTSTATUS", 404, "/none"),
    ("/other", "op=LISTSTATUS", 404, "Path: /other should start with /webhdfs/v1"),
    (f"{V1}/", "", 400, "Param op must be specified."),
    (f"{V1}/", "op=OPEN", 400, 'Invalid value for webhdfs parameter "op"'),
    (f"{V1}/", "op=GETXATTRS&encoding=x", 400, 'Invalid value for webhdfs parameter "encoding"'),
    (f"{V1}/", "op=GETXATTRS&xattr.name=a", 400, "An XAttr name must be prefixed with user/"),
    (f"{V1}/", "op=GETXATTRS&xattr.name=user.x", 403, "At least one of the attributes provided"),
]


@pytest.mark.parametrize(("path", "query", "status", "message"), REFUSED)
def test_refusals(pages: ImagePages, path: str, query: str, status: int, message: str) -> None:
    answered, reply = asked(pages, path, query)
    assert answered == status
    assert reply["RemoteException"]["message"].startswith(message)


def test_nothing_can_be_changed(pages: ImagePages) -> None:
    assert pages.reply("PUT", f"{V1}/d", "op=MKDIRS").status == 405
