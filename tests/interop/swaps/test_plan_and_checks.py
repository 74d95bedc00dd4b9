"""The plans keep a majority sound, and the checks excuse only what they name."""

from __future__ import annotations

from itertools import accumulate

import pytest

from tests.interop.swaps.checks import Fault, Ledger, alarm_in, excuse_for
from tests.interop.swaps.driver import Operator
from tests.interop.swaps.plan import (
    CODES,
    DAEMONS,
    HADOOP,
    JOURNALNODES,
    LAST,
    TODAY,
    Plan,
    State,
    Step,
)

PLANS = [Plan(seed) for seed in range(200)]


def steps_of(text: str) -> list[Step]:
    return [Step(action, tuple(words)) for action, *words in map(str.split, text.split(";"))]


def test_a_seed_always_draws_the_same_plan() -> None:
    assert Plan(7).steps == PLANS[7].steps != PLANS[8].steps


def test_the_plans_use_every_action_and_every_code_of_every_daemon() -> None:
    steps = {step for plan in PLANS for step in plan.steps}
    actions = {name for name in vars(Operator) if not name.startswith("_")} - {"play"}
    assert {step.action for step in steps} == actions
    assert {Step("start", (name, code)) for name in DAEMONS for code in CODES} <= steps


def test_no_step_asks_for_the_impossible() -> None:
    for plan in PLANS:
        for before, step in zip(accumulate(plan.steps, State.after, initial=State()), plan.steps):
            after = before.after(step)
            if step.action in ("stop", "kill"):
                assert set(step.words) <= set(before.running)
                assert after.is_sound or not after.active
            elif step.action == "start":
                assert step.words[0] not in before.running
                assert step.words[0] in JOURNALNODES or before.is_sound
            elif step.action == "activate":
                assert step.words[0] in before.running
                assert after.is_sound
            elif step.action == "roll_back":
                assert before.is_upgrading
                assert set(before.running) == set(JOURNALNODES)
            elif step.action not in ("format", "bootstrap", "pause"):
                assert before.active
                assert len(before.journalnodes) >= 2


def test_the_ledger_notices_lost_and_undone_changes() -> None:
    ledger = Ledger()
    ledger.tried, ledger.acknowledged = {"old", "unknown"}, {"old"}
    with pytest.raises(Fault, match="lost"):
        ledger.compare({"unknown"})
    ledger.compare({"old"})
    ledger.compare({"old", "unknown"})
    with pytest.raises(Fault, match="lost"):
        ledger.compare({"old"})

    ledger.begin_upgrade()
    ledger.tried.add("meanwhile")
    ledger.have_rollback_image()
    ledger.tried.add("late")
    ledger.compare({"old", "unknown", "meanwhile", "late"})
    ledger.roll_back()
    ledger.compare({"old", "unknown"})
    ledger.compare({"old", "unknown", "meanwhile"})
    with pytest.raises(Fault, match="undone"):
        ledger.compare({"old", "unknown", "meanwhile", "late"})


def test_an_alarm_is_found_in_a_log() -> None:
    alarm = "ERROR journal ns has diverged from its peers"
    assert alarm_in(f"INFO started\n{alarm}\nINFO stopped") == alarm
    assert alarm_in("INFO started\nWARNING No space left on device") == ""


def test_an_excuse_needs_its_daemon_its_code_its_words_and_its_cause() -> None:
    begin = "start jn1 today; start jn2 today; start jn3 today; start nn1 last; activate nn1"
    two, one = (steps_of(f"{begin}; fill rolling {full}; check") for full in ("jn1 jn2", "jn1"))
    ended = Fault("has ended", "nn1", "No space left on device")
    assert excuse_for(ended, LAST, two)
    assert not excuse_for(ended, LAST, one)
    assert not excuse_for(ended, LAST, two + steps_of("roll; check"))
    assert not excuse_for(ended, TODAY, two)
    assert not excuse_for(ended, HADOOP, two)
    assert not excuse_for(Fault("has ended", "jn1", ended.evidence), LAST, two)
    assert not excuse_for(Fault("1 changes are lost", evidence=ended.evidence), LAST, two)
