"""Faults at the calls of a change of JournalNodes. For all: `python -m simulator --world members
--pairs`."""

from __future__ import annotations

from itertools import islice

import pytest

from hdfsd.journal.quorum.member_record import MemberRecord
from simulator.worlds.every_call import FaultPoint
from simulator.worlds.every_member_call import MemberChangeRun, pairs, run, singles

pytestmark = pytest.mark.sim


def failures(runs: list[tuple[FaultPoint, ...]]) -> dict[str, str]:
    results = map(run, runs)
    return {" and ".join(map(str, one.points)): one.failure for one in results if one.failure}


def test_the_change_has_calls_of_every_kind_on_every_journalnode() -> None:
    result = run()
    assert result.failure == ""
    for journal in MemberChangeRun.watched:
        for kind in MemberChangeRun.faults.values():
            assert result.calls[journal, kind] > 5


@pytest.mark.soak
def test_some_calls_and_pairs() -> None:
    assert not failures([(point,) for point in singles()[::29]])
    assert not failures(list(islice(pairs(), 0, None, 40_009)))


@pytest.mark.soak
def test_every_call() -> None:
    assert not failures([(point,) for point in singles()])


@pytest.mark.planted
def test_a_switch_without_the_joint_state_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    async def switch(record: MemberRecord) -> None:
        await record.store(record.current.joint().ended())

    monkeypatch.setattr(MemberRecord, "switch", switch)
    assert "M4" in run().failure
