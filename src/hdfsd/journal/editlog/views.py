"""Core. Reads an edit log op by op and writes it as XML, statistics or a segment (hadoop oev).

Each op is read on its own, as in Hadoop's viewer: gaps between txids are shown, not refused.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Protocol

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import segment, xml
from hdfsd.journal.editlog.codec import at_clean_end, decode_frame, encode
from hdfsd.journal.editlog.ops import OP_CLASSES, OPCODES_OBSOLETE, EditOp

_NAMES = {kind.OPCODE: kind.NAME for kind in OP_CLASSES} | OPCODES_OBSOLETE
_NAME_CHARS_MAX = 30


# -- reading a segment -----------------------------------------------------------------------


def binary_ops(
    data: bytes, layout_version: int, offset: int, where: str
) -> Iterator[tuple[EditOp, TxId]]:
    """Yields the ops from `offset` to the clean end. Raises CorruptData at the first damage."""
    while not at_clean_end(data, offset):
        op, txid, offset = decode_frame(data, offset, layout_version, where)
        yield op, txid


class Renumbering:
    """Numbers ops without gaps from the first txid on, which is at least 1 (`oev --fix-txids`)."""

    def __init__(self) -> None:
        self._next: int | None = None

    def txid(self, txid: int) -> TxId:
        if self._next is None:
            self._next = max(txid, 1)
        number = TxId(self._next)
        self._next += 1
        return number


# -- writing ---------------------------------------------------------------------------------


class View(Protocol):
    """An output format. Each method returns the next piece of the output."""

    def start(self, layout_version: int) -> bytes: ...

    def op(self, op: EditOp, txid: TxId) -> bytes: ...

    def close(self, error: str | None) -> bytes:
        """Returns the last piece. `error` says why the log was not read to its end."""
        ...


class XmlView:
    def start(self, layout_version: int) -> bytes:
        return xml.document_start(layout_version).encode()

    def op(self, op: EditOp, txid: TxId) -> bytes:
        return xml.document_record(op, txid).encode()

    def close(self, error: str | None) -> bytes:
        return xml.document_end(error).encode()


class StatisticsView:
    """An output format that shows how often each opcode occurs."""

    def __init__(self) -> None:
        self._layout_version = -1
        self._counts: Counter[int] = Counter()

    def start(self, layout_version: int) -> bytes:
        self._layout_version = layout_version
        return b""

    def op(self, op: EditOp, txid: TxId) -> bytes:
        self._counts[op.OPCODE] += 1
        return b""

    def close(self, error: str | None) -> bytes:
        lines = [f"    {'VERSION':<30}      : {self._layout_version}"]
        lines += [
            _count_line(name, code, self._counts[code]) for code, name in sorted(_NAMES.items())
        ]
        lines.append(_count_line("OP_INVALID", -1, 0))
        if error is not None:
            lines.append(f"EXITING ON ERROR: {error}")
        return "".join(f"{line}\n" for line in lines).encode()


def _count_line(name: str, code: int, count: int) -> str:
    return f"    {name[:_NAME_CHARS_MAX]:<{_NAME_CHARS_MAX}} ({code:3d}): {count}"


class BinaryView:
    """A segment in the current layout, without padding. The input may have another layout."""

    def start(self, layout_version: int) -> bytes:
        return segment.header()

    def op(self, op: EditOp, txid: TxId) -> bytes:
        return encode(op, txid)

    def close(self, error: str | None) -> bytes:
        return b""
