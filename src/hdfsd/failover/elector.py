"""Core. Decides who may be active: the lock, the breadcrumb, and the order of the steps.

The lock disappears when its holder's session ends. The breadcrumb is a second record in the lock
service, and names the NameNode that was made active last. It stays until its writer has given up
the active state gracefully. The winner of the lock fences the node that the breadcrumb names
(unless that is itself), writes its own breadcrumb, and only then makes its NameNode active.

A candidate with a lower priority (hdfsd.ha.election.yield; not in Hadoop) waits for a limited time
before it takes a free lock. The priority has no other effect: it prolongs an outage by at most that
time, and never takes the lock from its holder. A NameNode that is not ready yields in the same way
(failover.precedence).

A standby seizes the lock without waiting for the holder's session if the holder's machine is lost
(failover.takeover; not in Hadoop). It then goes through the same steps as any other winner.

Source: docs/reference/protocol.md#znodes; Hadoop's ActiveStandbyElector. Hadoop ends the process
after several failed connections to ZooKeeper. This elector keeps trying: the active NameNode
continues to serve without ZooKeeper, and rejoins the election when ZooKeeper is back.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.ports.coordination import Breadcrumb

REST_MS = 1000
"""The pause after a failed attempt, which gives other candidates a chance
(ActiveStandbyElector.SLEEP_AFTER_FAILURE_TO_BECOME_ACTIVE)."""


class ElectionState(Enum):
    OUT = "out of the election"
    OPENING = "opening a session"
    YIELDING = "leaving the free lock to others for a while"
    CONTENDING = "trying to take the lock"
    SEIZING = "taking the lock from a holder whose machine is lost"
    LOOKING = "checking who holds the lock"
    READING = "holding the lock, reading the breadcrumb"
    FENCING = "holding the lock, fencing the old active"
    CLAIMING = "holding the lock, writing its breadcrumb"
    PROMOTING = "holding the lock, making its NameNode active"
    PROMOTING_BLIND = "making its NameNode active, without a connection to the lock service"
    ACTIVE = "active"
    STANDBY = "standby"
    NEUTRAL = "waiting for a connection to the lock service"
    RESIGNING = "removing its breadcrumb"
    RESTING = "pausing so that others can take the lock"
    FAILED = "failed"


class EventKind(Enum):
    JOIN = "asked to join"
    QUIT = "asked to quit"
    QUIT_FENCED = "asked to quit, to be fenced"

    CONNECTED = "session connected"
    SUSPENDED = "connection to the lock service lost"
    EXPIRED = "session expired"

    OPENED = "session opened"
    NOT_OPENED = "no session could be opened"
    LOCK_WON = "lock taken"
    LOCK_TAKEN = "another node has the lock"
    LOCK_OURS = "this node holds the lock"
    LOCK_OTHERS = "another node holds the lock"
    LOCK_SAME_NAMENODE = "another session of this NameNode holds the lock"
    """The other session was opened by this controller before a restart, or by a second controller
    with the same id. In both cases the local NameNode is the active one and stays active. Hadoop
    makes it standby."""
    LOCK_FREE = "the lock is free"
    LOCK_CHANGED = "the lock changed"
    HOLDER_LOST = "the holder's machine is lost"
    HOLDER_BACK = "the holder's machine no longer counts as lost"
    NO_OLD_ACTIVE = "no other node to fence"
    OLD_ACTIVE = "another node was active before"
    FENCED = "old active fenced"
    NOT_FENCED = "old active not fenced"
    CLAIMED = "breadcrumb written"
    PROMOTED = "NameNode is active"
    NOT_PROMOTED = "NameNode did not become active"
    RESIGNED = "removal of the breadcrumb finished"
    RESTED = "the pause is over"
    YIELDED = "the wait for other candidates is over"
    NO_ANSWER = "the lock service did not answer"
    REFUSED = "the lock service refused the request"


COMMANDS = frozenset({EventKind.JOIN, EventKind.QUIT, EventKind.QUIT_FENCED})
SESSION_CHANGES = frozenset({EventKind.CONNECTED, EventKind.SUSPENDED, EventKind.EXPIRED})


class ElectionAction(Enum):
    """What the elector asks its driver to do. Each request has a number, its ticket, which the
    answering event repeats. Those in UNANSWERED get no answer."""

    OPEN = "open a session"
    CLOSE = "end the session"
    FORGET = "ignore the pending answer"
    YIELD = "give other candidates time to take the lock"
    TRY_LOCK = "create the lock"
    SEIZE_LOCK = "replace the lock of the lost holder"
    WATCH_LOCK = "read the lock and watch it"
    READ_BREADCRUMB = "read the breadcrumb"
    FENCE = "fence the old active"
    WRITE_BREADCRUMB = "write the breadcrumb"
    PROMOTE = "make the NameNode active"
    DEMOTE = "make the NameNode standby"
    DELETE_BREADCRUMB = "delete the breadcrumb"
    REST = "pause"
    FAIL = "stop the controller"


UNANSWERED = frozenset(
    {ElectionAction.DEMOTE, ElectionAction.CLOSE, ElectionAction.FORGET, ElectionAction.FAIL}
)

_S, _E, _A = ElectionState, EventKind, ElectionAction
_Cell = tuple[ElectionState, tuple[ElectionAction, ...]]

_GIVE_UP: _Cell = (_S.RESTING, (_A.CLOSE, _A.REST))
_REJOIN: _Cell = (_S.OPENING, (_A.CLOSE, _A.OPEN))
_LEAVE: _Cell = (_S.OUT, (_A.CLOSE,))
_FAIL: _Cell = (_S.FAILED, (_A.CLOSE, _A.FAIL))
_FORGET: _Cell = (_S.NEUTRAL, (_A.FORGET,))
_RETRY: _Cell = (_S.NEUTRAL, (_A.REST,))
_CONTEND: _Cell = (_S.CONTENDING, (_A.TRY_LOCK,))
_LOOK: _Cell = (_S.LOOKING, (_A.WATCH_LOCK,))
_YIELD: _Cell = (_S.YIELDING, (_A.YIELD,))

TRANSITIONS: Mapping[tuple[ElectionState, EventKind], _Cell] = {
    (_S.OUT, _E.JOIN): (_S.OPENING, (_A.OPEN,)),
    (_S.OUT, _E.QUIT): (_S.OUT, ()),
    (_S.OUT, _E.QUIT_FENCED): (_S.OUT, ()),
    #
    (_S.OPENING, _E.JOIN): (_S.OPENING, ()),
    (_S.OPENING, _E.QUIT): _LEAVE,
    (_S.OPENING, _E.QUIT_FENCED): _LEAVE,
    (_S.OPENING, _E.CONNECTED): (_S.OPENING, ()),
    (_S.OPENING, _E.SUSPENDED): (_S.OPENING, ()),
    (_S.OPENING, _E.EXPIRED): _REJOIN,
    (_S.OPENING, _E.OPENED): _CONTEND,
    (_S.OPENING, _E.NOT_OPENED): _GIVE_UP,
    (_S.OPENING, _E.REFUSED): _FAIL,
    #
    (_S.YIELDING, _E.JOIN): (_S.YIELDING, ()),
    (_S.YIELDING, _E.QUIT): _LEAVE,
    (_S.YIELDING, _E.QUIT_FENCED): _LEAVE,
    (_S.YIELDING, _E.CONNECTED): (_S.YIELDING, ()),
    (_S.YIELDING, _E.SUSPENDED): _FORGET,
    (_S.YIELDING, _E.EXPIRED): _REJOIN,
    (_S.YIELDING, _E.YIELDED): _CONTEND,
    (_S.YIELDING, _E.LOCK_TAKEN): _LOOK,
    (_S.YIELDING, _E.NO_ANSWER): _RETRY,
    (_S.YIELDING, _E.REFUSED): _FAIL,
    #
    (_S.CONTENDING, _E.JOIN): (_S.CONTENDING, ()),
    (_S.CONTENDING, _E.QUIT): _LEAVE,
    (_S.CONTENDING, _E.QUIT_FENCED): _LEAVE,
    (_S.CONTENDING, _E.CONNECTED): (_S.CONTENDING, ()),
    (_S.CONTENDING, _E.SUSPENDED): _FORGET,
    (_S.CONTENDING, _E.EXPIRED): _REJOIN,
    (_S.CONTENDING, _E.LOCK_WON): (_S.READING, (_A.READ_BREADCRUMB,)),
    (_S.CONTENDING, _E.LOCK_TAKEN): _LOOK,
    (_S.CONTENDING, _E.NO_ANSWER): _RETRY,
    (_S.CONTENDING, _E.REFUSED): _FAIL,
    # A refusal to seize the lock is no failure: the controller still gets the lock when the
    # holder's session ends.
    (_S.SEIZING, _E.JOIN): (_S.SEIZING, ()),
    (_S.SEIZING, _E.QUIT): _LEAVE,
    (_S.SEIZING, _E.QUIT_FENCED): _LEAVE,
    (_S.SEIZING, _E.CONNECTED): (_S.SEIZING, ()),
    (_S.SEIZING, _E.SUSPENDED): _FORGET,
    (_S.SEIZING, _E.EXPIRED): _REJOIN,
    (_S.SEIZING, _E.LOCK_WON): (_S.READING, (_A.READ_BREADCRUMB,)),
    (_S.SEIZING, _E.LOCK_TAKEN): _LOOK,
    (_S.SEIZING, _E.HOLDER_BACK): _LOOK,
    (_S.SEIZING, _E.NO_ANSWER): _LOOK,
    (_S.SEIZING, _E.REFUSED): _LOOK,
    #
    (_S.LOOKING, _E.JOIN): (_S.LOOKING, ()),
    (_S.LOOKING, _E.QUIT): _LEAVE,
    (_S.LOOKING, _E.QUIT_FENCED): _LEAVE,
    (_S.LOOKING, _E.CONNECTED): _LOOK,
    (_S.LOOKING, _E.SUSPENDED): _FORGET,
    (_S.LOOKING, _E.EXPIRED): _REJOIN,
    (_S.LOOKING, _E.LOCK_OURS): (_S.READING, (_A.READ_BREADCRUMB,)),
    (_S.LOOKING, _E.LOCK_OTHERS): (_S.STANDBY, (_A.DEMOTE,)),
    (_S.LOOKING, _E.LOCK_SAME_NAMENODE): (_S.STANDBY, ()),
    (_S.LOOKING, _E.LOCK_FREE): _CONTEND,
    (_S.LOOKING, _E.LOCK_CHANGED): _CONTEND,
    (_S.LOOKING, _E.NO_ANSWER): _RETRY,
    (_S.LOOKING, _E.REFUSED): _FAIL,
    #
    (_S.READING, _E.JOIN): (_S.READING, ()),
    (_S.READING, _E.QUIT): _LEAVE,
    (_S.READING, _E.QUIT_FENCED): _LEAVE,
    (_S.READING, _E.CONNECTED): (_S.READING, ()),
    (_S.READING, _E.SUSPENDED): _FORGET,
    (_S.READING, _E.EXPIRED): _REJOIN,
    (_S.READING, _E.NO_OLD_ACTIVE): (_S.CLAIMING, (_A.WRITE_BREADCRUMB,)),
    (_S.READING, _E.OLD_ACTIVE): (_S.FENCING, (_A.FENCE,)),
    (_S.READING, _E.LOCK_CHANGED): _LOOK,
    (_S.READING, _E.NO_ANSWER): _RETRY,
    (_S.READING, _E.REFUSED): _FAIL,
    #
    (_S.FENCING, _E.JOIN): (_S.FENCING, ()),
    (_S.FENCING, _E.QUIT): _LEAVE,
    (_S.FENCING, _E.QUIT_FENCED): _LEAVE,
    (_S.FENCING, _E.CONNECTED): (_S.FENCING, ()),
    (_S.FENCING, _E.SUSPENDED): _FORGET,
    (_S.FENCING, _E.EXPIRED): _REJOIN,
    (_S.FENCING, _E.FENCED): (_S.CLAIMING, (_A.WRITE_BREADCRUMB,)),
    (_S.FENCING, _E.NOT_FENCED): _GIVE_UP,
    #
    (_S.CLAIMING, _E.JOIN): (_S.CLAIMING, ()),
    (_S.CLAIMING, _E.QUIT): _LEAVE,
    (_S.CLAIMING, _E.QUIT_FENCED): _LEAVE,
    (_S.CLAIMING, _E.CONNECTED): (_S.CLAIMING, ()),
    (_S.CLAIMING, _E.SUSPENDED): _FORGET,
    (_S.CLAIMING, _E.EXPIRED): _REJOIN,
    (_S.CLAIMING, _E.CLAIMED): (_S.PROMOTING, (_A.PROMOTE,)),
    # A lost answer is no reason to give up the lock: the NameNode may be active and serving.
    (_S.CLAIMING, _E.NO_ANSWER): _RETRY,
    (_S.CLAIMING, _E.REFUSED): _FAIL,
    # The breadcrumb stays even if the promotion fails: the NameNode may already be active.
    (_S.PROMOTING, _E.JOIN): (_S.PROMOTING, ()),
    (_S.PROMOTING, _E.QUIT): _LEAVE,
    (_S.PROMOTING, _E.QUIT_FENCED): _LEAVE,
    (_S.PROMOTING, _E.CONNECTED): (_S.PROMOTING, ()),
    (_S.PROMOTING, _E.SUSPENDED): (_S.PROMOTING_BLIND, ()),
    (_S.PROMOTING, _E.EXPIRED): _REJOIN,
    (_S.PROMOTING, _E.PROMOTED): (_S.ACTIVE, (_A.WATCH_LOCK,)),
    (_S.PROMOTING, _E.NOT_PROMOTED): _GIVE_UP,
    #
    (_S.PROMOTING_BLIND, _E.JOIN): (_S.PROMOTING_BLIND, ()),
    (_S.PROMOTING_BLIND, _E.QUIT): _LEAVE,
    (_S.PROMOTING_BLIND, _E.QUIT_FENCED): _LEAVE,
    (_S.PROMOTING_BLIND, _E.CONNECTED): (_S.PROMOTING, ()),
    (_S.PROMOTING_BLIND, _E.SUSPENDED): (_S.PROMOTING_BLIND, ()),
    (_S.PROMOTING_BLIND, _E.EXPIRED): _REJOIN,
    (_S.PROMOTING_BLIND, _E.PROMOTED): _FORGET,
    (_S.PROMOTING_BLIND, _E.NOT_PROMOTED): _GIVE_UP,
    #
    (_S.ACTIVE, _E.JOIN): (_S.ACTIVE, ()),
    (_S.ACTIVE, _E.QUIT): (_S.RESIGNING, (_A.DELETE_BREADCRUMB,)),
    (_S.ACTIVE, _E.QUIT_FENCED): _LEAVE,
    (_S.ACTIVE, _E.CONNECTED): (_S.ACTIVE, ()),
    (_S.ACTIVE, _E.SUSPENDED): _FORGET,
    (_S.ACTIVE, _E.EXPIRED): _REJOIN,
    (_S.ACTIVE, _E.LOCK_OURS): (_S.ACTIVE, ()),
    (_S.ACTIVE, _E.LOCK_OTHERS): (_S.STANDBY, (_A.DEMOTE,)),
    (_S.ACTIVE, _E.LOCK_SAME_NAMENODE): (_S.STANDBY, ()),
    (_S.ACTIVE, _E.LOCK_FREE): _CONTEND,
    (_S.ACTIVE, _E.LOCK_CHANGED): _CONTEND,
    (_S.ACTIVE, _E.NO_ANSWER): _RETRY,
    (_S.ACTIVE, _E.REFUSED): _FAIL,
    #
    (_S.STANDBY, _E.JOIN): (_S.STANDBY, ()),
    (_S.STANDBY, _E.QUIT): _LEAVE,
    (_S.STANDBY, _E.QUIT_FENCED): _LEAVE,
    (_S.STANDBY, _E.CONNECTED): (_S.STANDBY, ()),
    (_S.STANDBY, _E.SUSPENDED): _FORGET,
    (_S.STANDBY, _E.EXPIRED): _REJOIN,
    # Hadoop tries to take the lock at once. Reading it first costs one round trip, and gives a
    # healthy active NameNode the time to take back a lock that was deleted by hand.
    (_S.STANDBY, _E.LOCK_CHANGED): _LOOK,
    (_S.STANDBY, _E.HOLDER_LOST): (_S.SEIZING, (_A.SEIZE_LOCK,)),
    #
    (_S.NEUTRAL, _E.JOIN): (_S.NEUTRAL, ()),
    (_S.NEUTRAL, _E.QUIT): _LEAVE,
    (_S.NEUTRAL, _E.QUIT_FENCED): _LEAVE,
    (_S.NEUTRAL, _E.CONNECTED): _LOOK,
    (_S.NEUTRAL, _E.SUSPENDED): _FORGET,
    (_S.NEUTRAL, _E.EXPIRED): _REJOIN,
    (_S.NEUTRAL, _E.RESTED): _LOOK,
    #
    (_S.RESIGNING, _E.JOIN): _REJOIN,
    (_S.RESIGNING, _E.QUIT): (_S.RESIGNING, ()),
    (_S.RESIGNING, _E.QUIT_FENCED): _LEAVE,
    (_S.RESIGNING, _E.CONNECTED): (_S.RESIGNING, ()),
    (_S.RESIGNING, _E.SUSPENDED): _LEAVE,
    (_S.RESIGNING, _E.EXPIRED): _LEAVE,
    (_S.RESIGNING, _E.RESIGNED): _LEAVE,
    #
    (_S.RESTING, _E.JOIN): (_S.RESTING, ()),
    (_S.RESTING, _E.QUIT): (_S.OUT, (_A.FORGET,)),
    (_S.RESTING, _E.QUIT_FENCED): (_S.OUT, (_A.FORGET,)),
    (_S.RESTING, _E.RESTED): (_S.OPENING, (_A.OPEN,)),
    #
    (_S.FAILED, _E.JOIN): (_S.FAILED, ()),
    (_S.FAILED, _E.QUIT): (_S.FAILED, ()),
    (_S.FAILED, _E.QUIT_FENCED): (_S.FAILED, ()),
}
"""The next state and the effects, in order, for each state and event. A missing key is an error."""

YIELDING_TRANSITIONS: Mapping[tuple[ElectionState, EventKind], _Cell] = {
    (_S.OPENING, _E.OPENED): _LOOK,
    (_S.LOOKING, _E.LOCK_FREE): _YIELD,
    (_S.LOOKING, _E.LOCK_CHANGED): _YIELD,
    (_S.STANDBY, _E.LOCK_CHANGED): _YIELD,
}
"""These entries replace those of TRANSITIONS for a candidate with a lower priority. It reads the
lock first, and waits if the lock is free. Only an active NameNode that has lost its lock still
tries at once."""

_AFTER_DEMOTION = frozenset(
    {
        _S.STANDBY,
        _S.YIELDING,
        _S.CONTENDING,
        _S.SEIZING,
        _S.LOOKING,
        _S.READING,
        _S.FENCING,
        _S.CLAIMING,
    }
)
"""In these states, a NameNode that was told to be standby need not be told again."""

_NOT_ACTIVE = frozenset({_S.OUT, _S.STANDBY, _S.RESIGNING, _S.RESTING, _S.FAILED})
"""In these states, the NameNode is not active, or is about to step down."""

_EVENT_TEXTS: Mapping[EventKind, str] = {
    _E.JOIN: "the NameNode joins the election",
    _E.QUIT: "the NameNode withdraws",
    _E.QUIT_FENCED: "the NameNode withdraws and may have to be fenced",
    _E.CONNECTED: "the session is connected",
    _E.SUSPENDED: "the connection to the lock service is lost",
    _E.EXPIRED: "the session has expired",
    _E.OPENED: "the session is open",
    _E.LOCK_WON: "this node has won the lock",
    _E.NO_OLD_ACTIVE: "no other node has to be fenced",
    _E.FENCED: "the previous active node is fenced",
    _E.NOT_FENCED: "the previous active node could not be fenced",
    _E.CLAIMED: "the breadcrumb is written",
    _E.PROMOTED: "the NameNode became active",
    _E.NOT_PROMOTED: "the NameNode did not become active",
    _E.RESIGNED: "the attempt to remove the breadcrumb has ended",
}
"""The sentences that the log shows for some events. The events' own values can't be reworded,
because programs read them in JSON."""

_STATE_TEXTS: Mapping[ElectionState, str] = {
    _S.OUT: "is out of the election",
    _S.OPENING: "opens a session",
    _S.YIELDING: "leaves the free lock to others for a while",
    _S.CONTENDING: "tries to take the lock",
    _S.SEIZING: "takes the lock without waiting for the holder's session to end",
    _S.LOOKING: "checks who holds the lock",
    _S.READING: "reads the breadcrumb",
    _S.FENCING: "fences the previous active node",
    _S.CLAIMING: "writes its breadcrumb",
    _S.PROMOTING: "makes its NameNode active",
    _S.PROMOTING_BLIND: "goes on making its NameNode active",
    _S.ACTIVE: "keeps the lock",
    _S.STANDBY: "waits as a standby",
    _S.NEUTRAL: "waits for a connection to the lock service",
    _S.RESIGNING: "removes its breadcrumb",
    _S.RESTING: "pauses so that others can take the lock",
    _S.FAILED: "stops",
}
"""The phrase that describes the controller's activity in each state, for log lines."""


@dataclass(frozen=True, slots=True)
class ElectionEvent:
    """An input of the elector.

    `ticket` is the ticket of the effect that this event answers (of OPEN, for a session change), or
    None for a command. `breadcrumb` is set for OLD_ACTIVE and NO_OLD_ACTIVE if a breadcrumb exists.
    """

    kind: EventKind
    ticket: int | None = None
    detail: str = ""
    breadcrumb: Breadcrumb | None = None


@dataclass(frozen=True, slots=True)
class ElectionEffect:
    action: ElectionAction
    ticket: int


@dataclass(frozen=True, slots=True)
class EventResult:
    """The result of an event. `reason` is "" if nothing changed."""

    effects: tuple[ElectionEffect, ...]
    reason: str


@dataclass(frozen=True, slots=True)
class ElectionStep:
    """One step of the election, for the timeline."""

    before: ElectionState
    kind: EventKind
    after: ElectionState
    detail: str
    reason: str


class Elector:
    """The election as seen by one NameNode's controller. With `yields`, the controller waits before
    it takes a free lock, so that another NameNode can become active first."""

    def __init__(self, *, yields: bool = False) -> None:
        self.state = ElectionState.OUT
        self.yields = yields
        self._is_active = False
        """Whether this elector made its NameNode active, and the NameNode is still active as far as
        the elector can tell."""
        self.data = b""
        """The content of our lock and breadcrumb; set by `join`."""
        self.old: Breadcrumb | None = None
        """The breadcrumb that was read last: it names the node to fence and has the znode version
        to replace."""
        self._ticket = 0
        self._session_ticket = 0
        self._is_demoted = False

    def join(self, data: bytes) -> EventResult:
        """Joins the election; does nothing if it has joined already (joinElection)."""
        if self.state is ElectionState.OUT:
            self.data = data
        return self.step(ElectionEvent(EventKind.JOIN))

    def about_holder(self, evidence: str) -> ElectionEvent | None:
        """Returns the event for the evidence that the holder's machine is lost, or for its absence.
        Returns None if that does not matter in this state."""
        kind = EventKind.HOLDER_LOST if evidence else EventKind.HOLDER_BACK
        matters = (self.state, kind) in TRANSITIONS
        return ElectionEvent(kind, self._ticket, evidence) if matters else None

    def step(self, event: ElectionEvent) -> EventResult:
        """Handles an event. Raises KeyError if the event is impossible in this state, which is a
        bug in the driver."""
        if self._is_stale(event):
            return EventResult((), "")
        before = self.state
        self.state, actions = self._cell(before, event.kind)
        if event.kind in (EventKind.NO_OLD_ACTIVE, EventKind.OLD_ACTIVE):
            self.old = event.breadcrumb
        effects = tuple(self._effect(action) for action in actions if self._is_needed(action))
        is_demoted = self._is_demoted or ElectionAction.DEMOTE in actions
        self._is_demoted = is_demoted and self.state in _AFTER_DEMOTION
        self._is_active = self._is_still_active()
        if self.state is before and not effects:
            return EventResult((), "")
        detail = f" ({event.detail})" if event.detail else ""
        happened = _EVENT_TEXTS.get(event.kind, event.kind.value)
        reason = f"{happened}{detail}; this controller {_STATE_TEXTS[self.state]}"
        return EventResult(effects, reason)

    def _cell(self, state: ElectionState, kind: EventKind) -> _Cell:
        usual = TRANSITIONS[state, kind]
        if not self.yields or self._is_active:
            return usual
        return YIELDING_TRANSITIONS.get((state, kind), usual)

    def _is_still_active(self) -> bool:
        """Returns whether the NameNode is still active. After its session has expired, a node stays
        active until another node takes the lock and fences it."""
        if self.state is ElectionState.ACTIVE:
            return True
        return self._is_active and self.state not in _NOT_ACTIVE

    def _is_stale(self, event: ElectionEvent) -> bool:
        """Returns whether the event is an obsolete answer, or belongs to a closed session."""
        if event.kind in COMMANDS:
            return False
        if event.kind in SESSION_CHANGES:
            return event.ticket != self._session_ticket
        return event.ticket != self._ticket

    def _is_needed(self, action: ElectionAction) -> bool:
        return not (action is ElectionAction.DEMOTE and self._is_demoted)

    def _effect(self, action: ElectionAction) -> ElectionEffect:
        if action not in UNANSWERED:
            self._ticket += 1
        if action is ElectionAction.OPEN:
            self._session_ticket = self._ticket
        elif action is ElectionAction.CLOSE:
            self._session_ticket = 0
        if action in (ElectionAction.CLOSE, ElectionAction.FORGET):
            self._ticket += 1  # The pending request will not be answered.
        return ElectionEffect(action, self._ticket)

    @property
    def is_active(self) -> bool:
        return self._is_active

    def is_own(self, data: bytes) -> bool:
        """Returns whether a breadcrumb is our own, so that no node needs fencing."""
        return data == self.data

    def describe(self) -> str:
        """Describes the state in one line, for scenarios and status pages."""
        return self.state.value
