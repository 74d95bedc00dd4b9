"""Adapter. A directory for the domain sockets of DataNodes, which refuse any below /tmp."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest import SkipTest

from hdfsd.datanode.short_circuit.domain_server import problem_of


@contextmanager
def socket_directory() -> Iterator[Path]:
    """Yields a new directory with a short and protected path, and removes it afterwards."""
    places = (os.environ.get("XDG_RUNTIME_DIR", ""), str(Path.home()), "/run", os.getcwd())
    usable = [p for p in places if os.access(p, os.W_OK) and not problem_of(f"{p}/{'x' * 40}")]
    if not usable:
        raise SkipTest(f"none of {places} is both writable and protected from other users")
    with tempfile.TemporaryDirectory(prefix=".hdfsd-", dir=usable[0]) as directory:
        yield Path(directory)


def short_circuit_settings(directory: Path) -> dict[str, str]:
    """Returns the settings that turn short-circuit reads on, for DataNodes and clients."""
    return {
        "dfs.client.read.shortcircuit": "true",
        "dfs.domain.socket.path": f"{directory}/dn._PORT",
    }
