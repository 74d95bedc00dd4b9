"""A takeover ends although its wait for the predecessor is longer than the controller's limit."""

from __future__ import annotations

import asyncio

import pytest

from simulator.ports.world import Process
from simulator.workload import first_write
from tests.support.fakes.small_cluster import SmallCluster

pytestmark = pytest.mark.sim


def test_one_epoch_replaces_a_frozen_namenode() -> None:
    small = SmallCluster(**{"ha.failover-controller.new-active.rpc-timeout.ms": "500"})

    async def scenario(process: Process) -> None:
        successor, first = small.standby, small.cluster.namenodes[small.active].lifecycle
        epoch = first._log.writer.epoch
        for node in small.cluster.nodes_of(small.active):
            node.process.pause()
        async with asyncio.timeout(30):
            await first_write(small.cluster, process, "/after")
        assert small.cluster.namenodes[successor].lifecycle._log.writer.epoch == epoch + 1

    small.play(scenario)
