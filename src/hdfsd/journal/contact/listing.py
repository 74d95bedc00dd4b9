"""Driver. Asks one JournalNode for its list of segments, and builds the URL of a segment.

Hadoop's JournalNode keeps the segment that was open when it stopped. In a list with unfinished
segments, it takes that one for the newest, finds that it overlaps the later ones, and refuses the
request. The list is then put together from two requests that leave the old segment out.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from copy import copy
from urllib.parse import quote

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import StorageInfo, TxId
from hdfsd.protocol.wire.messages import qjournal

Request = qjournal.GetEditLogManifestRequestProto
Reply = qjournal.GetEditLogManifestResponseProto

_OVERLAP = "Invalid log manifest"
_FINALIZED = re.compile(r"\[\d+, ?(\d+)\]")
_UNFINISHED = re.compile(r"\[(\d+)-\?")
"""The end of a finalized segment, and the start of an unfinished one, in that refusal."""


async def list_segments(ask: Callable[[Request], Awaitable[Reply]], request: Request) -> Reply:
    """Returns the JournalNode's answer to `request`. Raises the errors of `ask`."""
    try:
        return await ask(request)
    except RemoteFault as fault:
        if not (request.inProgressOk and _OVERLAP in fault.message):
            raise
        following = [int(last) + 1 for last in _FINALIZED.findall(fault.message)]
        since_txid = max(
            [request.sinceTxId, *following, *map(int, _UNFINISHED.findall(fault.message))]
        )
    of_newest, of_finalized = copy(request), copy(request)
    of_newest.sinceTxId, of_finalized.inProgressOk = since_txid, False
    # In this order, a segment that is finalized in between is in both answers, and not in neither.
    newest, reply = await ask(of_newest), await ask(of_finalized)
    rows = reply.manifest.logs
    finalized_txid = rows[-1].endTxId if rows else 0
    rows.extend(row for row in newest.manifest.logs if row.startTxId > finalized_txid)
    return reply


def url_of_segment(
    http_url: str, journal_id: str, first_txid: TxId, storage: StorageInfo, *, in_progress_ok: bool
) -> str:
    return (
        f"{http_url}/getJournal?jid={quote(journal_id, safe='')}"
        f"&segmentTxId={first_txid}&storageInfo={quote(storage.colon_form(), safe='')}"
        f"&inProgressOk={str(in_progress_ok).lower()}"
    )
