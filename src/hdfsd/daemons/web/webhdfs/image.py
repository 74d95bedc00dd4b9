"""Core. WebHDFS on an image: the operations, replies and errors of `oiv -p Web` (Hadoop's
FSImageHandler)."""

from __future__ import annotations

import base64
from collections.abc import Callable, Sequence
from urllib.parse import parse_qs

from hdfsd.base.errors import (
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    RemoteFault,
    XAttrNotFound,
)
from hdfsd.base.ports.http import HttpResponse
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.query import ROOT
from hdfsd.journal.editlog.ops import XAttr
from hdfsd.journal.editlog.xml_fields import XATTR_NAMESPACES
from hdfsd.namenode.image.viewer.browser import ImageBrowser

JSON = {"Content-Type": "application/json; charset=utf-8"}
ENCODINGS: dict[str, Callable[[bytes], str]] = {
    "TEXT": lambda value: f'"{value.decode(errors="replace")}"',
    "HEX": lambda value: f"0x{value.hex()}",
    "BASE64": lambda value: f"0s{base64.b64encode(value).decode()}",
}


class ImagePages:
    def __init__(self, image: ImageBrowser) -> None:
        self._image = image
        self._operations: dict[str, Callable[[str, dict[str, list[str]]], bytes]] = {
            "GETFILESTATUS": lambda path, _: _on_lines("FileStatus", image.status(path)),
            "LISTSTATUS": lambda path, _: _listing(image.listing(path)),
            "GETCONTENTSUMMARY": lambda path, _: _on_lines("ContentSummary", image.summary(path)),
            "GETACLSTATUS": lambda path, _: webhdfs_json.encoded({"AclStatus": image.acl(path)}),
            "GETXATTRS": self._xattrs,
            "LISTXATTRS": self._xattr_names,
        }

    def reply(self, method: str, path: str, query: str) -> HttpResponse:
        """Answers a request. `path` is decoded, and `query` is not."""
        if method != "GET":
            return HttpResponse(405)
        try:
            return HttpResponse(200, JSON, self._answer(path, parse_qs(query, True)))
        except RemoteFault as error:
            status, exception = webhdfs_json.fault(error)
            return HttpResponse(status, JSON, webhdfs_json.encoded(exception))

    def _answer(self, path: str, parameters: dict[str, list[str]]) -> bytes:
        if not path.startswith(ROOT):
            raise FileNotFound(f"Path: {path} should start with {ROOT}")
        if "op" not in parameters:
            raise IllegalArgument("Param op must be specified.")
        operation = self._operations.get(parameters["op"][0].upper())
        if operation is None:
            raise IllegalArgument('Invalid value for webhdfs parameter "op"')
        return operation(path.removeprefix(ROOT), parameters)

    def _xattr_names(self, path: str, _: dict[str, list[str]]) -> bytes:
        # Hadoop puts the list into the reply as a string.
        names = [_prefixed(xattr) for xattr in self._image.xattrs(path)]
        return webhdfs_json.encoded({"XAttrNames": webhdfs_json.encoded(names).decode()})

    def _xattrs(self, path: str, parameters: dict[str, list[str]]) -> bytes:
        encoding = parameters.get("encoding", ["TEXT"])[0].upper()
        if encoding not in ENCODINGS:
            raise IllegalArgument(
                f'Invalid value for webhdfs parameter "encoding": {encoding} is none of'
                f" {', '.join(ENCODINGS)}"
            )
        found = _chosen(self._image.xattrs(path), parameters.get("xattr.name", ()))
        encode = ENCODINGS[encoding]
        shown = [{"name": _prefixed(xattr), "value": encode(xattr.value or b"")} for xattr in found]
        return webhdfs_json.encoded({"XAttrs": shown})


def _chosen(xattrs: Sequence[XAttr], names: Sequence[str]) -> Sequence[XAttr]:
    """Returns the attributes with these names, which must all exist; without names, all
    attributes."""
    if not names:
        return xattrs
    by_name = {_prefixed(xattr): xattr for xattr in xattrs}
    chosen = []
    for name in names:
        namespace, dot, rest = name.partition(".")
        if not dot or not rest or namespace.upper() not in XATTR_NAMESPACES:
            raise HadoopIllegalArgument(
                "An XAttr name must be prefixed with user/trusted/security/system/raw, followed by"
                " a '.'"
            )
        xattr = by_name.get(f"{namespace.lower()}.{rest}")
        if xattr is None:
            raise XAttrNotFound("At least one of the attributes provided was not found.")
        chosen.append(xattr)
    return chosen


def _prefixed(xattr: XAttr) -> str:
    return f"{XATTR_NAMESPACES[xattr.namespace].lower()}.{xattr.name}"


def _on_lines(name: str, value: webhdfs_json.Json) -> bytes:
    return f'{{"{name}":\n'.encode() + webhdfs_json.encoded(value) + b"\n}\n"


def _listing(statuses: Sequence[webhdfs_json.Json]) -> bytes:
    rows = b",".join(map(webhdfs_json.encoded, statuses))
    return b'{"FileStatuses":{"FileStatus":[\n' + rows + b"\n]}}\n"
