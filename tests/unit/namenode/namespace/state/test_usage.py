"""usage: the counts that directories keep for their subtrees, also by storage type."""

from __future__ import annotations

import random
from typing import Any

import pytest

from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    ARCHIVE,
    DISK,
    ORDINAL_OF_TYPE,
    QUOTA_STORAGE_TYPES,
    SSD,
)
from hdfsd.namenode.namespace.state.tables.usage_by_type import by_type
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use, add
from hdfsd.protocol.wire.storage_policies import POLICIES
from tests.support.sizes import kinds_of
from tests.support.usage_from_scratch import check_usage


@pytest.mark.parametrize("policy", POLICIES, ids=lambda policy: policy.name)
@pytest.mark.parametrize("replication", range(1, 6))
def test_usage_by_type_matches_the_chosen_storage_types(policy: Any, replication: int) -> None:
    wanted = [0] * 6
    for storage_type in (ORDINAL_OF_TYPE[each] for each in policy.wanted_types(replication)):
        wanted[storage_type] += 10 * (storage_type in QUOTA_STORAGE_TYPES)
    assert list(by_type(policy.policy_id, 10, 10 * replication)) == wanted


def test_nothing_has_a_type_without_a_policy() -> None:
    assert not any(by_type(0, 10, 30))


def test_add() -> None:
    decided = (5, 15, 0, 15, 0, 0, 0, 0, 0)
    assert add(Use(1, 10, 30), Use(2, 5, 15, decided)) == Use(3, 15, 45, decided)
    assert add(Use(1, 5, 15, decided), Use(2, 5, 15, decided), -1) == Use(-1)


def test_totals_are_exact_beyond_64_bits(world: Any) -> None:
    for name in "abc":
        world.write(f"/d/{name}", 2**62)
    assert usage.below(world.ns, ROOT) == Use(4, 3 * 2**62, 9 * 2**62)
    for name in "abc":
        world.do(mutate.delete, f"/d/{name}", False)
    assert usage.below(world.ns, ROOT) == Use(1)


def test_policies_inside_of_policies(world: Any) -> None:
    ns = world.ns
    world.write("/cold/ssd/f", 10)
    world.write("/cold/g", 1)
    world.do(mutate.set_storage_policy, "/cold", "COLD")
    world.do(mutate.set_storage_policy, "/cold/ssd", "ONE_SSD")
    row = ns.lookup("/cold")
    types = usage.types_at(ns, row, usage.below(ns, row))
    assert (types[SSD], types[DISK], types[ARCHIVE]) == (10, 20, 3)
    world.do(mutate.unset_storage_policy, "/cold/ssd")
    types = usage.types_at(ns, ROOT, usage.below(ns, ROOT))
    assert (types[SSD], types[DISK], types[ARCHIVE]) == (0, 0, 33)
    world.check_counts()


@pytest.mark.parametrize("seed", range(10))
def test_types_are_those_of_a_walk(seed: int, world: Any) -> None:
    """Creates, moves and deletes files and directories with and without storage policies."""
    dice, ns = random.Random(seed), world.ns
    weights = {"mkdir": 2, "write": 2, "policy": 1, "rename": 1, "delete": 1}
    kinds = kinds_of(seed, weights, always=("write", "policy"))
    for _ in range(60):
        _one_change(dice, world, kinds)
        check_usage(ns)
        for row in range(len(ns.kinds)):
            if ns.kinds[row] == DIRECTORY:
                assert usage.types_at(ns, row, usage.below(ns, row)) == _walked(ns, row)


def _one_change(dice: random.Random, world: Any, kinds: list[str]) -> None:
    paths = [world.ns.path_of_row(row) for row in world.ns.subtree(ROOT) if row != ROOT]
    path = dice.choice(paths) if paths else "/"
    directory = path if world.ns.directory_row(path.rstrip("/")) >= 0 else "/"
    fresh = f"{directory.rstrip('/')}/{dice.getrandbits(40)}"
    match dice.choice(kinds):
        case "mkdir":
            world.mkdir(fresh)
        case "write":
            world.write(fresh, dice.randint(1, 100), replication=dice.randint(1, 4))
        case "policy" if path != "/":
            policy = dice.choice(("COLD", "ONE_SSD", "WARM", "HOT"))
            world.do(mutate.set_storage_policy, path, policy)
        case "rename" if path != "/" and not fresh.startswith(f"{path}/"):
            world.do(mutate.rename, path, fresh, overwrite=False)
        case "delete" if path != "/" and dice.random() < 0.5:
            world.do(mutate.delete, path, True)


def _walked(ns: Namespace, directory: int) -> tuple[int, ...]:
    total = [0] * 6
    for row in ns.subtree(directory):
        if ns.kinds[row] == FILE:
            size, space = usage.held(ns, row)
            found = by_type(attributes.effective_policy(ns, row), size, space)
            total = [a + b for a, b in zip(total, found, strict=True)]
    return tuple(total)
