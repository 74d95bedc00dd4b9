"""Driver. One simulated file, in the page cache and on its disk. Both simulated disks use it.

The faults are those of docs/contributors/invariants.md#disks.
"""

from __future__ import annotations

import errno
from dataclasses import dataclass, field

from simulator.ports.randomness import SimDice

SECTOR_BYTES = 512
"""The unit that a disk writes completely or not at all."""
PAGE_BYTES = 4096


@dataclass(eq=False, slots=True)
class File:
    data: bytearray = field(default_factory=bytearray)
    """The content that programs see."""
    durable: bytearray = field(default_factory=bytearray)
    unsynced: list[tuple[int, bytes | None]] = field(default_factory=list)
    """The changes since the last sync: (offset, bytes), or (size, None) for a truncation."""
    synced_count: int = 0
    """The number of changes that have been synced."""
    mtime_ms: int = 0
    bad_sectors: set[int] = field(default_factory=set)
    """The numbers of the sectors that can't be read."""
    spare: bytes = b""
    """The copy of the file's first bytes that its inode holds."""
    spare_mtime_ms: int | None = None

    @property
    def change_count(self) -> int:
        return self.synced_count + len(self.unsynced)

    def read(self, offset: int, limit: int, path: str) -> bytes:
        """Returns a range of the file. Raises OSError if the range touches a bad sector."""
        data = bytes(self.data[offset : offset + limit])
        if any(sector in _units(offset, data, SECTOR_BYTES) for sector in self.bad_sectors):
            raise OSError(errno.EIO, "Input/output error", path)
        return data

    def sync(self, upto_count: int) -> None:
        """Makes the changes durable that had been made when the sync was requested."""
        count = max(0, upto_count - self.synced_count)
        for offset, data in self.unsynced[:count]:
            write_into(self.durable, offset, data)
        del self.unsynced[:count]
        self.synced_count += count

    def fail_sync(self) -> None:
        """Marks the dirty pages as clean without writing them, as Linux does after an error. Reads
        still show them, and the next sync stores only the new size."""
        self.unsynced[:] = [
            (offset, None) if data is None else (offset + len(data), b"")
            for offset, data in self.unsynced
        ]

    def on_device(self) -> File:
        """Returns the file as a read past the page cache sees it, which is without the pages that
        a failed sync has dropped."""
        content = bytearray(self.durable)
        for offset, data in self.unsynced:
            write_into(content, offset, data)
        return File(content, bad_sectors=self.bad_sectors)

    def lose_power(self, dice: SimDice) -> None:
        """Leaves the size and each page as they were at some moment since the last sync."""
        if self.unsynced:
            self._write_some_pages(dice)
        self.synced_count = self.change_count
        self.unsynced.clear()
        self.data = bytearray(self.durable)

    def _write_some_pages(self, dice: SimDice) -> None:
        count, unit = len(self.unsynced), dice.pick((SECTOR_BYTES, SECTOR_BYTES, PAGE_BYTES))

        def moment() -> int:
            return dice.pick((0, count, dice.below(count + 1)))

        size, size_moment = len(self.durable), moment()
        page_moments: dict[int, int] = {}
        for number, (offset, data) in enumerate(self.unsynced):
            if data is None:
                if number >= size_moment:
                    break  # Later writes went to new blocks, which the inode does not list yet.
                write_into(self.durable, size := offset, None)
                continue
            if number < size_moment:
                size = max(size, offset + len(data))
            elif number == size_moment and dice.chance(0.5):
                size = max(size, (offset + dice.below(len(data) + 1)) // unit * unit)
            for page in _units(offset, data, unit):
                if number < page_moments.setdefault(page, moment()):
                    start, stop = max(offset, page * unit), (page + 1) * unit
                    write_into(self.durable, start, data[start - offset : stop - offset])
        write_into(self.durable, size, None)

    def overwrite(self, offset: int, damage: bytes) -> None:
        """Damages existing bytes on the disk and in every cache."""

        def damaged(content: bytes | bytearray, start: int) -> bytearray:
            result = bytearray(content)
            low, high = max(offset, start), min(offset + len(damage), start + len(content))
            if low < high:
                result[low - start : high - start] = damage[low - offset : high - offset]
            return result

        self.data, self.durable = damaged(self.data, 0), damaged(self.durable, 0)
        # A power failure may replay these writes, which must not repair the damage.
        self.unsynced[:] = [(at, data and bytes(damaged(data, at))) for at, data in self.unsynced]


def _units(offset: int, data: bytes, unit: int) -> range:
    """Returns the numbers of the pages or sectors that `data` touches at this offset."""
    return range(offset // unit, (offset + len(data) - 1) // unit + 1) if data else range(0)


def write_into(content: bytearray, offset: int, data: bytes | None) -> None:
    """Writes at an offset, or truncates to it if `data` is None; gaps are filled with zeros."""
    if data is None:
        del content[offset:]
    if len(content) < offset:
        content += bytes(offset - len(content))
    if data is not None:
        content[offset : offset + len(data)] = data
