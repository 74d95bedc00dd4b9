"""How often the absence of a NameNode is logged."""

from __future__ import annotations

import itertools

from hdfsd.base.errors import ConnectFailed, IOFault, OutcomeUnknown
from hdfsd.base.logs.log_backoff import REPEAT_MS_MAX, Absence

GONE = ConnectFailed("nn1:8020: refused")


def test_once_then_at_growing_intervals() -> None:
    absence = Absence()
    day_ms = 24 * 3_600_000
    logged = [ms for ms in range(0, day_ms, 500) if absence.failed(GONE, ms)]
    gaps = [later - earlier for earlier, later in itertools.pairwise(logged)]
    assert gaps[:3] == [60_000, 120_000, 240_000]
    assert gaps == sorted(gaps)
    assert gaps[-1] == REPEAT_MS_MAX


def test_a_new_cause_and_a_new_absence_are_logged_at_once() -> None:
    absence = Absence()
    assert not absence.over()
    assert absence.failed(OutcomeUnknown("nn1:8020: closed"), 0)
    assert not absence.failed(GONE, 1)
    assert absence.failed(IOFault("starting"), 2)
    assert not absence.failed(IOFault("still starting"), 3)
    assert absence.over()
    assert absence.failed(GONE, 4)
    assert not absence.failed(IOFault("starting again"), 5)
