"""Core. Reads damaged edits, and asks where an administrator has to decide what is lost.

The questions and the choices are those of Hadoop's FSEditLogLoader and MetaRecoveryContext. Several
copies of a segment are read as one: a transaction that any of them still has is not lost.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.errors import CorruptData, NotBuilt
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog import segment
from hdfsd.journal.editlog.ops import EditOp

_SKIP = "skipping the bad section in the log"


class Choice(Enum):
    CONTINUE = "c"
    STOP = "s"
    QUIT = "q"
    ALWAYS = "a"


@dataclass(frozen=True, slots=True)
class Question:
    """A problem, and what happens if the administrator continues."""

    problem: str
    remedy: str

    @property
    def prompt(self) -> str:
        return (
            f"\nEnter 'c' to continue, {self.remedy}\n"
            "Enter 's' to stop reading the edit log here, abandoning any later edits\n"
            "Enter 'q' to quit without saving\n"
            "Enter 'a' to always select the first choice in the future without prompting."
            " (c/s/q/a)\n"
        )


@dataclass(frozen=True, slots=True)
class Edit:
    op: EditOp
    txid: TxId


def not_applied(edit: Edit, error: Exception) -> Question:
    """Returns the question about an edit that does not fit the namespace."""
    return Question(
        f"Failed to apply edit log operation {edit.op.NAME} of txid {edit.txid}: error {error}",
        "applying edits",
    )


def read_segment(
    copies: Sequence[tuple[str, bytes]], *, next_txid: TxId, last_txid: TxId | None
) -> Iterator[Edit | Question]:
    """Yields the edits of one segment from `next_txid` on, with a question before each gap.

    `copies` holds the name and content of each copy. `last_txid` is from the name of the segment,
    or None if the segment was never finalized: then its end may be torn, as after any crash, and
    nothing is asked about it. Raises NotBuilt for the layout of a newer Hadoop.
    """
    readers = [_Copy(where, data, last_txid) for where, data in copies]
    while True:
        for reader in readers:
            reader.skip_to(next_txid)
        heads = [reader.head for reader in readers if reader.head is not None]
        if not heads:
            if last_txid is not None and next_txid <= last_txid:
                yield Question(f"We failed to read txId {next_txid}", _SKIP)
            return
        edit = min(heads, key=lambda head: head.txid)
        if edit.txid > next_txid:
            if any(reader.damage for reader in readers):
                yield Question(f"We failed to read txId {next_txid}", _SKIP)
            yield Question(
                "There appears to be a gap in the edit log.  We expected txid"
                f" {next_txid}, but got txid {edit.txid}.",
                "ignoring missing  transaction IDs",
            )
        for reader in readers:
            reader.damage = None
        yield edit
        next_txid = TxId(edit.txid + 1)


class _Copy:
    """One copy of a segment; damaged parts are skipped."""

    def __init__(self, where: str, data: bytes, last_txid: TxId | None) -> None:
        self.head: Edit | None = None
        """The next good edit; None at the end."""
        self.damage: CorruptData | None = None
        """The first damage since the last edit that was returned."""
        self._last_txid = last_txid
        try:
            layout_version, offset = segment.read_header(data, where)
        except CorruptData as error:
            layout_version, offset = NAMENODE_LAYOUT_VERSION, 0
            self.damage = error
        if layout_version < NAMENODE_LAYOUT_VERSION:
            raise NotBuilt(
                f"{where} has the layout version {layout_version} of a newer Hadoop; hdfsd"
                f" reads {NAMENODE_LAYOUT_VERSION}"
            )
        self._found = segment.recovered_ops(data, layout_version, offset, where)
        self._read()

    def skip_to(self, txid: TxId) -> None:
        while self.head is not None and self.head.txid < txid:
            self._read()

    def _read(self) -> None:
        before, self.head = self.head, None
        if before is not None and before.txid == self._last_txid:
            return  # A replaced writer may have left further edits.
        for found in self._found:
            if not isinstance(found, CorruptData):
                self.head = Edit(*found)
                return
            self.damage = self.damage or found
