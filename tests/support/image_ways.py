"""Compares the two ways to load and save an image: as columns, and one record at a time."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from random import Random

from hdfsd.base.config.sizes import OFF
from hdfsd.base.errors import CorruptData, InvariantBroken
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import KEY_XATTR
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.fakes.small_namenode import new_state, settings
from tests.support.sizes import default_sizes

HEADER = ImageHeader(7, TxId(55))
_SETTINGS = settings()


@contextmanager
def way(*, as_columns: bool) -> Iterator[None]:
    """Selects a way. Batches are short, so that a small image has several."""
    with default_sizes(
        columns_from=1 if as_columns else OFF,
        batch_rows=15,
        loaded_directories_step=23,
        wide_level_from=2,
    ):
        yield


def saved_both_ways(ns: Namespace) -> bytes:
    with way(as_columns=False):
        image = b"".join(save(ns, HEADER))
    with way(as_columns=True):
        assert b"".join(save(ns, HEADER)) == image
    return image


def loads_alike(image: bytes) -> bool:
    """Checks that both ways give the same state. Returns False if both refuse the image."""
    with way(as_columns=False):
        expected = _loaded(image)
    with way(as_columns=True):
        assert _loaded(image) == expected
    return expected is not None


def _loaded(image: bytes) -> dict[str, object] | None:
    state, repairs = new_state(_SETTINGS), list[str]()
    ns, blocks = state.namespace, state.blocks.blocks
    try:
        load(image, ns, "image", repairs.append)
        list(state.load_blocks_in_steps())
    except CorruptData, InvariantBroken:
        return None
    return {
        "image": b"".join(save(ns, HEADER)),
        "repairs": sorted(repairs),
        "counts": (ns.inode_count, ns.extra_rows, ns.blocks.total, ns.blocks.used_capacity),
        "usage": [usage.of_tree(ns, row) for row in ns.rows_by_id()],
        "policies": sorted((ns.ids[row], one) for row, one in ns.directory_policies.items()),
        "xattrs": [ns.xattrs.slots_of([row]) for row in ns.rows_by_id()],
        "safe mode": (blocks.complete_count, blocks.safe_count),
        "blocks": {
            blocks.block(row): (blocks.inode_id(row), blocks.replication(row), blocks.layout(row))
            for row in blocks.rows()
        },
    }


def varied_namespace(seed: int) -> Namespace:
    """Builds files of all kinds, whose attributes change between snapshots."""
    ns, chance, paths = new_state(_SETTINGS).namespace, Random(seed), []
    directories = ["/a", "/a/\u00e4", "/b"]
    for inode_id, path in enumerate(directories, 17_000):
        status = ops.PermissionStatus("ann", "staff", 0o755)
        apply(ns, ops.MkdirOp(InodeId(inode_id), path, 1, 1, status), 0)
    apply(ns, ops.SetStoragePolicyOp("/a", 2), 0)
    apply(ns, ops.AllowSnapshotOp("/"), 0)
    for number in range(1, 50):
        paths.append(chance.choice(directories) + chance.choice(("/f", "/\u00fc")) + str(number))
        _add_file(ns, chance, paths[-1], number)
        if number % 8 == 0:
            apply(ns, ops.CreateSnapshotOp("/", f"s{number}", number), 0)
        path = chance.choice(paths)
        op = chance.choice(
            [
                ops.TimesOp(path, chance.choice((-5, 7, 8, 1 << 62)), number),
                ops.SetOwnerOp(path, f"owner{number}", ""),
                ops.SetStoragePolicyOp(path, chance.choice((2, 10, 12))),
                ops.DeleteOp(path, number),
            ]
        )
        apply(ns, op, 0)
        if isinstance(op, ops.DeleteOp):
            paths.remove(path)
    return ns


def _add_file(ns: Namespace, chance: Random, path: str, number: int) -> None:
    policy = chance.choice((0, 0, 1, 2))
    first_id = (-(1 << 63) if policy else 1 << 30) + 1024 * number
    blocks = tuple(
        Block(BlockId(first_id + 16 * index), 1 << chance.randrange(28), GenStamp(2000 + number))
        for index in range(chance.choice((0, 1, 1, 2, 9, 17)))
    )
    key = ops.XAttr(ops.XATTR_RAW, KEY_XATTR, chance.randbytes(chance.choice((0, 49, 200))))
    other = ops.XAttr(ops.XATTR_USER, f"name{number % 5}", chance.choice((None, b"", b"value")))
    xattrs = chance.choice([(), (key,), (key,), (other,), (key, other)])
    status = ops.PermissionStatus(f"user{number % 7}", "staff", 0o644)
    same = (path, 1 if policy else chance.choice((2, 3)), number, number, 1 << 27)
    inode_id = InodeId(17_000 + 300 * number)
    apply(ns, ops.AddOp(inode_id, *same, (), status, (), xattrs, "c", "m", False, 0, policy), 0)
    if chance.random() < 0.9:
        apply(ns, ops.CloseOp(InodeId(0), *same, blocks, status), 0)
    if chance.random() < 0.5:
        ns.acls[ns.lookup(path)] = (ops.AclEntry(ops.ACL_USER, 0, 5, f"guest{number % 4}"),)
