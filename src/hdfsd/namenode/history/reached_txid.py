"""Driver. The last transaction that a NameNode knows to be durable. Enforces P19.

If the shared journal ends before that transaction, it was rewound, for example by a restore. The
evidence is in the name directories: the names of the images, and seen_txid. Hadoop writes seen_txid
only at the start of a segment, and a standby never does. Here every NameNode with HA also advances
it to a durable transaction, which Hadoop's NameNode accepts.
"""

from __future__ import annotations

import logging
from contextlib import suppress

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT, SEEN_TXID
from hdfsd.journal.editlog import files
from hdfsd.namenode.storage.name_directories import IMAGE, NameStorage

log = logging.getLogger(__name__)

RESTORE = (
    "If the cluster was restored or rolled back on purpose without this NameNode, run"
    " `hdfsd namenode -bootstrapStandby -force` here and nothing else. Otherwise bring back the"
    " newer copy of the journal. If there is none, stop all NameNodes and run"
    " `hdfsd namenode -initializeSharedEdits -force` on the one that was active last, which fills"
    " the journal from its own copy"
)


def reached_txid(disk: Disk, storage: NameStorage) -> TxId:
    """Returns the last transaction that the directories prove to have been durable. Raises
    CorruptData if a seen_txid is not a number."""
    names: list[str] = []
    seen = 0
    for directory in storage.all_dirs:
        with suppress(OSError):  # The next write sets a failed directory aside.
            names += disk.scan(f"{directory}/{CURRENT}")
            one = NameStorage(disk=disk, image_dirs=[directory], edits_dirs=[])
            seen = max(seen, one.read_seen_txid())
    # At the start of a segment, seen_txid gets its first txid before that transaction is durable,
    # so only the one before it is proved.
    begun = (files.inprogress_name(TxId(seen)), f"edits_{seen:019d}-")
    if seen and any(name.startswith(begun) for name in names):
        seen -= 1
    images = (files.parse_image(name) for name in names if name.startswith(IMAGE))
    return TxId(max([seen, *(one.txid for one in images if one and one.kind == IMAGE)]))


def require_reached(
    disk: Disk,
    storage: NameStorage,
    what: str,
    last_txid: TxId,
    *,
    applied_txid: int = 0,
    remedy: str = RESTORE,
) -> None:
    """Raises StorageError if `what`, which ends at `last_txid`, lacks durable transactions."""
    reached = max(reached_txid(disk, storage), applied_txid)
    if last_txid < reached:
        raise StorageError(describe_loss(what, last_txid, reached, remedy))


def describe_loss(what: str, last_txid: int, reached: int, remedy: str = RESTORE) -> str:
    """Returns the message for a log that ends at `last_txid`, although `reached` was durable."""
    return (
        f"{what} ends at transaction {last_txid}, but this NameNode has seen transaction"
        f" {reached}: acknowledged edits would be lost."
        f" {ways_out(f'transaction {last_txid}', remedy)}"
    )


def ways_out(end: str, remedy: str = RESTORE) -> str:
    """Returns `remedy`, and then the steps that accept the loss of all edits after `end`."""
    return (
        f"{remedy}. To accept the loss instead, stop all NameNodes, and remove"
        f" {CURRENT}/{SEEN_TXID} and all images after {end} from their name directories"
    )


class SeenTxid:
    """The writer that advances seen_txid between the starts of segments."""

    def __init__(self, disk: Disk, storage: NameStorage) -> None:
        self._disk = disk
        self._storage = storage
        self._written: TxId | None = None

    async def advance(self, durable_txid: TxId) -> None:
        """Records a durable transaction, unless a later one is recorded. A failure is harmless,
        because the former value stays true."""
        try:
            if self._written is None:
                self._written = self._storage.read_seen_txid()
        except (OSError, CorruptData) as error:
            log.debug("seen_txid is not advanced: %s", error)
            return
        if durable_txid > self._written:
            for directory in self._storage.all_dirs:
                with suppress(OSError):
                    path = f"{directory}/{CURRENT}/{SEEN_TXID}"
                    await self._disk.write_atomic(path, b"%d\n" % durable_txid)
                    self._written = durable_txid
