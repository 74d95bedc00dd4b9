"""Chooses paths in a namespace. It uses few names, so that calls often hit existing paths."""

from __future__ import annotations

from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT, SYMLINK
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.ports.randomness import SimDice

ANY_KIND = (FILE, DIRECTORY, SYMLINK)
_NAMES = ("a", "b", "c", "d", "é", "part-of-a-long-name")
_ODD_NAMES = ("", ".", "..", ".snapshot", ".reserved", "x:y", "😀", "n" * 256, "a/b", ".Trash")
_ODD_PATHS = (
    *("", "a", "/", "/.reserved", "/.reserved/raw", "/.reserved/.inodes", "/.reserved/.inodes/x"),
    *("/.reserved/.inodes/1", "/.reserved/other", "/.snapshot", "/user/ann/.Trash/Current"),
    "/" + "/".join(["n" * 250] * 40),
)


def joined(directory: str, name: str) -> str:
    return f"{directory.rstrip('/')}/{name}"


class Paths:
    def __init__(self, ns: Namespace, dice: SimDice, focus: str) -> None:
        self._ns, self._dice, self._top = ns, dice, max(ROOT, ns.lookup(focus))

    def rows(self, *kinds: int) -> list[int]:
        return [row for row in self._ns.subtree(self._top) if self._ns.kinds[row] in kinds]

    def existing(self, *kinds: int) -> str:
        rows = self.rows(*kinds or ANY_KIND)
        return self._ns.path_of_row(self._dice.pick(rows)) if rows else "/missing"

    def new(self) -> str:
        """Returns a path in an existing directory. Something may be there already."""
        return joined(self.existing(DIRECTORY), self._dice.pick(_NAMES))

    def children(self, directory: str) -> list[str]:
        rows = self._ns.children.rows.get(self._ns.lookup(directory), ())
        return [self._ns.path_of_row(row) for row in rows]

    def snapshot_root(self) -> tuple[str, list[str]]:
        """Returns a snapshottable directory, and the names of its snapshots."""
        row, record = self._dice.pick(self._ns.snapshots.snapshottable() or [(ROOT, None)])
        return self._ns.path_of_row(row), [one.name for one in record.snapshots] if record else []

    def in_snapshot(self) -> str:
        ns, dice = self._ns, self._dice
        root, names = self.snapshot_root()
        if not names:
            return joined(root, ".snapshot/missing")
        row, name = ns.lookup(root), dice.pick(names)
        snapshot_id = ns.snapshots.directories[row].named(name).snapshot_id
        path = joined(root, f".snapshot/{name}")
        while dice.chance(0.6) and (
            children := ns.children.rows.get(ns.snapshots.version_at(row, snapshot_id))
        ):
            row = dice.pick(children)
            path += f"/{ns.names[row].decode()}"
        return path

    def odd(self, path: str) -> str:
        """Returns another spelling of a path, or a path that most calls refuse."""
        pick, ns = self._dice.pick, self._ns
        by_id = f"/.reserved/.inodes/{ns.ids[pick(self.rows(*ANY_KIND))]}"
        return pick(
            (
                *(f"{path}/", f"/{path}", f"/.reserved/raw{path}", f"/.reserved/raw{path}"),
                *(by_id, by_id + pick(("/..", "/a", "/a/b")), joined(path, pick(_ODD_NAMES))),
                *(joined(self.existing(FILE, SYMLINK), "a"), self.existing(), self.new()),
                *(self.in_snapshot(), self.in_snapshot() + pick(("/a", "/a/b", "/.snapshot"))),
                *(joined(self.snapshot_root()[0], ".snapshot"), pick(_ODD_PATHS), pick(_ODD_PATHS)),
                "/.reserved",
            )
        )
