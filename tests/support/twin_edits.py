"""Driver. Replays random edits, which need not fit the tree, with the extension and without it."""

from __future__ import annotations

from random import Random

from hdfsd.base.errors import HdfsdError, InvariantBroken
from hdfsd.base.ids import FIRST_BLOCK_ID, Block
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support import twin_seeds
from tests.support.fakes.served_namenode import ServedNameNode

EDITS = 300
OWNER = ops.PermissionStatus("ann", "staff", 0o755)
XATTRS = ((), (), (), (ops.XAttr(ops.XATTR_USER, "a", b"b"),))
UNKNOWN_POLICY = 99


def compare_edits(seed: int) -> None:
    """Both standbys must refuse the same edits, and end with the same state."""
    rust, python = twins = [ServedNameNode(extension=each, active=False) for each in (True, False)]
    edits = _RandomEdits(Random(seed), python.state.namespace)
    for _ in range(EDITS):
        op = edits.draw()
        first, second = (_refusal(twin, op) for twin in twins)
        assert first == second, (op, first, second)
    assert not (found := twin_seeds.differing(rust, python)), found


def compare_shortened_file(seed: int) -> None:
    """Closes a file with a shorter last block than it had, which few random edits do. With
    an odd seed, a snapshot has the longer block."""
    long, short = ((Block(FIRST_BLOCK_ID + 1, length, 1001),) for length in (10, 3))
    snapshot = (ops.AllowSnapshotOp("/d"), ops.CreateSnapshotOp("/d", "s", 9))
    edits = (
        ops.MkdirOp(20_000, "/d", 5, 5, OWNER),
        ops.AddOp(20_001, "/d/f", 3, 5, 5, 10, long, OWNER, (), (), "c", "m", False, 0, 0),
        *(snapshot if seed % 2 else ()),
        ops.SetPermissionsOp("/d/f", 0o700),  # The snapshot gets its copy of the file here.
        ops.CloseOp(0, "/d/f", 3, 6, 6, 10, short, OWNER),
    )
    rust, python = twins = [ServedNameNode(extension=each, active=False) for each in (True, False)]
    for op in edits:
        assert [_refusal(twin, op) for twin in twins] == [None, None]
    assert not (found := twin_seeds.differing(rust, python)), found


def _refusal(standby: ServedNameNode, op: ops.EditOp) -> str | None:
    frame = codec.encode(op, standby.state.applied_txid + 1)
    try:
        twin_seeds.replay_into(standby, frame, extension=standby.has_extension)
    except (HdfsdError, InvariantBroken) as error:
        return repr(error)
    return None


class _RandomEdits:
    def __init__(self, random: Random, ns: Namespace) -> None:
        self._random, self._ns = random, ns
        self._last_block_id = FIRST_BLOCK_ID

    def draw(self) -> ops.EditOp:
        kinds = (self._new_inode, self._change_of_blocks, self._change_of_name, self._snapshot)
        return self._random.choices(kinds, (7, 7, 6, 1))[0]()

    def _new_inode(self) -> ops.EditOp:
        pick, path = self._random.choice, self._spelled(self._any_path())
        inode_id = self._ns.last_inode_id + 1 if self._random.random() < 0.9 else 0
        if pick((True, False)):
            return ops.MkdirOp(inode_id, path, 5, 5, OWNER, (), pick(XATTRS))
        file = (inode_id, path, 3, 5, 5, 10, pick(((), (), (self._new_block(),))), OWNER)
        policy = UNKNOWN_POLICY if self._random.random() < 0.05 else 0
        return ops.AddOp(*file, (), pick(XATTRS), "c", "m", pick((True, False)), 0, policy)

    def _change_of_blocks(self) -> ops.EditOp:
        pick, ns = self._random.choice, self._ns
        row = self._row(FILE if self._random.random() < 0.95 else DIRECTORY)
        path, new = self._spelled(ns.path_of_row(row)), self._new_block()
        old = ns.blocks.of(row) if ns.kinds[row] == FILE else ()
        last = tuple(Block(one.block_id, pick((3, 10)), one.gen_stamp) for one in old[-1:])
        if pick((True, False)):
            wrong = pick(((), (new,), (new, new)))
            return ops.AddBlockOp(path, pick(((*last, new), (*last, new), wrong)))
        blocks = pick((old, (*old[:-1], *last), (*old, new), old[:-1], (), (new,)))
        return pick(
            (ops.CloseOp(0, path, 3, 6, 6, 10, blocks, OWNER), ops.UpdateBlocksOp(path, blocks))
        )

    def _change_of_name(self) -> ops.EditOp:
        pick = self._random.choice
        source = self._ns.path_of_row(self._row(pick((FILE, DIRECTORY))))
        target = pick((self._any_path(), self._any_path(), self._any_path(), source, f"{source}/a"))
        source, target = self._spelled(source), self._spelled(target)
        return pick(
            (
                ops.DeleteOp(source, 7),
                ops.RenameOldOp(source, target, 7),
                ops.RenameOp(source, target, 7, b"\0"),
                ops.RenameOp(source, target, 7, b"\1"),
                ops.SetPermissionsOp(source, 0o700),
                ops.TimesOp(source, pick((-1, 8)), pick((-1, 9))),
            )
        )

    def _snapshot(self) -> ops.EditOp:
        ns = self._ns
        if roots := [row for row, _ in ns.snapshots.snapshottable()]:
            return ops.CreateSnapshotOp(ns.path_of_row(roots[0]), f"s{self._last_block_id}", 9)
        return ops.AllowSnapshotOp(ns.path_of_row(self._row(DIRECTORY)))

    def _new_block(self) -> Block:
        self._last_block_id += 1
        return Block(self._last_block_id, 0, 1001)

    def _row(self, kind: int) -> int:
        ns = self._ns
        rows = [row for row in ns.rows_by_id() if ns.is_current(row)]
        return self._random.choice([row for row in rows if ns.kinds[row] == kind] or rows)

    def _any_path(self) -> str:
        pick = self._random.choice
        if self._random.random() < 0.3:
            return self._ns.path_of_row(self._row(pick((FILE, DIRECTORY))))
        return f"{self._ns.path_of_row(self._row(DIRECTORY)).rstrip('/')}/{pick('abcd')}"

    def _spelled(self, path: str) -> str:
        """Usually returns `path`, and sometimes another spelling or a path without a parent."""
        if self._random.random() < 0.8:
            return path
        row = self._ns.lookup(path)
        by_id = f"/.reserved/.inodes/{self._ns.ids[row] if row >= 0 else 7}"
        others = (f"/{path}", f"{path}/", f"/.reserved/raw{path}", by_id, f"{by_id}/..")
        return self._random.choice((*others, "/.reserved/x", "/none/x"))
