"""Adapter. Measures the replay, the image and the memory of one NameNode with many files.

Both NameNodes start from a directory that they formatted themselves, plus the same segment of
edits: for each file an OP_ADD and an OP_CLOSE with one block. No DataNode reports the blocks, so
the NameNode stays in safe mode, where it serves reads and saves its namespace on request. Times are
measured from the start of a process to its first reply, minus the time of a start from an empty
directory.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from time import monotonic

from bench.clients.namenode_client import CLIENT_METHODS, Connection
from bench.report.figures import Figures
from bench.servers.cpu_time import cpu_s
from bench.servers.many_files import ManyFiles
from bench.servers.single_namenode import PATIENCE_S, Side
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import client_namenode


@contextmanager
def measured(kind: type[Side], many: ManyFiles, edits: Path, figures: Figures) -> Iterator[Side]:
    """Adds to the figures of rows.MILLION_ROWS, then yields the NameNode that has loaded the image.
    Raises RuntimeError."""
    last = many.path(many.count - 1)
    with kind.formatted() as side:

        def add(key: str, seconds: float, cpu_before_s: float) -> None:
            figures.add(key, seconds)
            figures.add_details(key, cpu_s=cpu_s(side.pid) - cpu_before_s, pss_mib=side.pss_mib())

        with side.running() as empty_s:
            empty_cpu_s, empty_mib = cpu_s(side.pid), side.needed_mib()
        os.link(edits, side.current / edits.name)
        with side.running(last) as seconds:
            add("replay", seconds - empty_s, empty_cpu_s)
            before_s = cpu_s(side.pid)
            seconds, stall_s = asyncio.run(save(side.address, many.path(0)))
            add("save", seconds, before_s)
            figures.add("stall", stall_s * 1000)
        with side.running(last) as seconds:
            add("load", seconds - empty_s, empty_cpu_s)
            figures.add("million_memory", (side.needed_mib() - empty_mib) * 1e6 / many.count)
            yield side


async def save(address: Address, path: str) -> tuple[float, float]:
    """Returns the seconds that saveNamespace takes, and the longest wait of another call."""
    connection, other = await Connection.open(address), await Connection.open(address)
    try:
        saving = asyncio.ensure_future(_timed_save(connection))
        request = client_namenode.GetFileInfoRequestProto(src=path)
        longest = 0.0
        while not saving.done():
            began = monotonic()
            await other.call(CLIENT_METHODS["getFileInfo"], request, PATIENCE_S)
            longest = max(longest, monotonic() - began)
            await asyncio.sleep(0.005)
        return await saving, longest
    finally:
        connection.close()
        other.close()


async def _timed_save(connection: Connection) -> float:
    began = monotonic()
    request = client_namenode.SaveNamespaceRequestProto()
    await connection.call(CLIENT_METHODS["saveNamespace"], request, PATIENCE_S)
    return monotonic() - began
