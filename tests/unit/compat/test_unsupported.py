"""Features of Hadoop that hdfsd lacks are kept without effect."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.compat.unsupported import FEATURES
from hdfsd.config.settings.namespace import Limits
from hdfsd.editlog import ops
from hdfsd.editlog.ops import EditOp, XAttr
from hdfsd.namespace.apply import apply
from hdfsd.namespace.state.inode import Permission
from hdfsd.namespace.state.tree import Namespace
from tests.support.sample_ops import OWNER, add_op

COMPATIBILITY = Path(__file__).resolve().parents[3] / "docs/reference/compatibility.md"
GROUP = Block(BlockId(-(2**63) + 16), 0, GenStamp(1002))
ZONE = XAttr(ops.XATTR_RAW, "hdfs.crypto.encryption.zone", b"key1")
SECRET = XAttr(ops.XATTR_RAW, "hdfs.crypto.file.encryption.info", b"edek")
FILE = add_op(replication=1)
DIRECTORY = ops.MkdirOp(16387, "/d", 5, 5, OWNER)


@pytest.fixture
def ns() -> Namespace:
    made = Namespace(Limits(), Permission("hdfs", "supergroup", 0o755), 0)
    apply(made, FILE)
    apply(made, DIRECTORY)
    return made


KEPT: list[EditOp] = [
    ops.SetXAttrOp("/d", (XAttr(ops.XATTR_USER, "hdfs.crypto.encryption.zone"),)),
    ops.SetXAttrOp("/d", (ZONE,)),
    ops.SetXAttrOp("/f", (SECRET,)),
    ops.RemoveXAttrOp("/d", (ZONE,)),
    ops.AllocateBlockIdOp(GROUP.block_id),
    ops.SetStoragePolicyOp("/f", 1),
    ops.RollingUpgradeStartOp(5),
]


@pytest.mark.parametrize("op", KEPT, ids=lambda op: op.NAME)
def test_what_loses_no_data_is_taken_in(ns: Namespace, op: EditOp) -> None:
    apply(ns, op)


def test_a_negative_id_of_the_time_of_random_ids_is_a_plain_block(ns: Namespace) -> None:
    ns.gen_stamp_v1_limit = GenStamp(1003)
    apply(ns, ops.AddBlockOp("/f", (GROUP,)))
    assert ns.blocks.of(ns.lookup("/f")) == (GROUP,)


def test_snapshots_that_hadoop_deletes_in_order(ns: Namespace) -> None:
    """With dfs.namenode.snapshot.deletion.ordered, the log deletes a snapshot twice."""

    def delete(name: str) -> Any:
        return apply(ns, ops.DeleteSnapshotOp("/d", name, 7))

    apply(ns, ops.AllowSnapshotOp("/d"))
    for name in ("s0", "s1"):
        apply(ns, ops.CreateSnapshotOp("/d", name, 6))
    for name in ("s1", "s0", "s1#1"):
        delete(name)
    assert ns.snapshots.count == 0
    assert not delete("s1#1")
    assert [skipped.reason for skipped in delete("s1")] == ["/d has no snapshot s1"]


def test_the_docs_name_every_feature() -> None:
    text = COMPATIBILITY.read_text()
    for feature in FEATURES:
        assert f"| {feature.name} | " in text
        assert feature.reason in text
