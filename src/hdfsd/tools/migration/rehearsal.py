"""Adapter. Rehearses the start of a NameNode in memory, and measures it.

The figures are those of the whole process, so this runs in a child (io.process.limited_child).
"""

from __future__ import annotations

import asyncio
import gc
import time
from contextlib import aclosing
from pathlib import Path

from hdfsd.base import native
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.daemons.namenode.daemon import COLUMN_BYTES
from hdfsd.io.process.gc_tuning import sparing_collector
from hdfsd.io.process.limited_child import Progress, own_bytes, peak_bytes
from hdfsd.io.process.malloc_tuning import return_free_pages, return_large_blocks
from hdfsd.io.randomness import RealDice
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.image.load import load_in_steps
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.reachable_edits import ReachableEdits, directories_of
from hdfsd.tools.migration.report import Rehearsal


class RehearsedStart:
    """The start of the NameNode with these settings from the image at `path`."""

    def __init__(
        self, conf: Configuration, settings: NameNodeSettings, path: Path, image: Survey
    ) -> None:
        self._conf, self._settings, self._path, self._image = conf, settings, path, image
        self._directories = directories_of(settings, image.namespace_id, path.parent)
        unnamed = NamespaceInfo(StorageInfo(image.layout_version, image.namespace_id, 0, ""), "")
        self._info = next(iter(self._directories.values()), unnamed)
        self._edits = ReachableEdits(image.txid)
        self._result = Rehearsal()

    def run(self, data: bytes, progress: Progress) -> Rehearsal:
        """Loads `data`, the mapped image. Raises MemoryError or OSError if this machine prevents
        the rehearsal."""
        result, state = self._result, None
        if self._settings.plain_rules:
            native.turn_off()
        return_large_blocks(COLUMN_BYTES)
        before, began_s, began_cpu_s = own_bytes(), time.monotonic(), time.process_time()
        try:
            with sparing_collector():
                state = self._load(data, progress)
                asyncio.run(self._replay_all(state, progress))
        except MemoryError, OSError:
            raise
        except Exception as error:  # noqa: BLE001 - any error would end the NameNode's start
            step = f"replay transaction {state.applied_txid + 1}" if state else "load the image"
            cause = str(error) if isinstance(error, HdfsdError) else repr(error)
            result.failure = f"the NameNode can't {step}: {cause}"
        result.seconds = time.monotonic() - began_s
        result.cpu_seconds = time.process_time() - began_cpu_s
        gc.collect()
        return_free_pages()
        result.memory_bytes = max(0, own_bytes() - before)
        result.peak_bytes = max(0, peak_bytes() - before)
        result.last_txid = state.applied_txid if state else self._image.txid
        result.transactions = result.last_txid - self._image.txid
        result.obstacle = self._edits.obstacle
        result.has_gap = (
            self._settings.journal is None and result.last_txid < self._edits.known_txid
        )
        return result

    def _load(self, data: bytes, progress: Progress) -> NameNodeState:
        settings, path = self._settings, self._path
        namespace = new_namespace(settings, "", 0)
        repaired = self._result.add_repair
        progress("Loading the image", 0, self._image.inodes)
        # The image is copied, because a NameNode reads the whole file into its memory.
        for done, total in load_in_steps(bytes(data), namespace, str(path), repaired):
            progress("Loading the image", done, total)
        state = NameNodeState(
            info=self._info,
            namespace=namespace,
            blocks=BlockManager(settings.blocks, RealDice(), self._info),
            applied_txid=TxId(self._image.txid),
            retry_life_ms=settings.retry_cache_expiry_ms,
            caching=settings.caching,
        )
        state.on_odd_edit = lambda kind, *values: repaired(kind.text.format(*values))
        for done in state.load_blocks_in_steps():
            progress("Building the block map", done, namespace.inode_count)
        return state

    async def _replay_all(self, state: NameNodeState, progress: Progress) -> None:
        edits, is_shared = self._edits, self._settings.journal is not None
        if not self._directories:
            edits.obstacle = (
                "no name directory here has the VERSION file of this image. Run the check on a"
                " NameNode's machine, or on the image in a copy of its directory"
            )
            return
        progress("Replaying the edits", 0, 0)
        if is_shared:
            async with aclosing(edits.from_journal(self._conf, self._settings, self._info)) as read:
                async for chunk in read:
                    self._replay(state, chunk, progress)
        if edits.obstacle or not is_shared:
            for chunk in edits.from_directories(list(self._directories), is_copy=is_shared):
                self._replay(state, chunk, progress)

    def _replay(self, state: NameNodeState, chunk: EditsChunk, progress: Progress) -> None:
        total = max(self._edits.known_txid, chunk.last_txid) - self._image.txid
        for _ in replay(
            chunk.data,
            chunk.layout_version,
            next_txid=state.applied_txid + 1,
            where=f"the edits from transaction {chunk.first_txid}",
            apply=lambda op, txid: state.replay(op, txid, 0),
            apply_run=lambda edits: replay_run(state, edits, 0),
        ):
            progress("Replaying the edits", state.applied_txid - self._image.txid, total)
        for _ in state.free_waiting():
            pass
