"""Driver. Closes the segments that an earlier writer left open in a shared directory (P1, P3).

The new writer has put its name into the directory before. Every transaction that can be read is
kept, whether it was acknowledged or not.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.shared_files import (
    Find,
    Names,
    Read,
    Refresh,
    Remove,
    Rename,
    SharedFiles,
    Step,
    Write,
)
from hdfsd.base.storage.upgrade_states import SEEN_TXID
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.files import SegmentFile
from hdfsd.journal.editlog.frames import FrameScanner
from hdfsd.journal.shared_dir.segments import (
    COMMITTED,
    DurableEnd,
    is_discarded,
    left_over,
    missing_end,
    moved_aside,
    moving_name,
    recent_names,
    segments_of,
)

log = logging.getLogger(__name__)

SETTLE_MS = 5_000
"""How long a recovery waits for transactions that were acknowledged and can't be seen."""
AGAIN_MS = 100
READ_BYTES = 1 << 20
UNSURE_READS_MAX = 16
"""How many pieces of READ_BYTES at the end of a segment a recovery writes again, because they may
never have been synced. A writer never has more data than that waiting for one sync."""


class AsWriter(Protocol):
    """Runs steps, and raises QuorumLost if another writer has taken over by their end."""

    async def __call__(self, *steps: Step) -> list[Any]: ...


@dataclass(frozen=True, slots=True)
class _Unfinished:
    """An open segment as it was read."""

    segment: SegmentFile
    scanner: FrameScanner
    unsure: list[tuple[int, bytes]]
    """Transactions that may not be durable, each run of them with its offset."""


async def close_unfinished(
    current: str,
    shared: SharedFiles,
    as_writer: AsWriter,
    clock: Clock,
    settle_ms: int,
    token: str = "0",
) -> TxId:
    """Gives every open segment its final name; returns the last transaction of the journal.

    Tries again while the previous writer renames its segment, or its last work can't be seen yet.
    Raises CorruptData, and changes no segment, if acknowledged transactions remain missing.
    `token` must differ from that of every other recovery.
    """
    give_up_ms = clock.now_ms() + settle_ms
    while True:
        is_over = clock.now_ms() >= give_up_ms
        try:
            found, last, missing = await _read_unfinished(current, shared, as_writer)
            if missing is None:
                for unfinished in found:
                    if unfinished.scanner.last_txid is None:
                        await _move_aside(current, shared, as_writer, unfinished, token)
                    else:
                        await _close(current, shared, unfinished)
                return last
            if is_over:
                raise CorruptData(
                    current,
                    None,
                    f"{missing}{_damage_of(found)}: no segment is changed; see what is left with"
                    " `hdfsd journal verify` and `oev -r`",
                )
        except FileNotFoundError, FileExistsError:
            if is_over:
                raise
        await asyncio.sleep(AGAIN_MS / 1000)


async def _read_unfinished(
    current: str, shared: SharedFiles, as_writer: AsWriter
) -> tuple[list[_Unfinished], TxId, str | None]:
    """Returns the open segments (empty ones last), the last transaction, and a description of what
    is missing, if anything."""
    # If another writer takes over after the names were read, its segment is not among them.
    recorded, seen, names = await as_writer(
        Find(f"{current}/{COMMITTED}"), Find(f"{current}/{SEEN_TXID}"), Names(current)
    )
    names = recent_names(names)
    end, segments = DurableEnd.parse(recorded), segments_of(names)
    last = max((s.last_txid for s in segments if s.last_txid is not None), default=TxId(0))
    for name in left_over(names):
        await shared.run(Remove(f"{current}/{name}"))
    found, empty, begun = [], [], set()
    for segment in [*(s for s in segments if s.in_progress), *moved_aside(names, last)]:
        unfinished = await _scan(current, shared, segment, end.last_txid)
        if unfinished.scanner.last_txid is None:
            empty.append(unfinished)
        elif segment.first_txid not in begun:
            begun.add(segment.first_txid)
            last = max(last, unfinished.scanner.last_txid)
            found.append(unfinished)
    # Empty segments are renamed last, because a segment of the same name may hold transactions.
    found += [u for u in empty if files.parse_set_aside(u.segment.name) is None]
    if is_discarded(end, names):
        end = DurableEnd.parse(None)
    return found, last, missing_end(last, end, seen)


async def _scan(
    current: str, shared: SharedFiles, segment: SegmentFile, durable_txid: TxId
) -> _Unfinished:
    path = f"{current}/{segment.name}"
    scanner, offset = FrameScanner(path), 0
    unsure: list[tuple[int, bytes]] = []
    await shared.run(Refresh(path))
    while scanner.damage is None and not scanner.at_padding:
        (data,) = await shared.run(Read(path, offset, READ_BYTES))
        if not data:
            scanner.finish()
            break
        offset += len(data)
        run = scanner.feed(data)
        if run is not None and run.last_txid > durable_txid:
            unsure.append((scanner.end_offset - len(run.data), run.data))
            del unsure[:-UNSURE_READS_MAX]
    return _Unfinished(segment, scanner, unsure)


async def _move_aside(
    current: str, shared: SharedFiles, as_writer: AsWriter, empty: _Unfinished, token: str
) -> None:
    """Gives a segment without transactions the suffix `.empty` or `.corrupt`."""
    segment, path = empty.segment, empty.scanner.where
    if files.parse_segment(segment.name) is not None:
        # If this rename hangs, it may move a later writer's segment. The check of the writer then
        # fails, and the next recovery finds that segment under this name.
        moving = f"{current}/{moving_name(segment.first_txid, token)}"
        await as_writer(Rename(path, moving, replaces=True))
        path = moving
    suffix = "empty" if empty.scanner.layout_version is not None else "corrupt"
    name = f"{files.inprogress_name(segment.first_txid)}.{suffix}"
    await shared.run(Rename(path, f"{current}/{name}", replaces=True))


async def _close(current: str, shared: SharedFiles, unfinished: _Unfinished) -> None:
    scanner = unfinished.scanner
    path, last = scanner.where, scanner.last_txid
    assert last is not None
    if scanner.damage is not None:
        log.warning("ignoring incomplete data after the last transaction: %s", scanner.damage)
    # The name gives the end of the segment. The file is not truncated there: another recovery may
    # have read further before, and a replaced writer may still write after the cut.
    # The writer may never have synced what was just read, and a sync covers only what its own
    # machine has written. So the same bytes are written again.
    again: list[Step] = [Write(path, offset, data) for offset, data in unfinished.unsure]
    name = files.finalized_name(unfinished.segment.first_txid, last)
    log.info("recovered segment %s: renamed to %s", unfinished.segment.name, name)
    await shared.run(*again, Rename(path, f"{current}/{name}"))


def _damage_of(found: Sequence[_Unfinished]) -> str:
    damage = next((u.scanner.damage for u in reversed(found) if u.scanner.damage), None)
    return f" ({damage})" if damage else ""
