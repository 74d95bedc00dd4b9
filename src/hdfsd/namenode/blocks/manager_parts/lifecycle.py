"""Core. Follows the HA state and safe mode, which decide whether DataNodes get commands (P5)."""

from __future__ import annotations

from collections.abc import Generator, Iterator

from hdfsd.namenode.blocks.datanodes import DataNodeRegistry
from hdfsd.namenode.blocks.decommission import Decommission
from hdfsd.namenode.blocks.queued_messages import QueuedMessage
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy, cost_of
from hdfsd.namenode.blocks.safemode import SafeMode

FIRST_DATANODE_MS = 10_000
"""How long a restarted NameNode without any DataNode asks writers to try again. DataNodes register
with their next heartbeat, and a failover may come first."""
LATE_REPORTS_MS = 10_000
"""The time after a failover within which the incremental reports of earlier writes are expected."""
DROPPED_DELETIONS_MS = 30_000


class BlockLifecycle:
    """The transitions of the block layer: loading, active, standby and safe mode."""

    def __init__(
        self,
        *,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        reconciler: Reconciler,
        safe_mode: SafeMode,
        decommission: Decommission,
    ) -> None:
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._reconciler = reconciler
        self._safe_mode = safe_mode
        self._decommission = decommission
        self.active = False
        self.role_changes = 0
        """How often this NameNode has become active or standby. A job compares the number before
        and after its pauses to detect a failover. Comparing `active` would miss a change to the
        other role and back."""
        self.loaded_ms = 0
        """The time at which image and edits were loaded."""
        self.datanodes_until_ms = 0
        """The time until which writers are asked to retry while no DataNode has registered."""
        self.deletes_from_ms = 0
        """The time before which no DataNode gets a command to delete replicas."""
        self._active_since_ms = 0
        self._scan: Iterator[None] = iter(())

    def replay_backlog(self) -> Iterator[None]:
        """Processes queued messages in steps, until `become_active` can do the rest in one. Call
        this after the last edit is applied. During the pauses, this NameNode is still a standby."""
        reconciler, queued = self._reconciler, self._reconciler.queued_messages
        waiting, step = list(queued.block_ids), self._datanodes.sizes.single_replicas_step
        while waiting and queued.count > step:
            was_standby, reconciler.standby, cost = reconciler.standby, False, 0
            while waiting and cost < step:
                messages = queued.take(block_id := waiting.pop())
                reconciler.replay_messages(messages)
                cost += cost_of(block_id) * len(messages) or 1
            reconciler.standby = was_standby
            yield

    def become_active(self, now_ms: int) -> Generator[None]:
        """Call this after the last edit is applied. It processes queued messages and marks every
        storage as stale until its next full report (P5). The returned steps fill the redundancy
        queues; run them in the background (namenode.state.background_work)."""
        self._datanodes.now_ms = now_ms
        self.active, self._active_since_ms = True, now_ms
        self.role_changes += 1
        self._reconciler.standby = False
        self._redundancy.clear()
        self._datanodes.stale_after_failover()
        self._decommission.check_again()
        ready = self._reconciler.take_ready()
        if not self._safe_mode.is_startup:
            self._populate()
        self._reconciler.replay_messages(ready)
        self.check_safe_mode(now_ms)
        return self.run_scan()

    def want_current_reports(self, now_ms: int) -> None:
        """Requests full reports from the DataNodes that have sent none since the failover. Call
        this while a recovery finds no replica. Full reports are expensive, so this first waits
        LATE_REPORTS_MS for incremental ones."""
        if now_ms - self._active_since_ms >= LATE_REPORTS_MS:
            for node in self._datanodes.live():
                for storage in node.storages.values():
                    storage.want_report_if_stale()

    def find_dropped_deletions(self, now_ms: int) -> None:
        """Requests full reports from the DataNodes whose deletions this NameNode dropped at the end
        of its last term (P22). It waits until the urgent work of the failover is done."""
        if now_ms - self._active_since_ms >= DROPPED_DELETIONS_MS:
            for node in self._datanodes.live():
                if node.dropped_deletions:
                    for storage in node.writable():
                        storage.want_report_if_stale()

    def stop_following(self) -> None:
        """Call this when no more edits will be applied: it drops the queued reports and keeps no
        new ones."""
        self._reconciler.queued_messages.close()

    def become_standby(self) -> None:
        """Stops commands that delete or copy replicas."""
        self.active = False
        self.role_changes += 1
        self._reconciler.standby = True
        self._scan = iter(())
        self._redundancy.clear()

    def finish_loading(self, now_ms: int) -> None:
        """Call this when image and edits are loaded: safe mode starts to check its thresholds."""
        self._datanodes.now_ms = now_ms
        self.loaded_ms = now_ms
        self.datanodes_until_ms = now_ms + FIRST_DATANODE_MS
        self._safe_mode.start(now_ms)
        self._populate_if_due()

    def leave_safe_mode(self, now_ms: int, *, force: bool = False) -> Generator[None]:
        """Leaves safe mode at an administrator's command. Run the steps as with `become_active`.
        Without `force`, safe mode stays on if leaving it would delete replicas from the future."""
        self._datanodes.now_ms = now_ms
        ready: list[QueuedMessage] = []
        if force:
            self._reconciler.accepts_loss = True
            ready = [] if self._reconciler.standby else self._reconciler.take_ready()
        if self._safe_mode.leave(now_ms):
            self._populate_if_due()
        self._reconciler.replay_messages(ready)
        return self.run_scan()

    def check_safe_mode(self, now_ms: int) -> None:
        """Checks the thresholds of safe mode in O(1). Heartbeats and reports call it too, so that
        safe mode ends without delay."""
        self._safe_mode.check(now_ms)
        # Not only after a transition: the last replica from the future may have disappeared.
        self._populate_if_due()

    def _populate_if_due(self) -> None:
        if self.active and not self._redundancy.populating and self._safe_mode.fills_queues:
            self._populate()

    def _populate(self) -> None:
        self._scan = self._redundancy.populate()

    def run_scan(self) -> Generator[None]:
        yield from self._scan

    @property
    def sends_commands(self) -> bool:
        """Whether DataNodes get commands to copy and delete replicas."""
        return self.active and self._redundancy.populating and not self._safe_mode.active
