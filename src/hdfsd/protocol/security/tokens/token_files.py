"""Data. The content of a token file, in both formats of Hadoop's Credentials.

Secret keys in a file are skipped.

A file begins with `HDTS` and a format byte. Format 0 has a list of (alias, token) and a list of
(alias, secret), each after a vint count. Format 1 has a delimited CredentialsProto.
"""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.errors import InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.tokens.encoding import from_proto, read_token, to_proto, write_token
from hdfsd.protocol.wire.messages import DecodeError, security
from hdfsd.protocol.wire.strings import bad_string
from hdfsd.protocol.wire.writables import (
    read_bytes,
    read_delimited,
    read_size,
    read_text,
    write_delimited,
    write_text,
    write_vlong,
)

MAGIC = b"HDTS"
WRITABLE, PROTOBUF = b"\0", b"\1"
FILE_BYTES_MAX = 4 << 20


def parse_token_file(data: bytes) -> dict[str, Token]:
    """Returns the tokens by their aliases. Raises InvalidToken, whose text quotes no content."""
    if len(data) > FILE_BYTES_MAX:
        raise InvalidToken(f"A token file may have at most {FILE_BYTES_MAX} bytes.")
    if not data.startswith(MAGIC):
        raise InvalidToken("Bad header found in token storage.")
    start = len(MAGIC) + 1
    read = {WRITABLE: _read_writable, PROTOBUF: _read_protobuf}.get(data[len(MAGIC) : start])
    if read is None:
        raise InvalidToken("Unknown version in token storage.")
    try:
        return read(data, start)
    except ValueError, DecodeError:
        raise InvalidToken("The token storage is damaged or cut short.") from None


def token_file(tokens: Mapping[str, Token], form: bytes = WRITABLE) -> bytes:
    """Returns a file with these tokens by their aliases. Every client reads the format WRITABLE."""
    if form == WRITABLE:
        entries = b"".join(write_text(alias) + write_token(one) for alias, one in tokens.items())
        return MAGIC + form + write_vlong(len(tokens)) + entries + write_vlong(0)
    message = security.CredentialsProto()
    for alias, token in tokens.items():
        message.tokens.add(alias=alias, token=to_proto(token))
    return MAGIC + form + write_delimited(message.SerializeToString())


def _read_writable(data: bytes, pos: int) -> dict[str, Token]:
    tokens = {}
    count, pos = read_size(data, pos)
    for _ in range(count):
        alias, pos = read_text(data, pos)
        tokens[alias], pos = read_token(data, pos)
    count, pos = read_size(data, pos)
    for _ in range(2 * count):
        pos = read_bytes(data, pos)[1]
    return tokens


def _read_protobuf(data: bytes, pos: int) -> dict[str, Token]:
    raw = read_delimited(data, pos)[0]
    message = security.CredentialsProto.FromString(raw)
    if not message.IsInitialized() or bad_string(message, raw):
        raise ValueError("a field is missing or is not UTF-8")
    return {one.alias: from_proto(one.token) for one in message.tokens if one.HasField("token")}
