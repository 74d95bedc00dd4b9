"""A random campaign for the block layer, in which all long jobs pause and interleave.

Real NameNodes, each with its own drawn sizes, serve model DataNodes (`cluster`). An event may
follow any step of any job. `safety` has the checks that always hold, and `recovery` those that must
hold after the faults.
"""

from __future__ import annotations

from contextlib import nullcontext, suppress
from typing import Any
from unittest.mock import patch

from hdfsd.base import native
from hdfsd.base.errors import RemoteFault
from hdfsd.namenode.blocks.columns import table
from hdfsd.namenode.blocks.repair import removals
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from tests.campaigns.replicas import client_events, fault_events, questions
from tests.campaigns.replicas.cluster import Cluster
from tests.campaigns.replicas.guards import guarded_rows
from tests.campaigns.replicas.recovery import come_to_rest

FAULT_TICKS = 36
SERIES: tuple[tuple[Any, ...], ...] = (
    (client_events.create_snapshot, client_events.delete),
    (client_events.create_snapshot, client_events.truncate, client_events.delete_snapshots),
    (client_events.truncate, fault_events.restart_namenode),
    (client_events.set_replication, fault_events.lose_reply),
    (client_events.set_replication, fault_events.move_between_disks),
)
"""Events that follow each other at once, because the second one meets a short-lived state."""


def run_seed(seed: int) -> None:
    dice = SimDice(f"replicas {seed}")
    is_plain = dice.chance(0.3)
    with (
        patch.object(native, "AVAILABLE", native.AVAILABLE and not is_plain),
        guarded_rows() if is_plain else nullcontext(),
        patch.object(table, "_KEYS_MAX", dice.pick((1, table._KEYS_MAX))),
        patch.object(
            removals, "REMEMBERED_MOVES_MAX", dice.pick((1, removals.REMEMBERED_MOVES_MAX))
        ),
    ):
        cluster = Cluster(dice)
        _cause_events(cluster)
        truth = come_to_rest(cluster)
        for namenode in cluster.namenodes:
            reconciler = namenode.blocks.reconciler
            is_informed = not (reconciler.queued_messages.count or reconciler.grown.count)
            is_informed &= cluster.given_up.isdisjoint(truth)
            for question in questions.WEIGHTS:
                list(question(cluster, namenode, truth if is_informed else None))


def _cause_events(cluster: Cluster) -> None:
    dice, site = cluster.dice, cluster.site
    weights = some_kinds(dict.fromkeys(SERIES, 1), dice)
    for module in client_events, fault_events, questions:
        weights |= {(kind,): weight for kind, weight in some_kinds(module.WEIGHTS, dice).items()}
    choices = [series for series, weight in weights.items() for _ in range(weight)]
    per_tick, per_step = dice.pick((0.7, 1.5, 2.5)), dice.pick((0.03, 0.1, 0.4))
    due = 0.0

    def perhaps_event(chance: float = per_step) -> None:
        nonlocal due
        if due >= 1 and dice.chance(chance):
            due -= 1
            for kind in dice.pick(choices):
                _happen(cluster, kind)

    for _ in range(FAULT_TICKS):
        due += per_tick
        cluster.tick(site.tick_ms, site.turns, perhaps_event)
        if dice.chance(0.2):  # Without this, clients could do nothing in a restored cluster.
            fault_events.accept_loss(cluster)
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
