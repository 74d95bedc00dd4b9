"""Core. Centralised caching on one NameNode: scans, statistics, and the work of DataNodes.

Every NameNode knows from the cache reports what is cached; only the active NameNode decides what to
cache.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.replicas.caching import CachingSettings
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import describe
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.namespace.query.cache_statistics import CacheStatistics
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.cache_scan import length_at, scan
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, hdfs

_NEVER = -1


class Caching:
    def __init__(
        self,
        namespace: Namespace,
        blocks: BlockManager,
        pool_id: str,
        settings: CachingSettings | None = None,
    ) -> None:
        """Uses the default settings if `settings` is None."""
        self.settings = settings or CachingSettings.from_configuration(Configuration.defaults())
        self.statistics = CacheStatistics()
        self.on_change: Callable[[], None] | None = None
        """The function to call after a directive or pool has changed, while this NameNode is
        active."""
        self._namespace = namespace
        self._blocks = blocks
        self._pool_id = pool_id
        self._scanned_version = _NEVER

    # --- scans ---

    @property
    def is_scanned(self) -> bool:
        """Whether no directive or pool has changed since the last scan began."""
        return self._scanned_version == self._namespace.retained.version

    def scan(self, wall_ms: int, *, assigns: bool) -> Generator[None]:
        """Counts what the directives need. With `assigns`, it also chooses what DataNodes cache."""
        retained, blocks = self._namespace.retained, self._blocks
        version = retained.version
        result = yield from scan(self._namespace, blocks.blocks, blocks.cached, wall_ms)
        self.statistics.scanned(result.use, retained.cache_directives)
        self._scanned_version = version
        if assigns and self.settings.enabled:
            yield from blocks.cached.assign(result.wanted)

    def measure(self, path: str, wall_ms: int) -> Generator[None, None, int]:
        """Returns the bytes of the file at a path, or of the files in the directory there. Before
        the first scan, it is not known what the pools need, so a scan is made first."""
        if self._scanned_version == _NEVER:
            yield from self.scan(wall_ms, assigns=False)
        return (yield from length_at(self._namespace, path))

    def changed(self) -> None:
        if self.on_change is not None:
            self.on_change()

    def start(self, on_change: Callable[[], None]) -> None:
        """Call this when the NameNode has become active."""
        self._scanned_version = _NEVER
        self.on_change = on_change

    def stop(self) -> None:
        """Drops the pending cache commands, because another NameNode now decides what is cached."""
        self.on_change = None
        self._blocks.cached.drop_work()

    # --- DataNodes ---

    def report(self, request: datanode.CacheReportRequestProto) -> None:
        """Processes a cache report. Raises UnregisteredNode for a DataNode of another namespace,
        and IOFault for an unknown DataNode."""
        if not self.settings.enabled:
            return
        datanodes = self._blocks.datanodes
        datanodes.verify(request.registration)
        node = datanodes.find(request.registration)
        if node is None:
            raise IOFault(
                "processCacheReport from dead or unregistered datanode: "
                f"{describe(request.registration)}"
            )
        self._blocks.cached.report(node, [BlockId(int64(each)) for each in request.blocks])

    def commands(self, uuid: str, now_ms: int) -> Sequence[datanode.DatanodeCommandProto]:
        """Returns what a DataNode should cache and release, for the reply to its heartbeat."""
        node = self._blocks.datanodes.get(uuid)
        if node is None or not node.registered:
            return ()
        retry_ms = self.settings.retry_interval_ms
        return self._blocks.cached.commands(node, self._pool_id, now_ms, retry_ms)

    def mark(self, located: hdfs.LocatedBlocksProto) -> None:
        """Marks the locations at which blocks are cached."""
        if len(self._blocks.cached):
            for block in located.blocks:
                self._blocks.cached.mark(block, BlockId(int64(block.b.blockId)))
