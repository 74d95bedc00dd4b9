"""Driver. Fetches the edits that a BackupNode has missed, from the NameNode that still has them."""

from __future__ import annotations

import logging
from collections.abc import Iterable

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.namenode.secondary.primary import PrimaryNameNode, image_query, segment_query
from hdfsd.namenode.secondary.signature import Segment
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.storage.stored_segments import Stored

log = logging.getLogger(__name__)


class ImageNeeded(HdfsdError):
    """The NameNode no longer has the edits that follow ours. Its newest image has been fetched: the
    node has to load it."""


class MissingEdits:
    def __init__(
        self,
        primary: PrimaryNameNode,
        storage: CheckpointStorage,
        namespace: NamespaceInfo,
        disk: Disk,
    ) -> None:
        self._primary = primary
        self._storage = storage
        self._info = namespace.storage
        self._disk = disk

    async def fetch(self, missing: Segment) -> None:
        """Stores the segments that contain these transactions. Raises ImageNeeded, and the
        exceptions of PrimaryNameNode propagate."""
        first_txid = missing.first_txid
        # Hadoop's NameNode leaves out a segment if it is asked for a transaction in its middle.
        offered = await self._primary.segments(TxId(0))
        # The segments after the missing transactions are here already, and the last of them is
        # still open.
        segments = [
            segment
            for segment in offered
            if segment.last_txid >= first_txid and segment.first_txid <= missing.last_txid
        ]
        if not any(segment.first_txid <= first_txid for segment in segments):
            await self.fetch_image()
            raise ImageNeeded(f"the NameNode has no edits from transaction {first_txid} on")
        stored = self._stored_from(min(segment.first_txid for segment in segments))
        for segment in segments:
            if self._storage.segment_path(segment) is None:
                query = segment_query(segment)
                async with self._primary.download(self._info, query) as (file, content):
                    await self._storage.receive_segment(segment, content, size=file.size)
                log.info("fetched the edits %s", segment)
            await self._remove_parts(segment, stored.get(segment.first_txid, ()))

    async def fetch_image(self) -> None:
        """Stores the newest image of the NameNode."""
        txid = await self._primary.image_txid()
        log.info("fetching image %d from %s", txid, self._primary.http_address)
        async with self._primary.download(self._info, image_query(txid)) as (offered, content):
            await self._storage.receive_image(
                txid, content, size=offered.size, md5_hex=offered.md5_hex
            )

    def _stored_from(self, txid: TxId) -> dict[TxId, list[Stored]]:
        """Returns all copies of the segments that reach `txid`, by their first txid."""
        stored: dict[TxId, list[Stored]] = {}
        for directory in self._storage.edits_dirs:
            current = f"{directory}/{CURRENT}"
            for found in files.segments_in(self._disk.list(current), txid):
                stored.setdefault(found.first_txid, []).append((found, f"{current}/{found.name}"))
        return stored

    async def _remove_parts(self, whole: Segment, copies: Iterable[Stored]) -> None:
        """Removes what had arrived of this segment before."""
        for found, path in copies:
            if found.last_txid is None or found.last_txid < whole.last_txid:
                await self._disk.remove(path)
