"""Access checks agree with a model that uses sets of letters instead of bits."""

from __future__ import annotations

from collections.abc import Callable
from itertools import product
from random import Random
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl
from hdfsd.journal.editlog.ops import ACL_ACCESS, ACL_DEFAULT, ACL_GROUP, ACL_USER, AclEntry
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import READ, WRITE, Principal
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.state.tables.inode import ROOT, Permission
from tests.support.steps import counted, finished

RIGHTS = [set(letters) for letters in ("", "x", "w", "wx", "r", "rx", "rw", "rwx")]
USERS, GROUPS = ("alice", "bob", "carol"), ("guests", "staff", "wheel")
BOB = Principal(b"bob".decode(), frozenset({"guests"}))
"""A caller between the two other users. As in a real call, its name is an object of its own."""


def model_allows(
    own: Permission, bits: int, acl: tuple[AclEntry, ...] = (), who: Principal = BOB
) -> bool:
    """Follows the access check algorithm of POSIX ACLs."""
    owner, mask, other = (RIGHTS[int(digit)] for digit in f"{own.mode:04o}"[1:])
    access = [e for e in acl if e.scope == ACL_ACCESS] or [AclEntry(ACL_GROUP, ACL_ACCESS, 7)]
    named = [e for e in access if (e.type, e.name) == (ACL_USER, who.user)]
    groups = [e for e in access if e.type == ACL_GROUP and (e.name or own.group) in who.groups]
    offers = [RIGHTS[e.permission] & mask for e in named or groups] or [other]
    return any(RIGHTS[bits] <= one for one in ([owner] if who.user == own.user else offers))


def protects(directory: Permission, child: Permission) -> bool:
    return directory.mode >= 0o1000 and BOB.user not in (directory.user, child.user)


def passes(check: Callable[..., Any], *arguments: Any, **options: Any) -> bool:
    try:
        if steps := check(*arguments, **options):
            finished(steps)
    except AccessControl:
        return False
    return True


def take_snapshot(world: Any, name: str) -> int:
    world.do(snapshots.allow, "/")
    world.do(snapshots.create, "/", name)
    return sum(type(op) is type(world.applied[-1]) for op in world.applied) - 1


def test_modes_and_acls_grant_what_the_model_grants() -> None:
    dice = Random(0)
    keys = [*product([ACL_USER], USERS), *product([ACL_GROUP], (None, *GROUPS))]
    for _ in range(600):
        who = Principal(BOB.user, frozenset(dice.sample(GROUPS, dice.randrange(3))))
        own = Permission(dice.choice(USERS), dice.choice(GROUPS), dice.randrange(0o2000))
        acl = tuple(
            AclEntry(kind, scope, dice.randrange(8), name)
            for scope in (ACL_ACCESS, ACL_DEFAULT)
            if dice.random() < 0.6
            for kind, name in keys
            if name is None or dice.random() < 0.4
        )
        expected = sum(2**bits for bits in range(8) if model_allows(own, bits, acl, who))
        assert who.granted(own, acl or None) == expected, (own, acl, who.groups)


@pytest.mark.parametrize(("step", "is_native"), [(0, True), (0, False), (1, False), (100, False)])
def test_the_checks_of_a_changing_tree_agree_with_the_model(
    new_world: Any, monkeypatch: pytest.MonkeyPatch, step: int, is_native: bool
) -> None:
    monkeypatch.setattr(native, "AVAILABLE", is_native and native.AVAILABLE)
    world, dice = new_world(Limits(summary_step=step, block_size_min=1)), Random(step + is_native)
    ns, filled, files = world.ns, ["/t", "/t/a", "/t/a/b"], ["/t/f", "/t/a/b/f"]
    world.write("/a/b/f")  # These inodes get lower rows than the top of their tree.
    world.write("/t/f")
    world.mkdir("/t/empty")
    world.do(mutate.rename_old, "/a", "/t/a")
    paths, top, own = [*filled, "/t/empty", *files], ns.lookup("/t"), {}
    parents = {path: path.rpartition("/")[0] for path in paths[1:]}
    for turn in range(60):
        for path in paths:
            mode = dice.choice([0o777] * 4 + [0o1777, dice.randrange(0o2000)])
            own[path] = Permission(dice.choice(USERS), "staff", mode)
            world.do(mutate.set_owner, path, own[path].user, "staff")
            world.do(mutate.set_permission, path, mode)
        for (path, parent), bits in product(parents.items(), (READ, WRITE, 1)):
            is_protected = bits == WRITE and protects(own[parent], own[path])
            expected = model_allows(own[parent], bits) and not is_protected
            assert passes(permission.check_parent, ns, BOB, ns.lookup(path), bits) == expected
        assert passes(permission.check_owner, ns, BOB, top) == (own["/t"].user == "bob")
        expected = all(model_allows(own[path], 1) for path in filled)
        assert passes(permission.check_traverse, ns, BOB, ns.lookup("/t/a/b")) == expected
        expected = all(model_allows(own[path], 7) for path in filled)
        expected &= not any(protects(own[parent], own[path]) for path, parent in parents.items())
        assert passes(permission.check_subtree, ns, BOB, top, 7, ignore_empty=True) == expected
        expected &= model_allows(own["/t/empty"], 7)
        assert passes(permission.check_subtree, ns, BOB, top, 7) == expected
        snapshot = take_snapshot(world, f"s{turn}")
        assert passes(permission.check_snapshot_subtree, ns, BOB, top, snapshot, 7) == expected
        assert passes(permission.check_subtree, ns, BOB, ns.lookup("/t/f"), 7)


def test_a_closed_root_stops_every_path(world: Any) -> None:
    world.mkdir("/d", 0o777)
    row = world.ns.lookup("/d")
    assert passes(permission.check_traverse, world.ns, BOB, row)
    world.do(mutate.set_permission, "/", 0o700)
    assert not passes(permission.check_traverse, world.ns, BOB, row)
    assert not passes(permission.check_parent, world.ns, BOB, row, READ)
    assert passes(permission.check_parent, world.ns, BOB, ROOT, READ)


@pytest.mark.parametrize(
    ("step", "pauses"), [(0, 0), (1, 9), (2, 5), (3, 3), (4, 2), (11, 1), (12, 0)]
)
def test_a_step_checks_so_many_directories_and_skips_files_cheaply(
    new_world: Any, step: int, pauses: int
) -> None:
    """The tree has nine directories, and the files in its top cost as much as two more."""
    world = new_world(Limits(summary_step=step, block_size_min=1))
    world.mkdir("/t" + "/d" * 8)
    for number in range(70):
        world.write(f"/t/f{number}")
    ns, top, snapshot = world.ns, world.ns.lookup("/t"), take_snapshot(world, "s")
    current = permission.check_subtree_in_steps(ns, BOB, top, READ, ignore_empty=False)
    frozen = permission.check_snapshot_subtree(ns, BOB, top, snapshot, READ)
    assert counted(current)[1] == counted(frozen)[1] == pauses
    assert (permission.check_subtree(ns, BOB, top, READ) is None) == (step == 0)
    ns.set_permission(top, "bob", "staff", 0o1755)
    own = permission.check_subtree_in_steps(ns, BOB, top, READ, ignore_empty=False)
    assert bool(counted(own)[1]) == bool(pauses), "the caller's own sticky bit needs no walk"
