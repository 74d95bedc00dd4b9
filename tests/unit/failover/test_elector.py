"""Every cell of the transition table; tests/scenarios has complete sequences."""

from __future__ import annotations

from itertools import product

import pytest

from hdfsd.base.ports.coordination import Breadcrumb
from hdfsd.failover.elector import (
    COMMANDS,
    SESSION_CHANGES,
    TRANSITIONS,
    UNANSWERED,
    YIELDING_TRANSITIONS,
    ElectionAction,
    ElectionEvent,
    ElectionState,
    Elector,
    EventKind,
)

WITHOUT_SESSION = {ElectionState.OUT, ElectionState.RESTING, ElectionState.FAILED}
CELLS = sorted(product(ElectionState, EventKind), key=lambda cell: (cell[0].name, cell[1].name))


def elector_in(state: ElectionState, *, yields: bool = False) -> Elector:
    """An elector in this state, with an open session in the states that have one."""
    made = Elector(yields=yields)
    made.join(b"me")
    made.state = state
    if state in WITHOUT_SESSION:
        made._session_ticket = 0
    return made


def event_of(elector: Elector, kind: EventKind) -> ElectionEvent:
    """An event with a current ticket, so that it is not stale."""
    if kind in COMMANDS:
        return ElectionEvent(kind)
    if kind in SESSION_CHANGES:
        return ElectionEvent(kind, elector._session_ticket)
    return ElectionEvent(kind, elector._ticket)


@pytest.mark.parametrize(("state", "kind"), CELLS, ids=lambda cell: cell.name)
def test_cell(state: ElectionState, kind: EventKind) -> None:
    elector = elector_in(state)
    cell = TRANSITIONS.get((state, kind))
    if cell is None:
        with pytest.raises(KeyError):
            elector.step(event_of(elector, kind))
        assert elector.state is state
        return
    outcome = elector.step(event_of(elector, kind))
    assert (elector.state, tuple(e.action for e in outcome.effects)) == cell
    assert bool(outcome.reason) == (bool(outcome.effects) or cell[0] is not state)


@pytest.mark.parametrize(("state", "kind"), TRANSITIONS, ids=lambda cell: cell.name)
def test_a_yielding_elector_differs_only_when_the_lock_is_free(
    state: ElectionState, kind: EventKind
) -> None:
    elector = elector_in(state, yields=True)
    outcome = elector.step(event_of(elector, kind))
    usual = TRANSITIONS[state, kind]
    cell = YIELDING_TRANSITIONS.get((state, kind), usual)
    assert (elector.state, tuple(e.action for e in outcome.effects)) == cell


def test_a_yielding_elector_takes_the_lock_by_the_ordinary_steps() -> None:
    assert YIELDING_TRANSITIONS.keys() <= TRANSITIONS.keys()
    reached = {state for state, _ in YIELDING_TRANSITIONS.values()}
    assert reached == {ElectionState.LOOKING, ElectionState.YIELDING}
    assert TRANSITIONS[ElectionState.YIELDING, EventKind.YIELDED] == (
        ElectionState.CONTENDING,
        (ElectionAction.TRY_LOCK,),
    )


def test_an_active_that_lost_its_session_does_not_wait_for_others() -> None:
    elector = elector_in(ElectionState.PROMOTING, yields=True)
    elector.step(ElectionEvent(EventKind.PROMOTED, elector._ticket))
    elector.step(ElectionEvent(EventKind.EXPIRED, elector._session_ticket))
    assert elector.state is ElectionState.OPENING
    elector.step(ElectionEvent(EventKind.OPENED, elector._ticket))
    assert elector.state is ElectionState.CONTENDING
    elector.step(ElectionEvent(EventKind.LOCK_TAKEN, elector._ticket))
    elector.step(ElectionEvent(EventKind.LOCK_OTHERS, elector._ticket))
    elector.step(ElectionEvent(EventKind.LOCK_CHANGED, elector._ticket))
    assert elector.state is ElectionState.YIELDING, "it leads no more"


@pytest.mark.parametrize("state", list(ElectionState), ids=lambda s: s.name)
def test_commands_are_valid_in_every_state_and_session_changes_where_there_is_a_session(
    state: ElectionState,
) -> None:
    taken = {kind for at, kind in TRANSITIONS if at is state}
    assert taken >= COMMANDS
    assert taken & SESSION_CHANGES == (set() if state in WITHOUT_SESSION else SESSION_CHANGES)


def test_leaving_ends_the_session_unless_none_is_open() -> None:
    for (state, kind), (following, actions) in TRANSITIONS.items():
        if following is ElectionState.OUT and state not in WITHOUT_SESSION:
            assert actions == (ElectionAction.CLOSE,), (state, kind)


def test_only_a_winner_whose_breadcrumb_is_written_is_promoted() -> None:
    promoting = [
        cell for cell, (_, actions) in TRANSITIONS.items() if ElectionAction.PROMOTE in actions
    ]
    assert promoting == [(ElectionState.CLAIMING, EventKind.CLAIMED)]
    claiming = {
        c for c, (_, actions) in TRANSITIONS.items() if ElectionAction.WRITE_BREADCRUMB in actions
    }
    assert claiming == {
        (ElectionState.READING, EventKind.NO_OLD_ACTIVE),
        (ElectionState.FENCING, EventKind.FENCED),
    }


def test_only_a_graceful_quit_of_the_active_removes_the_breadcrumb() -> None:
    removing = [
        c for c, (_, actions) in TRANSITIONS.items() if ElectionAction.DELETE_BREADCRUMB in actions
    ]
    assert removing == [(ElectionState.ACTIVE, EventKind.QUIT)]


@pytest.mark.parametrize("state", list(ElectionState), ids=lambda s: s.name)
def test_stale_answers_and_changes_of_old_sessions_are_ignored(state: ElectionState) -> None:
    elector = elector_in(state)
    for kind in EventKind:
        if kind not in COMMANDS:
            assert elector.step(ElectionEvent(kind, elector._ticket + 1000)).effects == ()
            assert elector.state is state


def test_the_answer_to_a_request_before_the_connection_was_lost_is_ignored() -> None:
    elector = elector_in(ElectionState.FENCING)
    asked = elector._ticket
    elector.step(ElectionEvent(EventKind.SUSPENDED, elector._session_ticket))
    assert elector.step(ElectionEvent(EventKind.FENCED, asked)).effects == ()
    assert elector.state is ElectionState.NEUTRAL


def test_a_watch_outlives_the_state_that_set_it() -> None:
    elector = elector_in(ElectionState.LOOKING)
    watched = elector._ticket
    elector.step(ElectionEvent(EventKind.LOCK_OTHERS, watched))
    assert elector.state is ElectionState.STANDBY
    elector.step(ElectionEvent(EventKind.LOCK_CHANGED, watched))
    assert elector.state is ElectionState.LOOKING


def test_a_standby_is_demoted_once_until_its_state_may_have_changed() -> None:
    elector = elector_in(ElectionState.LOOKING)
    told = elector.step(ElectionEvent(EventKind.LOCK_OTHERS, elector._ticket))
    assert [e.action for e in told.effects] == [ElectionAction.DEMOTE]
    elector.step(ElectionEvent(EventKind.LOCK_CHANGED, elector._ticket))
    elector.step(ElectionEvent(EventKind.LOCK_FREE, elector._ticket))
    elector.step(ElectionEvent(EventKind.LOCK_TAKEN, elector._ticket))
    again = elector.step(ElectionEvent(EventKind.LOCK_OTHERS, elector._ticket))
    assert again.effects == ()
    elector.step(ElectionEvent(EventKind.SUSPENDED, elector._session_ticket))
    elector.step(ElectionEvent(EventKind.CONNECTED, elector._session_ticket))
    after = elector.step(ElectionEvent(EventKind.LOCK_OTHERS, elector._ticket))
    assert [e.action for e in after.effects] == [ElectionAction.DEMOTE]


def test_the_breadcrumb_that_was_read_is_what_is_replaced() -> None:
    elector = elector_in(ElectionState.READING)
    crumb = Breadcrumb(b"other", 3)
    elector.step(ElectionEvent(EventKind.OLD_ACTIVE, elector._ticket, breadcrumb=crumb))
    assert elector.old == crumb
    assert not elector.is_own(crumb.data)
    assert elector.is_own(b"me")


def test_joining_again_changes_nothing() -> None:
    elector = elector_in(ElectionState.ACTIVE)
    assert elector.join(b"somebody else").effects == ()
    assert elector.data == b"me"


def test_no_two_requests_have_the_same_ticket() -> None:
    elector = Elector()
    seen = []
    for _ in range(3):
        outcome = elector.join(b"me")
        seen += [e.ticket for e in outcome.effects if e.action not in UNANSWERED]
        elector.step(ElectionEvent(EventKind.QUIT))
    assert len(set(seen)) == len(seen) == 3
    assert elector.describe() == "out of the election"


def test_only_the_newest_request_is_answered_in_a_long_life() -> None:
    elector, used = Elector(), set()
    assert not elector.is_active
    for _ in range(3):
        (request,) = elector.join(b"me").effects
        session = request.ticket
        for answer in ("OPENED", "LOCK_WON", "OLD_ACTIVE", "FENCED", "CLAIMED", "PROMOTED"):
            for ticket, kind in product(used - {session}, (EventKind[answer], EventKind.EXPIRED)):
                assert not elector.step(ElectionEvent(kind, ticket)).reason
            assert not elector.is_active
            used.add(request.ticket)
            (request,) = elector.step(ElectionEvent(EventKind[answer], request.ticket)).effects
        assert elector.is_active
        elector.step(ElectionEvent(EventKind.QUIT_FENCED))
        assert not elector.step(ElectionEvent(EventKind.EXPIRED, session)).reason


def test_only_an_equal_breadcrumb_needs_no_fencing() -> None:
    elector = elector_in(ElectionState.READING)
    assert [one for one in ("a", "me", "z") if elector.is_own(one.encode())] == ["me"]


def test_evidence_about_the_holder_begins_and_ends_a_seizure() -> None:
    elector = elector_in(ElectionState.STANDBY)
    for evidence, state in (("lost", ElectionState.SEIZING), ("", ElectionState.LOOKING)):
        event = elector.about_holder(evidence)
        assert event is not None
        elector.step(event)
        assert (elector.state, elector.about_holder(evidence)) == (state, None)
