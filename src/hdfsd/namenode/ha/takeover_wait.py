"""Core. Decides whether a standby holds a client's retry until it has become active (P2, P4).

Hadoop's client tries the next NameNode at once when the active one fails, which is earlier than any
election can end. After a refusal it sleeps for about one second, tries the failed NameNode again,
and sleeps for about two more. A standby that holds the call answers it as soon as it is active.

A held call must not be executed after its client has gone on. The wait therefore ends with a
refusal as soon as another NameNode may be serving, and when its time is over.
"""

from __future__ import annotations

from collections.abc import Collection
from enum import Enum

from hdfsd.namenode.state.allowed_calls import HAState

HELD_MAX = 1_000
"""The number of calls that are held at the same time."""
REST_MS = 10_000
"""The time for which a standby refuses at once after a wait in which nobody became active."""


class PeerState(Enum):
    """The result of asking another NameNode for its state."""

    ACTIVE = "active"
    NOT_ACTIVE = "not active"
    GONE = "gone"
    """The NameNode has refused or closed the connection. Or it has not answered, and the
    JournalNodes miss their writer too."""
    UNKNOWN = "unknown"
    """The NameNode has not answered in time, or misses the JournalNodes. It may serve others."""


class Verdict(Enum):
    """The decision about all held calls. Each value is its reason."""

    WAIT = "no NameNode is active yet"
    SERVE = "this NameNode has become active"
    OTHER_ACTIVE = "another NameNode is active"
    NO_TAKEOVER = "nothing shows that this NameNode will become active"
    EXPIRED = "no NameNode has become active in time"


class TakeoverWait:
    """The limits of the wait. Calls that are held together share the deadline of the first one."""

    def __init__(self, limit_ms: int, *, has_elections: bool) -> None:
        self._limit_ms = limit_ms
        self._has_elections = has_elections
        self._end_ms = 0
        self._rest_end_ms = 0
        self._rest_txid = -1

    def admit(
        self, retry_count: int, *, held: int, is_becoming_active: bool, txid: int, now_ms: int
    ) -> bool:
        """Returns whether to hold a call that a standby would refuse. `held` calls wait already,
        and `txid` is the last applied transaction; a new one ends the rest."""
        if retry_count < 1 or held >= HELD_MAX or not self._limit_ms:
            return False
        is_resting = now_ms < self._rest_end_ms and txid == self._rest_txid
        if not is_becoming_active and (is_resting or not self._has_elections):
            return False
        if not held:
            self._end_ms = now_ms + self._limit_ms
        return True

    def decide(
        self,
        own: HAState,
        peers: Collection[PeerState],
        *,
        is_becoming_active: bool,
        txid: int,
        now_ms: int,
    ) -> Verdict:
        """Decides about the held calls. `peers` is empty if the other NameNodes were not asked."""
        # This comes first: after a pause of the process, the clients may have given up long ago.
        if now_ms >= self._end_ms:
            self._rest_end_ms, self._rest_txid = now_ms + REST_MS, txid
            return Verdict.EXPIRED
        if PeerState.ACTIVE in peers:
            return Verdict.OTHER_ACTIVE
        if own is HAState.ACTIVE:
            return Verdict.SERVE
        is_vacant = bool(peers) and PeerState.UNKNOWN not in peers
        if is_becoming_active or (own is HAState.STANDBY and is_vacant):
            return Verdict.WAIT
        return Verdict.NO_TAKEOVER
