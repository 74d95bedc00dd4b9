"""Adapter. Lists the installed files of hdfsd and of all distributions that it requires.

This module reads METADATA and RECORD itself, because `importlib.metadata` would add its time and
memory to every daemon.
"""

from __future__ import annotations

import csv
import os
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import hdfsd

_REQUIREMENT = re.compile(r"^Requires-Dist: *([\w.-]+)(?:.*\bextra *== *['\"]([\w.-]+))?", re.M)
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
    unvisited, wanted = _distributions(), ["hdfsd"]
    for name in wanted:
        if (info := unvisited.pop(_normalized(name), None)) is None:
            continue
        with suppress(FileNotFoundError):  # A system's own packages may have no RECORD.
            required = _REQUIREMENT.findall((info / "METADATA").read_text("utf-8", "replace"))
            wanted += [other for other, its_extra in required if its_extra in ("", extra)]
            if name != "hdfsd":
                root, lines = str(info.parent), (info / "RECORD").read_text("utf-8").splitlines()
                yield from ((row[0], root) for row in csv.reader(lines) if row)


def _distributions() -> dict[str, Path]:
    """Returns the directory with the metadata of each installed distribution."""
    found: dict[str, Path] = {}
    for root in map(os.path.abspath, sys.path):
        with suppress(OSError):
            for name in os.listdir(root):
                if name.endswith(".dist-info"):
                    found.setdefault(_normalized(name.partition("-")[0]), Path(root, name))
    return found


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "_", name).lower()
