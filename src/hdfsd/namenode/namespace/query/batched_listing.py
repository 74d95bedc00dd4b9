"""Core. The key with which a client continues getBatchedListing (FSNamesystem.getBatchedListing).

The key has Hadoop's form, so that a client can continue at a NameNode of Hadoop after a failover.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import NamedTuple

from hdfsd.base.errors import IllegalArgument, InvalidProtocolBuffer
from hdfsd.protocol.wire.messages import DecodeError, hdfs


class Position(NamedTuple):
    path_index: int
    """The index of the path to list next."""
    start_after: bytes
    """The name in that directory after which its listing continues; empty to list it from the
    start."""


def position(paths: Sequence[str], key: bytes, paths_max: int) -> Position:
    """Returns the position in a client's key, which is empty in its first request. Raises
    IllegalArgument for too many paths and for a key that belongs to other paths."""
    if len(paths) > paths_max:
        raise IllegalArgument(f"Too many source paths ({len(paths)} > {paths_max})")
    if not key:
        return Position(0, b"")
    try:
        found = hdfs.BatchedListingKeyProto.FromString(key)
    except DecodeError as error:
        raise InvalidProtocolBuffer(f"startAfter of getBatchedListing: {error}") from error
    if found.checksum != _checksum(paths):
        raise IllegalArgument("startAfter belongs to a listing of other paths")
    # A key without a name means that the path was a file, which has been listed.
    return Position(found.pathIndex + (not found.startAfter), found.startAfter)


def key(paths: Sequence[str], index: int, last_name: bytes) -> bytes:
    """Returns the key for the next request. `last_name` is the last name that was listed in the
    path; it is empty for a file."""
    return hdfs.BatchedListingKeyProto(
        checksum=_checksum(paths), pathIndex=index, startAfter=last_name
    ).SerializeToString()


def _checksum(paths: Sequence[str]) -> bytes:
    return hashlib.md5("".join(paths).encode(), usedforsecurity=False).digest()
