"""The list of segments from Hadoop's JournalNode that keeps an old unfinished one."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import IllegalState
from hdfsd.journal.contact.listing import Reply, Request, list_segments

Row = tuple[int, int, bool]
STALE = (3, 5, True)


def listed(rows: list[Row]) -> list[Row]:
    async def ask(request: Request) -> Reply:
        chosen = [
            r for r in rows if r[1] >= request.sinceTxId and (request.inProgressOk or not r[2])
        ]
        if STALE in chosen[:-1]:
            shown = [
                f"[{a}-? (in-progress)]" if is_open else f"[{a},{b}]" for a, b, is_open in chosen
            ]
            raise IllegalState(f"Invalid log manifest (log {shown[0]} overlaps ...)\n{shown}")
        reply = Reply()
        for first, last, is_open in chosen:
            reply.manifest.logs.add(startTxId=first, endTxId=last, isInProgress=is_open)
        return reply

    reply = asyncio.run(list_segments(ask, Request(sinceTxId=1, inProgressOk=True)))
    return [(row.startTxId, row.endTxId, row.isInProgress) for row in reply.manifest.logs]


@pytest.mark.parametrize(
    "later",
    [
        [(3, 5, False)],
        [(3, 8, False), (9, 12, True)],
        [(9, 12, True)],
        [(9, 12, False)],
        [(9, 12, False), (13, 13, True)],
    ],
)
def test_the_old_segment_is_left_out(later: list[Row]) -> None:
    assert listed([(1, 2, False), STALE, *later]) == [(1, 2, False), *later]


def test_the_newest_unfinished_segment_stays() -> None:
    assert listed([(1, 2, False), STALE]) == [(1, 2, False), STALE]
