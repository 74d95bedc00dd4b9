"""Driver. Reports to one NameNode at regular intervals which blocks are cached."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.errors import HdfsdError
from hdfsd.datanode.replicas.replica_cache import ReplicaCache
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import datanode

log = logging.getLogger(__name__)
Send = Callable[[datanode.CacheReportRequestProto], Awaitable[object]]


class CacheReporter:
    def __init__(self, cache: ReplicaCache, interval_ms: int, send: Send) -> None:
        self._cache = cache
        self._interval_ms = interval_ms
        self._send = send

    async def run(
        self,
        registration: Callable[[], datanode.DatanodeRegistrationProto | None],
        pool_id: Callable[[], str],
    ) -> None:
        """Sends reports until it is cancelled, or returns at once if there is no cache.
        `registration` returns None while the NameNode does not know this DataNode."""
        while self._cache.usage().capacity:
            registered = registration()
            if registered is not None:
                request = datanode.CacheReportRequestProto(
                    registration=registered,
                    blockPoolId=pool_id(),
                    blocks=[uint64(block_id) for block_id in self._cache.cached_blocks()],
                )
                try:
                    await self._send(request)
                except HdfsdError as error:
                    # The next report contains everything, and the heartbeats will log the cause of
                    # the failure.
                    log.debug("a cache report failed: %s", error)
            await asyncio.sleep(self._interval_ms / 1000)
