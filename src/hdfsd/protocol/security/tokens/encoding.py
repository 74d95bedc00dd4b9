"""Data. A token as bytes, as text for URLs and as a message; the identifier of a delegation token.

The functions named `read_...` work like those of wire.writables and raise ValueError. The other
parsers take a whole value from an untrusted source and raise InvalidToken, without quoting it.

A token is its identifier, password, kind and service, each after a vint length. An identifier is a
zero byte, the texts owner, renewer and real user, the vlongs issue date and last date, and the
vints sequence number and key id.
"""

from __future__ import annotations

import base64
from collections.abc import Callable

from hdfsd.base.errors import InvalidToken, RemoteFault
from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.protocol.wire.messages import security
from hdfsd.protocol.wire.writables import (
    read_bytes,
    read_text,
    read_vint,
    read_vlong,
    write_bytes,
    write_text,
    write_vlong,
)

HDFS_KIND = "HDFS_DELEGATION_TOKEN"
WEBHDFS_KIND = "WEBHDFS delegation"
SWEBHDFS_KIND = "SWEBHDFS delegation"
KMS_KIND = "kms-dt"


def read_token(data: bytes, pos: int) -> tuple[Token, int]:
    identifier, pos = read_bytes(data, pos)
    password, pos = read_bytes(data, pos)
    kind, pos = read_text(data, pos)
    service, pos = read_text(data, pos)
    return Token(identifier, password, kind, service), pos


def write_token(token: Token) -> bytes:
    parts = (token.identifier, token.password, token.kind.encode(), token.service.encode())
    return b"".join(map(write_bytes, parts))


def to_url_string(token: Token) -> str:
    return base64.urlsafe_b64encode(write_token(token)).decode().rstrip("=")


def from_url_string(text: str) -> Token:
    try:
        return read_token(decode_base64(text), 0)[0]
    except ValueError:
        raise InvalidToken("Can't decode the token: it is cut short or is not a token") from None


def decode_base64(text: str) -> bytes:
    """Decodes either alphabet, with or without padding and white space. Raises ValueError."""
    bare = "".join(text.split()).rstrip("=")
    return base64.b64decode(bare + "=" * (-len(bare) % 4), b"-_", validate=True)


def to_proto(token: Token) -> security.TokenProto:
    return security.TokenProto(
        identifier=token.identifier, password=token.password, kind=token.kind, service=token.service
    )


def from_proto(message: security.TokenProto) -> Token:
    return Token(message.identifier, message.password, message.kind, message.service)


def read_identifier(data: bytes, pos: int) -> tuple[DelegationTokenIdentifier, int]:
    version, pos = read_vlong(data, pos)
    if version != 0:
        raise ValueError(f"unsupported delegation token version {version}")
    owner, pos = read_text(data, pos)
    renewer, pos = read_text(data, pos)
    real_user, pos = read_text(data, pos)
    issue_date, pos = read_vlong(data, pos)
    max_date, pos = read_vlong(data, pos)
    sequence_number, pos = read_vint(data, pos)
    key_id, pos = read_vint(data, pos)
    identifier = DelegationTokenIdentifier(
        owner, renewer, real_user, issue_date, max_date, sequence_number, key_id
    )
    return identifier, pos


def write_identifier(value: DelegationTokenIdentifier) -> bytes:
    names = (value.owner, value.renewer, value.real_user)
    numbers = (value.issue_date, value.max_date, value.sequence_number, value.master_key_id)
    return b"\0" + b"".join(map(write_text, names)) + b"".join(map(write_vlong, numbers))


def parse_identifier(data: bytes) -> DelegationTokenIdentifier:
    """Returns the fields of a delegation token's identifier, which nothing has verified yet."""
    try:
        identifier, end = read_identifier(data, 0)
    except ValueError:
        end = -1
    if end != len(data):
        raise InvalidToken("Can't de-serialize tokenIdentifier")
    return identifier


def describe_identifier(value: DelegationTokenIdentifier) -> str:
    """Returns the fields as Hadoop's AbstractDelegationTokenIdentifier.toStringStable does."""
    return (
        f"owner={printable(value.owner)}, renewer={printable(value.renewer)},"
        f" realUser={printable(value.real_user)}, issueDate={value.issue_date},"
        f" maxDate={value.max_date}, sequenceNumber={value.sequence_number},"
        f" masterKeyId={value.master_key_id}"
    )


def summarize_identifier(
    value: DelegationTokenIdentifier, short_name: Callable[[str], str], kind: str = HDFS_KIND
) -> str:
    """Returns the short text that HDFS shows for its own tokens."""
    try:
        owner = short_name(value.owner)
    except RemoteFault:
        owner = value.owner
    return f"{kind} token {value.sequence_number} for {owner} with renewer {value.renewer}"


def printable(name: str) -> str:
    """Escapes control characters, so that a name in a token can't forge a line of a log."""
    return name if name.isprintable() else repr(name)[1:-1]
