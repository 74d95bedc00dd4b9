"""Adapter. The encryption zones of a nameservice, as commands see them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from google.protobuf.message import DecodeError

from hdfsd.protocol.wire.messages import Message, encryption, hdfs

Call = Callable[[str, Message], Any]


def zone_of(call: Call, path: str) -> str | None:
    """Returns the root of the zone that has a path."""
    answer = call("getEZForPath", encryption.GetEZForPathRequestProto(src=path))
    return str(answer.zone.path) if answer.HasField("zone") else None


def plain_zone(value: bytes) -> bytes:
    """Returns a zone's xattr without the progress of a re-encryption, which is not the copy's and
    would forbid renames in it."""
    try:
        zone = hdfs.ZoneEncryptionInfoProto.FromString(value)
    except DecodeError:
        return value  # The NameNode refuses it.
    zone.ClearField("reencryptionProto")
    return zone.SerializePartialToString()


def all_zones(call: Call) -> Iterator[encryption.EncryptionZoneProto]:
    """Yields every zone. Raises AccessControl unless the user is a superuser."""
    return _pages(call, "listEncryptionZones", encryption.ListEncryptionZonesRequestProto, "zones")


def all_reencryptions(call: Call) -> Iterator[encryption.ZoneReencryptionStatusProto]:
    request = encryption.ListReencryptionStatusRequestProto
    return _pages(call, "listReencryptionStatus", request, "statuses")


def _pages(call: Call, method: str, request: Callable[..., Message], field: str) -> Iterator[Any]:
    after = 0
    while True:
        answer = call(method, request(id=after))
        entries = getattr(answer, field)
        yield from entries
        if not answer.hasMore or not entries:
            return
        after = entries[-1].id
