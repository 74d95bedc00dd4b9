"""Adapter. Finds the block pool that a request to the data port names.

Block ids repeat between pools, so every operation chooses its store and its keys here, once.
Source: Hadoop's DataXceiver.checkAndWaitForBP and BlockPoolTokenSecretManager.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import NamedTuple

from hdfsd.base.errors import IOFault, LinkError
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, KeyChecks, KeysByPool

POLL_S = 0.1


class PortPool(NamedTuple):
    """The replicas of one block pool, and the keys and the identity that go with them."""

    store: Store
    peers: Peers

    @property
    def is_ready(self) -> bool:
        return self.store.namespace is not None and self.peers.keys.is_ready


class PortPools:
    """The block pools of a data port, of which there is always at least one. Only the event loop
    adds and removes pools."""

    def __init__(self, first: PortPool) -> None:
        self.all: tuple[PortPool, ...] = (first,)
        self._ready: dict[str, PortPool] = {}
        """A cache of the ready pools by id, which `find` fills."""

    def add(self, pool: PortPool) -> None:
        self.all = (*self.all, pool)

    def remove(self, pool: PortPool) -> None:
        # The order matters: `find` reads `_ready` before `all`, so a concurrent `find` can put the
        # removed pool only into the old mapping, which is discarded.
        self.all = tuple(one for one in self.all if one is not pool)
        self._ready = {}

    def find(self, pool_id: str) -> PortPool | None:
        """Returns the pool with this id, if one of its NameNodes has been reached."""
        ready = self._ready
        if (found := ready.get(pool_id)) is not None:
            return found
        for pool in self.all:
            if (namespace := pool.store.namespace) is not None and pool.peers.keys.is_ready:
                ready[namespace.block_pool_id] = pool
        return ready.get(pool_id)

    def wait_for(self, pool_id: str, stream: ReplicaStream) -> PortPool | None:
        """Returns the pool with this id, or None if all pools are known and it is not among them.
        After a restart, clients that know this node may connect before a NameNode has answered.
        Raises IOFault and LinkError."""
        self._wait(
            lambda: self.find(pool_id) is not None or all(pool.is_ready for pool in self.all),
            stream,
        )
        return self.find(pool_id)

    def wait_for_any(self, stream: ReplicaStream) -> None:
        """Waits until a NameNode has been reached. Raises IOFault and LinkError."""
        if not self._ready:
            self._wait(lambda: any(pool.is_ready for pool in self.all), stream)

    def _wait(self, is_over: Callable[[], bool], stream: ReplicaStream) -> None:
        ready_ms = self.all[0].peers.settings.ready_ms
        end_s = time.monotonic() + ready_ms / 1000
        while not is_over():
            if stream.is_interrupted:
                raise LinkError(f"{stream.peer}: closed before a NameNode was reached")
            if time.monotonic() >= end_s:
                raise IOFault(
                    f"no NameNode has been reached in {ready_ms} ms (dfs.datanode.bp-ready.timeout)"
                )
            time.sleep(POLL_S)

    def require_tokens(self) -> bool:
        """Returns whether any pool requires block tokens."""
        for pool in self.all:  # noqa: SIM110 (a generator would cost more for each connection)
            if pool.peers.keys.required:
                return True
        return False

    def handshake_keys(self, stream: ReplicaStream) -> KeyChecks:
        """Returns the keys of all pools, for a handshake that precedes any request."""
        if len(pools := self.all) == 1:
            return pools[0].peers.keys

        def keys_of(pool_id: str) -> DataNodeKeys:
            return (self.wait_for(pool_id, stream) or pools[0]).peers.keys

        return KeysByPool(keys_of)
