"""Core. The operations of WebHDFS on extended attributes."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.errors import IOFault
from hdfsd.client.xattr_texts import (
    XAttrValueError,
    decode_xattr_value,
    encode_xattr_value,
    parse_xattr_name,
    xattr_name,
)
from hdfsd.daemons.web.webhdfs.json_replies import encoded
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Reply, changes, reads
from hdfsd.protocol.wire.messages import Message, xattr

FLAGS = {"CREATE": xattr.XATTR_CREATE, "REPLACE": xattr.XATTR_REPLACE}


def _attribute(name: str, value: bytes | None = None) -> xattr.XAttrProto:
    namespace, rest = parse_xattr_name(name)
    return xattr.XAttrProto(namespace=namespace, name=rest, value=value)  # type: ignore[arg-type]


def _set(asked: Asked) -> Message:
    text = asked.values["xattr.value"]
    try:
        value = None if text is None else decode_xattr_value(text)
    except XAttrValueError as error:
        raise IOFault(str(error)) from None
    return xattr.SetXAttrRequestProto(
        src=asked.path,
        xAttr=_attribute(asked.values["xattr.name"], value),
        flag=sum(FLAGS[name] for name in asked.values["flag"]),
    )


def _get(asked: Asked) -> Message:
    chosen = [_attribute(name) for name in asked.xattr_names]
    return xattr.GetXAttrsRequestProto(src=asked.path, xAttrs=chosen)


def _shown(response: xattr.GetXAttrsResponseProto, asked: Asked) -> Reply:
    encoding = asked.values["encoding"]
    rows = [
        {
            "name": xattr_name(each),
            "value": encode_xattr_value(each.value, encoding) if each.value else None,
        }
        for each in response.xAttrs
    ]
    return {"XAttrs": rows}


def _names(response: xattr.ListXAttrsResponseProto, asked: Asked) -> Reply:
    # Hadoop puts the list into the reply as a string.
    return {"XAttrNames": encoded([xattr_name(each) for each in response.xAttrs]).decode()}


XATTR_READS: Mapping[str, Operation] = {
    "GETXATTRS": reads("getXAttrs", _get, _shown, "encoding"),
    "LISTXATTRS": reads(
        "listXAttrs", lambda asked: xattr.ListXAttrsRequestProto(src=asked.path), _names
    ),
}
"""The GET operations on extended attributes, by name."""
XATTR_CHANGES: Mapping[str, Operation] = {
    "SETXATTR": changes("setXAttr", _set, "xattr.name", "flag"),
    "REMOVEXATTR": changes(
        "removeXAttr",
        lambda asked: xattr.RemoveXAttrRequestProto(
            src=asked.path, xAttr=_attribute(asked.values["xattr.name"])
        ),
        "xattr.name",
    ),
}
"""The PUT operations on extended attributes, by name."""
