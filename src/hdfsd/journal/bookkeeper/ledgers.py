"""Data. The metadata of a ledger, as BookKeeper keeps it in ZooKeeper (LedgerMetadataSerDe).

Each change returns a copy of the message, which keeps the fields that other programs have stored.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base.errors import CorruptData, PeerError
from hdfsd.journal.bookkeeper.quorums import Quorums
from hdfsd.protocol.wire.framing import delimited, read_delimited
from hdfsd.protocol.wire.messages import DecodeError, bookkeeper_metadata

Metadata = bookkeeper_metadata.LedgerMetadataFormat

VERSION = b"BookieMetadataFormatVersion\t"
HEADER = VERSION + b"3\n"
SHORT_ID_END = 2**31 - 1
"""The first ledger id that has a long path."""


@dataclass(frozen=True, slots=True)
class Ledger:
    ledger_id: int
    metadata: Metadata
    version: int
    """The version of the ledger's znode."""

    @property
    def is_open(self) -> bool:
        return self.metadata.state == Metadata.OPEN

    @property
    def is_closed(self) -> bool:
        return self.metadata.state == Metadata.CLOSED

    @property
    def quorums(self) -> Quorums:
        data = self.metadata
        return Quorums(data.ensembleSize, data.quorumSize, data.ackQuorumSize or data.quorumSize)

    @property
    def ensemble(self) -> tuple[str, ...]:
        """The bookies of the ledger's last entries."""
        return tuple(self.metadata.segment[-1].ensembleMember)

    @property
    def ensemble_first(self) -> int:
        """The first entry of the last ensemble. All entries before it are confirmed."""
        return self.metadata.segment[-1].firstEntryId

    def ensemble_of(self, entry_id: int) -> tuple[str, ...]:
        responsible = [s for s in self.metadata.segment if s.firstEntryId <= entry_id]
        return tuple(responsible[-1].ensembleMember)


def new_ledger(
    quorums: Quorums, ensemble: Sequence[str], password: str, created_wall_ms: int
) -> Metadata:
    return Metadata(
        ensembleSize=quorums.ensemble,
        quorumSize=quorums.write,
        ackQuorumSize=quorums.ack,
        length=0,
        lastEntryId=-1,
        state=Metadata.OPEN,
        segment=[Metadata.Segment(firstEntryId=0, ensembleMember=ensemble)],
        digestType=Metadata.HMAC,
        password=password.encode(),
        ctime=created_wall_ms,
    )


def with_ensemble(metadata: Metadata, first_entry: int, ensemble: Sequence[str]) -> Metadata:
    """Returns the metadata with other bookies from `first_entry` on. No existing ensemble may begin
    after that entry."""
    changed = _copy(metadata)
    if changed.segment[-1].firstEntryId == first_entry:
        del changed.segment[-1]
    changed.segment.add(firstEntryId=first_entry, ensembleMember=ensemble)
    return changed


def in_recovery(metadata: Metadata) -> Metadata:
    changed = _copy(metadata)
    changed.state = Metadata.IN_RECOVERY
    return changed


def closed(metadata: Metadata, last_entry: int, length: int) -> Metadata:
    changed = _copy(metadata)
    changed.state, changed.lastEntryId, changed.length = Metadata.CLOSED, last_entry, length
    return changed


def _copy(metadata: Metadata) -> Metadata:
    copied = Metadata()
    copied.CopyFrom(metadata)
    return copied


def encode(metadata: Metadata) -> bytes:
    return HEADER + delimited(metadata.SerializeToString(deterministic=True))


def decode(data: bytes, where: str) -> Metadata:
    """Parses the content of a ledger's znode. Raises CorruptData."""
    if not data.startswith(HEADER):
        found = data[:40].removeprefix(VERSION).partition(b"\n")[0]
        raise CorruptData(where, 0, f"ledger metadata of version 3 is expected, not {found!r}")
    try:
        metadata = Metadata.FromString(read_delimited(data, len(HEADER))[0])
    except (DecodeError, PeerError) as error:
        raise CorruptData(where, len(HEADER), f"not the metadata of a ledger: {error}") from error
    if not metadata.IsInitialized() or not metadata.segment:
        raise CorruptData(where, len(HEADER), "the metadata of the ledger is incomplete")
    return metadata


def path_of(root: str, ledger_id: int) -> str:
    """Returns the znode of a ledger (HierarchicalLedgerManager)."""
    if ledger_id < SHORT_ID_END:
        digits = f"{ledger_id:010d}"
        return f"{root}/{digits[:2]}/{digits[2:6]}/L{digits[6:]}"
    digits = f"{ledger_id:019d}"
    parts = (digits[:3], *(digits[at : at + 4] for at in range(3, 15, 4)))
    return f"{root}/{'/'.join(parts)}/L{digits[15:]}"
