"""Core. Edit log ops as bytes, for journals whose content does not matter."""

from __future__ import annotations

import struct
import zlib

from hdfsd.journal.editlog.codec import encode
from hdfsd.journal.editlog.ops import DeleteOp

START_SEGMENT = 24
"""OP_START_LOG_SEGMENT: an op without fields that every version of Hadoop knows."""


def frame(txid: int, body: bytes = b"", opcode: int = START_SEGMENT) -> bytes:
    head = struct.pack(">BIq", opcode, 12 + len(body), txid) + body
    return head + struct.pack(">I", zlib.crc32(head))


def frames(first: int, last: int) -> bytes:
    return b"".join(frame(txid) for txid in range(first, last + 1))


def deletions(first: int, last: int, name: str = "") -> bytes:
    """Ops that delete the paths /`name`TXID."""
    return b"".join(encode(DeleteOp(f"/{name}{txid}", 1), txid) for txid in range(first, last + 1))
