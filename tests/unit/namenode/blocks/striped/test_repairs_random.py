"""Random faults and administration, one after the other while repairs are under way."""

from __future__ import annotations

import random

import pytest

from tests.support.sizes import kinds_of
from tests.unit.namenode.blocks.striped.arrange import CELL, NAMES, Groups, States

NODES = NAMES[:9]


def intact(world):
    """Returns the DataNodes with right bytes, by the index of the unit."""
    found = {}
    for name, units in world.disks.items():
        for index in (index for index in units if units[index] == world.contents[index]):
            found.setdefault(index, []).append(name)
    return found


def disturb(world, dice, kinds):
    name, kind = dice.choice(NODES), dice.choice(kinds)
    units, can_spare = world.disks[name], len(intact(world)) > world.census.needed
    if kind == "failover":
        world.fail_over()
    elif kind == "leave":
        first, second, third = dice.sample(NODES, 3)
        world.leave(dice.choice(["", first, first + second]), maintained=dice.choice(["", third]))
    elif len(units) != 1 or name not in intact(world).get(index := min(units), ()):
        pass
    elif kind == "move":
        free = [n for n in NODES if not world.disks[n] and world.node(n).in_service]
        if free:
            world.put(dice.choice(free), index, hint=f"uuid-{name}")
    elif can_spare:
        (world.lose if kind == "lose" else world.damage)(name)


@pytest.mark.parametrize("seed", range(20))
def test_no_unit_is_lost_or_wrong_and_all_work_ends(seed):
    dice = random.Random(seed)
    racks = dice.choice(["", "xxxxxyyzz", "xyzwxyzwv"])
    world = Groups(
        9,
        length=dice.choice([1, CELL + 1, 7 * CELL]),
        racks=racks,
        seed=seed,
        pending_timeout_ms=9_000,
    )
    kinds = kinds_of(seed, dict.fromkeys(("lose", "damage", "move", "leave", "failover"), 1))
    for _ in range(40):
        disturb(world, dice, kinds)
        before = set(intact(world))
        world.run(dice.randrange(3))
        assert before <= set(intact(world))
    world.leave("a")
    for name in NODES:
        world.report_all(name)
    world.run(20)
    assert world.run(3) == []
    assert world.node("a").admin_state == States.DECOMMISSIONED
    world.check()
