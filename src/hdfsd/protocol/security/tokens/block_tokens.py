"""Data. The identifier of a block token, which says what its bearer may do with one block.

Source: Hadoop's BlockTokenIdentifier.

The first byte tells the two encodings apart: it is between 1 and 127 only in a
BlockTokenSecretProto.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from functools import lru_cache

from hdfsd.base.errors import InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.tokens.encoding import printable
from hdfsd.protocol.wire.framing import varint
from hdfsd.protocol.wire.integers import int32, int64, uint32, uint64
from hdfsd.protocol.wire.messages import DecodeError, hdfs, security
from hdfsd.protocol.wire.writables import read_text, read_vlong, write_text, write_vlong

KIND = "HDFS_BLOCK_TOKEN"
IDENTIFIER_BYTES_MAX = 65_536
"""The longest identifier that is read. It has room for the storages of over 1,000 replicas."""
_USUAL_RIGHTS_BYTES_MAX = 512
_SHOWN_MAX = 1000
_BLOCK_ID_TAG = b"\x28"


class AccessMode(IntEnum):
    """The rights that a token can give. The values are those of AccessModeProto."""

    READ = 1
    WRITE = 2
    COPY = 3
    REPLACE = 4


@dataclass(frozen=True, slots=True)
class BlockTokenIdentifier:
    expiry_ms: int
    key_id: int
    user: str
    pool_id: str
    block_id: int
    modes: tuple[AccessMode, ...]
    storage_types: tuple[int, ...] = ()
    """The values of StorageTypeProto that may be written to. An empty tuple allows all."""
    storage_ids: tuple[str, ...] = ()
    """The storages that may be written to. An empty tuple allows all."""

    def __str__(self) -> str:
        """Returns Hadoop's description, on one line of limited length whatever a client sent."""
        text = (
            f"expiryDate={self.expiry_ms}, keyId={self.key_id}, userId={self.user},"
            f" blockPoolId={self.pool_id}, blockId={self.block_id},"
            f" access modes={listed(mode.name for mode in self.modes)},"
            f" storageTypes= {listed(type_names(self.storage_types))},"
            f" storageIds= {listed(self.storage_ids)}"
        )
        return f"block_token_identifier ({excerpt(text)})"

    def encode(self, *, protobuf: bool = False) -> bytes:
        head, tail = self.around_block_id(protobuf=protobuf)
        return head + encode_block_id(self.block_id, protobuf=protobuf) + tail

    def around_block_id(self, *, protobuf: bool) -> tuple[bytes, bytes]:
        """Returns the bytes before and after the block id, which the tokens of a reply share."""
        after = _after_block_id(
            tuple(self.modes), tuple(self.storage_types), tuple(self.storage_ids), protobuf
        )
        if protobuf:
            before = hdfs.BlockTokenSecretProto(
                expiryDate=uint64(self.expiry_ms),
                keyId=uint32(self.key_id),
                userId=self.user,
                blockPoolId=self.pool_id,
            )
            return before.SerializeToString() + _BLOCK_ID_TAG, after
        numbers = write_vlong(self.expiry_ms) + write_vlong(self.key_id)
        return numbers + _write_string(self.user) + _write_string(self.pool_id), after

    @classmethod
    @restated_in("datanode::token_checks::decode")
    def decode(cls, data: bytes) -> BlockTokenIdentifier:
        """Reads either encoding, and ignores fields that it does not know. Raises InvalidToken."""
        try:
            if len(data) > IDENTIFIER_BYTES_MAX:
                raise ValueError("the identifier is too long")
            # The legacy encoding begins with the length of a number, which is a negative byte.
            return _from_protobuf(data) if 0 < data[0] < 128 else _from_legacy(data)
        except ValueError, LookupError, DecodeError:
            cause = "" if data else ": the request has no block token"
            raise InvalidToken(f"Unable to de-serialize block token identifier{cause}") from None


@lru_cache(maxsize=1024)
def _after_block_id(
    modes: tuple[AccessMode, ...], types: tuple[int, ...], ids: tuple[str, ...], protobuf: bool
) -> bytes:
    names, kinds = [mode.name for mode in modes], type_names(types)
    if protobuf:
        after = hdfs.BlockTokenSecretProto(modes=names, storageTypes=kinds, storageIds=ids)
        return after.SerializeToString()
    return (
        _write_list(write_text, names)
        + _write_list(write_text, kinds)
        + _write_list(_write_string, ids)
    )


@restated_in("block_tokens::write")
def encode_block_id(block_id: int, *, protobuf: bool) -> bytes:
    return varint(uint64(block_id)) if protobuf else write_vlong(block_id)


def token_of(message: security.TokenProto) -> Token | None:
    """Returns the token of a located block, or None if the cluster has no block tokens."""
    if not message.identifier:
        return None
    return Token(message.identifier, message.password, KIND)


def type_names(storage_types: Iterable[int]) -> list[str]:
    return [hdfs.StorageTypeProto.Name(kind) for kind in storage_types]


def listed(names: Iterable[str]) -> str:
    """Returns the names as Java prints a list."""
    return f"[{', '.join(map(str, names))}]"


def excerpt(text: str) -> str:
    """Returns the beginning of a client's text, in a form that is safe in a line of the log."""
    return printable(text[:_SHOWN_MAX])


def _from_protobuf(data: bytes) -> BlockTokenIdentifier:
    message = hdfs.BlockTokenSecretProto.FromString(data)
    texts = (message.userId, message.blockPoolId, *message.storageIds)
    if not all(isinstance(text, str) for text in texts):  # Invalid UTF-8 arrives as bytes.
        raise ValueError("a text is not UTF-8")
    return BlockTokenIdentifier(
        int64(message.expiryDate),
        int32(message.keyId),
        message.userId,
        message.blockPoolId,
        int64(message.blockId),
        tuple(map(AccessMode, message.modes)),
        tuple(message.storageTypes),
        tuple(message.storageIds),
    )


@restated_in("datanode::token_checks::decode")
def _from_legacy(data: bytes) -> BlockTokenIdentifier:
    expiry_ms, pos = read_vlong(data, 0)
    key_id, pos = read_vlong(data, pos)
    user, pos = _read_string(data, pos)
    pool_id, pos = _read_string(data, pos)
    block_id, pos = read_vlong(data, pos)
    read = _read_usual_rights if len(data) - pos <= _USUAL_RIGHTS_BYTES_MAX else _read_rights
    return BlockTokenIdentifier(expiry_ms, key_id, user, pool_id, block_id, *read(data[pos:]))


@restated_in("datanode::token_checks::decode")
def _read_rights(data: bytes) -> tuple[tuple[AccessMode, ...], tuple[int, ...], tuple[str, ...]]:
    """Reads the modes and the storages, which the tokens of many blocks share."""
    modes, pos = _read_list(data, 0, read_text)
    types, pos = _read_list(data, pos, read_text)
    storage_ids, pos = _read_list(data, pos, _read_string)
    return (
        tuple(AccessMode[name] for name in modes),
        tuple(map(hdfs.StorageTypeProto.Value, types)),
        tuple(storage_ids),
    )


_read_usual_rights = lru_cache(maxsize=1024)(_read_rights)


def _write_string(text: str) -> bytes:
    raw = text.encode()
    return len(raw).to_bytes(4, "big") + raw


@restated_in("datanode::token_checks::string")
def _read_string(data: bytes, pos: int) -> tuple[str, int]:
    """Reads a string of WritableUtils. Java's null, with the length -1, becomes an empty string."""
    size = int.from_bytes(data[pos : pos + 4], "big", signed=True)
    end = pos + 4 + max(size, 0)
    if size < -1 or end > len(data):
        raise ValueError("a string is cut short")
    return data[pos + 4 : end].decode(), end


def _write_list(write: Callable[[str], bytes], items: Sequence[str]) -> bytes:
    return write_vlong(len(items)) + b"".join(map(write, items))


@restated_in("datanode::token_checks::list")
def _read_list[T](
    data: bytes, pos: int, read: Callable[[bytes, int], tuple[T, int]]
) -> tuple[list[T], int]:
    """Reads a list. Hadoop 2 ends an identifier before the lists of storages."""
    if pos == len(data):
        return [], pos
    count, pos = read_vlong(data, pos)
    if not 0 <= count <= len(data) - pos:
        raise ValueError("a list is cut short")
    items = []
    for _ in range(count):
        item, pos = read(data, pos)
        items.append(item)
    return items, pos
