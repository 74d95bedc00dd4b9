"""Data. The znodes of the journal, which record which ledger has each segment's transactions.

The znodes have the names and contents of Hadoop 2, in protobuf's text form; hdfsd adds `previous`
and `moved`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from heapq import nsmallest

from google.protobuf import text_format

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.protocol.wire.messages import Message, bkjournal
from hdfsd.protocol.wire.storage_info import from_namespace_message, namespace_message

OPEN_PREFIX, CLOSED_PREFIX = "inprogress_", "edits_"
JOURNAL_LAYOUT = -1
_CLOSED_LENGTH = len(CLOSED_PREFIX) + 2 * 18 + 1


@dataclass(frozen=True, slots=True)
class Segment:
    first_txid: TxId
    last_txid: TxId | None
    """The last txid, or None while the segment is open."""
    ledger_id: int
    layout_version: int

    @property
    def name(self) -> str:
        if self.last_txid is None:
            return f"{OPEN_PREFIX}{self.first_txid:x}"
        return f"{CLOSED_PREFIX}{self.first_txid:018d}_{self.last_txid:018d}"

    def encode(self) -> bytes:
        return _text(
            bkjournal.EditLogLedgerProto(
                dataLayoutVersion=self.layout_version,
                ledgerId=self.ledger_id,
                firstTxId=self.first_txid,
                lastTxId=self.last_txid,
            )
        )


def names_from(names: Sequence[str], since_txid: int, closed_max: int | None = None) -> list[str]:
    """Chooses the open segments, the newest closed one, and the first `closed_max` closed ones that
    reach `since_txid`. Only names are compared, so that no znode is read in vain."""
    # Closed names have the same length, and sort like their txids, until a txid has 19 digits.
    closed = [name for name in names if len(name) == _CLOSED_LENGTH]
    bound = f"{min(since_txid, 10**18 - 1):018d}"
    reaching = [name for name in closed if name[-18:] >= bound]
    chosen = reaching if closed_max is None else nsmallest(closed_max, reaching)
    if closed and (newest := max(closed)) not in chosen:
        chosen.append(newest)
    return [*chosen, *(name for name in names if len(name) != _CLOSED_LENGTH)]


def names_between(names: Iterable[str], after_txid: int, before_txid: int) -> list[str]:
    """Chooses the closed segments that end between two txids."""
    ends = ((name, name.rpartition("_")[2]) for name in names if name.startswith(CLOSED_PREFIX))
    return [name for name, end in ends if end.isdecimal() and after_txid < int(end) < before_txid]


def decode(data: bytes, where: str) -> Segment:
    """Parses the znode of a segment. Raises CorruptData."""
    message = _parse(data, bkjournal.EditLogLedgerProto(), where)
    last_txid = TxId(message.lastTxId) if message.HasField("lastTxId") else None
    return Segment(TxId(message.firstTxId), last_txid, message.ledgerId, message.dataLayoutVersion)


def encode_version(namespace: NamespaceInfo) -> bytes:
    """Encodes the znode `version`, which names the journal's namespace."""
    return _text(
        bkjournal.VersionProto(
            layoutVersion=JOURNAL_LAYOUT, namespaceInfo=namespace_message(namespace)
        )
    )


def decode_version(data: bytes, where: str) -> NamespaceInfo:
    """Parses the znode `version`. Raises CorruptData."""
    message = _parse(data, bkjournal.VersionProto(), where)
    if message.layoutVersion != JOURNAL_LAYOUT:
        raise CorruptData(
            where, None, f"unsupported layout {message.layoutVersion} (expected {JOURNAL_LAYOUT})"
        )
    return from_namespace_message(message.namespaceInfo)


@dataclass(frozen=True, slots=True)
class BeforeUpgrade:
    """The znode that an upgrade of the NameNode's files leaves until it is finalized."""

    last_txid: TxId
    """The last txid before the upgrade. No transaction up to it may be deleted; a rollback discards
    the later ones."""
    version: bytes
    """The old content of `version`."""

    def encode(self) -> bytes:
        return b"# %d\n%s" % (self.last_txid, self.version)

    @classmethod
    def decode(cls, data: bytes, where: str) -> BeforeUpgrade:
        """Parses the znode `previous`. Raises CorruptData."""
        comment, _, version = data.partition(b"\n")
        last_txid = comment.removeprefix(b"# ")
        if not last_txid.isdigit():
            raise CorruptData(where, None, "it does not begin with the last transaction")
        return cls(TxId(int(last_txid)), version)


def encode_writer(in_progress: str, name: str) -> bytes:
    """Encodes the znode that names the writer and its open segment ("" for none)."""
    return _text(bkjournal.CurrentInprogressProto(path=in_progress, hostname=name))


def writer_in(data: bytes) -> str:
    """Returns the writer's name in the znode `CurrentInprogress`, for messages; "" if it has
    none."""
    try:
        name: str = _parse(data, bkjournal.CurrentInprogressProto(), "").hostname
    except CorruptData:
        return ""
    return name


def _text(message: Message) -> bytes:
    return text_format.MessageToString(message).encode()


def _parse[M: Message](data: bytes, into: M, where: str) -> M:
    try:
        text_format.Parse(data, into)
    except (text_format.ParseError, UnicodeDecodeError) as error:
        raise CorruptData(where, None, f"not a {type(into).__name__}: {error}") from error
    if not into.IsInitialized():
        raise CorruptData(where, None, f"an incomplete {type(into).__name__}")
    return into
