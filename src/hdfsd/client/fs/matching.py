"""Driver. Finds the paths that a glob names, in any file system."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable

from hdfsd.base.globs import component_regex, has_wildcard, unescape
from hdfsd.base.paths import as_utf8
from hdfsd.client.fs.filesystem_types import FileStatus


def matching(
    status_of: Callable[[str], FileStatus | None],
    children_of: Callable[[str], Iterable[FileStatus]],
    pattern: str,
) -> dict[str, FileStatus]:
    """Returns the matches of an absolute pattern by their paths."""
    found = {"/": root} if (root := status_of("/")) else {}
    for component in pattern.strip("/").split("/"):
        directories, found = [path for path, one in found.items() if one.is_directory], {}
        for directory in directories:
            if has_wildcard(component):
                regex = component_regex(as_utf8(component))
                for child in children_of(directory):
                    if regex.fullmatch(as_utf8(child.name)):
                        found[posixpath.join(directory, child.name)] = child
            elif status := status_of(path := posixpath.join(directory, unescape(component))):
                found[path] = status
    return found
