"""Adapter. Words for completion that come from files, the cluster or the configuration."""

from __future__ import annotations

import os
import threading
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice

from hdfsd.base.command_syntax import Source
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS
from hdfsd.base.config.nameservices import namenode_ids, nameservice_ids
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.site import configuration_of
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.tools.console.paths_and_commands import absolute, resolved

TIME_S = 2.0
"""The time after which completion gives up, because the user is waiting."""


def words_from(sources: Collection[Source], options: Sequence[str], current: str) -> list[str]:
    """Returns the words of all sources that can be read. `options` change the configuration."""
    # The timer ends the process, because a DNS look-up that hangs can't be interrupted otherwise.
    limit = threading.Timer(TIME_S, os._exit, (1,))
    limit.daemon = True
    limit.start()
    found: list[str] = []
    try:
        for source in sources:
            try:
                found += _words(source, options, current)
            except HdfsdError, OSError:
                continue
    finally:
        limit.cancel()
    return found


def _words(source: Source, options: Sequence[str], current: str) -> Iterable[str]:
    if source is Source.LOCAL_FILES:
        return _paths(Configuration.defaults(), current)
    conf, _ = configuration_of(options, anywhere=True)
    if source is Source.PATHS:
        return _paths(conf, current)
    if source is Source.NAMENODES:
        ids = (one for service in nameservice_ids(conf) for one in namenode_ids(conf, service))
        return filter(None, ids)
    if source is Source.NAMESERVICES:
        return conf.get_list("dfs.nameservices")
    return [f"{key}=" for key in KEYS] if source is Source.SETTINGS else KEYS


def _paths(conf: Configuration, current: str) -> list[str]:
    filesystems = FileSystems(conf)
    try:
        return paths_like(filesystems, current)
    finally:
        filesystems.close()


# --- paths ---

CANDIDATES_MAX = 1000
MORE = "…"


def paths_like(filesystems: FileSystems, text: str) -> list[str]:
    """Returns the paths that begin with `text`, written in the same form. Directories end in a
    slash. Raises HdfsdError or OSError."""
    directory, slash, name = text.rpartition("/")
    if directory.endswith((":", ":/")) and "/" not in directory.rstrip("/"):
        return []  # `hdfs://name` is not a path yet.
    filesystem = filesystems.of(text)
    path = absolute(filesystem, directory + slash)
    filesystem, path = resolved(filesystem, path)
    if isinstance(filesystem, HdfsFileSystem):
        found = _names(filesystem, path, name)
    else:
        rows = sorted(filesystem.children(path), key=lambda row: row.name)
        found = (
            (row.name, row.is_directory or row.is_link) for row in rows if row.name.startswith(name)
        )
    shown = (entry for entry in found if name or not entry[0].startswith("."))
    candidates = [
        f"{directory}{slash}{entry}{'/' if is_directory else ''}"
        for entry, is_directory in islice(shown, CANDIDATES_MAX)
    ]
    # A truncated list ends with an extra word. Without it, the shell would insert the common
    # prefix of the listed paths, which the other paths may lack.
    return [*candidates, text + MORE] if len(candidates) == CANDIDATES_MAX else candidates


def _names(filesystem: HdfsFileSystem, directory: str, start: str) -> Iterator[tuple[str, bool]]:
    """Yields the entries of a directory whose names begin with `start`. The NameNode starts its
    listing at that name, so the size of the directory does not matter."""
    if start:
        entry = f"{directory.rstrip('/')}/{start}"
        request = client_namenode.GetFileInfoRequestProto(src=entry)
        answer = filesystem.call_active("getFileInfo", request)
        if answer.HasField("fs"):
            yield start, _is_directory(answer.fs)
    after = start.encode()
    while True:
        listing = client_namenode.GetListingRequestProto(
            src=directory, startAfter=after, needLocation=False
        )
        page = filesystem.call_active("getListing", listing).dirList
        for row in page.partialListing:
            if not row.path.startswith(start.encode()):
                return
            after = row.path
            yield row.path.decode("utf-8", "replace"), _is_directory(row)
        if not page.remainingEntries or not page.partialListing:
            return


def _is_directory(status: hdfs.HdfsFileStatusProto) -> bool:
    return status.fileType == hdfs.HdfsFileStatusProto.IS_DIR
