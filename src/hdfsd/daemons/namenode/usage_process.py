"""Adapter. Runs the child process that computes the usage of an image.

The child is a new program and no fork, so it shares nothing with the NameNode. It reads the image
as columns and builds no namespace.
"""

from __future__ import annotations

import asyncio
import socket

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.io.child_module import end_child, start_child

MODULE = "hdfsd.cli.usage.child"
OUTPUT_BYTES_MAX = 1 << 26
PAGE_ROWS = 10


async def compute_usage(settings: NameNodeSettings, path: str) -> list[bytes]:
    """Returns the lines that the child prints. Raises OSError, or ValueError if they are too
    long. The child ends if the caller is cancelled."""
    limit = max(PAGE_ROWS, settings.usage_metrics_top)
    access_times = "on" if settings.limits.access_time_precision_ms > 0 else "off"
    ours, theirs = socket.socketpair()
    with theirs:
        reader, writer = await asyncio.open_connection(sock=ours, limit=OUTPUT_BYTES_MAX)
        try:
            pid = start_child(MODULE, theirs, 1, path, str(limit), access_times)
        except OSError:
            writer.close()
            raise
    try:
        return [line async for line in reader]
    finally:
        writer.close()
        end_child(pid)
