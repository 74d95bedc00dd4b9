"""Core. The formula for the space of a file (INodeFile.storagespaceConsumed).

Quotas, content summaries, their batches and the readers of images all use it. The *size* of a file
is the bytes in one replica, and its *space* is the bytes on all disks. A striped file has no
replicas, so its size is 0. For example, 6 MiB take 18 MiB with three replicas, and 9 MiB with the
policy RS-6-3-1024k.
"""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.twins import restated_in
from hdfsd.protocol.erasure.layout import Amount, Layout


@restated_in("usage::space")
def size_and_space(
    stored: Amount, replication: Amount | int, is_striped: bool = False
) -> tuple[Amount, Amount]:
    """Returns the size and the space of one file, or of an array of files. `stored` is the sum of
    the blocks' lengths, or of `Layout.stored_bytes` for block groups. A replication of 0 counts
    as 1."""
    if is_striped:
        return stored * 0, stored
    return stored, stored * (replication + (replication == 0))


@restated_in("usage::of_blocks")
def of_blocks(
    lengths: Iterable[int], replication: int, striping: Layout | None, open_bytes: int = 0
) -> tuple[int, int]:
    """Returns the size and the space of a file whose finished blocks have these lengths.

    A block that is being written counts as full in every replica or unit. `open_bytes` is the
    number of such blocks times the file's block size.
    """
    if striping is None:
        return size_and_space(sum(lengths) + open_bytes, replication)
    stored = sum(map(striping.stored_bytes, lengths)) + open_bytes * striping.units
    return size_and_space(stored, replication, is_striped=True)
