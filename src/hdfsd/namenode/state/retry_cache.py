"""Core. Replies to changes, so that a client's retry is not executed twice. Enforces P4.

The key is (client id, call id), as in Hadoop's RetryCache. An entry is created when the call's
transaction is logged, or when a standby replays it from the journal; in the latter case the reply
may be unknown, and is created if a retry asks for it. There may be hundreds of thousands of
entries, so each is only a key and a tuple. The extension has an equivalent cache that needs a
quarter of the memory, and holds 1,000,000 entries instead of 300,000.

A client may retry for longer than any entry lasts. Its call ids grow, so one number for each client
says which of its calls may have been removed: the highest call id among them.
"""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.protocol.rpc.frames import CALL_ID_MAX
from hdfsd.protocol.rpc.late_calls.repeats import CLIENT_ID_BYTES

EXPIRY_INTERVAL_MS = 1_000
"""How often `add` looks for expired entries."""
CALL_ID_BYTES = 4
CLIENTS_MAX = 50_000
"""The number of clients whose highest removed call id is sure to be known."""
CALL_IDS_BACK = 1 << 24
"""How many ids before a call id count as earlier ones. Call ids wrap around."""
PART_BYTES = 4
"""The first bytes of a client id, which may tell apart the calls that a router makes for one call
(namenode.calls.routed_calls). The other bytes identify the client."""


class KnownCall[T](NamedTuple):
    """A remembered call. `answer` is None if the reply has to be created for a retry."""

    answer: T | None
    expires_ms: int


class RetryCache[T]:
    def __init__(self, *, life_ms: int, entries_max: int, sizes: Sizes = ORDINARY) -> None:
        self._step = sizes.expired_calls_step
        self.life_ms = life_ms
        self._entries_max = entries_max
        self._entries: dict[bytes, tuple[T | None, int]] = {}
        """The fields of each KnownCall. The garbage collector stops visiting a plain tuple."""
        self._order: deque[bytes] = deque()
        """The keys, oldest first: a dict finds its first key slowly after many deletions."""
        self._removed: dict[bytes, int] = {}
        """The highest removed call id of each client. When this is full, it replaces the next."""
        self._removed_earlier: dict[bytes, int] = {}
        self._next_expiry_ms = 0
        self.found_count = 0
        """The number of repeated calls that were answered from the cache."""
        self.added_count = 0

    def __len__(self) -> int:
        return len(self._entries)

    def find(self, client_id: bytes, call_id: int, now_ms: int) -> KnownCall[T] | None:
        """Returns the entry of an earlier attempt, unless it has expired."""
        if len(client_id) != CLIENT_ID_BYTES or call_id < 0:
            return None
        entry = self._entries.get(client_id + call_id.to_bytes(CALL_ID_BYTES))
        if entry is None or entry[1] <= now_ms:
            return None
        self.found_count += 1
        return KnownCall(*entry)

    def may_have_forgotten(self, client_id: bytes, call_id: int) -> bool:
        """Returns whether a call that `find` does not know may have been executed all the same."""
        if not self.life_ms or len(client_id) != CLIENT_ID_BYTES or call_id < 0:
            return False
        has_expired = client_id + call_id.to_bytes(CALL_ID_BYTES) in self._entries
        return has_expired or self._is_covered(client_id[PART_BYTES:], call_id)

    def add(self, client_id: bytes, call_id: int, answer: T | None, now_ms: int) -> None:
        """Remembers a logged call; ids that no client sends (empty, negative) are ignored."""
        if len(client_id) != CLIENT_ID_BYTES or call_id < 0:
            return
        if now_ms >= self._next_expiry_ms:
            self.expire(now_ms)
        key = client_id + call_id.to_bytes(CALL_ID_BYTES)
        known = self._entries.get(key)
        if known is not None:
            self._entries[key] = answer, known[1]
            return
        if len(self._order) >= self._entries_max:
            self._remove_oldest()
        self._entries[key] = answer, now_ms + self.life_ms
        self._order.append(key)
        self.added_count += 1

    def expire(self, now_ms: int) -> bool:
        """Removes some of the expired entries; returns True if none is left."""
        for _ in range(self._step):
            if not self._order or self._entries[self._order[0]][1] > now_ms:
                self._next_expiry_ms = now_ms + EXPIRY_INTERVAL_MS
                return True
            self._remove_oldest()
        return False

    def _remove_oldest(self) -> None:
        key = self._order.popleft()
        del self._entries[key]
        client, call_id = key[PART_BYTES:CLIENT_ID_BYTES], int.from_bytes(key[CLIENT_ID_BYTES:])
        if not self._is_covered(client, call_id):
            if len(self._removed) >= CLIENTS_MAX:
                self._removed, self._removed_earlier = {}, self._removed
            self._removed[client] = call_id

    def _is_covered(self, client: bytes, call_id: int) -> bool:
        """Returns whether this call, or a later one of its client, has been removed."""
        highest = self._removed.get(client, self._removed_earlier.get(client))
        return highest is not None and (highest - call_id) & CALL_ID_MAX < CALL_IDS_BACK
