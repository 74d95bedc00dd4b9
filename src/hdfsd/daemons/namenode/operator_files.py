"""Adapter. The administrator's files of a NameNode: lists of DataNodes, and its log directory."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import IOFault
from hdfsd.base.storage.expected_mounts import bare_mount_point, record_mounts
from hdfsd.base.storage.mount_points import Mounts
from hdfsd.daemons.namenode.host_files import read_host_lists
from hdfsd.daemons.namenode.rack_files import read_rack_source
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.java_addresses import host_name
from hdfsd.io.java_properties import java_properties
from hdfsd.io.site import is_local_host
from hdfsd.namenode.calls.operator_files import OperatorFiles


def operator_files(read_configuration: Callable[[], Configuration]) -> OperatorFiles:
    """Returns access to these files. `read_configuration` rereads the site files, which may name
    other lists by now."""
    return OperatorFiles(
        lambda: read_host_lists(read_configuration()),
        write_report,
        read_configuration,
        lambda: read_rack_source(read_configuration()),
        has_name=lambda ip: is_local_host(ip) or host_name(ip) != ip,
        in_thread=in_daemon_thread,
        mounts=Mounts(bare_mount_point, record_mounts),
    )


def write_report(name: str, lines: Sequence[str]) -> None:
    """Replaces a file in the log directory. Raises IOFault or OSError."""
    directory = java_properties(os.environ).get("hadoop.log.dir")
    if directory is None:
        raise IOFault(f"{name} can't be written: set HADOOP_LOG_DIR for this NameNode")
    path = os.path.join(directory, name)
    partial = f"{path}.part"
    with open(partial, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.writelines(f"{line}\n" for line in lines)
    os.replace(partial, path)
