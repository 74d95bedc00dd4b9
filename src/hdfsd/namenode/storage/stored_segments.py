"""Driver. Lists and purges the edit segments of name directories, which may be very many (P7)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from heapq import merge

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.long_lists import in_steps, select
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files

Stored = tuple[files.SegmentFile, str]
"""A segment and the path of its longest copy."""


def longest(found: Mapping[str, Iterable[files.SegmentFile]]) -> list[Stored]:
    """Returns the segments in order, given those of each name directory."""
    copies = ((one, directory) for directory, some in found.items() for one in some)
    return [(one, f"{at}/{CURRENT}/{one.name}") for one, at in files.longest_copies(copies)]


async def names_in(disk: Disk, directory: str) -> list[str]:
    """Lists a directory off the event loop (R8), in any order. Raises OSError."""
    return await disk.in_thread(directory, lambda: list(disk.scan(directory)))


async def list_segments(
    disk: Disk, directories: Iterable[str], since_txid: int, sizes: Sizes = ORDINARY
) -> list[Stored]:
    """Lists the segments that reach `since_txid`, in steps. A segment that is finalized meanwhile
    may be left out. Raises OSError."""
    found = {}
    for directory in list(directories):
        names = await names_in(disk, f"{directory}/{CURRENT}")
        found[directory] = await select(
            names, lambda some: files.segments_in(some, since_txid), sizes
        )
    return longest(found)


async def purge_segments(
    disk: Disk,
    current: str,
    needed: int,
    first_txid: TxId,
    extra_segments_max: int,
    sizes: Sizes = ORDINARY,
) -> TxId:
    """Deletes the segments that end before `first_txid`, and more if over `extra_segments_max`
    others end before `needed`. Returns the first txid that is kept."""
    runs, surplus = [], -extra_segments_max
    async for names in in_steps(await names_in(disk, current), sizes):
        found = filter(None, map(files.parse_segment, names))
        extra = [
            (one.first_txid, one.last_txid, one.name)
            for one in found
            if one.last_txid is not None and one.last_txid < needed
        ]
        surplus += sum(first >= first_txid for first, _, _ in extra)
        runs.append(sorted(extra))
    # Merging visits only the segments that are deleted, and sorting would visit all in one step.
    kept_txid = first_txid
    for first, last, name in merge(*runs):
        if first >= first_txid:
            if surplus <= 0:
                break
            surplus, kept_txid = surplus - 1, TxId(last + 1)
        if last < kept_txid or surplus > 0:
            await disk.remove(f"{current}/{name}")
    return kept_txid
