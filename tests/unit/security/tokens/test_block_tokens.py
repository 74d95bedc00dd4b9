"""Identifiers of block tokens in both encodings."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import InvalidToken
from hdfsd.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier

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
