"""No derived mode or ACL admits a user whom the original refuses, by the NameNode's own rule."""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations

from hdfsd.client.access import Access, first_mode
from hdfsd.client.acl_texts import ACCESS, AclEntry, acl_entry, parse_acl_spec
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.checks.permission import READ, WRITE, Principal
from hdfsd.namenode.namespace.state.tables.inode import Permission

GROUPS = ("old", "new", "named")
CALLERS = [
    Principal(user, frozenset(groups))
    for user in ("bob", "eve")
    for count in range(len(GROUPS) + 1)
    for groups in combinations(GROUPS, count)
]
INHERITED = tuple(parse_acl_spec("user:eve:rwx,group::rwx,group:new:rwx", with_permissions=True))


def originals() -> Iterator[Access]:
    dice = random.Random(1)
    for mode in range(0o600, 0o700):
        yield Access("ann", "old", mode)
        for _ in range(6):
            names = [(AclEntry.USER, "bob"), (AclEntry.GROUP, ""), (AclEntry.GROUP, "named")]
            acl = tuple(acl_entry(kind, ACCESS, dice.randrange(8), name) for kind, name in names)
            yield Access("ann", "old", mode, acl)


def admitted(access: Access) -> set[tuple[Principal, int]]:
    acl = tuple(ops.AclEntry(e.type, e.scope, e.permissions, e.name or None) for e in access.acl)
    permission = Permission(access.owner, access.group, access.mode)
    return {
        (who, bits)
        for who in CALLERS
        for bits in (READ, WRITE)
        if who.granted(permission, acl) >> bits & 1
    }


def test_a_file_in_another_group_admits_nobody_else() -> None:
    for old in originals():
        assert admitted(replace(old.for_another_group(), group="new")) <= admitted(old), old
    modes = [Access("ann", "old", mode).for_another_group().mode for mode in (0o640, 0o664, 0o644)]
    assert modes == [0o600, 0o644, 0o644]


def test_a_copy_without_the_acl_admits_nobody_else() -> None:
    for old in originals():
        assert admitted(Access("ann", "old", old.plain_mode())) <= admitted(old), old
        assert old.acl or old.plain_mode() == old.mode


def test_an_unfinished_file_admits_nobody_else_in_any_directory() -> None:
    for old in originals():
        mode = first_mode(old.mode, has_acl=bool(old.acl))
        for acl in ((), INHERITED):
            assert admitted(Access("ann", "new", mode, acl)) <= admitted(old), old
    assert [first_mode(mode) for mode in (0o644, 0o640, 0o444)] == [0o644, 0o600, 0o644]
    assert first_mode(0o1575, is_directory=True) == 0o1755
