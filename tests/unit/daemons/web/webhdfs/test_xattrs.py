"""Operations of WebHDFS on extended attributes."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.protocol.wire.messages import xattr
from tests.unit.daemons.web.webhdfs.requests import carry_out

USER = xattr.XAttrProto.USER
FOUND = [
    xattr.XAttrProto(namespace=USER, name="a", value="ö".encode()),
    xattr.XAttrProto(namespace=xattr.XAttrProto.TRUSTED, name="b"),
]


@pytest.mark.parametrize(
    ("encoding", "value"), [("text", '"ö"'), ("HEX", "0xc3b6"), ("base64", "0sw7Y=")]
)
def test_values(encoding: str, value: str) -> None:
    response = xattr.GetXAttrsResponseProto(xAttrs=FOUND)
    calls, _, reply = carry_out(f"GET /f?op=GETXATTRS&encoding={encoding}", response)
    assert calls[0].request == xattr.GetXAttrsRequestProto(src="/f")
    rows = [{"name": "user.a", "value": value}, {"name": "trusted.b", "value": None}]
    assert reply == {"XAttrs": rows}


def test_chosen_attributes() -> None:
    line = "GET /f?op=GETXATTRS&encoding=hex&xattr.name=user.a&XATTR.name=USER.b&xattr.name="
    request = carry_out(line, xattr.GetXAttrsResponseProto())[0][0].request
    names = [each.name for each in request.xAttrs]  # type: ignore[attr-defined]
    assert names == ["a", "b"]


def test_names_are_json_in_a_string() -> None:
    response = xattr.ListXAttrsResponseProto(xAttrs=FOUND)
    reply = carry_out("GET /f?op=LISTXATTRS", response)[2]
    assert reply == {"XAttrNames": '["user.a","trusted.b"]'}


def test_a_value_that_is_not_in_its_encoding() -> None:
    with pytest.raises(IOFault, match="Odd number of characters"):
        carry_out("PUT /f?op=SETXATTR&xattr.name=user.a&xattr.value=0x123&flag=CREATE")
