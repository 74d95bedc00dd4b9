"""Adapter. Ports for the daemons of tests, such that no two get the same one.

A port may be bound long after it was chosen, and a stopped cluster keeps its ports. Nothing shows
then that they are taken. So each worker of pytest has a range of its own, and uses it in turn.
"""

from __future__ import annotations

import os
import random
from collections import deque
from itertools import islice

from hdfsd.minicluster.processes import is_free

PORT_FIRST, PORT_END = 10_000, 20_000
"""Below the ports that `hdfsd cluster up` chooses by itself, and those of outgoing connections."""
SLICES = 8
BLOCK = 48
"""Ports for one cluster."""


def _own_ports() -> deque[int]:
    """From a random one on: other test runs may use the machine."""
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw")) % SLICES
    size = (PORT_END - PORT_FIRST) // SLICES
    begin = PORT_FIRST + worker * size
    ports = deque(range(begin, begin + size))
    ports.rotate(random.SystemRandom().randrange(size))
    return ports


_PORTS = _own_ports()
"""Those that were given out last are at the end."""


def free_ports(count: int) -> list[int]:
    """Consecutive free ports."""
    for _ in range(len(_PORTS)):
        ports = list(islice(_PORTS, count))
        if ports[-1] - ports[0] == count - 1 and all(map(is_free, ports)):
            _PORTS.rotate(-count)
            return ports
        _PORTS.rotate(-1)
    raise RuntimeError(f"no {count} free ports in a row for this worker")


def cluster_ports(count: int = BLOCK) -> list[int]:
    """Ports for `--port-base`: the cluster may use up to BLOCK of them."""
    assert count <= BLOCK
    return free_ports(BLOCK)[:count]
