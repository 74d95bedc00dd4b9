"""Driver. Finds the JournalNodes that a NameNode can use now, over its own connections."""

from __future__ import annotations

from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.protocol.wire.messages import qjournal

ANSWER_MS = 1_000
CALL_MS = 60_000
"""The time limit of the calls. It is long because an expired call may end the connection."""
LAG_MS_MAX = 2_000


async def unusable_journals(channels: JournalChannels, *, writes: bool) -> dict[str, str]:
    """Returns why each JournalNode can't be used, or "" if it can. For a NameNode that `writes`,
    it must also take part in the open segment."""
    asked = dict(channels.nodes.by_journal)
    replies = channels.requests.read_all("isFormatted", qjournal.IsFormattedRequestProto(), CALL_MS)
    votes = await channels.counter.collect(replies, ANSWER_MS)
    reasons = dict.fromkeys(map(str, asked), "")
    for journal, channel in asked.items():
        oldest_ms = channel.oldest_ms
        if journal not in votes.answers:
            reasons[journal] = "it does not answer"
        elif not votes.answers[journal].isFormatted:
            reasons[journal] = "it is not formatted"
        elif writes and not channel.is_in_segment:
            reasons[journal] = "it takes no part in the open segment"
        elif oldest_ms is not None and channels.clock.now_ms() - oldest_ms > LAG_MS_MAX:
            reasons[journal] = "it lags behind"
    return reasons
