"""Core. The double buffer of group commit: ops are collected here while a flush runs.

`append` adds ops to a list; `take` returns them as one batch and starts an empty list, so data that
is being written is never modified. Hadoop: EditsDoubleBuffer.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import InvariantBroken, ensure
from hdfsd.base.ids import TxId


@dataclass(frozen=True, slots=True)
class Batch:
    """Whole op frames of consecutive transactions, `last_txid` inclusive."""

    first_txid: TxId
    last_txid: TxId
    count: int
    data: bytes


class EditsDoubleBuffer:
    """Encoded ops of consecutive transactions that wait for the next flush."""

    __slots__ = ("_count", "_first_txid", "_pieces")

    def __init__(self) -> None:
        self._pieces: list[bytes] = []
        self._count = 0
        self._first_txid = 0

    def append(self, frames: bytes, first_txid: int, count: int = 1) -> None:
        """Adds `count` encoded ops; their txids must follow those that are in the buffer."""
        if not self._count:
            self._first_txid = first_txid
        elif first_txid != self._first_txid + self._count:
            last_txid = self._first_txid + self._count - 1
            raise InvariantBroken(f"P1: txid {first_txid} after {last_txid}")
        self._pieces.append(frames)
        self._count += count

    def take(self) -> Batch:
        """Returns everything appended since the last `take`. The buffer must not be empty."""
        pieces, first_txid, count = self._pieces, self._first_txid, self._count
        ensure("P1", count > 0, "took a batch from an empty buffer")
        self._pieces, self._count = [], 0
        return Batch(TxId(first_txid), TxId(first_txid + count - 1), count, b"".join(pieces))

    def __len__(self) -> int:
        return self._count
