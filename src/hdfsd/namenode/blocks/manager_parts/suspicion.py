"""Core. Suspects DataNodes that have fallen silent, long before they are stale or dead.

hdfsd's DataNodes send pulses, so their silence is evidence. Other DataNodes may be quiet for long,
and are suspected when their machines stop accepting connections, or else when they are stale. A
DataNode whose pulses say that its link loses many packets counts as silent too.

Suspicion changes only where clients and new replicas are sent. No count of replicas depends on it,
so it never causes a deletion or a copy (invariant P17).

Suspicion ends as soon as the DataNode is heard, or after 10 steady seconds if it was silent twice
within a minute. Each further relapse within a minute doubles that time, up to 80 s. If more than
half of the DataNodes are silent, none is suspected.
"""

from __future__ import annotations

import heapq
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.silence import PULSES_PER_TIMEOUT
from hdfsd.namenode.blocks import events
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry

CHECKS_PER_TIMEOUT = 15
CHECK_MS_MAX = 1_000
PROBES_MAX = 10
"""The most probes that one check starts. The DataNodes that were heard longest ago come first."""
UNREACHABLE_RETRY_MS = 60_000
"""The pause between the probes of a DataNode that has never accepted one."""
RELAPSE_MS = 60_000
PROBATION_MS = 10_000
"""A DataNode that falls silent twice within RELAPSE_MS, or loses many packets, has a bad link or
machine. It stays suspect until it has been heard steadily for this long."""
PROBATION_MS_MAX = 80_000
"""Each relapse after a probation doubles the next one, up to this time."""
MAJORITY = 0.5


class Link(Protocol):
    """The connection of a DataNode."""

    @property
    def heard_ms(self) -> int:
        """The last time at which anything arrived."""
        ...

    @property
    def pulse_ms(self) -> int:
        """The interval at which the DataNode has promised to send something, or 0."""
        ...

    @property
    def is_lossy(self) -> bool:
        """Whether the DataNode has had to repeat many of its recent packets."""
        ...


@dataclass(slots=True)
class _Watch:
    """The evidence about one DataNode."""

    link: Link
    linked_ms: int
    """About the time at which `link` was first used."""
    heard_ms: int = 0
    silent_ms: int = 0
    """The time since `heard_ms` in which this NameNode was running."""
    probe_due_ms: int = 0
    probed_since_ms: int | None = None
    """The start of the probe that is under way."""
    has_accepted: bool = False
    """Whether a probe has ever succeeded. Otherwise a firewall may be what stops the probes."""
    is_unreachable: bool = False
    suspect_until_ms: int = 0
    cleared_ms: int | None = None
    probation_ms: int = PROBATION_MS
    """The length of the current or next probation."""

    def is_recently_cleared(self, now_ms: int) -> bool:
        return self.cleared_ms is not None and now_ms - self.cleared_ms < RELAPSE_MS


class Suspicion:
    """The judge of `DataNode.suspect`."""

    def __init__(self, settings: BlockSettings, datanodes: DataNodeRegistry) -> None:
        self._settings = settings
        self._datanodes = datanodes
        self._watches: dict[DataNode, _Watch] = {}
        self._checked_ms = 0
        self._is_dropped = False

    @property
    def check_ms(self) -> int:
        """The pause between two checks."""
        timeout_ms = self._settings.suspect_after_ms
        if not self._watches:
            return CHECK_MS_MAX
        return min(CHECK_MS_MAX, max(1, timeout_ms // CHECKS_PER_TIMEOUT))

    @property
    def probe_ms(self) -> int:
        """The time in which a machine must accept a connection."""
        return self._settings.suspect_after_ms - self._probe_pause_ms

    @property
    def _probe_pause_ms(self) -> int:
        return self._settings.suspect_after_ms // PULSES_PER_TIMEOUT

    def listen(self, uuid: str, link: Link) -> None:
        """Records the connection over which a DataNode has registered or sent a heartbeat."""
        node = self._datanodes.get(uuid)
        if node is not None and self._settings.suspect_after_ms:
            watch = self._watches.setdefault(node, _Watch(link, self._checked_ms))
            if watch.link is not link:
                watch.link, watch.linked_ms = link, self._checked_ms

    def check(self, now_ms: int) -> list[DataNode]:
        """Updates the suspicion of all DataNodes. Returns those whose machines the caller must
        probe; it passes each outcome to `probed`."""
        # After a pause of this NameNode, what the DataNodes have sent is still unread.
        step_ms = min(now_ms - self._checked_ms, 2 * self.check_ms)
        self._checked_ms = now_ms
        silent, doubtful, to_probe, pause_ms = [], [], [], self._probe_pause_ms
        for node, watch in list(self._watches.items()):
            if not node.alive or not node.connected or node.stopping:
                # Such a DataNode is known to be away, and is avoided for that reason.
                node.quiet = False
                # A bad link breaks connections too, and that must not erase the DataNode's record.
                has_record = node.suspect or watch.is_recently_cleared(now_ms)
                if not node.alive or node.stopping or not has_record:
                    del self._watches[node]
                    node.suspect = False
                continue
            heard_ms = max(watch.link.heard_ms, node.last_update_ms)
            if heard_ms != watch.heard_ms:
                watch.heard_ms, watch.silent_ms, watch.is_unreachable = heard_ms, 0, False
            watch.silent_ms = min(now_ms - heard_ms, watch.silent_ms + step_ms)
            if node.open_reports and not watch.link.pulse_ms:
                # The DataNode is waiting for our answer, so only a probe can show its loss.
                watch.silent_ms = min(watch.silent_ms, pause_ms)
            is_lossy = watch.link.is_lossy and self._settings.suspects_early
            if watch.silent_ms < pause_ms and not is_lossy:
                node.quiet = False
                if self._needs_first_probe(watch, now_ms):
                    to_probe.append(node)
                continue
            node.quiet = watch.is_unreachable or 0 < self._pulse_limit_ms(watch) <= watch.silent_ms
            if node.quiet:
                node.quiet_ms = now_ms
            limit_ms = self._limit_ms(watch)
            if is_lossy or watch.is_unreachable or watch.silent_ms >= limit_ms:
                silent.append(node)
            elif self._is_doubtful(watch, limit_ms, now_ms):
                doubtful.append(node)
            elif self._needs_probe(watch, now_ms):
                to_probe.append(node)
        self._judge(silent, doubtful, now_ms)
        chosen = heapq.nsmallest(PROBES_MAX, to_probe, key=lambda one: self._watches[one].heard_ms)
        for node in chosen:
            self._watches[node].probed_since_ms = now_ms
        return chosen

    def probed(self, node: DataNode, now_ms: int, *, accepted: bool) -> None:
        """Records whether the DataNode's machine has accepted a connection within `probe_ms`."""
        watch = self._watches.get(node)
        if watch is None or watch.probed_since_ms is None:
            return
        began_ms, watch.probed_since_ms = watch.probed_since_ms, None
        if not accepted and self._datanodes.stalls.between(began_ms, now_ms):
            return  # The answer may have come in time, and is asked for again.
        watch.has_accepted |= accepted
        pause_ms = self._probe_pause_ms if watch.has_accepted else UNREACHABLE_RETRY_MS
        watch.probe_due_ms = now_ms + pause_ms
        watch.is_unreachable = watch.has_accepted and not accepted and watch.heard_ms <= began_ms

    def _pulse_limit_ms(self, watch: _Watch) -> int:
        """Returns the longest harmless silence of a DataNode that sends pulses, or else 0."""
        pulse_ms = watch.link.pulse_ms
        return pulse_ms and max(self._settings.suspect_after_ms, PULSES_PER_TIMEOUT * pulse_ms)

    def _limit_ms(self, watch: _Watch) -> int:
        settings = self._settings
        return (
            settings.suspects_early and self._pulse_limit_ms(watch)
        ) or settings.stale_interval_ms

    def _is_doubtful(self, watch: _Watch, limit_ms: int, now_ms: int) -> bool:
        """Returns whether the DataNode is in the last third of the time until it is suspected."""
        if watch.has_accepted and watch.probed_since_ms is not None:
            return 2 * (now_ms - max(watch.probed_since_ms, watch.heard_ms)) >= self.probe_ms
        return 3 * watch.silent_ms >= 2 * limit_ms

    def _needs_probe(self, watch: _Watch, now_ms: int) -> bool:
        is_due = watch.probed_since_ms is None and now_ms >= watch.probe_due_ms
        return is_due and not watch.link.pulse_ms and self._settings.suspects_early

    def _needs_first_probe(self, watch: _Watch, now_ms: int) -> bool:
        """A busy DataNode is never silent before its loss, so it is probed once pulses are overdue.
        Otherwise the failure of a later probe would prove nothing."""
        if watch.has_accepted or now_ms - watch.linked_ms < self._settings.suspect_after_ms:
            return False
        return self._needs_probe(watch, now_ms)

    def _judge(self, silent: list[DataNode], doubtful: list[DataNode], now_ms: int) -> None:
        """Sets the flags. If most DataNodes seem silent, the fault is probably this NameNode's."""
        datanodes, watches = self._datanodes, self._watches
        for node in (*silent, *doubtful):
            watch = watches[node]
            if node.suspect and (watch.suspect_until_ms or watch.link.is_lossy):
                watch.suspect_until_ms = now_ms + watch.probation_ms
        on_probation = [node for node, watch in watches.items() if now_ms < watch.suspect_until_ms]
        live = datanodes.live_count() if silent or on_probation else 1
        seeming = len(silent) + len(doubtful)
        # Doubts about others delay a new suspicion, but do not end one.
        is_dropped = len(silent) > live * MAJORITY
        if seeming > live * MAJORITY:
            silent = [node for node in silent if node.suspect]
        if is_dropped and not self._is_dropped:
            datanodes.events.add(events.MOST_SILENT, seeming, live)
        self._is_dropped = is_dropped
        suspects = {*silent, *on_probation}
        if is_dropped or len(suspects) > live * MAJORITY:
            suspects = set(() if is_dropped else silent)
        datanodes.suspect_ratio = len(suspects) / live
        for node, watch in watches.items():
            if node.suspect and node not in suspects:
                self._clear(node, watch, now_ms)
            elif not node.suspect and node in suspects:
                self._suspect(node, watch, now_ms)

    def _suspect(self, node: DataNode, watch: _Watch, now_ms: int) -> None:
        node.suspect = True
        if watch.is_recently_cleared(now_ms):
            watch.suspect_until_ms = now_ms + watch.probation_ms
        else:
            watch.probation_ms = PROBATION_MS
        reason = f"it has been silent for {watch.silent_ms} ms"
        if watch.is_unreachable:
            reason = f"its port {node.ipc_port} accepts no connection"
        elif watch.link.is_lossy:
            reason = "its link loses many packets"
        self._datanodes.events.add(events.NODE_SUSPECT, node, reason)

    def _clear(self, node: DataNode, watch: _Watch, now_ms: int) -> None:
        if watch.suspect_until_ms:
            watch.probation_ms = min(2 * watch.probation_ms, PROBATION_MS_MAX)
        node.suspect, watch.suspect_until_ms = False, 0
        watch.cleared_ms = None if self._is_dropped else now_ms
        self._datanodes.events.add(events.NODE_CLEARED, node)
