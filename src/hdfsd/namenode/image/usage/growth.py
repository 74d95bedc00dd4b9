"""Core. Compares the usage of two images. Directories are matched by their paths, so a directory
that was renamed counts as new."""

from __future__ import annotations

from contextlib import suppress

import numpy as np

from hdfsd.base.errors import FileNotFound, PathIsNotDirectory
from hdfsd.namenode.image.usage.report import Row, largest, leaders, owners_of, values_at
from hdfsd.namenode.image.usage.totals import SIZES, Usage


class EarlierUsage:
    """The part of an image's usage that a comparison needs. It has nothing about single files, so
    the memory of the image can be freed before the next one is read."""

    def __init__(self, usage: Usage, path: str) -> None:
        tree, names = usage.tree, usage.table.names
        self._path = path
        self._columns = {name: usage.columns[name] for name in SIZES}
        self._missing = tree.outside
        self._root = tree.root
        parents = tree.parents.tolist()
        self._children = {(parents[one], names[one]): one for one in tree.by_depth(tree.is_current)}
        self._owners: dict[str, Row] = {}
        with suppress(FileNotFound, PathIsNotDirectory):
            self._owners = {row["owner"]: row for row in owners_of(usage, usage.find(path))}

    def growth(self, usage: Usage, limit: int) -> Row:
        """Returns what has changed until `usage`. Raises FileNotFound if that lacks the path."""
        tree, names, top = usage.tree, usage.table.names, usage.find(self._path)
        parents, earlier = tree.parents.tolist(), [self._missing] * len(tree.parents)
        earlier[tree.root] = self._root
        for one in tree.by_depth(tree.is_current)[1:]:
            earlier[one] = self._children.get((earlier[parents[one]], names[one]), self._missing)
        indexes = np.array(earlier)
        changes = {name: usage.columns[name] - old[indexes] for name, old in self._columns.items()}

        def directories(name: str) -> list[Row]:
            found = leaders(tree, top, changes[name], limit)
            return [{"path": usage.path(one), **values_at(changes, one)} for one in found]

        owners = [
            {"owner": row["owner"]}
            | {name: row[name] - self._owners.get(row["owner"], {}).get(name, 0) for name in SIZES}
            for row in owners_of(usage, top)
        ]
        return {
            "total": values_at(changes, top),
            "directories": directories("disk_bytes"),
            "files": directories("files"),
            "owners": largest([row for row in owners if max(row[n] for n in SIZES) > 0], limit),
        }
