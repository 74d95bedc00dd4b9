"""Random edits with what the random calls lack: odd names, large numbers, symlinks and secrets."""

from __future__ import annotations

from itertools import count
from random import Random

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, KEY_XATTR, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.ports.randomness import SimDice
from tests.support.contradictions import random_change
from tests.support.usage_images import DAY_MS, NOW_MS
from tests.support.varied_files import ACL

NAMES = (
    *("a", "b", "c", "é", "\U0001f600", "\uffee", "x,y", 'q"', "<&>", " ", "=1", "t\tu", "\\"),
    *("l\nf", "c\rr", "\x01", "n" * 200),
)
TIMES_MS = (0, 5, 1 << 50, 1 << 62, *(NOW_MS - days * DAY_MS for days in (0, 3, 40, 400)))
DEFAULT_ACL = tuple(ops.AclEntry(one.type, 1, one.permission, one.name) for one in ACL)


class UnusualEdits:
    """Each public method applies edits that fit any namespace."""

    def __init__(self, ns: Namespace, dice: SimDice) -> None:
        self._ns, self._dice = ns, dice
        self._numbers = count(1)

    def _apply(self, *edits: ops.EditOp) -> None:
        for op in edits:
            apply(self._ns, op, 0)

    def _existing(self, *kinds: int) -> str:
        ns = self._ns
        rows = [row for row in ns.subtree(ROOT) if ns.kinds[row] in kinds]
        return ns.path_of_row(self._dice.pick(rows or [ROOT]))

    def _new_path(self, directory: str = "") -> str:
        directory = (directory or self._existing(DIRECTORY)).rstrip("/")
        return f"{directory}/{self._dice.pick(NAMES)}{next(self._numbers)}"

    def _new_id(self) -> InodeId:
        gap = 1 << 50 if self._dice.chance(0.01) else self._dice.pick((1, 1, 1, 300, 1 << 20))
        return InodeId(self._ns.last_inode_id + gap)

    def _owner(self) -> ops.PermissionStatus:
        pick = self._dice.pick
        return ops.PermissionStatus(pick(("ann", "bö", "c,d")), pick("gh"), pick((0o644, 0o1777)))

    def _xattrs(self) -> tuple[ops.XAttr, ...]:
        pick = self._dice.pick
        key = ops.XAttr(ops.XATTR_RAW, KEY_XATTR, self._dice.token(pick((0, 49, 200))))
        other = ops.XAttr(ops.XATTR_USER, pick("kl"), pick((None, b"", b"<v>", b"\xff")))
        return pick(((), (), (), (key,), (other,), (key, other)))

    def _mkdir(self, path: str) -> str:
        if self._ns.lookup(path) < 0:
            time_ms = self._dice.pick(TIMES_MS)
            self._apply(ops.MkdirOp(self._new_id(), path, time_ms, 0, self._owner()))
        return path

    def mkdir(self) -> None:
        self._mkdir(self._new_path())

    def deep_directories(self) -> None:
        path = ""
        for _ in range(6):
            path = self._mkdir(self._new_path(path))

    def create(self, directory: str = "") -> None:
        pick, path, owner = self._dice.pick, self._new_path(directory), self._owner()
        policy, number = pick((0, 0, 0, 1, 2)), next(self._numbers)
        first_id = (-(1 << 62) if policy else pick((1 << 40, 1 << 60))) + (number << 20)
        counts = (1500,) if self._dice.chance(0.005) else (0, 1, 1, 1, 2, 3, 9, 17)
        length = pick(counts)
        bits = (59, 61) if length <= 3 and self._dice.chance(0.05) else range(28)
        blocks = tuple(
            Block(BlockId(first_id + 16 * at), 1 << pick(bits), GenStamp(1001))
            for at in range(length)
        )
        same = (path, 1 if policy else pick((1, 3)), pick(TIMES_MS), pick(TIMES_MS), 1 << 27)
        is_open, storage = self._dice.chance(0.1), pick((0, 0, 2, 12))
        features = (
            pick(((), (), ACL)),
            self._xattrs(),
            "writer",
            "machine",
            False,
            storage,
            policy,
        )
        self._apply(ops.AddOp(self._new_id(), *same, blocks * is_open, owner, *features))
        if not is_open:
            self._apply(ops.CloseOp(InodeId(0), *same, blocks, owner))

    def symlink(self) -> None:
        target, time_ms = self._dice.pick(NAMES), self._dice.pick(TIMES_MS)
        self._apply(
            ops.SymlinkOp(self._new_id(), self._new_path(), target, time_ms, 7, self._owner())
        )

    def trash(self) -> None:
        self.create(self._mkdir(f"{self._existing(DIRECTORY).rstrip('/')}/.Trash"))

    def attribute(self) -> None:
        pick, path = self._dice.pick, self._existing(FILE, FILE, DIRECTORY)
        is_directory = self._ns.kinds[self._ns.lookup(path)] == DIRECTORY
        choices = (
            ops.TimesOp(path, pick(TIMES_MS), pick(TIMES_MS)),
            ops.SetOwnerOp(path, pick(("ann", "eve")), ""),
            ops.SetStoragePolicyOp(path, pick((2, 7, 10, 12))),
            ops.SetAclOp(path, ACL + DEFAULT_ACL * (is_directory and self._dice.chance(0.5))),
            ops.SetXAttrOp(path, (ops.XAttr(ops.XATTR_USER, "m", pick((b"1", b"\xfe"))),)),
        )
        self._apply(pick(choices))

    def striped_directory(self) -> None:
        value = b"\0\0\0\x0cRS-6-3-1024k"
        xattr = ops.XAttr(ops.XATTR_SYSTEM, "hdfs.erasurecoding.policy", value)
        self._apply(ops.SetXAttrOp(self._mkdir(self._new_path()), (xattr,)))

    def quota(self) -> None:
        """Sets a quota that is nearly used up."""
        pick, path = self._dice.pick, self._existing(DIRECTORY)
        used = usage.of_tree(self._ns, self._ns.lookup(path))
        space = min(used.space + 1, 1 << 62)
        by_type = ops.SetQuotaByStorageTypeOp(path, pick((1, 2, 3)), pick((1, space)))
        self._apply(pick((ops.SetQuotaOp(path, used.inodes, pick((-1, space))), by_type)))

    def change(self) -> None:
        """Renames, deletes or takes a snapshot."""
        if not self._ns.snapshots.snapshottable():
            self._apply(ops.AllowSnapshotOp("/"))
        self._apply(random_change(self._ns, Random(self._dice.token(8))))

    def delete_tree(self) -> None:
        """Deletes a directory with files, which may then wait to be freed."""
        top = self._mkdir(self._new_path("/"))
        for _ in range(3):
            self.create(self._dice.pick((top, self._mkdir(self._new_path(top)))))
        self._apply(ops.DeleteOp(top, 1))

    def snapshot(self) -> None:
        ns = self._ns
        for row, record in ns.snapshots.snapshottable():
            path, name = ns.path_of_row(row), f"u{next(self._numbers)}"
            if record.snapshots and self._dice.chance(0.3):
                self._apply(ops.DeleteSnapshotOp(path, self._dice.pick(record.snapshots).name, 1))
            else:
                self._apply(ops.CreateSnapshotOp(path, name, 1))

    def retained(self) -> None:
        """Adds something to the sections around the tree."""
        pick, number = self._dice.pick, 100 + next(self._numbers)
        token = ops.DelegationTokenIdentifier("ann", "bob", "", 1, 2, number, 1)
        pool = ops.CachePool(f"p{number}", "ann", "g", 0o755, 1 << 60, 1 << 60, pick((None, 2)))
        directive = ops.CacheDirective(number, "/a", 1, pool.name, pick((None, NOW_MS)))
        policy = ops.ErasureCodingPolicy("rs", 4, 2, 1024 * number, pick(((), (("k", "v"),))))
        choices = (
            [ops.UpdateMasterKeyOp(ops.DelegationKey(number, NOW_MS, pick((None, b"key"))))],
            [ops.GetDelegationTokenOp(token, NOW_MS)],
            [ops.AddCachePoolOp(pool), ops.AddCacheDirectiveInfoOp(directive)],
            [ops.AddErasureCodingPolicyOp(policy)],
            [ops.RollingUpgradeStartOp(NOW_MS)],
        )
        self._apply(*pick(choices))


KINDS = {
    UnusualEdits.mkdir: 3,
    UnusualEdits.deep_directories: 1,
    UnusualEdits.create: 10,
    UnusualEdits.symlink: 2,
    UnusualEdits.trash: 1,
    UnusualEdits.attribute: 6,
    UnusualEdits.striped_directory: 1,
    UnusualEdits.quota: 2,
    UnusualEdits.change: 8,
    UnusualEdits.delete_tree: 1,
    UnusualEdits.snapshot: 2,
    UnusualEdits.retained: 3,
}
