"""Core. The children of directories, sorted by name in Hadoop's order."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from operator import lt

from hdfsd.base.containers.name_column import NameColumn, names_of
from hdfsd.base.errors import InvariantBroken
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW

_SIGNED = bytes(byte ^ 0x80 for byte in range(256))


def name_order(name: bytes) -> bytes:
    """Returns the sort key of a name. Hadoop compares bytes as signed, so names that begin with a
    non-ASCII character come first (DFSUtilClient.compareBytes). Images and listings use this
    order."""
    return name.translate(_SIGNED)


def comes_before(name: bytes, other: bytes) -> bool:
    """Returns whether a name comes before another one in a directory."""
    if name.isascii() and other.isascii():
        return name < other
    return name_order(name) < name_order(other)


def are_sorted(names: Sequence[bytes]) -> bool:
    """Returns whether each name comes before the next one."""
    keys = names if b"".join(names).isascii() else list(map(name_order, names))
    return all(map(lt, keys, islice(keys, 1, None)))


class Children:
    def __init__(self, names: NameColumn) -> None:
        """Creates an empty table. `names` holds the name of each row."""
        self._names = names
        self.rows: dict[int, array[int]] = {}
        """The rows of the children, sorted by name, by the row of their directory. Empty
        directories have no entry."""
        self._beyond_ascii: set[int] = set()
        """Directories that have or had a non-ASCII name: plain byte order is wrong for them."""
        # The last result of `find`: a request looks up a name, then its op does so again.
        self._seen_directory = NO_ROW
        self._seen_name = b""
        self._seen_at = 0

    def find(self, directory: int, name: bytes) -> int:
        """Returns the row of the child with this name, or NO_ROW."""
        rows = self.rows.get(directory)
        if rows is None:
            return NO_ROW
        if directory == self._seen_directory and name == self._seen_name:
            at = self._seen_at
        else:
            at = self._place(directory, rows, name)
            self._seen_directory = directory
            self._seen_name = name
            self._seen_at = at
        if at < len(rows):
            row = rows[at]
            if self._names[row] == name:
                return row
        return NO_ROW

    def _place(self, directory: int, rows: array[int], name: bytes) -> int:
        names = self._names
        if not isinstance(names, list):
            return names.place(rows, name)
        if name.isascii() and directory not in self._beyond_ascii:
            return bisect_left(rows, name, key=names.__getitem__)
        return bisect_left(rows, name_order(name), key=lambda row: name_order(names[row]))

    def index_from(self, directory: int, name: bytes) -> int:
        """Returns the index of the first child whose name does not come before this one."""
        rows = self.rows.get(directory)
        return 0 if rows is None or not name else self._place(directory, rows, name)

    def index_after(self, directory: int, name: bytes) -> int:
        """Returns the index of the first child whose name comes after this one."""
        rows = self.rows.get(directory)
        if rows is None:
            return 0
        at = self._place(directory, rows, name)
        return at + (at < len(rows) and self._names[rows[at]] == name)

    def of_all(self, directories: Iterable[int]) -> array[int]:
        """Returns the children of several directories, one directory after the other."""
        return array("i", b"".join(filter(None, map(self.rows.get, directories))))

    def last(self, directory: int) -> int:
        """Returns the last child of a directory, or NO_ROW when it is empty."""
        rows = self.rows.get(directory)
        return NO_ROW if rows is None else rows[-1]

    # ---- changes

    def add(self, directory: int, row: int) -> None:
        """Adds a child. Raises InvariantBroken if the directory already has a child of that
        name."""
        name = self._names[row]
        rows = self.rows.get(directory)
        if rows is None:
            self.insert_at(directory, 0, row)
        elif comes_before(self._names[rows[-1]], name):
            self.insert_at(directory, len(rows), row)
        elif self.find(directory, name) == NO_ROW:
            self.insert_at(directory, self._seen_at, row)
        else:
            raise InvariantBroken(f"tree: directory {directory} has two children {name!r}")

    def insert_at(self, directory: int, at: int, row: int) -> None:
        """Inserts a child at the index `at`, which must be where its name belongs."""
        if not self._names[row].isascii():
            self._beyond_ascii.add(directory)
        rows = self.rows.get(directory)
        if rows is None:
            self.rows[directory] = array("i", (row,))
        else:
            rows.insert(at, row)
        self._seen_directory = NO_ROW

    def forget_search(self) -> None:
        """Drops the cached result of `find`. Call this after changing `rows` directly, as the
        extension does."""
        self._seen_directory = NO_ROW

    def remove(self, directory: int, row: int) -> None:
        """Removes a child. Raises InvariantBroken if the row is not a child of the directory."""
        if self.find(directory, self._names[row]) != row:
            raise InvariantBroken(f"tree: {self._names[row]!r} is not in directory {directory}")
        self.remove_at(directory, self._seen_at)

    def remove_last(self, directory: int, count: int = 1) -> None:
        """Removes the last `count` children."""
        rows = self.rows[directory]
        del rows[len(rows) - count + 1 :]
        self.remove_at(directory, len(rows) - 1)

    def remove_at(self, directory: int, at: int) -> None:
        rows = self.rows[directory]
        if len(rows) == 1:
            self.clear(directory)
        else:
            del rows[at]
            self._seen_directory = NO_ROW

    def clear(self, directory: int) -> None:
        self.rows.pop(directory, None)
        self._beyond_ascii.discard(directory)
        self._seen_directory = NO_ROW

    def set_all(self, directory: int, rows: array[int]) -> None:
        """Sets the children of an empty directory; `rows` must be sorted by name."""
        if rows:
            self.rows[directory] = rows
        if not b"".join(names_of(self._names, rows)).isascii():
            self._beyond_ascii.add(directory)
        self._seen_directory = NO_ROW

    def copy(self, directory: int, to: int) -> None:
        """Copies the list of children to an empty row."""
        if directory in self.rows:
            self.rows[to] = self.rows[directory][:]
        if directory in self._beyond_ascii:
            self._beyond_ascii.add(to)
        self._seen_directory = NO_ROW

    def share_if_equal(self, copy: int, neighbour: int) -> None:
        """Lets two successive snapshot copies of a directory use one list, if theirs are equal."""
        if (rows := self.rows.get(neighbour)) is not None and rows == self.rows.get(copy):
            self.rows[copy] = rows

    def copy_changed(self, directory: int, to: int, changes: Mapping[bytes, int]) -> None:
        """Works like `copy`, but gives each name in `changes` that row, or none for NO_ROW."""
        old, new, done = self.rows.get(directory, array("i")), array("i"), 0
        for name in sorted(changes, key=name_order):
            at = self.index_from(directory, name)
            new += old[done:at]
            if changes[name] != NO_ROW:
                new.append(changes[name])
            done = at + (at < len(old) and self._names[old[at]] == name)
        if rows := new + old[done:]:
            self.rows[to] = rows
        if directory in self._beyond_ascii or not b"".join(changes).isascii():
            self._beyond_ascii.add(to)
        self._seen_directory = NO_ROW
