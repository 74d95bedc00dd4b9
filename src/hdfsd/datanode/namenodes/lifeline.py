"""Driver. Keeps a DataNode alive at a NameNode that does not get its heartbeats.

Heartbeats share a connection with block reports, and perhaps a port with clients. A lifeline goes
to a port of its own, and is sent only while heartbeats are overdue. Source: Hadoop's
BPServiceActor.LifelineSender.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base.errors import HdfsdError
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.clock import Clock
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import datanode

log = logging.getLogger(__name__)
METRIC = "Lifelines"


class Lifeline:
    def __init__(
        self, client: RpcClient, interval_ms: int, clock: Clock, activity: Activity
    ) -> None:
        self._client = client
        self._interval_ms = interval_ms
        self._clock = clock
        self._activity = activity
        self._due_ms = clock.now_ms() + interval_ms

    def postpone(self, next_heartbeat_ms: int) -> None:
        """Records that a heartbeat was answered, and when the next one is due."""
        self._due_ms = next_heartbeat_ms + self._interval_ms

    async def run(self, make_request: Callable[[], datanode.HeartbeatRequestProto | None]) -> None:
        """Runs until cancelled. `make_request` returns None while the DataNode is not
        registered."""
        absence = Absence()
        try:
            while True:
                if (left_ms := self._due_ms - self._clock.now_ms()) > 0:
                    await asyncio.sleep(left_ms / 1000)
                    continue
                self._due_ms = self._clock.now_ms() + self._interval_ms
                if (request := make_request()) is None:
                    continue
                try:
                    with self._activity.timed(METRIC):
                        await self._client.call(
                            "sendLifeline", request, deadline_ms=self._interval_ms
                        )
                    absence.over()
                except HdfsdError as error:
                    if absence.failed(error, self._clock.now_ms()):
                        log.warning("lifeline to %s: %s", self._client.address, error)
        finally:
            await self._client.close()
