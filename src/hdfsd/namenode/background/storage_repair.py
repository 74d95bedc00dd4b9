"""Driver. Replaces damaged images and segments of a running NameNode. Enforces R7.

A file is copied from another name directory, from another NameNode, or from the shared journal.
Without such a copy, a new checkpoint makes the file unnecessary. The damaged file stays, with the
suffix `.corrupt`.
"""

from __future__ import annotations

import logging
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import HdfsdError, InvariantBroken, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.journal import Journal
from hdfsd.base.storage.name_version import VERSION, write_version
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files, segment
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.damage import is_damage
from hdfsd.namenode.storage.file_checks import digest_of, whole_segment
from hdfsd.namenode.storage.file_copies import read_pieces, with_digest, write_pieces
from hdfsd.namenode.storage.name_directories import IMAGE, NameStorage
from hdfsd.namenode.storage.peer_copies import DIGEST, PeerCopies

log = logging.getLogger(__name__)

UNFINISHED = files.download_name(0, 0, 1)
"""The name of a copy until it is verified. The next start deletes such a file."""
Attempt = Callable[[], Awaitable[None]]


@dataclass(slots=True, kw_only=True)
class StorageRepair:
    state: NameNodeState
    storage: NameStorage
    disk: Disk
    images: Images
    peers: PeerCopies
    make_journal: Callable[[], Journal] | None
    _saved_txid: int = -1
    """The last checkpoint that was made for a repair."""

    async def repair_all(self) -> None:
        """Tries once to repair each file that is known to be damaged."""
        damage = self.storage.damage
        for path in list(damage.remaining):
            for source, attempt in self._attempts(path):
                if path not in damage.remaining:
                    break
                try:
                    if await self._is_in_use(path):
                        await attempt()
                        log.info("the damaged file %s is replaced by %s", path, source)
                    damage.resolve(path)
                except InvariantBroken:
                    raise
                except (HdfsdError, OSError) as error:
                    log.warning("%s can't be replaced by %s: %s", path, source, error)

    async def _is_in_use(self, path: str) -> bool:
        if path.rsplit("/", 2)[0] not in self.storage.all_dirs:
            return False
        try:
            await self.disk.in_thread(path, partial(self.disk.size, path))
        except FileNotFoundError:
            return False
        except OSError as error:
            if not is_damage(error):
                raise
        return True

    def _attempts(self, path: str) -> Iterator[tuple[str, Attempt]]:
        current, _, name = path.rpartition("/")
        if name == VERSION:
            yield (
                "a new one",
                lambda: write_version(self.disk, current, self.state.info, "repaired"),
            )
        elif (image := files.parse_image(name)) is not None:
            for other in self._other_copies(self.storage.image_dirs, name):
                yield other, partial(self._copy_image, other, path)
            for peer in self.peers.peers:
                yield f"the copy of {peer.node_id}", partial(self._fetch, peer, image.txid, path)
            if image.kind == IMAGE:
                yield "a checkpoint", partial(self._supersede, path, image.txid)
        elif (edits := files.parse_segment(name)) is not None and edits.last_txid is not None:
            for other in self._other_copies(self.storage.edits_dirs, name):
                pieces = whole_segment(read_pieces(self.disk, other), edits, other)
                yield other, partial(self._install, path, pieces)
            if self.make_journal is not None:
                yield "the shared journal's edits", partial(self._copy_journal, edits, path)
            yield "a checkpoint", partial(self._supersede, path, edits.last_txid)

    def _other_copies(self, directories: list[str], name: str) -> list[str]:
        paths = (f"{directory}/{CURRENT}/{name}" for directory in directories)
        return [path for path in paths if path not in self.storage.damage.remaining]

    async def _copy_image(self, source: str, path: str) -> None:
        digest = await digest_of(self.disk, source)
        pieces = with_digest(read_pieces(self.disk, source), digest, source)
        await self._install(path, pieces, digest)

    async def _fetch(self, peer: NameNodeAddresses, txid: TxId, path: str) -> None:
        async with self.peers.download(peer, self.state.info, txid) as reply:
            digest = reply.headers[DIGEST].lower()
            pieces = with_digest(reply.chunks(), digest, "that copy")
            await self._install(path, pieces, digest, is_foreign=True)

    async def _copy_journal(self, edits: files.SegmentFile, path: str) -> None:
        assert self.make_journal is not None
        journal = self.make_journal()
        try:
            await self._install(path, whole_segment(_content(journal, edits), edits, "the journal"))
        finally:
            await journal.close()

    async def _install(
        self, path: str, pieces: AsyncIterable[bytes], digest: str = "", *, is_foreign: bool = False
    ) -> None:
        current, _, name = path.rpartition("/")
        await write_pieces(self.disk, f"{current}/{UNFINISHED}", pieces)
        if is_foreign:
            await self.images.require_own_history(f"{current}/{UNFINISHED}")
        with suppress(OSError):  # The damaged file is kept only for an investigation (P9).
            await self.disk.in_thread(path, partial(self.disk.link, path, f"{path}.corrupt"))
        if digest:
            line = files.md5_line(digest, name).encode()
            await self.disk.write_atomic(files.md5_name(path), line)
        await self.disk.rename(f"{current}/{UNFINISHED}", path)

    async def _supersede(self, path: str, txid: TxId) -> None:
        """Takes a file out of use once a new image contains its last transaction, `txid`."""
        saved_txid = TxId(self._saved_txid)
        if saved_txid < txid or self.storage.image_at(saved_txid) is None:
            if self.state.applied_txid < txid or self.state.in_transition:
                raise StorageError(f"this NameNode can't save transaction {txid} yet")
            self._saved_txid = (await self.images.save()).txid
        # The checkpoint may have overwritten or purged the file.
        if path in self.storage.damage.remaining and await self._is_in_use(path):
            await self.disk.remove(f"{path}.corrupt")  # A rename onto a link would do nothing.
            await self.disk.rename(path, f"{path}.corrupt")
            await self.disk.remove(files.md5_name(path))
            self.storage.forget_images()


async def _content(journal: Journal, edits: files.SegmentFile) -> AsyncIterator[bytes]:
    """Yields a file with as many of a segment's transactions as the journal has."""
    txid, end = edits.first_txid, (edits.last_txid or 0) + 1
    while txid < end and (chunk := await journal.edits(txid)).count:
        if txid == edits.first_txid:
            yield segment.header(chunk.layout_version)
        data, following = bytes(chunk.data), TxId(min(end, txid + chunk.count))
        yield data[: offset_of(data, txid, following)]
        txid = following
