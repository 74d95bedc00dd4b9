"""Driver. Asks the JournalNodes how long they have not heard their writer, and how far it got.

hdfsd's JournalNodes add that time to their answer to isFormatted. Hadoop's do not, so they never
count toward the majority that must report the silence.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hdfsd.base.errors import HdfsdError
from hdfsd.journal.contact.tally import Tally
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules.members import LAST_TXID, WRITER_SILENCE
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import qjournal

CALL_MS = 5_000
"""The time limit of the calls. They go on after the caller has stopped waiting for their answers,
so that a slow login can finish and the next call finds an open connection."""
LAST_ANSWERS_MS = 20
"""The wait for further answers. It is short because one JournalNode may be on the lost machine."""


async def ask_silence(
    channels: JournalChannels, needed_ms: int | None, timeout_ms: int
) -> tuple[Mapping[str, int], int | None]:
    """Returns the silence that each JournalNode reports, and the silence that a quorum confirms, if
    any. The question ends when a quorum has answered; if it confirms less than `needed_ms`, the
    remaining JournalNodes get LAST_ANSWERS_MS. With None, all JournalNodes are awaited."""

    def quorum_ms(votes: Tally[Any]) -> int | None:
        return channels.nodes.voters.reached(_reported(votes))

    def suffices(votes: Tally[Any]) -> bool:
        found_ms = quorum_ms(votes)
        return needed_ms is not None and found_ms is not None and found_ms >= needed_ms

    async def ask() -> tuple[Mapping[str, int], int | None]:
        replies = channels.requests.read_all(
            "isFormatted", qjournal.IsFormattedRequestProto(), CALL_MS
        )
        votes = await channels.counter.collect_majority(replies, timeout_ms)
        more_ms = timeout_ms if needed_ms is None else LAST_ANSWERS_MS
        await channels.counter.collect_more(votes, replies, more_ms, suffices)
        return _reported(votes), quorum_ms(votes)

    try:
        return await channels.following(ask)
    except HdfsdError:
        return {}, None


async def ask_last_txid(channels: JournalChannels, timeout_ms: int) -> int | None:
    """Returns the last transaction that any JournalNode of a quorum has, or None if no quorum
    answers. It is 0 if one of them does not report it."""

    async def ask() -> int | None:
        replies = channels.requests.read_all(
            "isFormatted", qjournal.IsFormattedRequestProto(), CALL_MS
        )
        votes = await channels.counter.collect_majority(replies, timeout_ms)
        if not channels.nodes.voters.is_quorum(votes.answers):
            return None
        reported = _reported(votes, LAST_TXID)
        if any(one.isFormatted and j not in reported for j, one in votes.answers.items()):
            return 0
        return max(reported.values(), default=0)

    try:
        return await channels.following(ask)
    except HdfsdError:
        return None


def _reported(votes: Tally[Any], detail: str = WRITER_SILENCE) -> dict[str, int]:
    found = {j: details_in(answer).get(detail) for j, answer in votes.answers.items()}
    return {journal: value for journal, value in found.items() if isinstance(value, int)}
