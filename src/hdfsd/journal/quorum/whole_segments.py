"""Driver. Fetches whole segment files from all journals of a quorum, damaged ones too.

Readers stop at the first damage. A repair needs everything that is left, from every journal.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.errors import HdfsdError, IOFault, StorageError
from hdfsd.base.ids import NodeId, TxId
from hdfsd.base.ports.http import HttpClient
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.manifests import read_manifests
from hdfsd.journal.rules.journal_content import Collect, in_memory

HTTP_OK = 200


async def finalized_segments(
    channels: JournalChannels, since_txid: TxId
) -> Mapping[tuple[TxId, TxId], Sequence[NodeId]]:
    """Returns the journals that have each finalized segment, keyed and sorted by its first and last
    txid. Raises QuorumLost."""
    found: dict[tuple[TxId, TxId], list[NodeId]] = {}
    manifests = await channels.following(lambda: read_manifests(channels, since_txid, False))
    for journal, segments in manifests.items():
        for segment in segments:
            if segment.finalized and segment.last_txid >= since_txid:
                found.setdefault((segment.first_txid, segment.last_txid), []).append(journal)
    return dict(sorted(found.items()))


async def fetch_copies(
    channels: JournalChannels,
    http: HttpClient,
    first_txid: TxId,
    journals: Sequence[NodeId],
    collect: Collect = in_memory,
) -> list[tuple[str, bytes]]:
    """Returns the URL and content of each copy of a segment. Raises IOFault if no copy can be
    fetched."""
    copies, failures = [], []
    for journal in journals:
        url = channels.nodes.by_journal[journal].segment_url(
            first_txid, channels.namespace.storage, in_progress_ok=False
        )
        try:
            copies.append((url, await _fetch(channels, http, url, collect)))
        except StorageError:
            raise  # A full disk on this machine is no reason to give up a journal's copy.
        except (HdfsdError, OSError) as error:
            failures.append(str(error))
    if not copies:
        raise IOFault(
            f"no JournalNode serves the segment at txid {first_txid}: {'; '.join(failures)}"
        )
    return copies


async def _fetch(channels: JournalChannels, http: HttpClient, url: str, collect: Collect) -> bytes:
    settings = channels.settings
    reply = await http.request(
        "GET", url, connect_ms=settings.http_connect_ms, read_ms=settings.http_read_ms
    )
    try:
        if reply.status != HTTP_OK:
            raise IOFault(f"{url}: HTTP {reply.status} {reply.reason}")
        return await collect(reply.chunks())
    finally:
        await reply.close()
