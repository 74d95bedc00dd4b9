"""Driver. Works through long lists of files or segments without holding the event loop (P7)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from itertools import islice

from hdfsd.base.config.sizes import ORDINARY, Sizes


async def in_steps[T](items: Iterable[T], sizes: Sizes = ORDINARY) -> AsyncIterator[list[T]]:
    """Yields the items in batches, and lets other tasks run after each full batch."""
    rest = iter(items)
    while batch := list(islice(rest, sizes.listed_names_step)):
        yield batch
        if len(batch) == sizes.listed_names_step:
            await asyncio.sleep(0)


async def select[T, R](
    items: Iterable[T], choose: Callable[[list[T]], Iterable[R]], sizes: Sizes = ORDINARY
) -> list[R]:
    """Calls `choose` for each batch of the items, and joins the results."""
    return [one async for batch in in_steps(items, sizes) for one in choose(batch)]
