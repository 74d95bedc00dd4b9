"""Seeds in which the set of JournalNodes changes, and planted bugs that they must find."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.quorum.channel_parts.node_set import KnownMembers
from hdfsd.journal.quorum.member_change import _Change
from hdfsd.journal.quorum.member_record import MemberRecord
from simulator.worlds.member_seeds import run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


@pytest.mark.soak
def test_changes_are_finished_interrupted_resumed_and_undone() -> None:
    counts: Counter[str] = Counter()
    for seed in range(16):
        result = run_seed(seed)
        assert not result.failure, seed
        counts.update(result.counts)
    assert all(counts[kind] for kind in ("changed", "resumed", "undone", "found joint")), counts


def skip_the_joint_state(patch: pytest.MonkeyPatch) -> None:
    async def switch(self: MemberRecord) -> None:
        await self.store(replace(self.current, is_joint=True).ended())

    patch.setattr(MemberRecord, "switch", switch)


def switch_without_the_last_segment(patch: pytest.MonkeyPatch) -> None:
    async def copy_last(*_: Any) -> bool:
        return True

    patch.setattr(_Change, "_copy_last", copy_last)


def trust_the_site_file(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(KnownMembers, "note", lambda self, record: None)
    patch.setattr(Acceptor, "check_membership", lambda self, request: None)


def write_without_storing_the_record(patch: pytest.MonkeyPatch) -> None:
    async def take_over(self: MemberRecord, epoch: Any) -> None:
        found = self._channels.nodes.membership.in_epoch(epoch)
        self.current = found.ended() if found.is_joint else found
        self._channels.nodes.use(self.current)

    patch.setattr(MemberRecord, "take_over", take_over)
    patch.setattr(MemberRecord, "remind", lambda self: None)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (skip_the_joint_state, r"M4 at"),
        (switch_without_the_last_segment, r"P1|Q1: would end"),
        (trust_the_site_file, r"M3 at|P1"),
        (write_without_storing_the_record, r"M3 at"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: planted.Plant, found: str) -> None:
    find_bug(plant, run_seed, range(60), found)
