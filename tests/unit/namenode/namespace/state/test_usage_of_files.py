"""The charged space equals what blocks occupy, and a check of quotas agrees with the charge."""

from __future__ import annotations

import asyncio
from collections import Counter

import pytest

from hdfsd.base import native
from hdfsd.journal.editlog import ops
from tests.soak.seeds import fresh_seeds, soak_after
from tests.support.fakes.served_namenode import ServedNameNode
from tests.support.random_quotas import QuotaWalk, occupied, spaces_of_root
from tests.support.random_snapshots import Walk

SEEDS = [*range(8), *fresh_seeds(16)]
CHECKED = {"create", "mkdirs", "addBlock", "append", "truncate", "setReplication", "rename2"}


@pytest.mark.parametrize("seed", soak_after(SEEDS, 3))
def test_the_root_is_charged_for_the_blocks_of_random_edits(seed: int) -> None:
    walk = Walk(seed)
    for _ in range(8):
        for _ in range(40):
            walk.step()
        stored = sum(walk.written[one].num_bytes * count for one, count in walk.held.items())
        found = spaces_of_root(walk.ns)
        assert found == dict.fromkeys(found, stored)


def _is_native(seed: int) -> bool:
    return native.AVAILABLE and seed % 2 == 0


async def _play(seed: int, *, tight: bool) -> Counter[str]:
    captures = ("true", "false")[seed // 2 % 2]
    node = ServedNameNode(
        extension=_is_native(seed),
        sizes_seed=seed,
        dfs__namenode__snapshot__capture__openfiles=captures,
    )
    walk = QuotaWalk(seed, node, await node.connect("hdfs"), tight=tight)
    for turn in range(8):
        if turn == 6:
            node.state.commit([ops.RollingUpgradeStartOp(1)], 0)
        for _ in range(60):
            walk.step()
        walk.come_to_rest()
        if not tight:
            found = spaces_of_root(node.state.namespace) | {"served": await walk.served_space()}
            assert found == dict.fromkeys(found, occupied(node.state.blocks.blocks))
    await node.server.stop()
    limits = node.state.namespace.limits
    # The extension leaves a summary to Python if it takes more than one step.
    if (
        _is_native(seed)
        and not tight
        and min(limits.summary_step, limits.sizes.native_summary_step) > 999
    ):
        assert node.answered_natively["getContentSummary"]
    return walk.refused


@pytest.mark.parametrize("seed", soak_after(SEEDS, 3))
@pytest.mark.slow
def test_the_root_is_charged_for_the_blocks_of_random_calls(seed: int) -> None:
    asyncio.run(_play(seed, tight=False))


@pytest.mark.parametrize(
    "first", [0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in (8, 16))]
)
@pytest.mark.slow
def test_a_call_is_refused_if_its_charge_exceeds_a_quota(first: int) -> None:
    plays = (asyncio.run(_play(seed, tight=True)) for seed in range(first, first + 8))
    assert sum(plays, Counter[str]()).keys() >= CHECKED
