"""Series of faults with the settings of `hdfsd init`, and the planted bugs that they must find."""

from __future__ import annotations

import re
from collections.abc import Sequence

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.failover.takeover import cut_rule
from hdfsd.failover.takeover.questions import NameNodeQuestions
from hdfsd.namenode.blocks.safemode import SafeMode
from hdfsd.namenode.ha import lifecycle, successor
from simulator.worlds import machine_seeds
from simulator.worlds.site_seeds import TOGETHER, Episode, Fault, run_seed, site_options
from tests.sim import planted

pytestmark = pytest.mark.sim

TWO_PAUSES = (Episode(Fault.ACTIVE_AWAY, 2), Episode(Fault.ACTIVE_AWAY, 2, after_s=3.5))
TWO_CRASHES = (Episode(Fault.ACTIVE_KILLED, 2), Episode(Fault.ACTIVE_KILLED, 2, after_s=3))
CUT = (Episode(Fault.ACTIVE_CUT, 3.5),)
CUT_THAT_FOLLOWS = (*CUT, *[Episode(Fault.ACTIVE_CUT, 3, after_s=6)] * 2)
BOTH_CUT = (Episode(Fault.BOTH_CUT, 3),)
STALLS = (Episode(Fault.ACTIVE_STALLS, 6), Episode(Fault.JOURNALS_STALL, 3))


def test_drawn_seeds_hold_with_minimal_settings_and_with_those_of_init() -> None:
    assert site_options(TOGETHER, is_minimal=False).items() >= RECOMMENDED.items()
    assert site_options(TOGETHER, is_minimal=True).keys().isdisjoint(RECOMMENDED)
    results = [machine_seeds.run_seed(seed) for seed in (5, 23)]
    assert [one.mix.split()[0] for one in results] == ["minimal", "init"]
    assert [one.failure for one in results] == ["", ""]


@pytest.mark.parametrize(
    ("episodes", "seizures"),
    [(TWO_PAUSES, 1), (TWO_CRASHES, 0), (CUT_THAT_FOLLOWS, 2), (BOTH_CUT, 0), (STALLS, 0)],
    ids=["two pauses", "two crashes", "a cut that follows", "both cut", "stalls"],
)
def test_the_lock_is_seized_only_if_that_helps(episodes: Sequence[Episode], seizures: int) -> None:
    result = run_seed(0, episodes=episodes)
    assert (result.failure, result.counts["seized"]) == ("", seizures)


def take_over_in_any_state(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(lifecycle, "obstacle_to_serving", lambda *_: "")


def wait_out_the_extension(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SafeMode, "shorten_extension", lambda *_: (one for one in ()))


def overlook_a_cut(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(cut_rule.CutSuspicion, "is_cut_off", False)


def overlook_the_successor(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(successor, "POLL_S", 60)


def take_over_without_a_rest(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(cut_rule, "REST_MS", 0)


def forget_the_own_cut(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(cut_rule, "DOUBT_MS", 0)


def take_silence_for_a_cut(patch: pytest.MonkeyPatch) -> None:
    async def misses_journals(*_: object) -> bool:
        return True

    patch.setattr(NameNodeQuestions, "misses_journals", misses_journals)


@pytest.mark.parametrize(
    ("plant", "episodes", "found"),
    [
        (take_over_in_any_state, TWO_PAUSES, "F7.* has seized the lock in safe mode"),
        (wait_out_the_extension, TWO_CRASHES, "P16: no write .* is killed"),
        (overlook_a_cut, CUT, "P16: no write .* while the active is cut"),
        (overlook_the_successor, CUT, "P16: .* keeps its clients waiting"),
        (take_over_without_a_rest, CUT_THAT_FOLLOWS, "F7: .* without a rest"),
        (forget_the_own_cut, BOTH_CUT, "F7: .* because both NameNodes are cut"),
        (take_silence_for_a_cut, STALLS, "F7: .* because the active's machine stalls"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
@pytest.mark.planted
def test_a_planted_bug_is_found(
    monkeypatch: pytest.MonkeyPatch, plant: planted.Plant, episodes: Sequence[Episode], found: str
) -> None:
    plant(monkeypatch)
    failures = (run_seed(seed, episodes=episodes).failure for seed in range(5))
    assert re.search(found, next(filter(None, failures), "no seed found it"))
