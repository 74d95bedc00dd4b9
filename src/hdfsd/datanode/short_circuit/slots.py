"""Core. The slots of shared memory through which clients learn the state of their replicas.

A client chooses a slot and marks it as valid; the DataNode clears that flag when the replica
changes. Source: Hadoop's ShortCircuitShm.

A slot is anchorable while its replica is cached, so that the client may read without checksums. An
uncached replica stays in memory until such readers have left, for at most
`dfs.datanode.cache.revocation.timeout.ms`.
"""

from __future__ import annotations

import sys
from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import NamedTuple

from hdfsd.base.errors import InvalidRequest

SLOT_BYTES = 64
SEGMENT_SLOTS = 128
SEGMENT_BYTES = SEGMENT_SLOTS * SLOT_BYTES
VALID, ANCHORABLE = 0x80, 0x40
"""The flags in the most significant byte of a slot's first word. Only that byte is written, so the
anchors that a client counts in the same word at the same time are not lost."""
_FLAGS_OFFSET = 7 if sys.byteorder == "little" else 0
_ANCHORS_MASK = 0x7FFFFFFF
ReplicaKey = Hashable
"""A value that identifies a replica among those of all block pools."""


class SegmentId(NamedTuple):
    hi: int
    lo: int

    def __str__(self) -> str:
        return f"{self.hi % 2**64:016x}{self.lo % 2**64:016x}"


class SlotId(NamedTuple):
    segment: SegmentId
    number: int


@dataclass(slots=True)
class _Segment:
    memory: memoryview
    blocks: dict[int, ReplicaKey] = field(default_factory=dict)
    """The block of each registered slot."""


class Slots:
    """The segments of all clients, and the replica that each slot stands for."""

    def __init__(self) -> None:
        self._segments: dict[SegmentId, _Segment] = {}
        self._of_block: dict[ReplicaKey, set[SlotId]] = {}
        """The registered slots that have not been invalidated."""
        self._cached: set[ReplicaKey] = set()

    def add_segment(self, segment_id: SegmentId, memory: memoryview) -> None:
        self._segments[segment_id] = _Segment(memory)

    def remove_segment(self, segment_id: SegmentId) -> None:
        """Releases all slots of a segment. Its memory is not used afterwards."""
        for number in list(self._segments[segment_id].blocks):
            self.release(SlotId(segment_id, number))
        del self._segments[segment_id]

    def register(self, slot: SlotId, replica: ReplicaKey) -> None:
        """Assigns a slot to a replica. Raises InvalidRequest."""
        segment = self._segment_of(slot)
        if not 0 <= slot.number < SEGMENT_SLOTS:
            raise InvalidRequest(
                f"invalid slot index {slot.number} (expected 0 to {SEGMENT_SLOTS - 1})"
            )
        if not self._flags(slot) & VALID:
            raise InvalidRequest(f"slot {slot.number} is not marked as valid")
        if slot.number in segment.blocks:
            # After a failed request, a client uses the slot again without releasing it.
            self._detach(slot, segment.blocks[slot.number])
        segment.blocks[slot.number] = replica
        self._of_block.setdefault(replica, set()).add(slot)
        self._set(slot, ANCHORABLE, replica in self._cached)

    def release(self, slot: SlotId) -> None:
        """Frees a slot. Raises InvalidRequest."""
        replica = self._segment_of(slot).blocks.pop(slot.number, None)
        if replica is None:
            raise InvalidRequest(f"slot {slot.number} does not exist")
        self._detach(slot, replica)
        self._set(slot, VALID | ANCHORABLE, False)

    def invalidate(self, replica: ReplicaKey) -> None:
        """Makes clients drop their descriptors of a replica. They still release the slots."""
        self._cached.discard(replica)
        for slot in self._of_block.pop(replica, ()):
            self._set(slot, VALID | ANCHORABLE, False)

    def set_cached(self, replica: ReplicaKey, is_cached: bool) -> None:
        """Allows or forbids new anchors. A client that has anchored a replica, which is verified
        and locked in memory, reads it without checksums."""
        (self._cached.add if is_cached else self._cached.discard)(replica)
        for slot in self._of_block.get(replica, ()):
            self._set(slot, ANCHORABLE, is_cached)

    def is_anchored(self, replica: ReplicaKey) -> bool:
        """Returns whether a client relies on the replica staying in memory."""
        return any(
            self._flags(slot) & VALID
            and int.from_bytes(self._word(slot), sys.byteorder) & _ANCHORS_MASK
            for slot in self._of_block.get(replica, ())
        )

    def _segment_of(self, slot: SlotId) -> _Segment:
        if (segment := self._segments.get(slot.segment)) is None:
            raise InvalidRequest(
                f"there is no shared memory segment registered with shmId {slot.segment}"
            )
        return segment

    def _detach(self, slot: SlotId, replica: ReplicaKey) -> None:
        slots = self._of_block.get(replica, set())
        slots.discard(slot)
        if not slots:
            self._of_block.pop(replica, None)

    def _word(self, slot: SlotId) -> memoryview:
        start = slot.number * SLOT_BYTES
        return self._segments[slot.segment].memory[start : start + 8]

    def _flags(self, slot: SlotId) -> int:
        return self._word(slot)[_FLAGS_OFFSET]

    def _set(self, slot: SlotId, flags: int, is_set: bool) -> None:
        before = self._flags(slot)
        if (after := before | flags if is_set else before & ~flags) != before:
            self._word(slot)[_FLAGS_OFFSET] = after
