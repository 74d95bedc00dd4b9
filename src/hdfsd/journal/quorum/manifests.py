"""Driver. Reads the segment lists of a quorum's journals, and finds the last durable
transaction."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from hdfsd.base.errors import JournalNotFormatted
from hdfsd.base.ids import NodeId, TxId
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules import durable_edits
from hdfsd.journal.rules.durable_edits import RemoteSegment
from hdfsd.protocol.wire.messages import qjournal

LAST_ANSWERS_MS = 500
"""How much longer a reader waits for the remaining journals if they could return more."""
SILENT_MS = 100
"""How much longer a reader waits for the remaining journals if it has another way to read. The
machine of a silent journal may be down, and then no error arrives."""


async def read_manifests(
    channels: JournalChannels,
    since_txid: TxId,
    in_progress_ok: bool,
    *,
    first_only: bool = False,
) -> Mapping[NodeId, Sequence[RemoteSegment]]:
    """Returns the manifests of at least a majority, which is needed to prove an unfinished segment.
    With `first_only`, only the segment that holds `since_txid` matters, and long manifests are cut
    short. Raises QuorumLost."""
    request = qjournal.GetEditLogManifestRequestProto(
        sinceTxId=since_txid, inProgressOk=in_progress_ok
    )
    timeout_ms = channels.settings.select_streams_ms
    replies = channels.requests.read_all("getEditLogManifest", request, timeout_ms)
    votes = await channels.counter.collect_majority(replies, timeout_ms)
    votes.require(f"getEditLogManifest({since_txid})", timeout_ms)
    count_max = channels.settings.sizes.manifest_segments if first_only else None
    if in_progress_ok:
        # One manifest is enough to prove a finalized segment. The other answers are still awaited
        # briefly, because their copies are needed if that one is damaged.
        oldest = _segments(votes.answers, count_max) if first_only else {}
        sources = durable_edits.chain(since_txid, oldest, channels.nodes.copies_needed)
        # Another answer can't lengthen an unfinished segment on whose end a majority agrees.
        lists = [answer.manifest.logs for answer in votes.answers.values()]
        is_agreed = bool(lists[0]) and all(one == lists[0] for one in lists)
        proven = is_agreed or (bool(sources) and sources[0].segment.finalized)
        await channels.counter.collect_more(
            votes, replies, SILENT_MS if proven else LAST_ANSWERS_MS
        )
    channels.note_read(votes)
    return _segments(votes.answers, count_max)


async def read_all_manifests(
    channels: JournalChannels,
) -> tuple[Mapping[NodeId, Sequence[RemoteSegment]], Mapping[str, str]]:
    """Returns the manifest of every journal that answers, and the errors of the others. A journal
    that is not formatted has no segments."""
    await channels.seats.find()
    request = qjournal.GetEditLogManifestRequestProto(sinceTxId=1, inProgressOk=True)
    timeout_ms = channels.settings.select_streams_ms
    replies = channels.requests.read_all("getEditLogManifest", request, timeout_ms)
    votes = await channels.counter.collect(replies, timeout_ms)
    found = _segments(votes.answers_of_all_eras, None)
    for journal, reply in replies.items():
        if reply.done() and isinstance(reply.exception(), JournalNotFormatted):
            found[journal] = []
    reasons = votes.reasons(f"no answer in {timeout_ms} ms")
    return found, {journal: why for journal, why in reasons.items() if journal not in found}


async def newest_txid(channels: JournalChannels) -> TxId:
    """Returns the last durable transaction, or 0 if the journal is empty. Raises QuorumLost."""
    # The oldest transactions may have been purged, but the remaining segments show the end.
    manifests = await read_manifests(channels, TxId(1), in_progress_ok=True)
    return durable_edits.newest_txid(manifests, channels.nodes.copies_needed)


async def highest_txid(channels: JournalChannels) -> TxId:
    """Returns the last transaction that any journal of a quorum has, beyond which no recovery by
    that quorum can reach. Raises QuorumLost."""
    manifests = await channels.following(lambda: read_manifests(channels, TxId(1), True))
    return max((one.last_txid for some in manifests.values() for one in some), default=TxId(0))


def _segments(
    answers: Mapping[NodeId, Any], count_max: int | None
) -> dict[NodeId, Sequence[RemoteSegment]]:
    return {
        journal: [
            RemoteSegment(TxId(s.startTxId), TxId(s.endTxId), finalized=not s.isInProgress)
            for s in answer.manifest.logs[:count_max]
        ]
        for journal, answer in answers.items()
    }
