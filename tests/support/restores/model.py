"""Core. A plain model of trees and their versions, and of who may read what in them."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import combinations

GROUPS = ("hr", "ops", "staff")
USERS: Mapping[str, tuple[str, ...]] = {
    "-".join(("user", *groups)): groups
    for count in range(len(GROUPS) + 1)
    for groups in combinations(GROUPS, count)
}
"""One ordinary user for each set of groups."""
READ, WRITE, EXECUTE = 4, 2, 1
WORD_BYTES = 16
"""Files consist of random words of this size, so each word shows where a copy came from."""
ASIDE, TEMPORARY = ".hdfsd-replaced-", ".distcp.tmp."
ACCESS = ("owner", "group", "mode", "acl")
COMPARED = (
    *ACCESS,
    *("is_directory", "data", "checksum", "xattrs", "replication", "block_size"),
    *("storage_policy", "erasure_coding", "quotas"),
)


@dataclass(frozen=True, slots=True)
class Entry:
    inode: int
    is_directory: bool
    owner: str
    group: str
    mode: int
    acl: tuple[str, ...]
    """The entries that the mode does not hold, such as `user:bob:r-x`."""
    replication: int
    block_size: int
    storage_policy: int
    erasure_coding: int
    """The id of the policy, which is 0 for replication."""
    is_open: bool
    has_blocks: bool
    data: bytes = b""
    checksum: str = ""
    xattrs: frozenset[tuple[str, bytes]] = frozenset()
    quotas: tuple[int, ...] = ()
    shown_data: bytes = b""
    """What a snapshot shows today of a file that was open. It may include later writes."""

    def differences(self, other: Entry, names: tuple[str, ...] = COMPARED) -> list[str]:
        return [name for name in names if getattr(self, name) != getattr(other, name)]

    def allows(self, user: str, right: int) -> bool:
        """Checks one right of an ordinary user, by the rules of POSIX ACLs."""
        if user == self.owner:
            return bool(self.mode >> 6 & right)
        letter, mask = {READ: "r", WRITE: "w", EXECUTE: "x"}[right], self.mode >> 3 & right
        acl = [text.split(":") for text in self.acl if not text.startswith("default:")]
        named = [rights for kind, name, rights in acl if (kind, name) == ("user", user)]
        of_groups = [
            rights
            for kind, name, rights in acl or [["group", "", "rwx"]]
            if kind == "group" and (name or self.group) in USERS[user]
        ]
        if matching := named or of_groups:
            return bool(mask) and any(letter in rights for rights in matching)
        return bool(self.mode & right)


Tree = dict[str, Entry]
"""Entries by their absolute paths. Everybody may pass through the directories above the top."""


@dataclass(slots=True)
class Version:
    """A snapshot, with the tree as it was when the snapshot was taken."""

    name: str
    tree: Tree
    time: str | None
    """A time between this snapshot and the next one. A rename makes it unknown to the NameNode."""


def words_of(data: bytes) -> set[bytes]:
    starts = range(0, len(data) - WORD_BYTES + 1, WORD_BYTES)
    return {data[start : start + WORD_BYTES] for start in starts}


def is_within(path: str, top: str) -> bool:
    return path == top or path.startswith(f"{top}/")


def is_of_a_restore(path: str) -> bool:
    """Returns whether a path belongs to a restore's temporary files or to what it moved aside."""
    return f"/{ASIDE}" in path or f"/{TEMPORARY}" in path


def below(tree: Tree, top: str) -> Tree:
    """Returns the entry `top` and the users' entries below it."""
    return {
        path: entry
        for path, entry in tree.items()
        if is_within(path, top) and not is_of_a_restore(path)
    }


def ancestors(path: str) -> Iterator[str]:
    while (path := posixpath.dirname(path)) != "/":
        yield path


def readers(tree: Tree, path: str) -> set[str]:
    """Returns the ordinary users who can read a file, or list a directory."""
    entry, way = tree[path], [tree[one] for one in ancestors(path) if one in tree]
    return {
        user
        for user in USERS
        if entry.allows(user, READ) and all(one.allows(user, EXECUTE) for one in way)
    }
