"""Adapter. `hdfsd lsSnapshottableDir`: the directories that allow snapshots."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    Syntax,
)
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.snapshots import table
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.paths_and_commands import message_of

SYNTAX = Syntax()
USAGE = """Usage:\x20
hdfs lsSnapshottableDir:\x20
\tGet the list of snapshottable directories that are owned by the current user.
\tReturn all the snapshottable directories if the current user is a super user.
"""


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 if the request fails."""
    conf, words = configuration_of(arguments)
    if words:
        print(USAGE, file=sys.stderr)
        return 1
    filesystems = FileSystems(conf)
    try:
        filesystem = filesystems.of("/")
        if not isinstance(filesystem, HdfsFileSystem):
            print("LsSnapshottableDir can only be used in DistributedFileSystem", file=sys.stderr)
            return 1
        print(table(filesystem.snapshots.directories()), end="")
    except HdfsdError as error:
        print(f"lsSnapshottableDir: {message_of(error)}", file=sys.stderr)
        return 1
    finally:
        filesystems.close()
    return 0
