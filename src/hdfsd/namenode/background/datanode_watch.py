"""Driver. Runs the checks of blocks.manager_parts.suspicion, and the probes that they ask for."""

from __future__ import annotations

import asyncio

from hdfsd.base.errors import one_error
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.network import Network
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.calls.event_log import log_events
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.transfer.probes import answers

LATE_MS = 250
"""The NameNode counts as stalled while a check is overdue by more than this (P26)."""


async def watch_datanodes(state: NameNodeState, clock: Clock, network: Network) -> None:
    """Runs until cancelled, in every HA state: a standby must know a lost DataNode by the time that
    it takes over."""
    suspicion, stalls = state.blocks.suspicion, state.blocks.datanodes.stalls

    async def probe(node: DataNode) -> None:
        address = Address(node.ip, node.ipc_port)
        accepted = await answers(network, address, suspicion.probe_ms, in_process=False)
        suspicion.probed(node, clock.now_ms(), accepted=accepted)

    with one_error():
        async with asyncio.TaskGroup() as probes:
            while True:
                stalls.begin(clock.now_ms() + suspicion.check_ms + LATE_MS)
                try:
                    await asyncio.sleep(suspicion.check_ms / 1000)
                    for node in suspicion.check(clock.now_ms()):
                        probes.create_task(probe(node))
                    log_events(state, clock.now_ms())
                finally:
                    stalls.end(clock.now_ms())
