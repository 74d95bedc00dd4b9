"""Driver. Loads a namespace into memory at start: the newest good image, then edits. Enforces P9.

With HA, the tailer reads the edits from the shared journal; without HA, they are in local
directories.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Generator, Iterator
from dataclasses import replace
from typing import cast

from hdfsd.base.config.replicas.caching import CachingSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.journal.editlog import segment
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.image import load as image_load
from hdfsd.namenode.image.repairs import reported
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.standby.replay import replay
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.startup_progress import Phase, StartupProgress, Step
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.storage.damage import is_damage
from hdfsd.namenode.storage.name_directories import NameStorage, StoredImage

log = logging.getLogger(__name__)


def load_with_settings(
    settings: NameNodeSettings,
    ports: ProcessPorts,
    user: str,
    storage: NameStorage,
    info: NamespaceInfo,
) -> NameNodeState:
    """Runs `load_image_in_steps` for a NameNode with these settings; `user` is its superuser."""
    return image_load.result_of(
        load_in_steps(settings, ports, user, storage, info, StartupProgress())
    )


def load_in_steps(
    settings: NameNodeSettings,
    ports: ProcessPorts,
    user: str,
    storage: NameStorage,
    info: NamespaceInfo,
    progress: StartupProgress,
) -> Generator[None, None, NameNodeState]:
    """Works like `load_with_settings`, but pauses now and then and reports its progress."""
    # The manager gets a copy of its settings, because `dfsadmin -reconfig` changes them.
    blocks = BlockManager(replace(settings.blocks), ports.dice, info)
    if delay_ms := blocks.settings.deletion_delay_ms:
        blocks.lifecycle.deletes_from_ms = ports.clock.now_ms() + delay_ms
        log.info("no replicas are deleted in the next %d seconds", delay_ms // 1000)
    return load_image_in_steps(
        storage,
        info=info,
        make_namespace=lambda: new_namespace(settings, user, ports.clock.wall_ms()),
        blocks=blocks,
        retry_life_ms=settings.retry_cache_expiry_ms,
        caching=settings.caching,
        progress=progress,
        now_ms=ports.clock.now_ms,
    )


def load_image_in_steps(
    storage: NameStorage,
    *,
    info: NamespaceInfo,
    make_namespace: Callable[[], Namespace],
    blocks: BlockManager,
    retry_life_ms: int,
    caching: CachingSettings | None,
    progress: StartupProgress,
    now_ms: Callable[[], int],
) -> Generator[None, None, NameNodeState]:
    """Loads the newest image whose digest and content are good.

    A bad image is logged and skipped in favour of another copy or an older image (R7);
    the edits since the older one are kept for this. Raises StorageError if no image can be read.
    """
    failures = []
    for image in _all_copies(storage):
        namespace = make_namespace()
        try:
            data = _read(storage, image)
            progress.begin(Phase.LOADING_FSIMAGE, now_ms(), file=image.path, size=len(data))
            with reported(image.path, log.warning) as repaired:
                loading = image_load.load_in_steps(data, namespace, image.path, repaired)
                del data  # Nothing may keep the bytes of the whole image after the load.
                header = yield from _counted(loading, progress)
            if header.namespace_id != info.storage.namespace_id:
                raise CorruptData(
                    image.path,
                    None,
                    f"it belongs to namespace {header.namespace_id},"
                    f" not {info.storage.namespace_id}",
                )
        except (CorruptData, OSError) as error:
            log.error("skipping an image that can't be loaded: %s", error)
            failures.append(str(error))
            continue
        log.info("loaded %s: %d inodes", image.path, namespace.inode_count)
        storage.last_loaded = image.txid
        state = NameNodeState(
            info=info,
            namespace=namespace,
            blocks=blocks,
            applied_txid=header.txid,
            retry_life_ms=retry_life_ms,
            caching=caching,
        )
        for done in state.load_blocks_in_steps():
            progress.count(Phase.LOADING_FSIMAGE, Step.BLOCKS, done, namespace.inode_count)
            yield
        progress.image_loaded(header.txid, now_ms())
        state.startup = progress
        return state
    where = ", ".join(storage.image_dirs)
    why = "; ".join(failures) or "the directories contain no image"
    raise StorageError(f"no image in {where} can be loaded: {why}")


def _all_copies(storage: NameStorage) -> Iterator[StoredImage]:
    """Yields the images, the newest first, and after a damaged copy that of the next directory."""
    tried: set[StoredImage] = set()
    while image := next((one for one in storage.images() if one not in tried), None):
        tried.add(image)
        yield image


def _read(storage: NameStorage, image: StoredImage) -> bytes:
    try:
        return storage.read_image(image)
    except (CorruptData, OSError) as error:
        if is_damage(error):
            storage.damage.add(image.path, error)
        raise


def _counted(
    loading: Generator[tuple[int, int], None, ImageHeader], progress: StartupProgress
) -> Generator[None, None, ImageHeader]:
    while True:
        try:
            done, total = next(loading)
        except StopIteration as end:
            return cast("ImageHeader", end.value)
        progress.count(Phase.LOADING_FSIMAGE, Step.INODES, done, total)
        progress.count(Phase.LOADING_FSIMAGE, Step.BLOCKS, 0, total)
        yield


async def replay_local(
    state: NameNodeState, local: LocalEdits, *, seen_txid: TxId, now_ms: int
) -> None:
    """Applies the local segments from the image on. Raises CorruptData for a gap or a missing
    end."""
    await local.recover_unclosed(is_only_journal=True)
    for path, data, last_txid in local.read_from(TxId(state.applied_txid + 1)):
        layout_version, offset = segment.read_header(data, path)
        state.startup.known_txid = last_txid or 0
        steps = replay(
            data,
            layout_version,
            next_txid=state.applied_txid + 1,
            where=path,
            apply=lambda op, txid: state.replay(op, txid, now_ms),
            apply_run=lambda edits: replay_run(state, edits, now_ms),
            offset=offset,
            last_txid=last_txid,
            sizes=state.namespace.sizes,
        )
        for _ in steps:
            state.startup.follow(state.blocks.safe_mode, state.applied_txid)
            await asyncio.sleep(0)
    # A crash may leave the last segment empty, but its file exists before seen_txid names it (R4).
    if state.applied_txid < seen_txid - local.was_left_empty(seen_txid):
        raise CorruptData(
            "the edits directories",
            None,
            f"they end at transaction {state.applied_txid}, but {seen_txid} was begun: restore the "
            "missing segments from a copy",
        )
