"""Core. Names and values of extended attributes as they are typed (XAttrHelper, XAttrCodec)."""

from __future__ import annotations

import base64
import re

from hdfsd.base.errors import HadoopIllegalArgument, HdfsdError
from hdfsd.protocol.wire.messages import xattr

_NAMESPACES = dict(xattr.XAttrProto.XAttrNamespaceProto.items())
_PREFIX_MIN = 3
_NOT_BASE64 = re.compile(r"[^A-Za-z0-9+/]")


class XAttrValueError(HdfsdError):
    """The value of an extended attribute is not in the encoding that its prefix names."""


def parse_xattr_name(text: str) -> tuple[int, str]:
    """Splits a name like `user.origin` into (namespace, name). Raises HadoopIllegalArgument."""
    prefix, dot, name = text.partition(".")
    if not dot or len(prefix) < _PREFIX_MIN:
        raise _bad_prefix()
    if not name:
        raise HadoopIllegalArgument("XAttr name cannot be empty.")
    namespace = _NAMESPACES.get(prefix.upper())
    if namespace is None:
        raise _bad_prefix()
    return namespace, name


def _bad_prefix() -> HadoopIllegalArgument:
    return HadoopIllegalArgument(
        "An XAttr name must be prefixed with user/trusted/security/system/raw, followed by a '.'"
    )


def decode_xattr_value(text: str) -> bytes:
    """Returns the bytes of `"text"`, `0x…` (hexadecimal), `0s…` (base64) or plain text.

    Raises XAttrValueError.
    """
    if len(text) >= 2 and text[0] == text[-1] == '"':
        return text[1:-1].encode()
    prefix, rest = text[:2].lower(), text[2:]
    if prefix == "0x":
        return _from_hex(rest)
    if prefix == "0s":
        return _from_base64(rest)
    return text.encode()


def _from_hex(digits: str) -> bytes:
    # Decodes hexadecimal digits. Errors have the messages of commons-codec and its class name,
    # which Hadoop prints too.
    error = "org.apache.commons.codec.DecoderException: "
    if len(digits) % 2:
        raise XAttrValueError(f"{error}Odd number of characters.")
    for index, digit in enumerate(digits):
        if digit not in "0123456789abcdefABCDEF":
            raise XAttrValueError(f"{error}Illegal hexadecimal character {digit} at index {index}")
    return bytes.fromhex(digits)


def _from_base64(text: str) -> bytes:
    # Decodes base64 like commons-codec, which also accepts the alphabet for URLs and skips all
    # other characters.
    digits = text.partition("=")[0].replace("-", "+").replace("_", "/")
    digits = _NOT_BASE64.sub("", digits)
    if len(digits) % 4 == 1:
        digits = digits[:-1]
    return base64.b64decode(digits + "=" * (-len(digits) % 4))


def xattr_name(attribute: xattr.XAttrProto) -> str:
    """Returns the name with its prefix, such as `user.origin`."""
    space = xattr.XAttrProto.XAttrNamespaceProto.Name(attribute.namespace)
    return f"{space.lower()}.{attribute.name}"


def encode_xattr_value(value: bytes, encoding: str) -> str:
    """Formats a value as `"text"`, `0x…` or `0s…`, for the encoding TEXT, HEX or BASE64
    (XAttrCodec.encodeValue)."""
    if encoding == "HEX":
        return f"0x{value.hex()}"
    if encoding == "BASE64":
        return f"0s{base64.b64encode(value).decode()}"
    return f'"{value.decode(errors="replace")}"'
