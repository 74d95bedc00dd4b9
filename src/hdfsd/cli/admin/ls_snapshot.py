"""Adapter. `hdfsd lsSnapshot`: the snapshots of a directory."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    SNAPSHOT_DIRECTORY,
    Syntax,
)
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.fs.snapshots import table
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute, message_of

SYNTAX = Syntax(SNAPSHOT_DIRECTORY)
USAGE = f"""Invalid no of arguments
Usage:\x20
hdfs lsSnapshot {SYNTAX}:\x20
\tGet the list of snapshots for a snapshottable directory.
"""


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 if the request fails."""
    conf, words = configuration_of(arguments)
    if len(words) not in SYNTAX.word_counts:
        print(USAGE, file=sys.stderr)
        return 1
    filesystems = FileSystems(conf)
    try:
        # Hadoop uses the default file system even if the path names another (AdminHelper.getDFS).
        filesystem = default_hdfs(filesystems)
        print(table(filesystem.snapshots.of(absolute(filesystem, words[0]))), end="")
    except HdfsdError as error:
        print(f"lsSnapshot: {message_of(error)}", file=sys.stderr)
        return 1
    finally:
        filesystems.close()
    return 0
