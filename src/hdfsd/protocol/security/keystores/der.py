"""Core. Reads the few parts of DER that key stores and the choice of certificates need.

The parser of `cryptography` refuses certificates that Java and OpenSSL accept, such as those that
the keytool of Java 8 and 11 makes for elliptic curves.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import NamedTuple

from hdfsd.protocol.security.keystores.jceks import BadStore

_VERSION_TAG, _UTC_TIME = 0xA0, 0x17
_CONSTRUCTED, _OPEN_LENGTH, _END = 0x20, 0x80, b"\0\0"


def parts(data: bytes) -> list[bytes]:
    """Splits data into consecutive values. Raises BadStore, like the other functions."""
    found, start = [], 0
    while start < len(data):
        end = _span(data, start)[2]
        found.append(data[start:end])
        start = end
    return found


def value(encoded: bytes) -> bytes:
    """Returns the content of one value."""
    begin, end, _ = _span(encoded, 0)
    return encoded[begin:end]


def octets(encoded: bytes) -> bytes:
    """Returns the content of an octet string, which BER may divide into parts."""
    return b"".join(map(octets, members(encoded))) if encoded[0] & _CONSTRUCTED else value(encoded)


def members(encoded: bytes) -> list[bytes]:
    """Returns the values within a sequence or set."""
    return parts(value(encoded))


def _span(data: bytes, start: int) -> tuple[int, int, int]:
    """Returns where the content of the value at `start` begins and ends, and where the next value
    begins."""
    begin, length = start + 2, int.from_bytes(data[start + 1 : start + 2], "big")
    if length == _OPEN_LENGTH:  # Bouncy Castle and NSS write this form of BER.
        end = begin
        while not data.startswith(_END, end):
            end = _span(data, end)[2]
        return begin, end, end + len(_END)
    if length & 0x80:
        begin += length & 0x7F
        length = int.from_bytes(data[start + 2 : begin], "big")
    if begin + length > len(data):
        raise BadStore("a key or certificate in it is incomplete")
    return begin, begin + length, begin + length


class Certificate(NamedTuple):
    """The facts of a certificate by which it is chosen. The names are in DER form."""

    issuer: bytes
    subject: bytes
    begins: datetime
    ends: datetime


def certificate(encoded: bytes) -> Certificate:
    try:
        fields = members(members(encoded)[0])
        _, _, issuer, validity, subject, *_ = fields[fields[0][0] == _VERSION_TAG :]
        begins, ends = map(_time, members(validity))
    except (IndexError, ValueError) as error:
        raise BadStore(f"it is not in the format X.509 ({error})") from None
    return Certificate(issuer, subject, begins, ends)


def _time(encoded: bytes) -> datetime:
    text = value(encoded).decode()
    if encoded[0] == _UTC_TIME:
        text = ("19" if text >= "50" else "20") + text
    return datetime.strptime(text, "%Y%m%d%H%M%SZ").replace(tzinfo=UTC)
