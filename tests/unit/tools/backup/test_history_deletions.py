"""The deletions that a backup lists."""

from __future__ import annotations

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.tools.backup.history import Deletions
from hdfsd.tools.mirror.state import State
from hdfsd.tools.mirror.target import CANDIDATE


def chosen(*edits: ops.EditOp) -> list[ops.EditOp]:
    namespace, deletions = Namespace(Limits(), Permission("u", "g", 0o755), 0), Deletions(2)
    for number, path in enumerate(("/large", "/large/part", "/a", "/b", "/c"), 20_000):
        apply(namespace, ops.MkdirOp(number, path, 0, 0, ops.PermissionStatus("u", "g", 0o755)))
    for txid, op in enumerate(edits):
        deletions.note(namespace, op, TxId(txid))
    return [op for op, _ in deletions.chosen()]


def test_small_deletions_do_not_push_out_a_large_one() -> None:
    edits = [ops.DeleteOp(path, 0) for path in ("/large", "/a", "/b", "/c")]
    assert chosen(*edits) == [edits[0], *edits[2:]]


def test_snapshots_do_not_push_out_a_path() -> None:
    edits = [ops.DeleteOp("/a", 0), *(ops.DeleteSnapshotOp("/b", name, 0) for name in "xyz")]
    assert chosen(*edits) == [edits[0], *edits[2:]]


def test_the_routine_of_a_mirror_is_not_listed() -> None:
    name = State(source="", job="0123abcd", is_raw=True, current_ms=0).next_name(0)
    snapshots = (ops.DeleteSnapshotOp("/a", one, 0) for one in (name, CANDIDATE))
    assert chosen(*snapshots, ops.DeleteOp(f"/.a.mirror/open-in-{name}", 0)) == []
