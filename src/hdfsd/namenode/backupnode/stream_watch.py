"""Core. Notices that the NameNode no longer sends its edits to this BackupNode."""

from __future__ import annotations

from hdfsd.base.ids import TxId


class StreamWatch:
    """Compares what the NameNode has written with what has arrived, at regular checks.

    A NameNode that was restarted has forgotten its BackupNodes, and one that could not reach this
    BackupNode tries it again only with its next segment.
    """

    def __init__(self) -> None:
        self._arrived_txid: TxId | None = None
        """What had arrived at the last check, if the NameNode had written more by then."""

    def is_lost(self, written_txid: TxId, arrived_txid: TxId) -> bool:
        """Returns whether something was due at the last check, and nothing has arrived since."""
        is_behind = written_txid > arrived_txid
        is_lost = is_behind and self._arrived_txid == arrived_txid
        self._arrived_txid = arrived_txid if is_behind and not is_lost else None
        return is_lost
