"""Core. The keys that sign block tokens: a NameNode makes them, and DataNodes check with them.

Each NameNode has its own keys, in memory only, and a DataNode has those of all NameNodes. Times are
milliseconds since 1970. Source: Hadoop's BlockTokenSecretManager.

With the update interval I and the token lifetime L, a key is announced for I, signs for I, and is
kept for I + L. NameNodes in any state send their keys four times per interval, in case a reply is
lost. A data encryption key is the HMAC of an 8-byte nonce with the current key, and is valid for L.
"""

from __future__ import annotations

import hmac
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

from hdfsd.base import native
from hdfsd.base.config.protection.block_tokens import ENABLE_KEY, BlockTokenSettings
from hdfsd.base.config.protection.token_signing import ALGORITHM_KEY, SHA1
from hdfsd.base.errors import InvalidEncryptionKey, InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.tokens.block_tokens import (
    KIND,
    AccessMode,
    BlockTokenIdentifier,
    encode_block_id,
    excerpt,
    listed,
    type_names,
)
from hdfsd.protocol.wire.integers import int32, int64, uint32
from hdfsd.protocol.wire.messages import hdfs, hdfs_server, security

NONCE_BYTES = 8
_KEY_IDS = 2**31 - 1

Random = Callable[[int], bytes]
"""A function that returns so many bytes that nobody can guess."""


@dataclass(frozen=True, slots=True)
class BlockKey:
    key_id: int
    expiry_ms: int
    secret: bytes = field(repr=False)
    digest: str = SHA1

    def mac(self, data: bytes) -> bytes:
        # `hmac.digest` would release the GIL, and a hand-over costs more than this short hash.
        return hmac.new(self.secret, data, self.digest).digest()


@dataclass(frozen=True, slots=True)
class Template:
    """Tokens that differ only by their block. The extension reads these fields by name
    (native/src/namenode/block_tokens.rs), and signs only with SHA-1."""

    key: BlockKey
    head: bytes
    tail: bytes
    protobuf: bool

    @restated_in("block_tokens::write")
    def signed(self, block_id: int) -> tuple[bytes, bytes]:
        """Returns the identifier and the password of a block's token."""
        identifier = self.head + encode_block_id(block_id, protobuf=self.protobuf) + self.tail
        return identifier, self.key.mac(identifier)


@dataclass(frozen=True, slots=True)
class Signer:
    """A key, with all that is needed to make tokens and data encryption keys with it."""

    key: BlockKey
    pool_id: str
    lifetime_ms: int
    settings: BlockTokenSettings

    def token(
        self,
        user: str,
        block_id: int,
        mode: AccessMode,
        *,
        now_ms: int,
        storage_types: Sequence[int] = (),
        storage_ids: Sequence[str] = (),
    ) -> Token:
        template = self.template(
            user, mode, now_ms=now_ms, storage_types=storage_types, storage_ids=storage_ids
        )
        return Token(*template.signed(block_id), KIND)

    def template(
        self,
        user: str,
        mode: AccessMode,
        *,
        now_ms: int,
        storage_types: Sequence[int] = (),
        storage_ids: Sequence[str] = (),
    ) -> Template:
        protobuf = self.settings.protobuf
        head, tail = BlockTokenIdentifier(
            now_ms + self.lifetime_ms,
            self.key.key_id,
            user,
            self.pool_id,
            0,
            (mode,),
            tuple(storage_types),
            tuple(storage_ids),
        ).around_block_id(protobuf=protobuf)
        return Template(self.key, head, tail, protobuf)

    def encryption_key(self, random: Random, *, now_ms: int) -> hdfs.DataEncryptionKeyProto:
        nonce = random(NONCE_BYTES)
        return hdfs.DataEncryptionKeyProto(
            keyId=uint32(self.key.key_id),
            blockPoolId=self.pool_id,
            nonce=nonce,
            encryptionKey=self.key.mac(nonce),
            expiryDate=now_ms + self.lifetime_ms,
            encryptionAlgorithm=self.settings.encryption_algorithm,
        )


def key_ids(index: int, count: int) -> range:
    """Returns the ids that one of `count` NameNodes may use. They differ from all the others'."""
    size = _KEY_IDS // count
    return range(index * size, (index + 1) * size)


def no_keys() -> hdfs_server.ExportedBlockKeysProto:
    """Returns the message of a daemon that has no block keys."""
    return hdfs_server.ExportedBlockKeysProto(
        isBlockTokenEnabled=False,
        keyUpdateInterval=0,
        tokenLifeTime=0,
        currentKey=hdfs_server.BlockKeyProto(keyId=0, expiryDate=0),
    )


class NameNodeKeys:
    """The keys of one NameNode. DataNodes get the next key an interval before it signs."""

    def __init__(
        self, settings: BlockTokenSettings, ids: range, random: Random, *, now_ms: int
    ) -> None:
        self.settings = settings
        self._ids = ids
        self._random = random
        self._serial = int.from_bytes(random(8), "big")
        self._rolled_ms = now_ms
        self._retired: list[BlockKey] = []
        self.current = self._new_key(self._expiry_ms(2))
        self._next = self._new_key(self._expiry_ms(3))

    def roll_if_due(self, now_ms: int) -> bool:
        """Replaces the current key once its interval is over; returns whether it did."""
        if abs(now_ms - self._rolled_ms) < self.settings.key_update_interval_ms:
            return False
        self._rolled_ms = now_ms
        self._retired = [key for key in self._retired if key.expiry_ms >= now_ms]
        self._retired.append(replace(self.current, expiry_ms=self._expiry_ms(1)))
        self.current = replace(self._next, expiry_ms=self._expiry_ms(2))
        self._next = self._new_key(self._expiry_ms(3))
        return True

    def signer(self, pool_id: str) -> Signer:
        return Signer(self.current, pool_id, self.settings.token_lifetime_ms, self.settings)

    def exported(self) -> hdfs_server.ExportedBlockKeysProto:
        return hdfs_server.ExportedBlockKeysProto(
            isBlockTokenEnabled=True,
            keyUpdateInterval=self.settings.key_update_interval_ms,
            tokenLifeTime=self.settings.token_lifetime_ms,
            currentKey=_key_message(self.current),
            allKeys=map(_key_message, (*self._retired, self.current, self._next)),
        )

    def _expiry_ms(self, intervals: int) -> int:
        last_use_ms = self._rolled_ms + intervals * self.settings.key_update_interval_ms
        return last_use_ms + self.settings.token_lifetime_ms

    def _new_key(self, expiry_ms: int) -> BlockKey:
        self._serial += 1
        key_id = self._ids[self._serial % len(self._ids)]
        signing = self.settings.signing
        return BlockKey(key_id, expiry_ms, self._random(signing.key_bytes), signing.digest)


class KeyChecks(Protocol):
    """The methods of `DataNodeKeys` that a SASL handshake needs."""

    def verify(self, identifier: bytes, *, now_ms: int) -> tuple[BlockTokenIdentifier, bytes]: ...
    def encryption_key(self, pool_id: str, key_id: int, nonce: bytes, *, now_ms: int) -> bytes: ...


@dataclass(frozen=True, slots=True)
class KeysByPool:
    """The `KeyChecks` of several block pools."""

    keys_of: Callable[[str], DataNodeKeys]
    """A function that returns the keys of a pool. For an unknown pool, any keys will refuse."""

    def verify(self, identifier: bytes, *, now_ms: int) -> tuple[BlockTokenIdentifier, bytes]:
        pool_id = BlockTokenIdentifier.decode(identifier).pool_id
        return self.keys_of(pool_id).verify(identifier, now_ms=now_ms)

    def encryption_key(self, pool_id: str, key_id: int, nonce: bytes, *, now_ms: int) -> bytes:
        return self.keys_of(pool_id).encryption_key(pool_id, key_id, nonce, now_ms=now_ms)


class DataNodeKeys:
    """The keys that a DataNode has received from the NameNodes of one nameservice.

    One thread may change the keys while others use them: a change replaces whole mappings.
    """

    def __init__(self, settings: BlockTokenSettings) -> None:
        self._settings = settings
        self.required = settings.enabled
        """Whether access needs a token: the settings say so, or a NameNode has sent keys."""
        self.is_ready = False
        """Whether a NameNode has answered a registration. Until then, nothing may be served."""
        self.active: str | None = None
        """The active NameNode, whose key is preferred for this DataNode's own tokens. Other
        DataNodes may never have heard from a standby."""
        self._keys: Mapping[tuple[str, int], BlockKey] = {}
        self._signers: Mapping[str, Signer] = {}
        self.checks: native.extension.TokenChecks | None = None
        """The extension checks the tokens of new blocks with this copy of the keys."""

    @classmethod
    def without_tokens(cls) -> DataNodeKeys:
        """Returns the state after a registration in a cluster without block tokens."""
        keys = cls(BlockTokenSettings())
        keys.is_ready = True
        return keys

    def merge(
        self,
        namenode: str,
        pool_id: str,
        exported: hdfs_server.ExportedBlockKeysProto,
        *,
        now_ms: int,
    ) -> None:
        """Adds the keys from a registration's reply or a command, and drops expired keys."""
        if exported.isBlockTokenEnabled:
            self.required = True
            digest = self._settings.signing.digest
            current = _key_of(exported.currentKey, digest)
            received = (current, *(_key_of(one, digest) for one in exported.allKeys))
            kept = {name: key for name, key in self._keys.items() if key.expiry_ms >= now_ms}
            self._keys = kept | {(pool_id, key.key_id): key for key in received if key.secret}
            if native.AVAILABLE and digest == SHA1:
                self.checks = native.extension.TokenChecks(
                    {name: key.secret for name, key in self._keys.items()},
                    list(AccessMode.__members__.items()),
                    hdfs.StorageTypeProto.items(),
                )
            others = {node: one for node, one in self._signers.items() if node != namenode}
            signer = Signer(current, pool_id, exported.tokenLifeTime, self._settings)
            self._signers = others | {namenode: signer}
        self.is_ready = True

    def signer(self) -> Signer:
        """Returns the means to make this DataNode's own tokens and data encryption keys. Raises
        InvalidToken if no NameNode has sent keys."""
        signers = self._signers
        if not signers:
            raise InvalidToken(self._why_no_keys())
        return signers.get(self.active or "") or [*signers.values()][-1]

    @restated_in("datanode::token_checks::allow")
    def verify(self, identifier: bytes, *, now_ms: int) -> tuple[BlockTokenIdentifier, bytes]:
        """Returns the content of an identifier and the password that its bearer must know, as SASL
        needs it. Nothing is proven until the peer has shown that password. Raises InvalidToken."""
        content = BlockTokenIdentifier.decode(identifier)
        if now_ms > content.expiry_ms:
            raise InvalidToken(f"Block token with {content} is expired.")
        key = self._keys.get((content.pool_id, content.key_id))
        if key is None:
            raise InvalidToken(
                f"Can't re-compute password for {content}, since the required block key"
                f" (keyID={content.key_id}) doesn't exist. {self._why_no_keys()}".rstrip()
            )
        return content, key.mac(identifier)

    @restated_in("datanode::token_checks::allow")
    def check_access(
        self,
        token: Token | security.TokenProto,
        block: hdfs.ExtendedBlockProto,
        mode: AccessMode,
        *,
        now_ms: int,
        storage_types: Sequence[int] = (),
        storage_ids: Sequence[str] = (),
    ) -> None:
        """Raises InvalidToken unless the token allows the access or tokens are not required. A
        write names the storages of this DataNode and of all that follow it in the pipeline."""
        if not self.required:
            return
        content, password = self.verify(token.identifier, now_ms=now_ms)
        if not hmac.compare_digest(password, token.password):
            hint = f": {ALGORITHM_KEY} must be the same on NameNodes and DataNodes"
            raise InvalidToken(
                f"Block token with {content} doesn't have the correct token password"
                + (hint if len(token.password) not in (0, len(password)) else "")
            )
        check_rights(content, block, mode, now_ms=now_ms)
        if not (storage_types or storage_ids):
            return
        _check_storages(
            "StorageTypes", type_names(content.storage_types), type_names(storage_types)
        )
        _check_storages("StorageIDs", content.storage_ids, [one for one in storage_ids if one])

    def encryption_key(self, pool_id: str, key_id: int, nonce: bytes, *, now_ms: int) -> bytes:
        """Returns the data encryption key that has this id and nonce. Raises
        InvalidEncryptionKey, after which a client fetches a new key."""
        key = self._keys.get((pool_id, key_id))
        if key is None or key.expiry_ms < now_ms:
            raise InvalidEncryptionKey(
                "Can't re-compute encryption key for nonce, since the required block key"
                f" (keyID={key_id}) doesn't exist. {self._why_no_keys()}".rstrip()
            )
        if len(nonce) != NONCE_BYTES:
            # Otherwise a token's identifier would pass as a nonce, with its password as the key.
            raise InvalidEncryptionKey(f"The nonce of an encryption key has {len(nonce)} bytes")
        return key.mac(nonce)

    def _why_no_keys(self) -> str:
        if self._keys:
            return ""
        return f"No NameNode has sent block keys to this DataNode: check {ENABLE_KEY} on them."


@restated_in("datanode::token_checks::allow")
def check_rights(
    content: BlockTokenIdentifier, block: hdfs.ExtendedBlockProto, mode: AccessMode, *, now_ms: int
) -> None:
    """Raises InvalidToken unless an identifier, whose password was checked, allows the access."""
    block_id = int64(block.blockId)
    if (content.pool_id, content.block_id) != (block.poolId, block_id):
        name = excerpt(f"{block.poolId}:blk_{block_id}_{block.generationStamp}")
        raise InvalidToken(f"Block token with {content} doesn't apply to block {name}")
    if now_ms > content.expiry_ms:
        raise InvalidToken(f"Block token with {content} is expired.")
    if mode not in content.modes:
        raise InvalidToken(f"Block token with {content} doesn't have {mode.name} permission")


@restated_in("datanode::token_checks::covers")
def _check_storages(kind: str, allowed: Sequence[str], requested: Sequence[str]) -> None:
    if allowed and list(allowed) != requested and Counter(requested) - Counter(allowed):
        raise InvalidToken(
            f"Block token with {kind} {listed(allowed)} not valid for access with {kind}"
            f" {excerpt(listed(requested))}"
        )


def _key_message(key: BlockKey) -> hdfs_server.BlockKeyProto:
    return hdfs_server.BlockKeyProto(
        keyId=uint32(key.key_id), expiryDate=key.expiry_ms, keyBytes=key.secret
    )


def _key_of(message: hdfs_server.BlockKeyProto, digest: str) -> BlockKey:
    return BlockKey(int32(message.keyId), message.expiryDate, message.keyBytes, digest)
