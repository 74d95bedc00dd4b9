"""Core. Safe mode: when enough blocks and nodes have been reported to serve mutations.

    LOADING ──start──> PENDING ──thresholds met──> EXTENSION ──time over, still met──> OFF
                          └──────thresholds met, extension 0─────────────────────────> OFF

Safe mode by command and safe mode for low resources are separate flags. Replicas from the future
keep it on, or turn it on again, until an administrator accepts their loss. Behaviour and texts:
Hadoop's BlockManagerSafeMode and FSNamesystem.getSafeModeTip.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from enum import Enum

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.columns.table import BlockTable
from hdfsd.namenode.blocks.datanodes import DataNodeRegistry

_HOW_TO_LEAVE = 'Use "hdfs dfsadmin -safemode leave" to turn safe mode off.'
_AUTOMATICALLY = "Safe mode will be turned off automatically "


class SafeModeStatus(Enum):
    LOADING = "loading"
    """Image and edits are not loaded yet, so the totals mean nothing."""
    PENDING = "pending thresholds"
    EXTENSION = "extension"
    OFF = "off"


class SafeMode:
    """The safe mode of one NameNode. Every change of the namespace checks `active`."""

    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        bytes_in_future: Callable[[], int] = lambda: 0,
    ) -> None:
        """`bytes_in_future` returns the size of the replicas that are newer than the namespace."""
        self._settings = settings
        self._bytes_in_future = bytes_in_future
        self._blocks = blocks
        self._datanodes = datanodes
        self._reached_ms = 0
        self._extension_ms = settings.safemode.extension_ms
        self.began_ms: int | None = None
        """The time at which safe mode began to count blocks."""
        self.ended_ms: int | None = None
        """The time at which startup safe mode ended."""
        self.status = SafeModeStatus.LOADING
        self.manual = False
        self.resources_low = False

    @property
    def active(self) -> bool:
        return self.manual or self.resources_low or self.is_startup

    @property
    def is_startup(self) -> bool:
        """Whether safe mode is on regardless of the flags `manual` and `resources_low`
        (isInStartupSafeMode)."""
        return self.status is not SafeModeStatus.OFF or self._bytes_in_future() > 0

    @property
    def fills_queues(self) -> bool:
        """Whether enough blocks are reported to count missing replicas
        (BlockManagerSafeMode.canInitializeReplQueues)."""
        if not self.is_startup:
            return True
        share = self._settings.safemode.queue_threshold
        return (
            share is not None
            and self.status is not SafeModeStatus.LOADING
            and not self._bytes_in_future()
            and self._blocks.safe_count + 1 > self._blocks.complete_count * share
        )

    @property
    def safe_blocks(self) -> int:
        """The number of blocks with enough reported replicas."""
        return self._blocks.safe_count

    @property
    def block_threshold(self) -> int:
        """The number of safe blocks that are needed."""
        return int(self._blocks.complete_count * self._settings.safemode.threshold)

    def start(self, now_ms: int) -> None:
        """Call this when the namespace is loaded. It ends safe mode if the thresholds are met."""
        self.status, self.began_ms = SafeModeStatus.PENDING, now_ms
        if self._thresholds_met():
            # Hadoop does not wait for an extension here (BlockManagerSafeMode.activate).
            self._end(now_ms)
        self.check(now_ms)

    def check(self, now_ms: int) -> bool:
        """Compares the counters with the thresholds, in O(1). Returns True if this ended safe
        mode."""
        if self.status is SafeModeStatus.PENDING and self._thresholds_met():
            self.status, self._reached_ms = SafeModeStatus.EXTENSION, now_ms
        if (
            self.status is SafeModeStatus.EXTENSION
            and self._left_ms(now_ms) <= 0
            and self._thresholds_met()
        ):
            self._end(now_ms)
            return True
        return False

    def shorten_extension(self, now_ms: int) -> Generator[None]:
        """Lets the next `check` end the extension if waiting can gain nothing. Runs in steps.

        The extension gives late DataNodes time to report, so that their replicas are not copied
        needlessly. Nothing would be copied if each block has all its replicas, or one on every
        DataNode. A lone DataNode does not suffice for that, because it would get the only replica
        of new blocks. Running DataNodes first get one heartbeat interval to register.
        """
        if not (
            self._settings.safemode.may_end_early
            and self.status is SafeModeStatus.EXTENSION
            and now_ms - self._reached_ms >= self._settings.heartbeat_interval_ms
        ):
            return
        table, nodes = BlockTable(self._blocks), self._datanodes.live()
        if not all(node.has_reported for node in nodes):
            return
        step = self._blocks.sizes.safe_mode_rows_step
        for number, rows in enumerate(table.windows(step)):
            if not table.have_replicas(rows, max(len(nodes), 2)):
                return
            if (number + 1) * step < len(table.columns.states):
                yield
        if self._datanodes.live() == nodes:
            self._extension_ms = 0

    def _end(self, now_ms: int) -> None:
        self.status = SafeModeStatus.OFF
        if self.ended_ms is None:
            self.ended_ms = now_ms

    def enter(self) -> None:
        """Enters safe mode at an administrator's command."""
        self.manual = True

    def leave(self, now_ms: int) -> bool:
        """Ends every kind of safe mode at an administrator's command. Returns False if safe mode
        stays on, because replicas would be lost."""
        if self._bytes_in_future():
            return False
        self.manual = self.resources_low = False
        self._end(now_ms)
        return True

    def message(self, now_ms: int) -> str:
        """Returns why safe mode is on and how it can be turned off, or an empty string when it is
        off."""
        if self.resources_low:
            # The space that is missing between two words is missing in Hadoop's text as well.
            return (
                "Resources are low on NN. Please add or free up more resourcesthen turn off safe "
                "mode manually. NOTE:  If you turn off safe mode before adding resources, the NN "
                f"will immediately return to safe mode. {_HOW_TO_LEAVE}"
            )
        if self.manual:
            return f"It was turned on manually. {self._future_text() or _HOW_TO_LEAVE}"
        if not self.is_startup:
            return ""
        outlook = self._future_text() or self._outlook(now_ms)
        return self._blocks_text() + self._nodes_text() + outlook

    def _blocks_text(self) -> str:
        safe, needed = self._blocks.safe_count, self.block_threshold
        total, share = self._blocks.complete_count, self._settings.safemode.threshold
        if safe < needed:
            return (
                f"The reported blocks {safe} needs additional {needed - safe} blocks to reach the "
                f"threshold {share:.4f} of total blocks {total}.\n"
            )
        return (
            f"The reported blocks {safe} has reached the threshold {share:.4f} of total blocks "
            f"{total}. "
        )

    def _nodes_text(self) -> str:
        needed = self._settings.safemode.datanodes_min
        if not needed:
            return "The minimum number of live datanodes is not required. "
        if self._blocks.safe_count < self.block_threshold:
            return (
                "The number of live datanodes is not calculated since reported blocks hasn't "
                "reached the threshold. "
            )
        live = self._datanodes.live_count()
        if live < needed:
            return (
                f"The number of live datanodes {live} needs an additional {needed - live} live "
                f"datanodes to reach the minimum number {needed}.\n"
            )
        return f"The number of live datanodes {live} has reached the minimum number {needed}. "

    def _future_text(self) -> str:
        size_bytes = self._bytes_in_future()
        if not size_bytes:
            return ""
        return (
            "Name node detected blocks with generation stamps in future. This means that Name node "
            "metadata is inconsistent. This can happen if Name node metadata files have been "
            f"manually replaced. Exiting safe mode will cause loss of {size_bytes} byte(s). Please "
            'restart name node with right metadata or use "hdfs dfsadmin -safemode forceExit" if '
            "you are certain that the NameNode was started with the correct FsImage and edit logs. "
            "If you encountered this during a rollback, it is safe to exit with -safemode "
            "forceExit."
        )

    def _outlook(self, now_ms: int) -> str:
        if self.status is SafeModeStatus.EXTENSION:
            seconds = max(0, self._left_ms(now_ms)) // 1000
            return f"In safe mode extension. {_AUTOMATICALLY}in {seconds} seconds."
        return f"{_AUTOMATICALLY}once the thresholds have been reached."

    def _left_ms(self, now_ms: int) -> int:
        return self._reached_ms + self._extension_ms - now_ms

    def _thresholds_met(self) -> bool:
        return self._blocks.safe_count >= self.block_threshold and (
            not self._settings.safemode.datanodes_min
            or self._datanodes.live_count() >= self._settings.safemode.datanodes_min
        )
