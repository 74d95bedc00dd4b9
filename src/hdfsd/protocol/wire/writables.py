"""Data. Hadoop's variable-length integers, and the values that begin with their length.

Source: Hadoop's WritableUtils and Text.

A reader takes (data, pos) and returns (value, next pos). It raises ValueError for bytes that are
invalid or cut short.
"""

from __future__ import annotations

from hdfsd.base.twins import restated_in

_I32_MIN, _I32_MAX = -(1 << 31), (1 << 31) - 1
_I64_MIN, _I64_MAX = -(1 << 63), (1 << 63) - 1


@restated_in("datanode::token_checks::vlong")
def read_vlong(data: bytes, pos: int) -> tuple[int, int]:
    try:
        first = data[pos]
    except IndexError:
        raise ValueError("a variable integer is missing") from None
    if first < 128:
        return first, pos + 1
    if first >= 144:  # The byte itself is the value, -112..-1 when signed.
        return first - 256, pos + 1
    negative = first < 136
    size = 136 - first if negative else 144 - first
    end = pos + 1 + size
    raw = data[pos + 1 : end]
    if len(raw) != size:
        raise ValueError("a variable integer is cut short")
    value = int.from_bytes(raw, "big")
    if value > _I64_MAX:
        raise ValueError("a variable integer exceeds 64 bits")
    return (~value if negative else value), end


def write_vlong(value: int) -> bytes:
    if -112 <= value <= 127:
        return bytes((value & 0xFF,))
    if not _I64_MIN <= value <= _I64_MAX:
        raise OverflowError(f"{value} does not fit into 64 bits")
    magnitude = ~value if value < 0 else value
    size = (magnitude.bit_length() + 7) // 8
    return bytes(((136 if value < 0 else 144) - size,)) + magnitude.to_bytes(size, "big")


@restated_in("datanode::token_checks::value")
def read_vint(data: bytes, pos: int) -> tuple[int, int]:
    value, pos = read_vlong(data, pos)
    if not _I32_MIN <= value <= _I32_MAX:
        raise ValueError(f"{value} is not a 32-bit integer")
    return value, pos


@restated_in("datanode::token_checks::value")
def read_size(data: bytes, pos: int) -> tuple[int, int]:
    if pos < len(data) and (size := data[pos]) < 128:
        return size, pos + 1
    size, pos = read_vint(data, pos)
    if size < 0:
        raise ValueError(f"invalid length {size}")
    return size, pos


@restated_in("datanode::token_checks::value")
def _take(data: bytes, pos: int, size: int) -> tuple[bytes, int]:
    end = pos + size
    if end > len(data):
        raise ValueError(f"{size} bytes are announced, {len(data) - pos} are left")
    return data[pos:end], end


def read_bytes(data: bytes, pos: int) -> tuple[bytes, int]:
    size, pos = read_size(data, pos)
    return _take(data, pos, size)


def write_bytes(value: bytes) -> bytes:
    return write_vlong(len(value)) + value


def read_text(data: bytes, pos: int) -> tuple[str, int]:
    raw, pos = read_bytes(data, pos)
    return raw.decode(), pos


def write_text(value: str) -> bytes:
    return write_bytes(value.encode())


def read_delimited(data: bytes, pos: int) -> tuple[bytes, int]:
    """Reads the bytes of a message, whose length is a varint of protobuf."""
    size = 0
    for count, byte in enumerate(data[pos : pos + 5]):
        size |= (byte & 0x7F) << 7 * count
        if byte < 0x80:
            return _take(data, pos + count + 1, size)
    raise ValueError("a message length is cut short or exceeds 32 bits")


def write_delimited(raw: bytes) -> bytes:
    size, out = len(raw), bytearray()
    while size > 0x7F:
        out.append(size & 0x7F | 0x80)
        size >>= 7
    out.append(size)
    return bytes(out) + raw
