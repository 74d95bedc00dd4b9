"""Driver. Rolls a NameNode back to the beginning of a rolling upgrade, before it starts.

The rollback image becomes the newest ordinary one, and all edits after it are set aside, in the
shared journal too. A marker in the name directories makes the next start repeat this if it was
interrupted: everything can be done twice. The result is a new history, which the journal names at
once, so that no other NameNode continues with its old files (P24). Source: Hadoop's
FSImage.rollingRollback.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import CorruptData, NotBuilt, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, BlockId, GenStamp, NamespaceInfo, TxId
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.journal import DiscardingJournal, EditsChunk, Journal
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import codec, files, ops
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.history.histories import (
    CURE,
    TOKEN_BYTES,
    Fork,
    History,
    OtherHistory,
    difference,
    history_of,
    op_to_originate,
    ops_to_repeat,
)
from hdfsd.namenode.history.same_history import newest_history, require_history_of
from hdfsd.namenode.history.ways_back import WayBack
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.repairs import reported
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.state import new_namespace
from hdfsd.namenode.storage.name_directories import IMAGE, NameStorage, StoredImage
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.protocol.erasure.layout import UNITS_MAX

log = logging.getLogger(__name__)

MARKER = "rolling-back"
MARKER_LINE = re.compile(rb"\d+ (\d+) ([0-9a-f]+)\n")
MARKER_BYTES_MAX = 256
SKIPPED_IDS = 1 << 30
"""More blocks than an upgrade can have created. DataNodes may still have them: a new block must not
get the same id and generation stamp, and they must not look like blocks from the future (P5)."""


class RollingRollback:
    """The rollback of one NameNode. Its `storage` must be locked."""

    def __init__(
        self,
        settings: NameNodeSettings,
        ports: ProcessPorts,
        storage: NameStorage,
        snapshots: SnapshotWriter,
        user: str,
    ) -> None:
        self._settings = settings
        self._ports = ports
        self._storage = storage
        self._snapshots = snapshots
        self._user = user
        self._images = RollbackImages(storage, ports.disk)

    @property
    def was_interrupted(self) -> bool:
        return any(self._ports.disk.exists(path) for path in self._markers())

    def _markers(self) -> list[str]:
        return [f"{directory}/{CURRENT}/{MARKER}" for directory in self._storage.image_dirs]

    async def run(self, *, is_asked: bool = True) -> None:
        """Rolls back. Raises StorageError if there is no rollback image or the cluster has left
        this NameNode behind, and QuorumLost or IOFault if the shared journal can't be rolled back.
        Without `is_asked`, it only completes an interrupted rollback."""
        disk, storage = self._ports.disk, self._storage
        info = storage.read_info(any_layout=True)
        if info.storage.layout_version != NAMENODE_LAYOUT_VERSION:
            # Hadoop's NameNode refuses this too (NNStorage.readProperties).
            raise StorageError(
                f"The files have layout version {info.storage.layout_version}: roll back with the"
                " release of Hadoop that prepared the rolling upgrade. Nothing was changed"
            )
        image = self._images.newest()
        if image is not None:
            log.info("rolling back to %s", image.path)
            namespace, txid = self._load(image)
            token, last_txid = await self._begin(history_of(namespace), txid, info, is_asked)
            for marker in self._markers():
                await disk.write_atomic(marker, f"{txid} {last_txid} {token}\n".encode())
            apply(namespace, op_to_originate(Fork(txid, token)))
            await self._save_as_newest(namespace, txid, info)
            await self._discard_local(txid)
            if self._settings.journal is not None:
                await self._discard_shared(txid, info, history_of(namespace))
            await storage.write_seen_txid(txid)
            await self._images.remove()
        elif not self.was_interrupted:
            raise StorageError(
                f"There is no fsimage_rollback in {', '.join(storage.image_dirs)}: no rolling"
                " upgrade was prepared, or it was finalized. Nothing was changed"
            )
        for marker in self._markers():
            await disk.remove(marker)

    def _load(self, image: StoredImage) -> tuple[Namespace, TxId]:
        namespace = new_namespace(self._settings, self._user, self._ports.clock.wall_ms())
        with reported(image.path, log.warning) as repaired:
            header = load(self._storage.read_image(image), namespace, image.path, repaired)
        return namespace, header.txid

    async def _begin(
        self, own: History, txid: TxId, info: NamespaceInfo, is_asked: bool
    ) -> tuple[str, int]:
        """Returns the token of the new history, and the last transaction that will be discarded.
        Raises StorageError if the journal has edits that the operator did not mean to discard."""
        token, meant_txid = self._interrupted() or (self._ports.dice.token(TOKEN_BYTES).hex(), None)
        if self._settings.journal is None:
            return token, 0
        journal = self._open(info)
        try:
            # The history is checked first, because the recovery deposes an active NameNode.
            is_marked = await _is_marked(journal, own, Fork(txid, token))
            last_txid = await journal.recover()
        finally:
            await journal.close()
        if not (is_asked or is_marked or last_txid <= txid or meant_txid in (None, last_txid)):
            raise StorageError(
                f"A rollback of this NameNode was interrupted, and another one has since written"
                f" transactions up to {last_txid}. To keep them, run `hdfsd namenode"
                " -bootstrapStandby -force` here. To discard them, stop all NameNodes and start"
                " this one with `-rollingUpgrade rollback` again"
            )
        return token, last_txid

    def _interrupted(self) -> tuple[str, int] | None:
        """Returns the result of `_begin` in an interrupted rollback. Older markers lack it."""
        for path in filter(self._ports.disk.exists, self._markers()):
            if found := MARKER_LINE.fullmatch(self._ports.disk.read(path, limit=MARKER_BYTES_MAX)):
                return found[2].decode(), int(found[1])
        return None

    async def _save_as_newest(self, namespace: Namespace, txid: TxId, info: NamespaceInfo) -> None:
        """Saves the rollback image as the newest image. It is written again, because it may record
        the upgrade as in progress."""
        settings, storage = self._settings, self._storage
        namespace.retained.rolling_upgrade_start_ms = None
        namespace.gen_stamp = GenStamp(namespace.gen_stamp + SKIPPED_IDS)
        namespace.last_block_id = BlockId(namespace.last_block_id + SKIPPED_IDS)
        last_group_id = namespace.last_striped_block_id + SKIPPED_IDS * UNITS_MAX
        namespace.last_striped_block_id = BlockId(last_group_id)
        apply(namespace, WayBack().op)
        header = ImageHeader(info.storage.namespace_id, txid)
        await storage.save_image(
            txid,
            lambda: save(namespace, header, settings.checkpoint.codec),
            self._snapshots,
            before_publishing=_nothing,
        )
        for directory in storage.image_dirs:
            current = f"{directory}/{CURRENT}"
            for name in self._ports.disk.list(current):
                found = files.parse_image(name)
                if found is not None and found.kind == IMAGE and found.txid > txid:
                    await self._ports.disk.remove(f"{current}/{name}")
                    await self._ports.disk.remove(f"{current}/{files.md5_name(name)}")

    async def _discard_local(self, txid: TxId) -> None:
        """Renames the local segments that go beyond `txid` to `.trash`. The image contains
        everything up to `txid`, even from a segment that goes further."""
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            for name in self._ports.disk.list(current):
                segment = files.parse_segment(name)
                if segment is None or (segment.last_txid is not None and segment.last_txid <= txid):
                    continue
                await self._ports.disk.rename(f"{current}/{name}", f"{current}/{name}.trash")

    async def _discard_shared(self, txid: TxId, info: NamespaceInfo, history: History) -> None:
        journal = self._open(info)
        try:
            if not isinstance(journal, DiscardingJournal):
                raise NotBuilt("This kind of shared journal can't be rolled back")
            await journal.recover()
            first_txid, edits = await _head_of_segment(
                journal, txid, self._settings.sizes.rolled_back_txns
            )
            await journal.discard_segments(first_txid)
        finally:
            await journal.close()
        journal = self._open(info)
        try:
            await journal.recover()
            if edits:
                await _write_segment(journal, edits)
            await _write_segment(journal, [_marked_segment(TxId(txid + 1), history)])
        finally:
            await journal.close()

    def _open(self, info: NamespaceInfo) -> Journal:
        return open_journal(self._settings, info, self._ports, self._user)


async def _nothing() -> None:
    """Does nothing, because there are no writers to wait for."""


async def _is_marked(journal: Journal, own: History, origin: Fork) -> bool:
    """Returns whether the journal names this rollback already. Raises OtherHistory if it names
    another one, or does not continue the rollback image."""
    try:
        await require_history_of(journal, own, TxId(origin.txid))
        newest = await newest_history(journal)
        if newest and newest.origin not in (own.origin, origin):
            raise difference(own, f"the journal has {newest.describe()}")
    except OtherHistory as error:
        raise OtherHistory(f"Nothing was rolled back: {error}. {CURE}") from None
    return newest == replace(own, origin=origin)


def _marked_segment(first_txid: TxId, history: History) -> EditsChunk:
    edits = ops.StartLogSegmentOp(), *ops_to_repeat(history), ops.EndLogSegmentOp()
    frames = (codec.encode(op, txid) for txid, op in enumerate(edits, first_txid))
    return EditsChunk(first_txid, len(edits), b"".join(frames), NAMENODE_LAYOUT_VERSION)


async def _head_of_segment(
    journal: Journal, txid: TxId, txns_max: int
) -> tuple[TxId, list[EditsChunk]]:
    """Returns the first transaction to discard, and the transactions that must be written again:
    journals discard whole segments only, and a Hadoop standby may save its image within one."""
    segments = await journal.manifest(TxId(txid + 1))
    if not segments or segments[0].first_txid > txid:
        return TxId(txid + 1), []
    first_txid = next_txid = segments[0].first_txid
    found = []
    while next_txid <= txid:
        chunk = await journal.edits(next_txid, min(txns_max, txid + 1 - next_txid))
        if not chunk.count:
            raise CorruptData("the shared journal", None, f"transaction {next_txid} is missing")
        last_txid = TxId(min(chunk.last_txid, txid))
        data = chunk.data[: offset_of(chunk.data, chunk.first_txid, last_txid + 1)]
        found.append(replace(chunk, count=last_txid - next_txid + 1, data=data))
        next_txid = TxId(last_txid + 1)
    return first_txid, found


async def _write_segment(journal: Journal, chunks: Sequence[EditsChunk]) -> None:
    first = chunks[0].first_txid
    await journal.start_segment(first, chunks[0].layout_version)
    for chunk in chunks:
        await journal.write(chunk.first_txid, chunk.count, chunk.data)
    await journal.finalize_segment(first, chunks[-1].last_txid)
