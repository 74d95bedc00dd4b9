"""A random campaign for the block layer, in which all long jobs pause and interleave.

Real NameNodes, each with its own drawn sizes, serve model DataNodes (`cluster`). An event may
follow any step of any job. `safety` has the checks that always hold, and `recovery` those that must
hold after the faults.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any
from unittest.mock import patch

from hdfsd.base import native
from hdfsd.base.errors import RemoteFault
from hdfsd.blocks.repair import removals
from hdfsd.sim.drawn_sizes import some_kinds
from hdfsd.sim.ports.randomness import SimDice
from tests.campaigns.replicas import client_events, fault_events, questions
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.guards import guarded_rows
from tests.campaigns.replicas.recovery import come_to_rest

FAULT_TICKS = 36
EVENTS_MAX = 90


def run_seed(seed: int) -> None:
    dice = SimDice(f"replicas {seed}")
    is_plain = dice.chance(0.3)
    with (
        patch.object(native, "AVAILABLE", native.AVAILABLE and not is_plain),
        guarded_rows() if is_plain else nullcontext(),
        patch.object(
            removals, "REMEMBERED_MOVES_MAX", dice.pick((1, removals.REMEMBERED_MOVES_MAX))
        ),
    ):
        cluster = Cluster(dice)
        _cause_events(cluster)
        truth = come_to_rest(cluster)
        for namenode in cluster.namenodes:
            is_informed = not namenode.blocks.reconciler.queued_messages.count
            for question in questions.WEIGHTS:
                list(question(cluster, namenode, truth if is_informed else None))


def _cause_events(cluster: Cluster) -> None:
    dice, site = cluster.dice, cluster.site
    weights: dict[Any, int] = {}
    for module in client_events, fault_events, questions:
        weights |= some_kinds(module.WEIGHTS, dice)
    kinds = [kind for kind, weight in weights.items() for _ in range(weight)]
    per_tick, due = dice.pick((0.7, 1.5, EVENTS_MAX / FAULT_TICKS)), 0.0

    def perhaps_event(chance: float) -> None:
        nonlocal due
        if due >= 1 and dice.chance(chance):
            due -= 1
            _happen(cluster, dice.pick(kinds))

    between: Callable[[], None] = partial(perhaps_event, dice.pick((0.03, 0.1, 0.4)))
    for _ in range(FAULT_TICKS):
        due += per_tick
        cluster.tick(site.tick_ms, site.turns, between)
        while due > 3:
            perhaps_event(1)


def _happen(cluster: Cluster, kind: Any) -> None:
    if kind in fault_events.WEIGHTS:
        kind(cluster)
    elif kind in questions.WEIGHTS:
        namenode = cluster.dice.pick((cluster.leader, *cluster.namenodes))
        cluster.works.start(kind(cluster, namenode, None), namenode)
    elif (active := cluster.serving) is not None:
        with suppress(RemoteFault):  # The file may be open, striped or missing.
            kind(cluster, active)
