"""Adapter. Ports for the daemons of tests, such that no two get the same one.

A port may be bound long after it was chosen, and a stopped cluster keeps its ports. Nothing shows
then that they are taken. So all workers and all runs of pytest on the machine go through one range
in turn, with the position in a locked file.
"""

from __future__ import annotations

import fcntl
import os
import tempfile
from pathlib import Path

from hdfsd.testing.minicluster.processes import is_free

HOST = "127.0.0.1"
PORT_FIRST, PORT_END = 10_000, 20_000
"""Below the ports that `hdfsd cluster up` chooses by itself, and those of outgoing connections."""
HTTPFS_PORT = 14_000
"""The one port in the range that the default configuration gives to a daemon. A failover controller
does not borrow it for its pages."""
BLOCK = 64
"""The number of ports for one cluster."""
POSITION = Path(tempfile.gettempdir(), f"hdfsd-test-ports-{os.getuid()}")


def free_ports(count: int) -> list[int]:
    """Returns consecutive free ports."""
    descriptor = os.open(POSITION, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        position = int.from_bytes(os.pread(descriptor, 2, 0))
        size = PORT_END - PORT_FIRST
        for step in range(size):
            first = (position + step) % size
            ports = list(range(PORT_FIRST + first, PORT_FIRST + first + count))
            if ports[-1] < PORT_END and HTTPFS_PORT not in ports and all(map(is_free, ports)):
                os.pwrite(descriptor, (first + count).to_bytes(2), 0)
                return ports
    finally:
        os.close(descriptor)
    raise RuntimeError(f"no {count} free ports in a row between {PORT_FIRST} and {PORT_END}")


def cluster_ports(count: int = BLOCK) -> list[int]:
    """Returns ports for `--port-base`: the cluster may use up to BLOCK of them."""
    assert count <= BLOCK
    return free_ports(BLOCK)[:count]
