"""Driver. Finds the paths that a glob names, in any file system."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable
from functools import partial

from hdfsd.base.globs import component_regex, has_wildcard, unescape
from hdfsd.base.paths import as_utf8
from hdfsd.client.fs.filesystem_types import FileStatus


def matching(
    status_of: Callable[[str], FileStatus | None],
    children_of: Callable[[str], Iterable[FileStatus]],
    pattern: str,
    mapped: Callable[..., Iterable[dict[str, FileStatus]]] = map,
) -> dict[str, FileStatus]:
    """Returns the matches of an absolute pattern by their paths. `mapped` replaces `map` for the
    directories of one level."""

    def matches_in(component: str, directory: str) -> dict[str, FileStatus]:
        if not has_wildcard(component):
            status = status_of(path := posixpath.join(directory, unescape(component)))
            return {path: status} if status else {}
        regex = component_regex(as_utf8(component))
        children = (one for one in children_of(directory) if regex.fullmatch(as_utf8(one.name)))
        return {posixpath.join(directory, child.name): child for child in children}

    found = {"/": root} if (root := status_of("/")) else {}
    for component in pattern.strip("/").split("/"):
        directories, found = [path for path, one in found.items() if one.is_directory], {}
        for matches in mapped(partial(matches_in, component), directories):
            found |= matches
    return found
