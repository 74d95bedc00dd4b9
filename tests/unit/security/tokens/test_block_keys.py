"""A NameNode's block keys, and what a DataNode accepts with them."""

from __future__ import annotations

import hmac
import random
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import InvalidEncryptionKey, InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.config.protection.block_tokens import BlockTokenSettings
from hdfsd.config.protection.token_signing import TokenSigning
from hdfsd.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids, no_keys
from hdfsd.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier
from hdfsd.wire.messages import hdfs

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
