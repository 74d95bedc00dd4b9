"""Adapter. The shared memory of clients. A segment lasts as long as its client's connection."""

from __future__ import annotations

import mmap
import os
import secrets
import select
import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import BlockId
from hdfsd.base.storage.memory_files import create_memory_file, seal_size
from hdfsd.datanode.short_circuit.slots import SEGMENT_BYTES, ReplicaKey, SegmentId, SlotId, Slots
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.rpc.connection_budget import CONNECTIONS
from hdfsd.protocol.transfer.threads import start_thread

SEGMENT_DESCRIPTORS = 2
"""The descriptors of one segment: its memory and its connection."""
BUDGET_SHARE = 4
"""Segments are never closed for being idle, so they may use only this fraction of the budget."""


class Segments:
    """The segments and their slots. Any thread may call the methods, and one thread watches the
    connections of all segments."""

    def __init__(self, segments_max: int) -> None:
        self._segments_max = segments_max
        self._lock = threading.Lock()
        self._slots = Slots()
        self._resources: dict[int, ExitStack] = {}
        """The resources of each segment, by the descriptor of its connection."""
        self._is_closed = False
        self._ending = os.eventfd(0, os.EFD_CLOEXEC)
        self._connections = select.epoll()
        self._connections.register(self._ending, select.EPOLLIN)
        self._watcher = start_thread("segments", self._watch)

    def __len__(self) -> int:
        return len(self._resources)

    @contextmanager
    def create(self, connection: socket.socket) -> Iterator[tuple[SegmentId, int]]:
        """Yields the id and a descriptor of a new segment, which lasts until the peer closes the
        connection or writes to it. Raises IOFault if there are too many, and OSError."""
        segment_id = SegmentId(*struct.unpack("qq", secrets.token_bytes(16)))
        descriptor = create_memory_file("hdfsd-short-circuit")
        try:
            # If a client could shorten the segment, the DataNode would die of SIGBUS.
            seal_size(descriptor, SEGMENT_BYTES)
            self._add(segment_id, descriptor, connection)
            yield segment_id, descriptor
        finally:
            os.close(descriptor)

    def _add(self, segment_id: SegmentId, descriptor: int, connection: socket.socket) -> None:
        with self._lock, ExitStack() as resources:
            self._admit(segment_id)
            resources.callback(CONNECTIONS.release, segment_id)
            mapped = resources.enter_context(mmap.mmap(descriptor, SEGMENT_BYTES))
            self._slots.add_segment(segment_id, resources.enter_context(memoryview(mapped)))
            resources.callback(self._slots.remove_segment, segment_id)
            watched = resources.enter_context(connection.dup())
            self._connections.register(watched, select.EPOLLIN)
            resources.callback(self._connections.unregister, watched)
            self._resources[watched.fileno()] = resources.pop_all()

    def _admit(self, segment_id: SegmentId) -> None:
        if self._is_closed:
            raise IOFault("this DataNode is shutting down")
        if len(self) >= self._segments_max:
            raise IOFault(
                f"clients have {len(self)} shared memory segments, which is the limit"
                " (dfs.datanode.max.transfer.threads)"
            )
        budget = CONNECTIONS.size
        fits = budget is None or (len(self) + 1) * SEGMENT_DESCRIPTORS <= budget // BUDGET_SHARE
        if not fits or not CONNECTIONS.admit(segment_id, lambda: None, bool, SEGMENT_DESCRIPTORS):
            raise IOFault("no file descriptors are left for shared memory; raise `ulimit -n`")

    def _watch(self) -> None:
        while True:
            for descriptor, _ in self._connections.poll():
                if descriptor == self._ending:
                    return
                with self._lock:
                    self._resources.pop(descriptor).close()

    def close(self) -> None:
        """Invalidates all slots and ends all connections; closing twice does nothing."""
        with self._lock:
            if self._is_closed:
                return
            self._is_closed = True
        os.eventfd_write(self._ending, 1)
        self._watcher.join()
        with self._lock:
            while self._resources:
                self._resources.popitem()[1].close()
        self._connections.close()
        os.close(self._ending)

    # -- the methods of Slots, under the lock

    def register(self, slot: SlotId, replica: ReplicaKey) -> None:
        with self._lock:
            self._slots.register(slot, replica)

    def release(self, slot: SlotId) -> None:
        with self._lock:
            self._slots.release(slot)

    def invalidate(self, replica: ReplicaKey) -> None:
        with self._lock:
            self._slots.invalidate(replica)

    def set_cached(self, replica: ReplicaKey, is_cached: bool) -> None:
        with self._lock:
            self._slots.set_cached(replica, is_cached)

    def is_anchored(self, replica: ReplicaKey) -> bool:
        with self._lock:
            return self._slots.is_anchored(replica)


@dataclass(frozen=True, slots=True)
class PoolSlots:
    """The slots of one block pool, by block id. It implements `locked_replicas.Anchors`."""

    segments: Segments
    store: Store

    def invalidate(self, block_id: BlockId) -> None:
        self.segments.invalidate((self.store, block_id))

    def set_cached(self, block_id: BlockId, is_cached: bool) -> None:
        self.segments.set_cached((self.store, block_id), is_cached)

    def is_anchored(self, block_id: BlockId) -> bool:
        return self.segments.is_anchored((self.store, block_id))
