"""Adapter. Finds the paths that begin with what has been typed, for completion."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.tools.console.paths_and_commands import absolute, resolved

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
