"""Identifiers of block tokens in both encodings."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.tokens.block_tokens import (
    IDENTIFIER_BYTES_MAX,
    KIND,
    AccessMode,
    BlockTokenIdentifier,
    token_of,
)
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.wire.messages import hdfs

CONTENT = BlockTokenIdentifier(
    1_700_000_000_000, 300, "al", "BP", 1_073_741_825, (AccessMode.WRITE,), (1, 2), ("a", "b")
)
LEGACY = (
    b"\x8a\x01\x8b\xcf\xe5\x68\x00\x8e\x01\x2c\0\0\0\x02al\0\0\0\x02BP\x8c\x40\0\0\x01"
    b"\x01\x05WRITE\x02\x04DISK\x03SSD\x02\0\0\0\x01a\0\0\0\x01b"
)
PROTOBUF = (
    b"\x08\x80\xd0\x95\xff\xbc\x31\x10\xac\x02\x1a\x02al\x22\x02BP\x28\x81\x80\x80\x80\x04"
    b"\x30\x02\x38\x01\x38\x02\x42\x01a\x42\x01b"
)


@pytest.mark.parametrize(("protobuf", "data"), [(False, LEGACY), (True, PROTOBUF)])
def test_both_encodings(protobuf: bool, data: bytes) -> None:
    assert CONTENT.encode(protobuf=protobuf) == data
    assert BlockTokenIdentifier.decode(data) == CONTENT
    negative = replace(CONTENT, block_id=-(2**63), key_id=-5, user="é")
    assert BlockTokenIdentifier.decode(negative.encode(protobuf=protobuf)) == negative


def test_the_variants_of_other_releases_are_read() -> None:
    assert BlockTokenIdentifier.decode(LEGACY + b"\x02hi") == CONTENT
    without_storages = BlockTokenIdentifier.decode(LEGACY.partition(b"\x02\x04DISK")[0])
    assert without_storages == replace(CONTENT, storage_types=(), storage_ids=())
    null_user = LEGACY.replace(b"\0\0\0\x02al", b"\xff\xff\xff\xff")
    assert BlockTokenIdentifier.decode(null_user) == replace(CONTENT, user="")


@pytest.mark.parametrize(
    "data",
    [
        b"",
        LEGACY[:-1],
        LEGACY.replace(b"WRITE", b"WRONG"),
        LEGACY.replace(b"\x01\x05WRITE", b"\x8c\x7f\xff\xff\xff"),
        LEGACY + bytes(70_000),
        PROTOBUF[:-1],
        PROTOBUF.replace(b"al", b"\xff\xff"),
    ],
    ids=lambda data: str(len(data)),
)
def test_damaged_identifiers_are_refused(data: bytes) -> None:
    with pytest.raises(InvalidToken, match="Unable to de-serialize"):
        BlockTokenIdentifier.decode(data)


@given(st.sampled_from([LEGACY, PROTOBUF]), st.integers(0, 60), st.binary(max_size=6))
def test_any_damage_raises_only_invalid_token(data: bytes, at: int, junk: bytes) -> None:
    with suppress(InvalidToken):
        assert str(BlockTokenIdentifier.decode(data[:at] + junk + data[at + 1 :])).isprintable()


def test_the_description_is_hadoops() -> None:
    assert str(replace(CONTENT, user="a\nl")) == (
        r"block_token_identifier (expiryDate=1700000000000, keyId=300, userId=a\nl, blockPoolId=BP,"
        " blockId=1073741825, access modes=[WRITE], storageTypes= [DISK, SSD], storageIds= [a, b])"
    )


@pytest.mark.parametrize("mode", AccessMode)
def test_identifiers_of_each_mode_and_many_sizes_are_read_back(mode: AccessMode) -> None:
    for size in (*range(9), 300):
        content = replace(CONTENT, user="u" * size, modes=(mode,), storage_ids=("s",) * size)
        for data in (content.encode(), content.encode(protobuf=True)):
            assert BlockTokenIdentifier.decode(data) == content


def test_the_limits_of_the_legacy_encoding() -> None:
    assert BlockTokenIdentifier.decode(LEGACY.ljust(IDENTIFIER_BYTES_MAX)) == CONTENT
    assert BlockTokenIdentifier.decode(replace(CONTENT, expiry_ms=0).encode()).user == "al"
    # A negative count must not pass for an empty list, which would allow all storages.
    for field, negative in (
        (b"\x02\x04DISK\x03SSD", b"\xff"),
        (b"\0\0\0\x02al", b"\xff\xff\xff\xfe"),
    ):
        with pytest.raises(InvalidToken):
            BlockTokenIdentifier.decode(LEGACY.replace(field, negative))


def test_an_empty_identifier_means_no_token() -> None:
    token = Token(LEGACY, b"password", KIND)
    assert (token_of(to_proto(token)), token_of(to_proto(Token(b"", b"")))) == (token, None)


def test_only_short_lists_of_storages_stay_in_memory() -> None:
    """Tokens are decoded before their passwords are checked, so long ones must not fill a cache."""
    for user_bytes in (1, 700):
        for id_bytes in (1, 480, 500, 5000):
            data = replace(CONTENT, user="u" * user_bytes, storage_ids=("s" * id_bytes,)).encode()
            first, second = (BlockTokenIdentifier.decode(data).storage_ids for _ in range(2))
            assert (first is second) == (id_bytes < 500)


def test_the_rights_have_the_numbers_of_the_protocol() -> None:
    numbers = dict(hdfs.AccessModeProto.items())
    assert {mode.name: mode.value for mode in AccessMode} == numbers
