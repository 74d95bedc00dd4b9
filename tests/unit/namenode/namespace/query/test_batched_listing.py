"""The keys with which a batched listing continues."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument, InvalidProtocolBuffer
from hdfsd.namenode.namespace.query.batched_listing import Position, key, position
from hdfsd.protocol.wire.messages import hdfs

PATHS = ["/a", "/b", "/ü"]


def test_a_first_request_starts_with_the_first_path() -> None:
    assert position(PATHS, b"", 3) == Position(0, b"")


def test_a_listing_continues_within_a_directory() -> None:
    assert position(PATHS, key(PATHS, 1, b"name"), 3) == Position(1, b"name")


def test_a_listing_continues_after_a_file() -> None:
    assert position(PATHS, key(PATHS, 1, b""), 3) == Position(2, b"")


def test_too_many_paths_are_refused() -> None:
    with pytest.raises(IllegalArgument, match=r"Too many source paths \(3 > 2\)"):
        position(PATHS, b"", 2)


def test_a_key_of_other_paths_is_refused() -> None:
    with pytest.raises(IllegalArgument, match="other paths"):
        position(PATHS, key(["/a", "/b"], 1, b"name"), 3)


def test_a_damaged_key_is_refused() -> None:
    with pytest.raises(InvalidProtocolBuffer):
        position(PATHS, b"\xff", 3)


def test_the_checksum_is_that_of_hadoop() -> None:
    """MD5 over the concatenated paths: `printf /a/b | md5sum`."""
    made = hdfs.BatchedListingKeyProto.FromString(key(["/a", "/b"], 0, b"x"))
    assert made.checksum.hex() == "aee31d71a4dce5fe24481547cc863476"
