"""The storage policies that snapshots show do not depend on how far a cleanup has come."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from random import Random
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import RemoteFault
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import free_next
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state import removal

LIMITS = Limits(block_size_min=1, deletion_step=1)


def policies_below(world: Any, path: str) -> Iterator[tuple[str, int, int]]:
    """Yields each path with the policy that its status shows, and the one in its listing."""
    for child in status.listing(world.ns, None, path, b"").statuses:
        below = f"{path}/{child.path.decode()}"
        yield below, status.file_status(world.ns, None, below).storagePolicy, child.storagePolicy
        if child.fileType == child.IS_DIR:
            yield from policies_below(world, below)


def test_a_policy_set_after_the_snapshot_ends_with_the_deletion(new_world: Any) -> None:
    world = new_world(LIMITS)
    for name in "fghi":
        world.write(f"/top/a/b/{name}", 1)
    world.do(snapshots.allow, "/top")
    world.do(snapshots.create, "/top", "s")
    world.do(mutate.set_storage_policy, "/top/a/b", "WARM")
    world.do(mutate.set_storage_policy, "/top/a/b/f", "COLD")
    world.do(mutate.delete, "/top/a", True)
    assert removal.is_waiting(world.ns)
    while removal.is_waiting(world.ns):
        assert {found[1:] for found in policies_below(world, "/top/.snapshot/s")} == {(0, 0)}
        free_next(world.ns)


def change(world: Any, dice: Random) -> None:
    one, other = ("/top/" + "/".join(dice.choices("ab", k=dice.randint(1, 3))) for _ in range(2))
    file, snapshot = f"{one}/f", dice.choice("stu")
    policy = dice.choice(("COLD", "WARM"))
    changes = (
        lambda: world.write(file, 1),
        lambda: world.do(mutate.set_storage_policy, dice.choice((one, file)), policy),
        lambda: world.do(mutate.unset_storage_policy, dice.choice((one, file))),
        lambda: world.do(mutate.rename, one, other, overwrite=False),
        lambda: world.do(mutate.rename, file, f"{other}/f", overwrite=True),
        lambda: world.do(mutate.delete, dice.choice((one, one, file)), True),
        lambda: world.do(snapshots.create, "/top", snapshot),
        lambda: world.do(snapshots.delete, "/top", snapshot),
    )
    with suppress(RemoteFault):
        dice.choices(changes, (4, 4, 1, 3, 2, 2, 2, 1))[0]()


@pytest.mark.parametrize("seed", range(20))
@pytest.mark.slow
def test_random_changes_show_the_policies_of_a_finished_cleanup(new_world: Any, seed: int) -> None:
    finished, waiting = new_world(LIMITS), new_world(LIMITS)
    for world in (finished, waiting):
        world.mkdir("/top")
        world.do(snapshots.allow, "/top")
    for step in range(80):
        for world in (finished, waiting):
            change(world, Random(f"{seed} {step}"))
        while removal.is_waiting(finished.ns):
            free_next(finished.ns)
        if step % 3 == 0:
            free_next(waiting.ns)
        expected = [*policies_below(finished, "/top/.snapshot")]
        assert [*policies_below(waiting, "/top/.snapshot")] == expected
