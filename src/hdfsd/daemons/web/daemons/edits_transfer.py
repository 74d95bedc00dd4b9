"""Driver. /getJournal of a JournalNode: sends its segment files to peers and readers.

Source: Hadoop's GetJournalEditServlet.

A JournalNode serves `GET /getJournal?jid=…&segmentTxId=…&storageInfo=…&inProgressOk=…`. The answer
is the whole file with its padding. Its status is 403 for another namespace id or cluster id, or an
unexpected user. It is 404 if no segment starts there, or if the segment is open and
`inProgressOk=false`. It is 500 if `segmentTxId` is missing or the file can't be read. Only `false`
turns `inProgressOk` off; it is on if absent. A reader needs `Content-Length`. The file name is in
`Content-Disposition` and `X-Image-Edits-Name`.
"""

from __future__ import annotations

from contextlib import suppress
from email.utils import formatdate

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.base.ids import StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import FileBody, HttpRequest, HttpResponse
from hdfsd.daemons.web.server.paced_files import paced
from hdfsd.daemons.web.server.text_responses import TEXT, text_with_reason
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import SOURCE_PARAMETER

GET_JOURNAL = "/getJournal"


class EditsTransfer:
    def __init__(self, node: JournalNode, clock: Clock, bandwidth: int = 0) -> None:
        self._bandwidth = bandwidth
        self._node = node
        self._clock = clock

    async def handle(self, request: HttpRequest) -> HttpResponse:
        query = request.query
        try:
            journal = self._node.journal(query.get("jid", ""))
            await journal.open()
            refusal = _foreign(journal, query.get("storageInfo"))
            if refusal is not None:
                return text_with_reason(403, refusal)
            if (
                journal.identity
                and query.get(SOURCE_PARAMETER, journal.identity) != journal.identity
            ):
                return text_with_reason(403, "The request was meant for another JournalNode")
            first_txid = _txid(query.get("segmentTxId"))
            in_progress_ok = query.get("inProgressOk", "true").lower() != "false"
            segment = journal.acceptor.state.segments.get(first_txid)
            if segment is not None and (segment.finalized or in_progress_ok):
                with suppress(FileNotFoundError):  # An operator may have deleted the file.
                    return self._file(journal, segment)
            return text_with_reason(404, f"No edit log found starting at txid {first_txid}")
        except (HdfsdError, OSError, ValueError) as error:
            return text_with_reason(500, f"getedit failed. {error}")

    def _file(self, journal: HostedJournal, segment: Segment) -> HttpResponse:
        file = journal.store.open_to_read(segment)
        size = file.size()
        name = file.path.rpartition("/")[2]
        now = formatdate(self._clock.wall_ms() / 1000, usegmt=True)
        headers = {
            "Content-Length": str(size),
            "Content-Disposition": f"attachment; filename={name}",
            "X-Image-Edits-Name": name,
            **TEXT,
            "Cache-Control": "no-cache",
            "Expires": now,
            "Date": now,
            "Pragma": "no-cache",
            "X-Content-Type-Options": "nosniff",
            "X-XSS-Protection": "1; mode=block",
        }
        return HttpResponse(200, headers, paced(FileBody(file, size), self._bandwidth, self._clock))


def _foreign(journal: HostedJournal, storage_info: str | None) -> str | None:
    """Returns the reason for refusing a caller that belongs to another namespace. A caller that
    does not name its namespace is accepted."""
    if storage_info is None:
        return None
    ours = journal.acceptor.state.storage
    theirs = StorageInfo.parse_colon_form(storage_info)
    if ours is None:
        return f"This node's journal {journal.journal_id} is not formatted"
    if (ours.namespace_id, ours.cluster_id) == (theirs.namespace_id, theirs.cluster_id):
        return None
    return (
        f"This node has namespaceId '{ours.namespace_id} and clusterId '{ours.cluster_id}' but the"
        f" requesting node expected '{theirs.namespace_id}' and '{theirs.cluster_id}'"
    )


def _txid(text: str | None) -> TxId:
    if text is None:
        raise IOFault("Invalid request has no segmentTxId parameter")
    return TxId(int(text))
