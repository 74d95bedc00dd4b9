"""The history of an image, read without loading it."""

from __future__ import annotations

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.history import histories
from hdfsd.namenode.history.histories import Fork, History
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.save import save
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import fsimage as pb


def image_of(origin: Fork, codec: str = "") -> bytes:
    ns = Namespace(Limits(), Permission("hdfs", "staff", 0o755), 0)
    apply(ns, ops.MkdirOp(16386, "/d", 0, 0, ops.PermissionStatus("hdfs", "staff", 0o755)))
    apply(ns, histories.op_to_originate(origin))
    return b"".join(save(ns, sections.ImageHeader(1, TxId(9)), codec))


@pytest.mark.parametrize("codec", [sections.NO_CODEC, sections.DEFAULT_CODEC])
def test_the_history_is_that_of_the_root(codec: str) -> None:
    assert history_in(image_of(Fork(9, "aa"), codec), "image") == History(Fork(9, "aa"))


def test_the_root_need_not_come_first() -> None:
    reader = sections.ImageReader(image_of(Fork(9, "aa")), "image")
    parts = {name: list(reader.messages(name)) for name in reader.sections}
    head, *inodes = parts[sections.INODE]
    assert isinstance(head, pb.INodeSection)
    parts[sections.INODE] = [head, *reversed(inodes)]
    data = sections.write((name, map(sections.delimited, some)) for name, some in parts.items())
    assert history_in(b"".join(data), "image") == History(Fork(9, "aa"))
