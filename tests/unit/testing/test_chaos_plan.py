"""Which faults a chaos run draws."""

from __future__ import annotations

from itertools import islice
from random import Random

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.testing.chaos_plan import VISIBLE, Step, steps, targets_by_kind
from hdfsd.testing.injection.records import INJECTED, Kind

SMALL = {"namenode": ["nn1", "nn2"], "zkfc": ["zkfc1"], "journalnode": ["jn1"], "datanode": ["dn1"]}
USUAL = SMALL | {"journalnode": ["jn1", "jn2", "jn3"], "datanode": ["dn1", "dn2", "dn3"]}


def drawn(seed: int, daemons: dict[str, list[str]], *, can_inject: bool = True) -> list[Step]:
    targets = targets_by_kind(daemons, None, can_inject=can_inject)
    return list(islice(steps(Random(seed), targets), 500))


def test_the_seed_decides_the_faults() -> None:
    assert drawn(1, USUAL) == drawn(1, USUAL) != drawn(2, USUAL)


def test_all_kinds_that_a_correct_client_survives_are_drawn() -> None:
    assert {step.kind for step in drawn(1, USUAL)} == set(Kind) - VISIBLE
    kinds = {step.kind for step in drawn(1, USUAL, can_inject=False)}
    assert kinds == set(Kind) - VISIBLE - INJECTED


def test_the_only_daemon_of_a_role_is_spared() -> None:
    assert {step.target for step in drawn(1, SMALL)} == {"", "active", "nn1", "nn2", "zkfc1"}


def test_named_kinds_are_drawn_or_refused() -> None:
    assert list(targets_by_kind(SMALL, ["safe-mode"], can_inject=False)) == [Kind.SAFE_MODE]
    for kinds in (["partition"], ["lose-replica"], ["flood"], []):
        with pytest.raises(ConfigError, match="choose among kill, stop"):
            targets_by_kind(SMALL, kinds, can_inject=False)
