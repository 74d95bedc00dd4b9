"""Names and values of extended attributes as they are typed."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import HadoopIllegalArgument
from hdfsd.client.xattr_texts import (
    XAttrValueError,
    decode_xattr_value,
    encode_xattr_value,
    parse_xattr_name,
    xattr_name,
)
from hdfsd.protocol.wire.messages import xattr


def test_names() -> None:
    assert parse_xattr_name("user.origin.of") == (xattr.XAttrProto.USER, "origin.of")
    assert parse_xattr_name("Trusted.a") == (xattr.XAttrProto.TRUSTED, "a")
    for wrong in ("origin", "us.er", "users.a", ".a", ""):
        with pytest.raises(HadoopIllegalArgument, match="must be prefixed with user/trusted"):
            parse_xattr_name(wrong)
    with pytest.raises(HadoopIllegalArgument, match=r"XAttr name cannot be empty\."):
        parse_xattr_name("user.")


@pytest.mark.parametrize(
    ("typed", "value"),
    [
        ("plain", b"plain"),
        ('"quoted"', b"quoted"),
        ('"', b'"'),
        ("", b""),
        ("0x4a4B", b"JK"),
        ("0X", b""),
        ("0sSks=", b"JK"),
        ("0SSks", b"JK"),
        ("0s-_ -_", b"\xfb\xff\xbf"),
        ("0sSksx=S", b"JK1"),
        ("0sSksxS", b"JK1"),
        ("ü", "ü".encode()),
    ],
)
def test_values(typed: str, value: bytes) -> None:
    assert decode_xattr_value(typed) == value


def test_wrong_hexadecimal_values() -> None:
    with pytest.raises(XAttrValueError, match=r"codec\.DecoderException: Odd number of characters"):
        decode_xattr_value("0x123")
    with pytest.raises(XAttrValueError, match="Illegal hexadecimal character g at index 3"):
        decode_xattr_value("0x123g")


def test_values_and_names_as_text() -> None:
    encoded = [encode_xattr_value(b"a\xff", name) for name in ("TEXT", "HEX", "BASE64")]
    assert encoded == ['"a\ufffd"', "0x61ff", "0sYf8="]
    attribute = xattr.XAttrProto(namespace=xattr.XAttrProto.TRUSTED, name="a.b")
    assert xattr_name(attribute) == "trusted.a.b"
