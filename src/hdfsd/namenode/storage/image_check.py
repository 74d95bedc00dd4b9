"""Driver. Loads each new image of a name directory once, before older ones are deleted (P9).

This takes the memory of another namespace. A child process does it, so that the NameNode
can continue meanwhile (P7).
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.repairs import reported
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace

log = logging.getLogger(__name__)

CheckImage = Callable[[str, TxId, int | None], Awaitable[None]]
"""A function that checks an image, given its path, transaction and namespace id (None accepts any
id). It raises HdfsdError if the image can't be loaded, and SnapshotLost if it could not be
checked."""


def checker(
    disk: Disk, snapshots: SnapshotWriter, *, is_own: bool = True, sizes: Sizes = ORDINARY
) -> CheckImage:
    """Returns a check. With `is_own`, it is for hdfsd's new images, which must need no repairs."""

    async def check(path: str, txid: TxId, namespace_id: int | None) -> None:
        await snapshots.look(
            lambda: _load(disk, path, txid, namespace_id, is_own=is_own, sizes=sizes)
        )

    return check


def _load(
    disk: Disk, path: str, txid: TxId, namespace_id: int | None, *, is_own: bool, sizes: Sizes
) -> None:
    namespace = Namespace(Limits(sizes=sizes), Permission("", "", 0), 0)
    data = disk.read(path, limit=disk.size(path))
    with reported(path, log.warning) as repaired:
        header = load(data, namespace, path, None if is_own else repaired)
    if header.txid != txid:
        raise CorruptData(path, None, f"it ends at transaction {header.txid}, not {txid}")
    if namespace_id not in (None, header.namespace_id):
        raise CorruptData(path, None, f"it belongs to namespace {header.namespace_id}")
