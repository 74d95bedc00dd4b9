"""A NameNode's block keys, and what a DataNode accepts with them."""

from __future__ import annotations

import hmac
import random
from dataclasses import replace
from itertools import pairwise
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.token_signing import TokenSigning
from hdfsd.base.errors import InvalidEncryptionKey, InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.tokens.block_keys import (
    DataNodeKeys,
    KeysByPool,
    NameNodeKeys,
    check_rights,
    key_ids,
    no_keys,
)
from hdfsd.protocol.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier
from hdfsd.protocol.wire.messages import hdfs

NOW = 1_700_000_000_000
INTERVAL, LIFETIME = 1000, 300
SETTINGS = BlockTokenSettings(
    enabled=True, key_update_interval_ms=INTERVAL, token_lifetime_ms=LIFETIME
)
BLOCK = hdfs.ExtendedBlockProto(poolId="BP", blockId=7, generationStamp=1001)
READ, WRITE = AccessMode.READ, AccessMode.WRITE
RANDOM = random.Random(1).randbytes


def namenode(index: int = 0, settings: BlockTokenSettings = SETTINGS) -> NameNodeKeys:
    return NameNodeKeys(settings, key_ids(index, 2), RANDOM, now_ms=NOW)


def datanode(*namenodes: NameNodeKeys) -> DataNodeKeys:
    keys = DataNodeKeys(SETTINGS)
    for index, one in enumerate(namenodes):
        keys.merge(f"nn{index}", "BP", one.exported(), now_ms=NOW)
    return keys


def token(keys: NameNodeKeys, now_ms: int = NOW, **storages: Any) -> Token:
    return keys.signer("BP").token("alice", 7, READ, now_ms=now_ms, **storages)


@pytest.mark.parametrize("protobuf", [False, True])
def test_a_datanode_accepts_the_tokens_of_all_namenodes(protobuf: bool) -> None:
    both = [namenode(index, replace(SETTINGS, protobuf=protobuf)) for index in (0, 1)]
    keys = datanode(*both)
    for index, one in enumerate(both):
        signed = token(one)
        keys.check_access(signed, BLOCK, READ, now_ms=NOW + LIFETIME)
        content, password = keys.verify(signed.identifier, now_ms=NOW)
        assert (content.user, password) == ("alice", signed.password)
        assert content.key_id // (2**30 - 1) == index
        assert (signed.identifier[0] == 8) == protobuf


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"mode": WRITE}, "doesn't have WRITE permission"),
        ({"now_ms": NOW + LIFETIME + 1}, "is expired"),
        ({"block": hdfs.ExtendedBlockProto(poolId="BP", blockId=8)}, "apply to block BP:blk_8_0"),
        ({"block": hdfs.ExtendedBlockProto(poolId="other", blockId=7)}, "doesn't apply to block"),
        ({"storage_types": [1, 1]}, r"StorageTypes \[DISK, SSD\] not valid .* \[DISK, DISK\]"),
        ({"storage_ids": ["c"]}, r"StorageIDs \[a, b\] not valid for access with StorageIDs \[c\]"),
        ({"token": Token(b"", b"")}, "the request has no block token"),
        ({"token": token(namenode(1))}, r"required block key \(keyID=\d+\) doesn't exist\.$"),
    ],
)
def test_refusals(change: dict[str, Any], message: str) -> None:
    issuer = namenode()
    signed = token(issuer, storage_types=[1, 2], storage_ids=["a", "b"])
    request: dict[str, Any] = {"token": signed, "block": BLOCK, "mode": READ, "now_ms": NOW}
    datanode(issuer).check_access(**request, storage_types=[2, 1], storage_ids=["b", ""])
    with pytest.raises(InvalidToken, match=message):
        datanode(issuer).check_access(**request | change)


def test_the_password_covers_every_byte_as_received() -> None:
    issuer = namenode()
    signed = token(issuer)
    content = BlockTokenIdentifier.decode(signed.identifier)
    for forged in (
        replace(signed, identifier=signed.identifier + b"\0"),
        replace(signed, identifier=content.encode(protobuf=True)),
        replace(signed, password=signed.password[:-1]),
        replace(signed, password=b""),
    ):
        with pytest.raises(InvalidToken, match="doesn't have the correct token password"):
            datanode(issuer).check_access(forged, BLOCK, READ, now_ms=NOW)


def test_tokens_outlive_a_roll_and_the_next_key_is_known_in_advance() -> None:
    issuer = namenode()
    keys, first = datanode(issuer), issuer.current
    assert not issuer.roll_if_due(NOW + INTERVAL - 1)
    old = token(issuer, NOW + INTERVAL - 1)
    assert issuer.roll_if_due(NOW + INTERVAL)
    assert issuer.current.secret != first.secret
    keys.check_access(token(issuer, NOW + INTERVAL), BLOCK, READ, now_ms=NOW + INTERVAL)
    datanode(issuer).check_access(old, BLOCK, READ, now_ms=NOW + INTERVAL + LIFETIME - 1)
    expiries = [key.expiryDate - NOW - LIFETIME for key in issuer.exported().allKeys]
    assert expiries == [2 * INTERVAL, 3 * INTERVAL, 4 * INTERVAL]


def test_old_keys_are_dropped_and_ids_wrap_within_their_range() -> None:
    issuer = NameNodeKeys(SETTINGS, range(10, 17), RANDOM, now_ms=NOW)
    keys, first, seen = datanode(issuer), issuer.signer("BP"), set()
    for now_ms in range(NOW + INTERVAL, NOW + 12 * INTERVAL, INTERVAL):
        issuer.roll_if_due(now_ms)
        keys.merge("nn0", "BP", issuer.exported(), now_ms=now_ms)
        seen.add(issuer.current.key_id)
    assert (seen, len(issuer.exported().allKeys)) == (set(range(10, 17)), 4)
    with pytest.raises(InvalidToken, match="doesn't exist"):
        keys.check_access(first.token("eve", 7, READ, now_ms=now_ms), BLOCK, READ, now_ms=now_ms)


def test_a_datanode_signs_with_the_key_of_the_active_namenode() -> None:
    active, standby = namenode(0), namenode(1)
    keys = datanode(active, standby)
    assert keys.signer().key == standby.current
    keys.active = "nn0"
    own = keys.signer().token("hdfs", 7, WRITE, now_ms=NOW)
    datanode(active).check_access(own, BLOCK, WRITE, now_ms=NOW, storage_types=[1])


def test_a_data_encryption_key_is_recomputed_from_its_nonce() -> None:
    issuer = namenode(settings=replace(SETTINGS, encryption_algorithm="rc4"))
    keys = datanode(issuer)
    key = issuer.signer("BP").encryption_key(RANDOM, now_ms=NOW)
    assert (key.expiryDate, key.encryptionAlgorithm) == (NOW + LIFETIME, "rc4")
    assert keys.encryption_key("BP", key.keyId, key.nonce, now_ms=NOW) == key.encryptionKey
    for pool, key_id, nonce, now_ms in (
        ("other", key.keyId, key.nonce, NOW),
        ("BP", key.keyId + 2, key.nonce, NOW),
        ("BP", key.keyId, token(issuer).identifier, NOW),
        ("BP", key.keyId, key.nonce, issuer.current.expiry_ms + 1),
    ):
        with pytest.raises(InvalidEncryptionKey):
            keys.encryption_key(pool, key_id, nonce, now_ms=now_ms)


def test_tokens_are_required_if_the_datanode_or_any_namenode_has_them_on() -> None:
    keys = DataNodeKeys(BlockTokenSettings())
    assert not keys.is_ready
    keys.merge("nn0", "BP", no_keys(), now_ms=NOW)
    keys.check_access(Token(b"", b""), BLOCK, READ, now_ms=NOW)
    keys.merge("nn1", "BP", namenode().exported(), now_ms=NOW)
    keys.merge("nn0", "BP", no_keys(), now_ms=NOW)
    assert (keys.is_ready, keys.required) == (True, True)
    with pytest.raises(InvalidToken, match="No NameNode has sent block keys"):
        datanode().check_access(token(namenode()), BLOCK, READ, now_ms=NOW)


def test_no_repr_shows_a_key() -> None:
    signer = namenode().signer("BP")
    assert repr(signer.key.secret) not in repr(signer)


def test_another_algorithm_must_be_set_on_both_sides() -> None:
    settings = replace(SETTINGS, signing=TokenSigning("sha512", 64))
    signing = namenode(settings=settings)
    signed = token(signing)
    assert signed.password == hmac.digest(signing.current.secret, signed.identifier, "sha512")
    assert len(signing.current.secret) == 64
    alike = DataNodeKeys(settings)
    alike.merge("nn", "BP", signing.exported(), now_ms=NOW)
    alike.check_access(signed, BLOCK, READ, now_ms=NOW)
    with pytest.raises(InvalidToken, match=r"key-generator\.algorithm must be the same"):
        datanode(signing).check_access(signed, BLOCK, READ, now_ms=NOW)


@pytest.mark.parametrize("count", [1, 2, 3, 7])
def test_the_namenodes_divide_javas_positive_ints_among_them(count: int) -> None:
    parts = [key_ids(index, count) for index in range(count)]
    assert (parts[0].start, {len(part) for part in parts}) == (0, {0x7FFFFFFF // count})
    assert all(left.stop == right.start for left, right in pairwise(parts))


def test_both_halves_of_the_check_refuse_an_expired_token() -> None:
    """A SASL handshake and the requests that follow it call the halves separately."""
    issuer, issued_ms = namenode(), NOW + 255
    keys, signed = KeysByPool({"BP": datanode(issuer)}.__getitem__), token(issuer, issued_ms)
    content, _ = keys.verify(signed.identifier, now_ms=issued_ms + LIFETIME)
    assert (
        issuer.signer("BP").encryption_key(RANDOM, now_ms=issued_ms).expiryDate == content.expiry_ms
    )
    with pytest.raises(InvalidToken, match="is expired"):
        keys.verify(signed.identifier, now_ms=issued_ms + LIFETIME + 1)
    with pytest.raises(InvalidToken, match="is expired"):
        check_rights(content, BLOCK, READ, now_ms=issued_ms + LIFETIME + 1)


@pytest.mark.parametrize(
    ("pool", "block_id", "storages"),
    [("BP", 6, "b"), ("A", 7, "b"), ("BP", 7, "a"), ("BP", 7, "bb")],
)
def test_a_token_is_not_valid_for_its_neighbours(pool: str, block_id: int, storages: str) -> None:
    issuer, block = namenode(), hdfs.ExtendedBlockProto(poolId=pool, blockId=block_id)
    signed = token(issuer, storage_ids=["b", "c"])
    with pytest.raises(InvalidToken, match=r"doesn't apply|not valid for access"):
        datanode(issuer).check_access(signed, block, READ, now_ms=NOW, storage_ids=list(storages))


@pytest.mark.parametrize("shift_ms", [INTERVAL + 23, -INTERVAL - 23, 3 * NOW])
def test_keys_roll_when_the_clock_jumps_either_way(shift_ms: int) -> None:
    issuer, now_ms = namenode(), NOW + shift_ms

    def intervals_left(now_ms: int) -> list[float]:
        return [
            (key.expiryDate - now_ms - LIFETIME) / INTERVAL for key in issuer.exported().allKeys
        ]

    assert intervals_left(NOW) == [2, 3]
    assert issuer.roll_if_due(now_ms)
    assert not any(issuer.roll_if_due(now_ms + ms) for ms in (1 - INTERVAL, 0, INTERVAL - 1))
    assert intervals_left(now_ms) == [1, 2, 3]
    assert issuer.roll_if_due(now_ms + INTERVAL + LIFETIME)
    assert len(issuer.exported().allKeys) == 4, "a key is kept in its last millisecond"


def test_a_key_encrypts_until_its_expiry_and_only_with_a_whole_nonce() -> None:
    issuer = namenode()
    keys, key = datanode(issuer), issuer.current
    keys.merge("nn1", "BP", namenode(1).exported(), now_ms=key.expiry_ms)
    assert keys.encryption_key("BP", key.key_id, bytes(8), now_ms=key.expiry_ms)
    with pytest.raises(InvalidEncryptionKey, match="has 7 bytes"):
        keys.encryption_key("BP", key.key_id, bytes(7), now_ms=NOW)


def test_a_datanode_signs_with_the_newest_keys_until_it_knows_the_active_namenode() -> None:
    three = [namenode(), namenode(1), namenode()]
    keys = datanode(*three)
    keys.merge("nn1", "BP", three[1].exported(), now_ms=NOW)
    for active, index in ((None, 1), ("nn0", 0), ("nn2", 2)):
        keys.active = active
        assert keys.signer().key == three[index].current


@pytest.mark.parametrize("digest", ["md5", "sha1", "sha256"])
def test_the_extension_gets_only_keys_of_its_own_algorithm(digest: str) -> None:
    settings = replace(SETTINGS, signing=TokenSigning(digest, 64))
    keys = DataNodeKeys(settings)
    keys.merge("nn", "BP", namenode(settings=settings).exported(), now_ms=NOW)
    assert (keys.checks is not None) == (native.AVAILABLE and digest == "sha1")


def test_a_datanode_without_tokens_serves_but_signs_nothing() -> None:
    keys = DataNodeKeys.without_tokens()
    assert (keys.is_ready, keys.required) == (True, False)
    with pytest.raises(InvalidToken, match="No NameNode has sent block keys"):
        keys.signer()
