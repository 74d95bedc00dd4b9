"""Core. Chunk checksums of block data: CRCs in packets and meta files, and sums derived from them.

CRCs are linear: the CRC of two joined pieces follows from their CRCs and the length of the second.
So a run of chunks is checked with *one* CRC over all of its bytes, compared with the stored chunk
CRCs combined by table look-ups. Only if they differ are the chunks checked one by one. 64 KiB take
5 µs this way instead of 25 µs, and a single bad chunk is always found. The extension needs none of
this, and no numpy: it computes the CRC of every chunk. Source: datanode.replicas.layout; Hadoop's
DataChecksum and CrcUtil.
"""

from __future__ import annotations

import hashlib
import struct
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import IntEnum
from functools import lru_cache

import google_crc32c

from hdfsd.base import native
from hdfsd.base.errors import CorruptData, PeerError
from hdfsd.base.twins import restated_in

BytesLike = bytes | bytearray | memoryview
CRC_BYTES = 4
META_HEADER_BYTES = 7
META_VERSION = 1
BYTES_PER_CHECKSUM_DEFAULT = 512
BYTES_PER_CHECKSUM_MAX = 1 << 20
_META_HEADER = struct.Struct(">HBi")
_FOLDED_BYTES_MIN = 1 << 15
"""Data shorter than this is checked chunk by chunk, so that reading a small file does not import
numpy."""


class ChecksumType(IntEnum):
    """The checksum types, numbered as in ChecksumTypeProto and in the third byte of a meta file."""

    NULL = 0
    CRC32 = 1
    CRC32C = 2


_POLYNOMIALS = {ChecksumType.CRC32: 0xEDB88320, ChecksumType.CRC32C: 0x82F63B78}


@dataclass(frozen=True, slots=True)
class ChunkChecksum:
    """A CRC type and the number of bytes that each CRC covers (fewer at the end of a block)."""

    kind: ChecksumType = ChecksumType.CRC32C
    bytes_per_checksum: int = BYTES_PER_CHECKSUM_DEFAULT

    @classmethod
    def checked(cls, kind: int, bytes_per_checksum: int) -> ChunkChecksum:
        """Builds the checksum from values that a peer sent. Raises PeerError if hdfsd does not
        support them."""
        try:
            known = ChecksumType(kind)
        except ValueError:
            raise PeerError(f"unknown checksum type {kind}") from None
        if not 0 < bytes_per_checksum <= BYTES_PER_CHECKSUM_MAX:
            raise PeerError(
                f"invalid number of bytes per checksum {bytes_per_checksum}"
                f" (expected 1 to {BYTES_PER_CHECKSUM_MAX})"
            )
        return cls(known, bytes_per_checksum)

    @classmethod
    def of_meta_header(cls, data: bytes, where: str) -> ChunkChecksum:
        """Parses the first bytes of a meta file. Raises CorruptData."""
        if len(data) < META_HEADER_BYTES:
            raise CorruptData(where, len(data), f"a meta header has {META_HEADER_BYTES} bytes")
        version, kind, size = _META_HEADER.unpack_from(data)
        if version != META_VERSION:
            raise CorruptData(where, 0, f"meta version {version} is not {META_VERSION}")
        try:
            return cls.checked(kind, size)
        except PeerError as error:
            raise CorruptData(where, 2, str(error)) from None

    def meta_header(self) -> bytes:
        return _META_HEADER.pack(META_VERSION, self.kind, self.bytes_per_checksum)

    @property
    def crc_bytes(self) -> int:
        """Returns the size of one checksum in bytes: 4, or 0 for the kind NULL."""
        return CRC_BYTES if self.kind else 0

    def chunk_count(self, data_bytes: int) -> int:
        return -(-data_bytes // self.bytes_per_checksum)

    def crcs_bytes(self, data_bytes: int) -> int:
        """Returns the size of all checksums for `data_bytes` of data that starts at a chunk
        boundary."""
        return -(-data_bytes // self.bytes_per_checksum) * CRC_BYTES if self.kind else 0

    def meta_bytes(self, data_bytes: int) -> int:
        """Returns the size of the meta file for `data_bytes` of data."""
        return META_HEADER_BYTES + self.crcs_bytes(data_bytes)

    def crc_offset(self, block_offset: int) -> int:
        """Returns the offset in the meta file of the checksum for the chunk at `block_offset`."""
        return META_HEADER_BYTES + block_offset // self.bytes_per_checksum * self.crc_bytes

    def chunk_start(self, block_offset: int) -> int:
        return block_offset - block_offset % self.bytes_per_checksum

    def whole_chunks(self, size_bytes: int) -> int:
        """Rounds a size down to whole chunks, but to at least one."""
        return max(self.bytes_per_checksum, self.chunk_start(size_bytes))

    def crc(self, data: BytesLike) -> int:
        """Returns one CRC over all of the data."""
        if self.kind is ChecksumType.CRC32:
            return zlib.crc32(data)
        if isinstance(data, bytes):
            return int(google_crc32c.value(data))
        from hdfsd.protocol.wire import crc_folding

        # The C module accepts no memoryview; an array over the same bytes avoids a copy.
        return int(google_crc32c.value(crc_folding.as_array(data)))

    @property
    def _crc_of_bytes(self) -> Callable[[bytes], int]:
        return zlib.crc32 if self.kind is ChecksumType.CRC32 else google_crc32c.value

    @restated_in("crate::packets::crcs")
    def crcs(self, data: BytesLike) -> bytes:
        """Returns the checksums of data that starts at a chunk boundary, big-endian, joined."""
        if self.kind is ChecksumType.NULL:
            return b""
        if native.AVAILABLE:
            return native.extension.chunk_crcs(self.kind, self.bytes_per_checksum, data)
        # The C modules are fastest with `bytes`, and `struct` is the fastest way to split data into
        # such chunks.
        step, crc = self.bytes_per_checksum, self._crc_of_bytes
        whole = len(data) // step
        values = [*map(crc, _chunk_splitter(step, whole).unpack_from(data))]
        if len(data) > whole * step:
            values.append(crc(bytes(memoryview(data)[whole * step :])))
        return struct.pack(f">{len(values)}I", *values)

    def prefix_crcs(self, chunk: bytes) -> Iterator[bytes]:
        """Yields the checksum of a chunk's first byte, that of its first two bytes, and so on."""
        is_zlib, value = self.kind is ChecksumType.CRC32, 0
        for at in range(len(chunk)):
            byte = chunk[at : at + 1]
            value = zlib.crc32(byte, value) if is_zlib else google_crc32c.extend(value, byte)
            yield value.to_bytes(CRC_BYTES, "big")

    def flipped_byte(self, chunk: bytes, stored: bytes) -> int | None:
        """Returns the index of the byte in which one flipped bit would explain a wrong checksum, or
        None. The index is `len(chunk)` for a bit of the checksum itself."""
        difference = self.crc(chunk) ^ int.from_bytes(stored, "big")
        if difference.bit_count() == 1:
            return len(chunk)
        # What a bit changes in a CRC depends only on its distance from the end of the data.
        effect, polynomial = 1, _POLYNOMIALS[self.kind]
        for bit in reversed(range(8 * len(chunk))):
            effect = effect >> 1 ^ polynomial * (effect & 1)
            if effect == difference:
                return bit // 8
        return None

    @restated_in("crate::packets::crcs")
    def first_mismatch(self, data: BytesLike, crcs: BytesLike) -> int | None:
        """Returns the index of the first chunk whose checksum is wrong, or None when all are right.

        Raises ValueError unless `crcs` has one checksum for each chunk of `data`.
        """
        if len(crcs) != self.crcs_bytes(len(data)):
            raise ValueError(f"{len(crcs)} bytes of checksums for {len(data)} bytes of data")
        if self.kind is ChecksumType.NULL:
            return None
        if native.AVAILABLE or len(data) < _FOLDED_BYTES_MIN:
            return self._first_bad_chunk(data, crcs)
        from hdfsd.protocol.wire import crc_folding

        step = self.bytes_per_checksum
        if step > crc_folding.FOLDED_CHUNK_BYTES_MAX:
            return self._first_bad_chunk(data, crcs)
        view, stored, polynomial = memoryview(data), memoryview(crcs), _POLYNOMIALS[self.kind]
        whole = len(view) // step
        for first in range(0, whole, crc_folding.GROUP_CHUNKS):
            last = min(first + crc_folding.GROUP_CHUNKS, whole)
            part = view[first * step : last * step]
            part_crcs = stored[first * CRC_BYTES : last * CRC_BYTES]
            if self.crc(part) != crc_folding.fold(polynomial, step, part_crcs):
                bad = self._first_bad_chunk(part, part_crcs)
                # Combining is linear: if the combined CRC differs, that of some chunk differs.
                return first + (bad if bad is not None else 0)
        if len(view) > whole * step:
            tail = int.from_bytes(stored[whole * CRC_BYTES :], "big")
            if self.crc(view[whole * step :]) != tail:
                return whole
        return None

    def composite(self, crcs: bytes, data_bytes: int) -> int:
        """Returns the CRC of the whole data from its chunk checksums (Hadoop's COMPOSITE_CRC)."""
        if len(crcs) != self.crcs_bytes(data_bytes) or self.kind is ChecksumType.NULL:
            raise ValueError(f"{len(crcs)} bytes of checksums for {data_bytes} bytes of data")
        from hdfsd.protocol.wire import crc_folding

        polynomial = _POLYNOMIALS[self.kind]
        return crc_folding.composite(polynomial, self.bytes_per_checksum, crcs, data_bytes)

    def cell_crcs(self, crcs: bytes, data_bytes: int, cell_bytes: int = 0) -> bytes:
        """Returns the composite CRC of each cell of the data, big-endian, joined. Without
        `cell_bytes`, the data is one cell. Raises ValueError."""
        if not 0 < cell_bytes < data_bytes:
            return self.composite(crcs, data_bytes).to_bytes(CRC_BYTES, "big")
        if cell_bytes % self.bytes_per_checksum:
            raise ValueError(
                f"{self.bytes_per_checksum} bytes per checksum don't divide {cell_bytes}"
            )
        step = self.crcs_bytes(cell_bytes)
        return b"".join(
            self.cell_crcs(crcs[cell * step : (cell + 1) * step], min(cell_bytes, data_bytes - at))
            for cell, at in enumerate(range(0, data_bytes, cell_bytes))
        )

    @restated_in("crate::packets::crcs")
    def _first_bad_chunk(self, data: BytesLike, crcs: BytesLike) -> int | None:
        expected = self.crcs(data)
        if expected == bytes(crcs):  # A memoryview would be compared item by item.
            return None
        pairs = zip(struct.iter_unpack(">I", expected), struct.iter_unpack(">I", crcs), strict=True)
        return next((i for i, (mine, theirs) in enumerate(pairs) if mine != theirs), None)


def block_md5(crcs: BytesLike) -> bytes:
    """Returns Hadoop's MD5CRC of a block: MD5 over its chunk checksums as stored in the meta
    file."""
    return hashlib.md5(crcs, usedforsecurity=False).digest()


def padded_md5(digests: bytes) -> bytes:
    """Returns the MD5 of joined checksums of blocks or units. Hadoop hashes its whole buffer, which
    doubles from 32 bytes on and has zeros at its unused end."""
    return block_md5(digests.ljust(max(32, 1 << (len(digests) - 1).bit_length()), b"\0"))


def appended_crc(kind: ChecksumType, crc: int, part_crc: bytes, part_bytes: int) -> int:
    """Returns the CRC of data to which a part with this CRC is appended (Hadoop's CrcComposer)."""
    if part_bytes and not crc:  # The first part needs no folding, and so no import of numpy.
        return int.from_bytes(part_crc)
    from hdfsd.protocol.wire import crc_folding

    return crc_folding.appended(_POLYNOMIALS[kind], crc, part_crc, part_bytes)


@lru_cache(maxsize=64)
def _chunk_splitter(step: int, count: int) -> struct.Struct:
    """Splits data into `count` pieces of `step` bytes."""
    return struct.Struct(f"{step}s" * count)
