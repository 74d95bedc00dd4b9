"""Core. A queue of deletions that has no Python object for each of them."""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from struct import Struct

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap64

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import BlockId, GenStamp

Deletion = tuple[int, GenStamp, int]
"""The length and generation stamp of a replica, and the time of the decision to delete it."""
Records = NDArray[np.void]
RECORD = np.dtype(
    {"names": ["id", "length", "stamp", "since_ms", "awaited_ms", "sent"], "formats": [*"qQQqqq"]}
)
"""A block id, its `Deletion`, the time from which the DataNode's report is awaited, and the number
of commands so far."""
NO_RECORDS: Records = np.zeros(0, RECORD)
UNIT_IDS_END = -(1 << 63) + (1 << 44)
"""The end of the ids of block groups, which count up from the lowest id. Hardly any random id of
an old block is so low."""
_RECORD = Struct("qQQqqq")
_UNSIGNED = (1 << 64) - 1


def pack(deletions: Iterable[tuple[int, Deletion]]) -> Records:
    return np.array([(block_id, *deletion, 0, 0) for block_id, deletion in deletions], RECORD)


def unpack(records: Records) -> list[tuple[BlockId, Deletion]]:
    return [(one[0], one[1:4]) for one in records.tolist()]


def join(*parts: Records) -> Records:
    return np.frombuffer(bytearray().join([part.tobytes() for part in parts]), RECORD)


def _bitmap(ids: NDArray[np.int64]) -> BitMap64:
    return BitMap64(array("Q", ids.tobytes()), optimize=False)


@dataclass(slots=True)
class _Page:
    data: bytearray = field(default_factory=bytearray)
    ids: BitMap64 | None = None
    """The ids that the page had when it became full. Searches for other ids skip it."""

    def view(self) -> Records:
        """Returns the records. The page can't change its size while the result exists."""
        return np.frombuffer(self.data, RECORD)


class PackedDeletions:
    """Records with distinct ids, in the order of their addition."""

    __slots__ = ("_count", "_ids", "_pages", "_sizes", "unit_count")

    def __init__(self, sizes: Sizes = ORDINARY) -> None:
        self._sizes = sizes
        self._pages: deque[_Page] = deque()
        self._ids = BitMap64()
        self._count = self.unit_count = 0

    def __len__(self) -> int:
        return self._count

    def ids(self) -> list[BlockId]:
        return [block_id for page in self._pages for block_id in page.view()["id"].tolist()]

    def get(self, block_id: int) -> Deletion | None:
        place = self._find(block_id)
        return place and _RECORD.unpack_from(*place)[1:4]

    def add(self, block_id: int, deletion: Deletion, awaited_ms: int, sent: int) -> None:
        self.discard(block_id)
        self._append(_RECORD.pack(block_id, *deletion, awaited_ms, sent))
        self._ids.add(block_id & _UNSIGNED)
        self._count += 1
        self.unit_count += block_id < UNIT_IDS_END

    def add_all(self, records: Records) -> None:
        """Appends records with distinct ids, and removes earlier ones with those ids."""
        ids = records["id"]
        if self._ids.intersect(added := _bitmap(ids)):
            self.discard_all(ids)
        self._append(records.tobytes())
        self._ids |= added
        self._recount(ids, 1)

    def discard(self, block_id: int) -> None:
        if place := self._find(block_id):
            data, at = place
            del data[at : at + _RECORD.size]
            self._ids.remove(block_id & _UNSIGNED)
            self._count -= 1
            self.unit_count -= block_id < UNIT_IDS_END
            if not data:
                self._drop_empty_pages()

    def discard_all(self, ids: NDArray[np.int64]) -> None:
        if not self._count or not (gone := _bitmap(ids := np.sort(ids)) & self._ids):
            return
        self._ids -= gone
        for page in self._pages:
            if page.ids is None or page.ids.intersect(gone):
                own = page.view()["id"]
                is_gone = ids.take(ids.searchsorted(own), mode="clip") == own
                self._recount(own[is_gone], -1)
                page.data = bytearray(page.view().compress(~is_gone).tobytes())
        self._drop_empty_pages()

    def take(self, limit: int, before_ms: int | None = None) -> Records:
        """Removes and returns the first records, as long as `awaited_ms` is below `before_ms`."""
        taken = bytearray()
        while self._pages:
            page, count = self._pages[0], limit - len(taken) // _RECORD.size
            if before_ms is not None:
                count = int(np.append(page.view()["awaited_ms"][:count] < before_ms, 0).argmin())
            taken += page.data[: count * _RECORD.size]
            del page.data[: count * _RECORD.size]
            if page.data:
                break
            self._pages.popleft()
        if not taken:
            return NO_RECORDS
        records = np.frombuffer(taken, RECORD)
        self._ids -= _bitmap(records["id"])
        self._recount(records["id"], -1)
        return records

    def _find(self, block_id: int) -> tuple[bytearray, int] | None:
        if self._count and (key := block_id & _UNSIGNED) in self._ids:
            for page in self._pages:
                if page.ids is None or key in page.ids:
                    for at in (page.view()["id"] == block_id).nonzero()[0].tolist():
                        return page.data, at * _RECORD.size
        return None

    def _append(self, data: bytes) -> None:
        if not self._pages or self._pages[-1].ids is not None:
            self._pages.append(_Page())
        page = self._pages[-1]
        page.data += data
        if len(page.data) >= self._sizes.deletion_page_records * _RECORD.size:
            page.ids = _bitmap(page.view()["id"])

    def _recount(self, ids: NDArray[np.int64], sign: int) -> None:
        self._count += sign * len(ids)
        self.unit_count += sign * int(np.count_nonzero(ids < UNIT_IDS_END))

    def _drop_empty_pages(self) -> None:
        self._pages = deque(page for page in self._pages if page.data)
