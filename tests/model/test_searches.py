"""Exhaustive searches of the quorum journal's model. `pytest -rP` shows the numbers of states."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.model.replay import Cluster, replay
from tests.model.spin import UNLIMITED, Bounds, Property, Rule, Spin, Witness, describe

# These bounds leave out three cases that the design does not cover. LIMITS has a search for each.
PUT_BACK = Bounds(
    takeovers=3,
    writers=1,
    cuts=1,
    snapshots=1,
    put_back=2,
    put_back_after=2,
    calm_steps=3,
    writers_survive=False,
)
ONE_PUT_BACK = replace(PUT_BACK, put_back=1)
JOURNALNODE_WITNESS = replace(ONE_PUT_BACK, witness=Witness.JOURNALNODE)
NAMENODE_WITNESS = replace(PUT_BACK, witness=Witness.NAMENODE, omits_stale_copies=True)
TWO_CUTS = replace(ONE_PUT_BACK, cuts=2)
FOUR_TAKEOVERS = replace(PUT_BACK, takeovers=4, cuts=0)
FIVE_TAKEOVERS = replace(PUT_BACK, takeovers=5, put_back_after=3, txids=1, cuts=0)
RETURNING_NODE = replace(PUT_BACK, put_back_after=1, cuts=0, syncs=1, only_syncers_return=True)

SMALL = {
    "lost-messages": Bounds(txids=2),
    "restart-and-syncer": Bounds(txids=1, cuts=0, restarts=1, syncs=1),
    "damage": Bounds(txids=1, cuts=0, damages=1, syncs=1),
    "accepted-loss": RETURNING_NODE,
}
LARGE = {
    "lost-messages": Bounds(takeovers=3, txids=3, cuts=1),
    "restart-and-syncer": Bounds(txids=2, cuts=1, restarts=1, syncs=1),
    "many-restarts": Bounds(txids=1, restarts=UNLIMITED, syncs=UNLIMITED),
    "damage": Bounds(cuts=1, damages=1, syncs=1),
    "members": Bounds(nodes=4, cuts=1, calm_steps=3),
    "journalnode-witness": replace(JOURNALNODE_WITNESS, syncs=1, restarts=1),
    "namenode-witness": NAMENODE_WITNESS,
    "accepted-loss": replace(PUT_BACK, syncs=1),
    "accepted-loss-three-moments": replace(PUT_BACK, snapshots=3, put_back=3, cuts=0),
    "accepted-loss-two-cuts": TWO_CUTS,
    "accepted-loss-four-takeovers": FOUR_TAKEOVERS,
    "accepted-loss-five-takeovers": FIVE_TAKEOVERS,
    "surviving-writer": replace(PUT_BACK, put_back_after=1, writers=2, writers_survive=True),
}
# Each of these bounds lies within a search above, which holds with all rules.
NEEDED_IN = {
    Rule.BEGAN_TOO_EARLY: PUT_BACK,
    Rule.TWO_TOKENS: PUT_BACK,
    Rule.MISSING_TIMELINE: FIVE_TAKEOVERS,
    Rule.UNKNOWN_BEGINNING: ONE_PUT_BACK,
    Rule.EQUALLY_LONG_JOURNAL: NAMENODE_WITNESS,
    Rule.WITNESSES_IN_EACH_STEP: JOURNALNODE_WITNESS,
    Rule.ACCEPTED_IS_DECIDED: FOUR_TAKEOVERS,
    Rule.STALE_PROPOSAL: ONE_PUT_BACK,
    Rule.LONGER_PROPOSAL: ONE_PUT_BACK,
    Rule.STALE_COPY_ASIDE: TWO_CUTS,
}
LIMITS = {
    "stale-copy-and-namenode": replace(NAMENODE_WITNESS, omits_stale_copies=False),
    "voter-without-lineage": replace(PUT_BACK, calm_steps=0, checked=Property.NO_MIXING),
    "deposed-writer-survives": replace(
        ONE_PUT_BACK, takeovers=2, writers=2, writers_survive=True, checked=Property.NO_LOSS
    ),
}


def assert_holds(spin: Spin, bounds: Bounds, *, is_large: bool) -> None:
    found = spin.search(bounds, is_large=is_large)
    print(f"{found.states:,} states")  # noqa: T201
    assert not found.counterexample, describe(found.counterexample)
    assert found.states > (100_000 if is_large else 1_000), "the model has stopped early"


@pytest.mark.parametrize("name", SMALL)
def test_small_search(spin: Spin, name: str) -> None:
    assert_holds(spin, SMALL[name], is_large=False)


@pytest.mark.soak
@pytest.mark.parametrize("name", LARGE)
def test_large_search(spin: Spin, name: str) -> None:
    assert_holds(spin, LARGE[name], is_large=True)


def test_discarded_edits_come_back_without_a_lineage(spin: Spin) -> None:
    former = replace(RETURNING_NODE, rules=Rule.NO_LINEAGE, checked=Property.NO_LOSS)
    path = spin.search(former).counterexample
    assert {"PUT_BACK", "SYNC"} <= {step.action for step in path}
    without = replay(path, former)
    assert without.writers[0].log[: len(without.acknowledged)] != without.acknowledged

    with_lineage = Cluster(RETURNING_NODE)
    for step in path:
        with_lineage.take(step)
        with_lineage.reorder(step)
    assert with_lineage.writers[0].phase == "JOURNAL"
    assert with_lineage.writers[0].log == without.acknowledged


@pytest.mark.soak
@pytest.mark.parametrize("rule", NEEDED_IN, ids=lambda rule: rule.name)
def test_each_rule_is_needed_and_the_cores_have_it(spin: Spin, rule: Rule) -> None:
    bounds = replace(NEEDED_IN[rule], rules=Rule.ALL & ~rule)
    path = spin.search(bounds, is_large=True).counterexample
    print(describe(path))  # noqa: T201
    assert path
    with pytest.raises(AssertionError, match="The cores have"):
        replay(path, bounds)


@pytest.mark.soak
@pytest.mark.parametrize("name", LIMITS)
def test_the_cores_have_the_known_limits(spin: Spin, name: str) -> None:
    bounds = LIMITS[name]
    path = spin.search(bounds, is_large=True).counterexample
    print(describe(path))  # noqa: T201
    assert path
    replay(path, bounds)
