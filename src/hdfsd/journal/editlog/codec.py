"""Core. Converts edit log ops to and from frames of bytes, with checksums (Hadoop's FSEditLogOp).

`ops` declares the fields of each op. OP_ADD and OP_CLOSE, the most frequent ops, have faster code
of their own, which the tests compare with the code that is derived from the declarations.

A frame has five parts: the opcode in one byte, a length as an i32, the transaction id as an i64,
the fields, and a CRC-32 of everything before it. The length counts its own four bytes, the
transaction id and the fields.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from operator import attrgetter
from typing import Any
from zlib import crc32

from hdfsd.base.errors import CorruptData, IllegalArgument
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Block, TxId
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.fields import (
    MALFORMED,
    TYPES,
    FieldType,
    decode_utf8,
    encode_utf8,
    read_acl_list,
    read_blocks_full,
    read_permission_status,
    read_xattr_list,
    write_acl_list,
    write_blocks_full,
    write_permission_status,
    write_xattr_list,
)
from hdfsd.journal.editlog.ops import EditOp

OLDEST_LAYOUT_VERSION = -47
"""The oldest layout that is read; older segments have no rpc ids. Layout versions count
downwards."""
LAYOUT_WITH_LENGTH = -56
"""The first layout whose frames have a length field."""
OP_BYTES_MAX = 52428800
"""Maximum size of a frame: the default of dfs.namenode.max.op.size."""
FRAME_BYTES_MIN = 17
CHECKSUM_BYTES = 4

_HEAD = struct.Struct(">Biq")
_LEGACY_HEAD = struct.Struct(">Bq")
_CHECKSUM = struct.Struct(">I")


@dataclass(frozen=True, slots=True)
class Since:
    """A field that exists since `layout_version`; ops of older layouts get `default`."""

    kind: FieldType
    layout_version: int
    default: Any


def _stored_fields(kind: type[EditOp]) -> list[FieldType | Since]:
    stored: list[FieldType | Since] = []
    for form in kind.FORMS.values():
        field_type = TYPES[form.type]
        for _ in range(field_type.width - 1):
            stored.pop()  # This type also stores the fields before it.
        since = form.since
        stored.append(field_type if since is None else Since(field_type, since, form.missing))
    return stored


FIELDS = {kind: _stored_fields(kind) for kind in ops.OP_CLASSES}
"""The types of each op's fields, in the order of their bytes."""

Decoder = Callable[[bytes, int], tuple[EditOp, int]]
Encoder = Callable[[Any], bytes]


# -- encoding --------------------------------------------------------------------------------


def encode(op: EditOp, txid: int) -> bytes:
    """Returns the whole frame in the current layout: opcode, length, txid, fields, CRC.

    Raises IllegalArgument when a value does not fit into its field (a string over 65535 bytes, a
    number out of range) or the frame is above OP_BYTES_MAX.
    """
    try:
        frame = framed(op.OPCODE, txid, _ENCODERS[type(op)](op))
    except (struct.error, OverflowError, ValueError, TypeError) as error:
        raise IllegalArgument(f"{op.NAME} does not fit into the edit log: {error}") from error
    if len(frame) > OP_BYTES_MAX:
        raise IllegalArgument(
            f"{op.NAME} takes {len(frame)} bytes; an edit log op has at most {OP_BYTES_MAX}"
        )
    return frame


def framed(opcode: int, txid: int, fields: bytes) -> bytes:
    frame = _HEAD.pack(opcode, len(fields) + 12, txid) + fields
    return frame + _CHECKSUM.pack(crc32(frame))


def table_encoder(kind: type[EditOp]) -> Encoder:
    """Returns an encoder for the fields of an op of this class, made from FIELDS."""
    types = [f.kind if isinstance(f, Since) else f for f in FIELDS[kind]]
    names = list(kind.FORMS)
    parts: list[tuple[Callable[[Any], bytes], Callable[[Any], Any]]] = []
    at = 0
    for field_type in types:
        get = attrgetter(*names[at : at + field_type.width])
        parts.append((field_type.write, get))
        at += field_type.width

    def encode_fields(op: Any) -> bytes:
        return b"".join([write(get(op)) for write, get in parts])

    return encode_fields


_RUN_OF_FILE = struct.Struct(">hqqq")
_FLAGS_OF_ADD = struct.Struct(">?bbH")
_LONG = struct.Struct(">q")
_INT = struct.Struct(">i")


@lru_cache(maxsize=4096)
def _encode_name(text: str) -> bytes:
    """Encodes the name of a client or of its machine. The result is cached, because a log contains
    few different names."""
    return encode_utf8(text)


def _file_parts(op: Any) -> tuple[bytes, ...]:
    blocks = op.blocks
    return (
        _LONG.pack(op.inode_id),
        encode_utf8(op.path),
        _RUN_OF_FILE.pack(op.replication, op.mtime, op.atime, op.block_size),
        write_blocks_full(blocks) if blocks else b"\0\0\0\0",
        write_permission_status(op.permissions),
    )


def _encode_close(op: ops.CloseOp) -> bytes:
    return b"".join(_file_parts(op))


def _encode_add(op: ops.AddOp) -> bytes:
    client_id = op.client_id
    return b"".join(
        (
            *_file_parts(op),
            write_acl_list(op.acl_entries) if op.acl_entries else b"\0\0\0\0",
            write_xattr_list(op.xattrs),
            _encode_name(op.client_name),
            _encode_name(op.client_machine),
            _FLAGS_OF_ADD.pack(
                op.overwrite, op.storage_policy_id, op.erasure_coding_policy_id, len(client_id)
            ),
            client_id,
            _INT.pack(op.call_id),
        )
    )


_ENCODERS: dict[type[EditOp], Encoder] = {kind: table_encoder(kind) for kind in FIELDS}
_ENCODERS[ops.AddOp] = _encode_add
_ENCODERS[ops.CloseOp] = _encode_close


# -- decoding --------------------------------------------------------------------------------


def table_decoder(kind: type[EditOp], layout_version: int) -> Decoder:
    """Returns a decoder for the fields of an op of this class in one layout, made from FIELDS."""
    fields = [
        (f.kind.read, f.kind.width, None)
        if isinstance(f, Since) and layout_version <= f.layout_version
        else (None, 1, f.default)
        if isinstance(f, Since)
        else (f.read, f.width, None)
        for f in FIELDS[kind]
    ]

    def decode_fields(data: bytes, pos: int) -> tuple[EditOp, int]:
        values: list[Any] = []
        for read, width, default in fields:
            if read is None:
                values.append(default)
                continue
            value, pos = read(data, pos)
            if width == 1:
                values.append(value)
            else:
                values.extend(value)
        return kind(*values), pos

    return decode_fields


_LONG_AND_SIZE = struct.Struct(">qH")
_RUN_TO_BLOCKS = struct.Struct(">hqqqi")
_SIZE = struct.Struct(">H")
_NO_BLOCKS: tuple[Block, ...] = ()


def _decode_add(data: bytes, pos: int) -> tuple[EditOp, int]:
    inode_id, size = _LONG_AND_SIZE.unpack_from(data, pos)
    end = pos + 10 + size
    path = decode_utf8(data[pos + 10 : end])
    replication, mtime, atime, block_size, count = _RUN_TO_BLOCKS.unpack_from(data, end)
    blocks, pos = (_NO_BLOCKS, end + 30) if count == 0 else read_blocks_full(data, end + 26)
    permissions, pos = read_permission_status(data, pos)
    if data[pos : pos + 5] == b"\0\0\0\0\0":
        acl_entries: tuple[ops.AclEntry, ...] = ()
        xattrs: tuple[ops.XAttr, ...] = ()
        pos += 5
    else:
        acl_entries, pos = read_acl_list(data, pos)
        xattrs, pos = read_xattr_list(data, pos)
    end = pos + 2 + _SIZE.unpack_from(data, pos)[0]
    client_name = decode_utf8(data[pos + 2 : end])
    pos = end + 2 + _SIZE.unpack_from(data, end)[0]
    client_machine = decode_utf8(data[end + 2 : pos])
    overwrite, storage_policy_id, ec_policy_id, size = _FLAGS_OF_ADD.unpack_from(data, pos)
    pos += 5
    end = pos + size
    op = ops.AddOp(
        inode_id,
        path,
        replication,
        mtime,
        atime,
        block_size,
        blocks,
        permissions,
        acl_entries,
        xattrs,
        client_name,
        client_machine,
        overwrite,
        storage_policy_id,
        ec_policy_id,
        data[pos:end],
        _INT.unpack_from(data, end)[0],
    )
    return op, end + 4


def _decode_close(data: bytes, pos: int) -> tuple[EditOp, int]:
    inode_id, size = _LONG_AND_SIZE.unpack_from(data, pos)
    end = pos + 10 + size
    path = decode_utf8(data[pos + 10 : end])
    replication, mtime, atime, block_size, count = _RUN_TO_BLOCKS.unpack_from(data, end)
    blocks, pos = (_NO_BLOCKS, end + 30) if count == 0 else read_blocks_full(data, end + 26)
    permissions, pos = read_permission_status(data, pos)
    op = ops.CloseOp(inode_id, path, replication, mtime, atime, block_size, blocks, permissions)
    return op, pos


@lru_cache(maxsize=32)
def _decoders(layout_version: int) -> Sequence[Decoder | None]:
    """Returns the decoders of one layout, by opcode."""
    decoders: list[Decoder | None] = [None] * 256
    for kind in FIELDS:
        decoders[kind.OPCODE] = table_decoder(kind, layout_version)
    decoders[ops.CloseOp.OPCODE] = _decode_close
    if layout_version <= -64:
        decoders[ops.AddOp.OPCODE] = _decode_add
    return decoders


def check_layout(layout_version: int, where: str) -> None:
    """Raises CorruptData unless ops of this layout can be decoded."""
    if layout_version < NAMENODE_LAYOUT_VERSION:
        raise CorruptData(
            where,
            0,
            f"layout version {layout_version} is newer than {NAMENODE_LAYOUT_VERSION},"
            " the newest that is known",
        )
    if layout_version > OLDEST_LAYOUT_VERSION:
        raise CorruptData(
            where,
            0,
            f"layout version {layout_version} is older than {OLDEST_LAYOUT_VERSION}, the oldest"
            " that is read: upgrade the directory with a Hadoop version in between",
        )


def frame_end(data: bytes, offset: int, where: str) -> tuple[int, int]:
    """Verifies the checksum of a frame with a length field, and returns (txid, offset of the
    checksum).

    Raises CorruptData. Works for all layouts from LAYOUT_WITH_LENGTH on, including future ones.
    """
    try:
        opcode, length, txid = _HEAD.unpack_from(data, offset)
    except struct.error:
        raise CorruptData(
            where, offset, f"an op is cut short: {len(data) - offset} bytes are left"
        ) from None
    size = length + 1 + CHECKSUM_BYTES
    if not FRAME_BYTES_MIN <= size <= OP_BYTES_MAX:
        raise CorruptData(
            where,
            offset,
            f"an op with opcode {opcode} has a size of {size} bytes; it must be"
            f" {FRAME_BYTES_MIN} to {OP_BYTES_MAX}",
        )
    end = offset + size - CHECKSUM_BYTES
    if end + CHECKSUM_BYTES > len(data):
        raise CorruptData(
            where,
            offset,
            f"op {txid} is cut short: {size} bytes are announced, {len(data) - offset} are left",
        )
    _verify_checksum(data, offset, end, where=where, txid=txid)
    return txid, end


def _verify_checksum(data: bytes, offset: int, end: int, *, where: str, txid: int) -> None:
    stored: int = _CHECKSUM.unpack_from(data, end)[0]
    actual = crc32(data[offset:end])
    if stored != actual:
        raise CorruptData(
            where,
            offset,
            f"the checksum of op {txid} is {stored:#010x}, its bytes give {actual:#010x}",
        )


def decode_frame(
    data: bytes,
    offset: int,
    layout_version: int = NAMENODE_LAYOUT_VERSION,
    where: str = "edits",
) -> tuple[EditOp, TxId, int]:
    """Returns the op whose frame begins at `offset`, its txid, and the offset after it.

    Raises CorruptData (where, offset, cause) if no valid frame begins there, which includes the end
    of the data.
    """
    check_layout(layout_version, where)
    if layout_version > LAYOUT_WITH_LENGTH:
        return _decode_legacy_frame(data, offset, layout_version, where)
    txid, end = frame_end(data, offset, where)
    decoder = _decoder_of(data[offset], offset, layout_version, where)
    frame = data[offset:end]
    try:
        op, pos = decoder(frame, 13)
    except MALFORMED as error:
        raise CorruptData(where, offset, f"op {txid} is malformed: {error}") from error
    if pos != len(frame):
        raise CorruptData(
            where,
            offset,
            f"the fields of op {txid} ({op.NAME}) take {pos - 13} bytes,"
            f" its frame holds {len(frame) - 13}",
        )
    return op, TxId(txid), end + CHECKSUM_BYTES


def _decode_legacy_frame(
    data: bytes, offset: int, layout_version: int, where: str
) -> tuple[EditOp, TxId, int]:
    # Decodes a frame without a length field, whose fields must be read before its checksum can be
    # found.
    try:
        opcode, txid = _LEGACY_HEAD.unpack_from(data, offset)
        decoder = _decoder_of(opcode, offset, layout_version, where)
        op, end = decoder(data, offset + 9)
    except MALFORMED as error:
        raise CorruptData(where, offset, f"an op is malformed or cut short: {error}") from error
    if end + CHECKSUM_BYTES > len(data):
        raise CorruptData(where, offset, f"op {txid} ({op.NAME}) is cut short")
    _verify_checksum(data, offset, end, where=where, txid=txid)
    return op, TxId(txid), end + CHECKSUM_BYTES


def _decoder_of(opcode: int, offset: int, layout_version: int, where: str) -> Decoder:
    decoder = _decoders(layout_version)[opcode]
    if decoder is None:
        name = ops.OPCODES_OBSOLETE.get(opcode)
        kind = f"obsolete ({name})" if name else "unknown"
        raise CorruptData(where, offset, f"opcode {opcode} is {kind}")
    return decoder


def at_clean_end(data: bytes, offset: int) -> bool:
    """Returns whether the data ends at `offset`, or only padding follows.

    Padding is 0xFF, followed by any number of 0xFF or 0x00 (FSEditLogOp.Reader.verifyTerminator).
    """
    if offset >= len(data):
        return True
    return data[offset] == ops.OPCODE_INVALID and not data[offset:].strip(b"\xff\0")


def iter_ops(
    data: bytes,
    layout_version: int = NAMENODE_LAYOUT_VERSION,
    offset: int = 0,
    where: str = "edits",
    last_txid: int | None = None,
) -> Iterator[tuple[EditOp, TxId]]:
    """Yields the ops from `offset` (after a segment's header, if there is one) to the end or the
    padding.

    `last_txid`, from the name of a finalized segment, ends the iteration as well: a torn op that
    was left after it when recovery finalized the segment is ignored (Hadoop:
    EditLogFileInputStream.nextOpImpl). Raises CorruptData at the first byte that is neither a good
    op nor a clean end, and where txids are not consecutive.
    """
    check_layout(layout_version, where)
    txid: TxId | None = None
    while not at_clean_end(data, offset):
        op, txid, offset = next_op(data, offset, layout_version, where, txid)
        yield op, txid
        if txid == last_txid:
            return


def next_op(
    data: bytes, offset: int, layout_version: int, where: str, previous_txid: int | None
) -> tuple[EditOp, TxId, int]:
    """Works like `decode_frame`, and also checks that the txid follows `previous_txid`, unless that
    is None."""
    op, txid, end = decode_frame(data, offset, layout_version, where)
    if previous_txid is not None and txid != previous_txid + 1:
        raise CorruptData(where, offset, f"txid {txid} instead of {previous_txid + 1}")
    return op, txid, end
