"""Core. Sums up what the JournalNodes that promise a new epoch know about earlier writers (P2).

An active NameNode answers reads only for a short time after a majority of the JournalNodes has
confirmed it as their writer. At least one JournalNode that promises the new epoch took part in the
last such confirmation. So that confirmation began before the latest time at which any of them heard
a writer, and the new NameNode can work out when it expires.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from hdfsd.journal.rules.members import WRITER_CONNECTED, WRITER_SILENCE
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import Message


@dataclass(frozen=True, slots=True)
class FormerWriter:
    """The evidence about the writers of all earlier epochs."""

    heard_ms: int
    """A time on this process's clock after which no confirmation of an earlier writer began."""
    is_connected: bool | None = None
    """Whether a JournalNode still has the connection on which a segment was being written. It is
    None if the journal does not say."""


def former_writer(promises: Iterable[Message], now_ms: int) -> FormerWriter:
    """Reads a quorum's answers to newEpoch. A JournalNode that adds no details, such as Hadoop's,
    may have heard a writer just now."""
    details = [details_in(promise) for promise in promises]
    silences = (found.get(WRITER_SILENCE) for found in details)
    silent_ms = min(max(millis, 0) if isinstance(millis, int) else 0 for millis in silences)
    is_connected = any(found.get(WRITER_CONNECTED) for found in details)
    is_known = is_connected or all(WRITER_SILENCE in found for found in details)
    return FormerWriter(now_ms - silent_ms, is_connected if is_known else None)
