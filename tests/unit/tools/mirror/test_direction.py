"""The directions in which two sides may be mirrored."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.tools.mirror.direction import Side, continued_state, reversed_state
from hdfsd.tools.mirror.state import NeedsOperator, State

STATE = State(source="east", job="j", is_raw=True, last="s", current_ms=0)
EAST, WEST = Side("east", "", None, {"s"}), Side("west", "", STATE, {"s"})


@given(st.lists(st.sampled_from(["east", "west", "promote"]), max_size=20))
def test_the_side_that_was_promoted_last_is_never_overwritten(commands: list[str]) -> None:
    sides, primary, other = {"east": EAST, "west": WEST}, "east", "west"
    for command in commands:
        state = sides[other].state
        if command == other:
            sides[other] = replace(sides[other], state=state_for(sides[primary], sides[other]))
            assert sides[other].state.source == primary
        elif command == primary and sides[primary].state is not None:
            with pytest.raises(NeedsOperator, match="has been promoted"):
                state_for(sides[other], sides[primary])
        elif command == primary:
            assert state_for(sides[other], sides[primary]) is None
        elif state is not None and not state.is_promoted:
            state = replace(state, is_promoted=True, promotions=state.promotions + 1)
            sides[other] = replace(sides[other], state=state)
            primary, other = other, primary


def state_for(source: Side, target: Side) -> State | None:
    found = continued_state(source.uri, target, lambda: source.snapshots)
    return found or reversed_state(source, target, "new")


def test_a_source_under_a_new_uri_must_have_the_last_snapshot() -> None:
    assert continued_state("east", WEST, lambda: pytest.fail("the source was asked")) == STATE
    assert continued_state("alias", WEST, lambda: {"s"}) == replace(STATE, source="alias")
    with pytest.raises(NeedsOperator, match="already a mirror of east"):
        continued_state("north", WEST, set)


def test_a_target_without_its_last_snapshot_is_refused() -> None:
    with pytest.raises(NeedsOperator, match="lacks its snapshot s"):
        state_for(EAST, replace(WEST, snapshots=()))
