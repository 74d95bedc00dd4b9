"""Data. The files that an administrator writes or reads, outside the NameNode's own directories."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import IOFault
from hdfsd.base.storage.mount_points import Mounts
from hdfsd.namenode.blocks.host_lists import HostLists
from hdfsd.namenode.blocks.topology.sources import RackSource


def _no_directory(name: str, lines: Sequence[str]) -> None:
    raise IOFault(f"{name} can't be written: this node has no log directory")


@dataclass(frozen=True, slots=True)
class OperatorFiles:
    """The functions that access the administrator's files. All of them block."""

    read_host_lists: Callable[[], HostLists] = HostLists
    """A function that reads which DataNodes may join or must leave. It raises ConfigError."""
    write_report: Callable[[str, Sequence[str]], None] = _no_directory
    """A function that writes lines to a file in the log directory. It raises IOFault or OSError."""
    read_configuration: Callable[[], Configuration] = Configuration.defaults
    """A function that reads the site files again. It raises ConfigError."""
    read_rack_source: Callable[[], RackSource] = RackSource
    """A function that reads the topology table or finds the script. It raises ConfigError."""
    has_name: Callable[[str], bool] = lambda ip: True
    """A function that returns whether an IP address is local or has a name in the hosts file or the
    DNS."""
    mounts: Mounts = Mounts()  # noqa: RUF009 (it is immutable)
    in_thread: Callable[[Callable[[], bool]], Awaitable[bool]] | None = None
    """A function that gives `has_name` a thread of its own, instead of one from the shared pool."""
