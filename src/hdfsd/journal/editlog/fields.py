"""Data. Converts each type of field of an edit log op to and from bytes.

Source: Hadoop's FSImageSerialization and FSEditLogOp.

A reader takes (data, pos) and returns (value, next pos); a writer takes a value and returns bytes.
Readers raise one of MALFORMED for invalid bytes. If a value is cut short, a reader may instead
return a position beyond the data. `codec` detects that when it has read the op's last field.

`utf8` is a u16 length and modified UTF-8, and `text` a vint length and UTF-8. An op that records
its RPC stores the client id after a u16 length, and then the call id as an i32. If no client has
asked for the op, the client id is empty and the call id is -2.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, TypeVar

from hdfsd.base.containers.sized_cache import sized_cache
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Block
from hdfsd.journal.editlog.ops import (
    AclEntry,
    CacheDirective,
    CachePool,
    DelegationKey,
    ErasureCodingPolicy,
    PermissionStatus,
    XAttr,
)
from hdfsd.protocol.security.tokens.encoding import read_identifier, write_identifier
from hdfsd.protocol.wire.messages import DecodeError, Message
from hdfsd.protocol.wire.messages import editlog as editlog_messages
from hdfsd.protocol.wire.strings import bad_string
from hdfsd.protocol.wire.writables import (
    read_delimited,
    read_size,
    read_text,
    read_vint,
    read_vlong,
    write_delimited,
    write_text,
    write_vlong,
)

MALFORMED = (struct.error, IndexError, ValueError, OverflowError, DecodeError)
"""Exceptions that a reader may raise (UnicodeDecodeError is a ValueError)."""

UTF8_BYTES_MAX = 0xFFFF
_PACKED_U16 = struct.Struct(">H")
_PACKED_I32 = struct.Struct(">i")
_PACKED_I64 = struct.Struct(">q")
_PACKED_BLOCK = struct.Struct(">qqq")
_I64_MIN, _I64_MAX = -(1 << 63), (1 << 63) - 1

T = TypeVar("T")
Read = Callable[[bytes, int], tuple[T, int]]
Write = Callable[[T], bytes]


@dataclass(frozen=True, slots=True)
class FieldType:
    """A field type with its reader and writer."""

    name: str
    read: Read[Any]
    write: Write[Any]
    width: int = 1
    """The number of the op's fields that this type fills. If it is more than one, the value is a
    tuple."""


def _fixed(form: str) -> tuple[Read[Any], Write[Any]]:
    packed = struct.Struct(form)
    size, unpack_from = packed.size, packed.unpack_from

    def read(data: bytes, pos: int) -> tuple[Any, int]:
        return unpack_from(data, pos)[0], pos + size

    return read, packed.pack


# -- strings ---------------------------------------------------------------------------------


def decode_utf8(raw: bytes) -> str:
    """Decodes Java's legacy format: surrogate pairs as two 3-byte sequences, NUL as C0 80."""
    try:
        return raw.decode()
    except UnicodeDecodeError:
        units = raw.replace(b"\xc0\x80", b"\x00").decode("utf-8", "surrogatepass")
        return units.encode("utf-16-le", "surrogatepass").decode("utf-16-le")


def encode_utf8(text: str) -> bytes:
    """Encodes a string in Java's legacy format, prefixed with its length. Raises IllegalArgument if
    the string is too long; Hadoop's UTF8 class truncates it instead, which would lose a path.
    """
    raw = text.encode() if text.isascii() and "\0" not in text else legacy_utf8(text)
    if len(raw) > UTF8_BYTES_MAX:
        raise IllegalArgument(
            f"a string of {len(raw)} bytes does not fit into an edit log op"
            f" (at most {UTF8_BYTES_MAX}): {text[:80]!r}…"
        )
    return _PACKED_U16.pack(len(raw)) + raw


def legacy_utf8(text: str) -> bytes:
    """Encodes a string in Java's legacy format, without the length."""
    raw = text.encode()
    if "\0" in text or (len(raw) > len(text) and max(text) > "\uffff"):
        return _surrogate_pairs(text).encode("utf-8", "surrogatepass").replace(b"\0", b"\xc0\x80")
    return raw


def _surrogate_pairs(text: str) -> str:
    out = []
    for char in text:
        above = ord(char) - 0x10000
        out.append(char if above < 0 else chr(0xD800 | above >> 10) + chr(0xDC00 | above & 0x3FF))
    return "".join(out)


def read_utf8(data: bytes, pos: int) -> tuple[str, int]:
    end = pos + 2 + _PACKED_U16.unpack_from(data, pos)[0]
    return decode_utf8(data[pos + 2 : end]), end


def _read_client_id(data: bytes, pos: int) -> tuple[bytes, int]:
    end = pos + 2 + _PACKED_U16.unpack_from(data, pos)[0]
    return data[pos + 2 : end], end


def _write_client_id(value: bytes) -> bytes:
    return _PACKED_U16.pack(len(value)) + value


def _read_bytes32(data: bytes, pos: int) -> tuple[bytes, int]:
    end = pos + 4 + _count(data, pos)
    return data[pos + 4 : end], end


def _write_bytes32(value: bytes) -> bytes:
    return _PACKED_I32.pack(len(value)) + value


def _read_utf8_array32(data: bytes, pos: int) -> tuple[tuple[str, ...], int]:
    count, pos = _count(data, pos), pos + 4
    strings = []
    for _ in range(count):
        text, pos = read_utf8(data, pos)
        strings.append(text)
    return tuple(strings), pos


def _write_utf8_array32(value: tuple[str, ...]) -> bytes:
    return _PACKED_I32.pack(len(value)) + b"".join(map(encode_utf8, value))


def _count(data: bytes, pos: int) -> int:
    count: int = _PACKED_I32.unpack_from(data, pos)[0]
    if count < 0:
        raise ValueError(f"invalid count {count}")
    return count


# -- permissions, ACLs, extended attributes --------------------------------------------------


def read_permission_status(data: bytes, pos: int) -> tuple[PermissionStatus, int]:
    size, user = read_size(data, pos)
    size, group = read_size(data, user + size)
    end = group + size + 2
    return _permission_status(data[pos:end]), end


@lru_cache(maxsize=4096)
def _permission_status(raw: bytes) -> PermissionStatus:
    # Decodes a permission status. The result is cached, because a log contains few different values
    # and sharing one object also saves memory.
    user, pos = read_text(raw, 0)
    group, pos = read_text(raw, pos)
    return PermissionStatus(user, group, _PACKED_U16.unpack_from(raw, pos)[0])


@lru_cache(maxsize=4096)
def write_permission_status(value: PermissionStatus) -> bytes:
    return write_text(value.user) + write_text(value.group) + _PACKED_U16.pack(value.mode)


def read_acl_list(data: bytes, pos: int) -> tuple[tuple[AclEntry, ...], int]:
    count, pos = _count(data, pos), pos + 4
    entries = []
    for _ in range(count):
        bits, pos = data[pos], pos + 1
        name = None
        if bits & 0x40:
            name, pos = read_utf8(data, pos)
        entries.append(_listed_acl_entry(bits, name))
    return tuple(entries), pos


@sized_cache
def _listed_acl_entry(bits: int, name: str | None) -> AclEntry:
    return AclEntry(bits >> 3 & 3, bits >> 5 & 1, bits & 7, name)


def write_acl_list(value: tuple[AclEntry, ...]) -> bytes:
    out = [_PACKED_I32.pack(len(value))]
    for entry in value:
        bits = entry.scope << 5 | entry.type << 3 | entry.permission
        if entry.name is None:
            out.append(bytes((bits,)))
        else:
            out.append(bytes((bits | 0x40,)) + encode_utf8(entry.name))
    return b"".join(out)


def _parse[M: Message](kind: type[M], raw: bytes) -> M:
    # Parses a message and checks its strings and required fields, which protobuf's parser does not
    # do.
    message = kind.FromString(raw)
    if not message.IsInitialized():
        raise ValueError(f"{kind.DESCRIPTOR.name} lacks its required fields")
    if field := bad_string(message, raw):
        raise ValueError(f"{field} of {kind.DESCRIPTOR.name} is not UTF-8")
    return message


def _xattrs(message: editlog_messages.XAttrEditLogProto) -> tuple[XAttr, ...]:
    return tuple(
        XAttr(x.namespace, x.name, x.value if x.HasField("value") else None) for x in message.xAttrs
    )


def _render_xattrs(src: str | None, xattrs: tuple[XAttr, ...]) -> bytes:
    message = editlog_messages.XAttrEditLogProto(src=src)
    for xattr in xattrs:
        message.xAttrs.add(namespace=xattr.namespace, name=xattr.name, value=xattr.value)
    return write_delimited(message.SerializeToString())


def read_xattr_list(data: bytes, pos: int) -> tuple[tuple[XAttr, ...], int]:
    raw, pos = read_delimited(data, pos)
    return (_xattrs(_parse(editlog_messages.XAttrEditLogProto, raw)) if raw else ()), pos


def write_xattr_list(value: tuple[XAttr, ...]) -> bytes:
    return _render_xattrs(None, value) if value else b"\0"


def _read_xattr_pb(data: bytes, pos: int) -> tuple[tuple[str, tuple[XAttr, ...]], int]:
    raw, pos = read_delimited(data, pos)
    message = _parse(editlog_messages.XAttrEditLogProto, raw)
    if not message.HasField("src"):
        raise ValueError("the extended attributes have no path")
    return (message.src, _xattrs(message)), pos


def _write_xattr_pb(value: tuple[str, tuple[XAttr, ...]]) -> bytes:
    return _render_xattrs(*value)


def _read_acl_pb(data: bytes, pos: int) -> tuple[tuple[str, tuple[AclEntry, ...]], int]:
    raw, pos = read_delimited(data, pos)
    message = _parse(editlog_messages.AclEditLogProto, raw)
    src = message.src
    message.ClearField("src")
    return (src, _acl_entries(message.SerializePartialToString())), pos


@sized_cache
def _acl_entries(raw: bytes) -> tuple[AclEntry, ...]:
    return tuple(
        AclEntry(e.type, e.scope, e.permissions, e.name if e.HasField("name") else None)
        for e in editlog_messages.AclEditLogProto.FromString(raw).entries
    )


def _write_acl_pb(value: tuple[str, tuple[AclEntry, ...]]) -> bytes:
    src, entries = value
    path = editlog_messages.AclEditLogProto(src=src).SerializeToString()
    return write_delimited(path + _render_acl_entries(tuple(entries)))


@sized_cache
def _render_acl_entries(entries: tuple[AclEntry, ...]) -> bytes:
    message = editlog_messages.AclEditLogProto()
    for e in entries:
        message.entries.add(type=e.type, scope=e.scope, permissions=e.permission, name=e.name)
    return message.SerializePartialToString()


# -- blocks ----------------------------------------------------------------------------------


def read_blocks_full(data: bytes, pos: int) -> tuple[tuple[Block, ...], int]:
    count, pos = _count(data, pos), pos + 4
    end = pos + 24 * count
    if end > len(data):
        raise ValueError(f"{count} blocks are announced, {len(data) - pos} bytes are left")
    return tuple([Block(*b) for b in _PACKED_BLOCK.iter_unpack(data[pos:end])]), end


def write_blocks_full(value: tuple[Block, ...]) -> bytes:
    pack = _PACKED_BLOCK.pack
    return _PACKED_I32.pack(len(value)) + b"".join(
        [pack(b.block_id, b.num_bytes, b.gen_stamp) for b in value]
    )


def read_blocks_compact(data: bytes, pos: int) -> tuple[tuple[Block, ...], int]:
    count, pos = read_size(data, pos)
    blocks: list[Any] = []
    num_bytes = gen_stamp = 0
    for _ in range(count):
        block_id: Any = _PACKED_I64.unpack_from(data, pos)[0]
        difference, pos = read_vlong(data, pos + 8)
        num_bytes += difference
        difference, pos = read_vlong(data, pos)
        gen_stamp += difference
        if not (_I64_MIN <= num_bytes <= _I64_MAX and _I64_MIN <= gen_stamp <= _I64_MAX):
            raise ValueError(f"block {block_id} has a length or stamp beyond 64 bits")
        stamp: Any = gen_stamp
        blocks.append(Block(block_id, num_bytes, stamp))
    return tuple(blocks), pos


def write_blocks_compact(value: tuple[Block, ...]) -> bytes:
    out = [write_vlong(len(value))]
    num_bytes = gen_stamp = 0
    for block in value:
        # Packing all three numbers checks that each fits into 64 bits. Only the id is kept.
        out.append(_PACKED_BLOCK.pack(block.block_id, block.num_bytes, block.gen_stamp)[:8])
        out.append(write_vlong(block.num_bytes - num_bytes))
        out.append(write_vlong(block.gen_stamp - gen_stamp))
        num_bytes, gen_stamp = block.num_bytes, block.gen_stamp
    return b"".join(out)


def _read_optional_block(data: bytes, pos: int) -> tuple[Block | None, int]:
    blocks, pos = read_blocks_compact(data, pos)
    if len(blocks) > 1:
        raise ValueError(f"{len(blocks)} blocks, expected at most one")
    return (blocks[0] if blocks else None), pos


def _write_optional_block(value: Block | None) -> bytes:
    return write_blocks_compact(() if value is None else (value,))


def _read_last_blocks(data: bytes, pos: int) -> tuple[tuple[Block, ...], int]:
    blocks, pos = read_blocks_compact(data, pos)
    if not 1 <= len(blocks) <= 2:
        raise ValueError(f"{len(blocks)} blocks, expected one or two")
    return blocks, pos


# -- tokens, cache, erasure coding -----------------------------------------------------------


def _read_key(data: bytes, pos: int) -> tuple[DelegationKey, int]:
    key_id, pos = read_vint(data, pos)
    expiry_date, pos = read_vlong(data, pos)
    size, pos = read_vint(data, pos)
    if size < -1:
        raise ValueError(f"invalid key length {size}")
    if size == -1:
        return DelegationKey(key_id, expiry_date, None), pos
    return DelegationKey(key_id, expiry_date, data[pos : pos + size]), pos + size


def _write_key(value: DelegationKey) -> bytes:
    front = write_vlong(value.key_id) + write_vlong(value.expiry_date)
    if value.key is None:
        return front + write_vlong(-1)
    return front + write_vlong(len(value.key)) + value.key


def _read_flagged(
    data: bytes, pos: int, kinds: tuple[FieldType, ...], bits: tuple[int, ...]
) -> tuple[list[Any], int]:
    flags: int = _PACKED_I32.unpack_from(data, pos)[0]
    pos += 4
    if flags & ~sum(bits):
        raise ValueError(f"unknown flags {flags:#x}")
    values: list[Any] = []
    for kind, bit in zip(kinds, bits, strict=True):
        value = None
        if flags & bit:
            value, pos = kind.read(data, pos)
        values.append(value)
    return values, pos


def _write_flagged(
    values: tuple[Any, ...], kinds: tuple[FieldType, ...], bits: tuple[int, ...]
) -> bytes:
    flags, out = 0, []
    for value, kind, bit in zip(values, kinds, bits, strict=True):
        if value is not None:
            flags |= bit
            out.append(kind.write(value))
    return _PACKED_I32.pack(flags) + b"".join(out)


def _read_directive(data: bytes, pos: int) -> tuple[CacheDirective, int]:
    directive_id = _PACKED_I64.unpack_from(data, pos)[0]
    values, pos = _read_flagged(data, pos + 8, _DIRECTIVE_KINDS, _DIRECTIVE_BITS)
    return CacheDirective(directive_id, *values), pos


def _write_directive(value: CacheDirective) -> bytes:
    values = (value.path, value.replication, value.pool, value.expiration)
    return _PACKED_I64.pack(value.directive_id) + _write_flagged(
        values, _DIRECTIVE_KINDS, _DIRECTIVE_BITS
    )


def _read_pool(data: bytes, pos: int) -> tuple[CachePool, int]:
    name, pos = read_utf8(data, pos)
    values, pos = _read_flagged(data, pos, _POOL_KINDS, _POOL_BITS)
    owner, group, mode, limit, max_relative_expiry, default_replication = values
    pool = CachePool(name, owner, group, mode, limit, max_relative_expiry, default_replication)
    return pool, pos


def _write_pool(value: CachePool) -> bytes:
    values = (
        value.owner,
        value.group,
        value.mode,
        value.limit,
        value.max_relative_expiry,
        value.default_replication,
    )
    return encode_utf8(value.name) + _write_flagged(values, _POOL_KINDS, _POOL_BITS)


def _read_ec_policy(data: bytes, pos: int) -> tuple[ErasureCodingPolicy, int]:
    codec, pos = read_utf8(data, pos)
    data_units, parity_units, cell_size, count = struct.unpack_from(">iiii", data, pos)
    pos += 16
    if count < 0:
        raise ValueError(f"invalid count {count}")
    options = []
    for _ in range(count):
        key, pos = read_utf8(data, pos)
        value, pos = read_utf8(data, pos)
        options.append((key, value))
    return ErasureCodingPolicy(codec, data_units, parity_units, cell_size, tuple(options)), pos


def _write_ec_policy(value: ErasureCodingPolicy) -> bytes:
    numbers = (value.data_units, value.parity_units, value.cell_size, len(value.options))
    return (
        encode_utf8(value.codec)
        + struct.pack(">iiii", *numbers)
        + b"".join([encode_utf8(k) + encode_utf8(v) for k, v in value.options])
    )


I8 = FieldType("i8", *_fixed(">b"))
I16 = FieldType("i16", *_fixed(">h"))
I32 = FieldType("i32", *_fixed(">i"))
I64 = FieldType("i64", *_fixed(">q"))
MODE = FieldType("u16", *_fixed(">H"))
BOOL = FieldType("bool", *_fixed(">?"))
UTF8 = FieldType("utf8", read_utf8, encode_utf8)
UTF8_ARRAY32 = FieldType("concat_sources", _read_utf8_array32, _write_utf8_array32)
BYTES32 = FieldType("rename_options", _read_bytes32, _write_bytes32)
CLIENT_ID = FieldType("client_id", _read_client_id, _write_client_id)
CALL_ID = FieldType("call_id", *_fixed(">i"))
PERMISSION_STATUS = FieldType("permstatus", read_permission_status, write_permission_status)
BLOCKS_FULL = FieldType("blocks_full", read_blocks_full, write_blocks_full)
BLOCKS_COMPACT = FieldType("blocks_compact", read_blocks_compact, write_blocks_compact)
LAST_BLOCKS = FieldType("last_blocks", _read_last_blocks, write_blocks_compact)
OPTIONAL_BLOCK = FieldType("optional_block", _read_optional_block, _write_optional_block)
ACL_LIST = FieldType("acl_list", read_acl_list, write_acl_list)
XATTR_LIST = FieldType("xattr_list", read_xattr_list, write_xattr_list)
XATTR_PB = FieldType("xattr_pb", _read_xattr_pb, _write_xattr_pb, 2)
ACL_PB = FieldType("acl_pb", _read_acl_pb, _write_acl_pb, 2)
TOKEN = FieldType("dt_identifier", read_identifier, write_identifier)
KEY = FieldType("delegation_key", _read_key, _write_key)
DIRECTIVE = FieldType("cache_directive", _read_directive, _write_directive)
POOL = FieldType("cache_pool", _read_pool, _write_pool)
EC_POLICY = FieldType("ec_policy", _read_ec_policy, _write_ec_policy)

TYPES = {kind.name: kind for kind in globals().values() if isinstance(kind, FieldType)}
"""The types above, by the names with which `ops` declares its fields."""

_DIRECTIVE_KINDS = (UTF8, I16, UTF8, I64)
_DIRECTIVE_BITS = (1, 2, 4, 8)
_POOL_KINDS = (UTF8, UTF8, MODE, I64, I64, I16)
_POOL_BITS = (1, 2, 4, 8, 16, 32)
