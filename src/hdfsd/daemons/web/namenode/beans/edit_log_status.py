"""Core. The attribute NameJournalStatus: where a NameNode writes its edits, and how far each
journal has got.

The texts are those of Hadoop's QuorumOutputStream, IPCLoggerChannel and EditLogFileOutputStream.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from hdfsd.base.config.nameservices import SharedEdits
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.journal.editlog import files

CLOSED = "open for read"
Row = dict[str, str]


def journal_rows(
    shared: SharedEdits | None,
    directories: Sequence[str],
    failed: Iterable[str],
    *,
    first_txid: int | None,
    health: Sequence[JournalHealth],
) -> list[Row]:
    """Returns a row for each journal.

    `first_txid` is that of the open segment, or None on a standby, which only reads. `directories`
    are the edits directories in use. `health` describes each member of the shared journal.
    """
    rows = []
    if shared is not None:
        stream = CLOSED if first_txid is None else shared_stream(first_txid, health)
        rows.append(_row(shared.describe(), stream, required=True))
        if first_txid is None:
            return rows
    for directory in directories:
        stream = CLOSED
        if first_txid is not None:
            path = f"{directory}/current/{files.inprogress_name(first_txid)}"
            stream = f"EditLogFileOutputStream({path})"
        rows.append(_row(_manager(directory), stream))
    rows += [_row(_manager(directory), "Failed", disabled=True) for directory in failed]
    return rows


def shared_stream(first_txid: int, health: Sequence[JournalHealth]) -> str:
    places = ", ".join(f"{one.journal} ({_progress(one)})" for one in health)
    return f"Writing segment beginning at txid {first_txid}. \n{places}"


def _progress(health: JournalHealth) -> str:
    text = f"Written txid {health.acked_txid}"
    if health.lag_txns > 0:
        behind = f"{health.lag_txns} txns/{health.lag_ms}ms behind"
        text += f" ({behind})" if health.acked_txid else " (never written"
    # As in Hadoop, a JournalNode that is out of sync is left out until the next segment begins.
    return text if health.in_sync else f"{text} (will try to re-sync on next segment)"


def _manager(directory: str) -> str:
    return f"FileJournalManager(root={directory})"


def _row(manager: str, stream: str, *, required: bool = False, disabled: bool = False) -> Row:
    return {
        "manager": manager,
        "stream": stream,
        "disabled": str(disabled).lower(),
        "required": str(required).lower(),
    }
