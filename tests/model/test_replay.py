"""Random paths of the model lead the product's cores through the same states."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.journal.node.acceptor import Acceptor
from tests.model.replay import replay
from tests.model.spin import Bounds, Property, Spin, Witness, describe

PLAIN = Bounds(takeovers=5, txids=3, restarts=3, syncs=8)
# These paths may meet the known limits of the design, and the cores must agree there too.
PUT_BACK = replace(PLAIN, snapshots=2, put_back=2, put_back_after=2, checked=Property(0))
WORLDS = {
    "plain": PLAIN,
    "damage": replace(PLAIN, damages=2),
    "members": replace(PLAIN, nodes=4, calm_steps=7),
    "accepted-loss": replace(PUT_BACK, writers_survive=True),
    "namenode-witness": replace(PUT_BACK, writers=1, witness=Witness.NAMENODE),
}


@pytest.mark.parametrize("paths", [6, pytest.param(100, marks=pytest.mark.soak)])
@pytest.mark.parametrize("world", WORLDS)
def test_random_paths(spin: Spin, world: str, paths: int) -> None:
    bounds, actions = WORLDS[world], set[str]()
    for seed in range(1, paths + 1):
        path = spin.simulate(bounds, seed)
        assert not path[-1].broken & bounds.checked, describe(path)
        replay(path, bounds)
        actions.update(step.action for step in path)
    assert actions >= {"ACCEPT", "FINALIZE", "SYNC", "RESTART"}
    assert bounds.nodes == 3 or "FILL_TARGET" in actions


def test_a_changed_core_is_noticed(spin: Spin, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Acceptor, "keep_lineage", lambda *_: None)
    bounds = replace(PLAIN, calm_steps=3)
    with pytest.raises(AssertionError, match="The cores have"):
        replay(spin.simulate(bounds, 1), bounds)
