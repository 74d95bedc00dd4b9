"""Adapter. `hdfsd snapshotDiff`: what changed between two snapshots, or since one."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    SNAPSHOT_DIRECTORY,
    Argument,
    Syntax,
)
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.snapshot_diff import text
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.paths_and_commands import absolute, message_of

SYNTAX = Syntax(SNAPSHOT_DIRECTORY, Argument("<from>"), Argument("<to>"))
USAGE = f"""Usage:\x20
hdfs snapshotDiff {SYNTAX}:
\tGet the difference between two snapshots,\x20
\tor between a snapshot and the current tree of a directory.
\tFor <from>/<to>, users can use "." to present the current status,
\tand use ".snapshot/snapshot_name" to present a snapshot,
\twhere ".snapshot/" can be omitted
"""
PREFIXES = (".snapshot/", "/.snapshot/")


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 if the request fails."""
    conf, words = configuration_of(arguments)
    if len(words) not in SYNTAX.word_counts:
        print(USAGE, file=sys.stderr)
        return 1
    directory, start, end = words[0], snapshot_name(words[1]), snapshot_name(words[2])
    filesystems = FileSystems(conf)
    try:
        filesystem = filesystems.of(directory)
        if not isinstance(filesystem, HdfsFileSystem):
            print("SnapshotDiff can only be used in DistributedFileSystem", file=sys.stderr)
            return 1
        path = absolute(filesystem, directory)
        # The report ends with a line break, and Java's println adds another one.
        print(text(path, start, end, filesystem.snapshots.difference(path, start, end)))
    except HdfsdError as error:
        print(f"snapshotDiff: {message_of(error)}", file=sys.stderr)
        return 1
    finally:
        filesystems.close()
    return 0


def snapshot_name(word: str) -> str:
    """Returns the snapshot name in an argument, or "" for `.`, which is the current state."""
    if word == ".":
        return ""
    for prefix in PREFIXES:
        if word.startswith(prefix):
            return word.removeprefix(prefix)
    return word
