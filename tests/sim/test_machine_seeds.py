"""Seeds with lost machines, and planted bugs of early takeovers that they must find."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any

import pytest

from hdfsd.base.config.settings.locks import CONFIRMED_MS
from hdfsd.failover.controller import FailoverController
from hdfsd.failover.takeover import loss_rule, rule, watch
from hdfsd.journal.rules.voters import Voters
from hdfsd.namenode.edits.committer import Committer
from hdfsd.namenode.edits.lagging_edits import LaggingEdits, Step
from simulator.ports.coordination import LockService, SimCoordination
from simulator.ports.disk import SimDisk, SimFile
from simulator.worlds.machine_seeds import run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim

WITH_PACKET_LOSS = range(4, 600, 6)


@pytest.mark.parametrize("first", soak_after([0, 1], 1), ids=["one fault at a time", "all faults"])
@pytest.mark.soak
def test_seeds_hold_and_locks_are_seized(first: int) -> None:
    seized = 0
    for seed in range(first, 200, 2):
        result = run_seed(seed)
        assert not result.failure, seed
        seized += result.counts["seized"]
        if seized >= 3:
            return
    pytest.fail("too few locks were seized")


def believe_the_probes_alone(patch: pytest.MonkeyPatch) -> None:
    """The JournalNodes only have to answer; that they hear the writer is ignored."""

    async def may_take_over(*_: object) -> bool:
        return True

    patch.setattr(rule.Suspicion, "needed_silence_ms", 0)
    patch.setattr(watch.HolderWatch, "_may_take_over", may_take_over)


def believe_the_journalnodes_alone(patch: pytest.MonkeyPatch) -> None:
    """The machine is probed once, and from then on only the JournalNodes are asked."""
    honest, probed = watch.probe, set()

    async def probe(network: Any, address: Any, limit_ms: int) -> Any:
        if network in probed:
            return None
        probed.add(network)
        return await honest(network, address, limit_ms)

    patch.setattr(watch, "probe", probe)


def believe_one_journalnode(patch: pytest.MonkeyPatch) -> None:
    def longest(self: Voters, silent_ms: Mapping[str, int]) -> int | None:
        return max(silent_ms.values(), default=None)

    patch.setattr(Voters, "reached", longest)


def count_attempts_while_cut_off(patch: pytest.MonkeyPatch) -> None:
    """Attempts count although this controller reaches no JournalNode either."""
    honest = rule.Suspicion.failed

    def failed(self: rule.Suspicion, testimony: rule.Testimony) -> None:
        self.failures += rule.ATTEMPTS * (testimony.quorum_silent_ms is None)
        honest(self, testimony)

    patch.setattr(rule.Suspicion, "failed", failed)


def trust_the_confirmation_for_too_long(patch: pytest.MonkeyPatch) -> None:
    """The writer's confirmation is valid for longer than the silence that allows a takeover."""

    def is_confirmed(self: Committer) -> bool:
        return self._clock.now_ms() - self._confirmed_ms < CONFIRMED_MS

    patch.setattr(Committer, "is_confirmed", is_confirmed)


def seize_without_a_condition(patch: pytest.MonkeyPatch) -> None:
    """The lock is replaced even if another standby has just seized it. The request is slow, so that
    those of two standbys overlap in many seeds."""
    honest, travel = LockService.seize, SimCoordination._travel

    async def travel_slowly(self: SimCoordination, what: str) -> None:
        if what == "seize":
            await asyncio.sleep(0.15)
        await travel(self, what)

    def seize(self: LockService, session: Any, data: bytes, version: int) -> bool:
        return honest(self, session, data, self.breadcrumb.version if self.breadcrumb else version)

    patch.setattr(LockService, "seize", seize)
    patch.setattr(SimCoordination, "_travel", travel_slowly)


def wait_for_the_session(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(watch.HolderWatch, "evidence", "")


def wait_for_the_own_disk(patch: pytest.MonkeyPatch) -> None:
    async def in_order(self: LaggingEdits, step: Step) -> None:
        await step()

    patch.setattr(LaggingEdits, "in_order", in_order)


def write_edits_on_the_loop(patch: pytest.MonkeyPatch) -> None:
    async def create_queued(self: SimDisk, path: str) -> SimFile:
        return self.create(path)

    patch.setattr(SimDisk, "create_queued", create_queued)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (believe_the_probes_alone, r"F7: cut namenodes apart"),
        (
            believe_the_journalnodes_alone,
            r"F7: (stall|kill the controller|lose all links|lose link briefly)",
        ),
        (believe_one_journalnode, r"F7: "),
        (count_attempts_while_cut_off, r"F7: "),
        (trust_the_confirmation_for_too_long, r"P2: nn\d still answers reads"),
        (
            seize_without_a_condition,
            r"F7: .* seized 2 times|F[13] at|P16: no NameNode has replaced",
        ),
        (wait_for_the_session, r"P16: no NameNode has replaced"),
        (wait_for_the_own_disk, r"P16: a write took|R8: |liveness: a write succeeds with a"),
        (write_edits_on_the_loop, r"R8: |liveness: a write succeeds with a hanging disk"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: planted.Plant, found: str) -> None:
    find_bug(plant, run_seed, (n for n in range(0, 300, 2) if n not in WITH_PACKET_LOSS), found)


def ignore_packet_loss(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(rule.Suspicion, "is_erratic", False)


def believe_the_standby_alone(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(loss_rule, "holder_is_lossy", lambda journals: True)


def overlook_the_standbys_own_losses(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(loss_rule.PathSurvey, "is_clean", True)


def hand_over_again_at_once(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(loss_rule, "REST_MS", loss_rule.HANDOVER_MS)


def hand_over_to_any_standby(patch: pytest.MonkeyPatch) -> None:
    async def can_take_over(self: FailoverController) -> bool:
        return True

    patch.setattr(FailoverController, "can_take_over", can_take_over)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (ignore_packet_loss, r"P16: no NameNode has replaced"),
        (believe_the_standby_alone, r"F8: packet loss between the NameNodes"),
        (overlook_the_standbys_own_losses, r"F8: packet loss on all paths"),
        (hand_over_again_at_once, r"F8: packet loss that follows the active role"),
        (hand_over_to_any_standby, r"F8: packet loss without a usable standby"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_of_handovers_is_found(
    find_bug: FindBug, plant: planted.Plant, found: str
) -> None:
    find_bug(plant, run_seed, WITH_PACKET_LOSS, found)
