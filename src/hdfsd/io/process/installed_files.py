"""Adapter. Lists the installed files of hdfsd and of all distributions that it requires."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from importlib import metadata
from typing import NamedTuple

import hdfsd

_REQUIREMENT = re.compile(r"([\w.-]+)(?:.*\bextra *== *['\"]([\w.-]+))?")
_UNUSED = re.compile(r"^\.\.|^/|__pycache__/|/tests/|\.(?:pyi|pyx|pxd|c|h|a)$")
"""The pattern of scripts, cached bytecode, and files that serve only builds and tests."""


class InstalledFile(NamedTuple):
    root: str
    """The directory of `sys.path` that contains the file."""
    name: str
    """The path below `root`."""
    size: int
    mtime_ns: int


def installed_files(extra: str = "") -> list[InstalledFile]:
    """Lists the files in a fixed order, with the dependencies of hdfsd's `extra`."""
    found = []
    for name, root in sorted({**dict(_recorded_files(extra)), **dict(_own_files())}.items()):
        if not _UNUSED.search(name):
            with suppress(FileNotFoundError):  # Packagers delete files that RECORD still lists.
                status = os.stat(f"{root}/{name}")
                found.append(InstalledFile(root, name, status.st_size, status.st_mtime_ns))
    return found


def _own_files() -> Iterator[tuple[str, str]]:
    """Walks the package, because the RECORD of an editable installation does not list it."""
    root = os.path.dirname(hdfsd.__path__[0])
    for directory, folders, names in os.walk(hdfsd.__path__[0], followlinks=True):
        folders[:] = set(folders) - {"__pycache__"}
        yield from ((f"{directory[len(root) + 1 :]}/{name}", root) for name in names)


def _recorded_files(extra: str) -> Iterator[tuple[str, str]]:
    wanted = ["hdfsd"]
    for name in wanted:
        try:
            distribution = metadata.distribution(name)
        except metadata.PackageNotFoundError:  # Only other platforms need it.
            continue
        for found in filter(None, map(_REQUIREMENT.match, distribution.requires or ())):
            if found[2] in (None, extra) and _normalized(found[1]) not in wanted:
                wanted.append(_normalized(found[1]))
        if name != "hdfsd":
            root = os.path.abspath(str(distribution.locate_file("")))
            yield from ((str(file), root) for file in distribution.files or ())


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "_", name).lower()
