"""Adapter. Carries out one plan at a time, in a thread that moves one block after the other.

A restart ends the plan. Source: Hadoop's DiskBalancer.
"""

from __future__ import annotations

import itertools
import json
import logging
import os
import threading
from collections.abc import Iterator
from dataclasses import replace

from hdfsd.base.config.replicas.volumes import DiskBalancerSettings
from hdfsd.base.errors import DiskOutOfSpace, HdfsdError, RemoteFault
from hdfsd.datanode.disk_balancer.plan_files import (
    BANDWIDTH,
    PLAN_VERSION,
    VOLUME_NAMES,
    DiskBalancerError,
    checked_steps,
    parse_plan,
    plan_id,
)
from hdfsd.datanode.disk_balancer.progress import PlanStatus, Result, Work
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.transfer.limits import Throttle
from hdfsd.datanode.transfer.peers import wall_ms
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.transfer.threads import AnyThread, start_thread
from hdfsd.protocol.wire.messages import client_datanode
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
STOP_S = 10
"""How long a cancellation waits for the current move to end."""


class _Cancelled(Exception):
    """The signal that ends the thread of a cancelled plan."""


class DiskBalancer:
    """The disk balancer of a DataNode. Its methods raise DiskBalancerError, and `submit` and
    `cancel` block. `settings` may be replaced at any time."""

    def __init__(self, store: Store, settings: DiskBalancerSettings) -> None:
        self.settings = settings
        self._any_store = store
        self._lock = threading.Lock()
        self._status = PlanStatus()
        self._thread: AnyThread | None = None
        self._is_cancelled = False

    @property
    def _store(self) -> Store:
        """A store that is served now. All have the same volumes."""
        return self._any_store.all_pools[0]

    def submit(self, request: client_datanode.SubmitDiskBalancerPlanRequestProto) -> None:
        """Checks a whole plan, and starts it."""
        self._require_enabled()
        with self._lock:
            if self._is_running():
                raise DiskBalancerError("Executing another plan")
            works = self._works_of(request)
            status = PlanStatus(Result.PLAN_UNDER_PROGRESS, request.planID, request.planFile, works)
            self._is_cancelled = False
            self._thread, self._status = start_thread("disk balancer", self._run, status), status

    def _works_of(self, request: client_datanode.SubmitDiskBalancerPlanRequestProto) -> list[Work]:
        if request.HasField("planVersion") and request.planVersion != PLAN_VERSION:
            raise DiskBalancerError("Invalid plan version.")
        if request.plan and request.planID.lower() != plan_id(request.plan):
            raise DiskBalancerError("Invalid or mis-matched hash.")
        plan, settings = parse_plan(request.plan), self.settings
        if not request.ignoreDateCheck and plan.created_ms + settings.valid_ms < wall_ms():
            raise DiskBalancerError(f"Plan was generated more than {settings.valid_text} ago")
        paths = self._paths()
        types = {usage.storage_id: usage.storage_type for usage in self._store.usage()}
        return [
            Work(step, paths.get(step.source_id, ""), paths.get(step.target_id, ""))
            for step in checked_steps(plan, self._store.datanode_uuid, types)
        ]

    def cancel(self, wanted_id: str) -> None:
        """Ends the plan with this id, unless it is done already."""
        self._require_enabled()
        with self._lock:
            if not wanted_id or wanted_id.lower() != self._status.plan_id.lower():
                raise DiskBalancerError("No such plan.")
            if self._thread is not None and self._is_running():
                self._status = replace(self._status, result=Result.PLAN_CANCELLED)
                self.stop()
                self._thread.join(STOP_S)

    def stop(self) -> None:
        """Makes the thread end, without waiting for it."""
        self._is_cancelled = True

    def status(self) -> PlanStatus:
        self._require_enabled()
        status = self._status
        if status.result is Result.PLAN_UNDER_PROGRESS and not self._is_running():
            return replace(status, result=Result.PLAN_DONE)
        return status

    def bean_text(self) -> str:
        """Returns the status for /jmx, which is empty if the disk balancer is disabled."""
        return self.status().bean_text() if self.settings.enabled else ""

    def setting(self, key: str) -> str:
        self._require_enabled()
        if key == VOLUME_NAMES:
            return json.dumps(self._paths())
        if key == BANDWIDTH:
            return str(self.settings.megabytes_per_s)
        raise DiskBalancerError("Unknown key")

    def _require_enabled(self) -> None:
        if not self.settings.enabled:
            raise DiskBalancerError("Disk Balancer is not enabled.")

    def _is_running(self) -> bool:
        return self._thread is not None and self._thread.is_alive()

    def _paths(self) -> dict[str, str]:
        """Returns the directory of each storage id, with a slash at its end as in Hadoop."""
        return {
            volume.storage_id: os.path.join(os.path.abspath(volume.path), "")
            for volume in self._store.volumes
            if volume.identity is not None
        }

    # -- the thread

    def _run(self, status: PlanStatus) -> None:
        log.info("executing the disk balancer's plan %s from %r", status.plan_id, status.plan_file)
        try:
            for work in status.works:
                work.started_ms = wall_ms()
                work.message = self._carry_out(work)
                log.info(
                    "moved %d of %d bytes from %s to %s. %s",
                    *(work.moved_bytes, work.step.size_bytes),
                    *(work.source_path, work.target_path, work.message),
                )
        except _Cancelled:
            log.info("the disk balancer's plan %s was cancelled", status.plan_id)

    def _carry_out(self, work: Work) -> str:
        """Moves the blocks of a step, and returns the reason if it ends early."""
        settings, options = self.settings, work.step.options
        tolerance = options.tolerance_percent or settings.tolerance_percent
        throttle = Throttle(lambda: (options.megabytes_per_s or settings.megabytes_per_s) << 20)
        for store, replica in self._candidates(work.step.source_id):
            self._check_cancelled()
            if work.is_done(tolerance):
                break
            if not (_may_move(store, replica) and work.takes(replica.on_disk, tolerance)):
                continue
            try:
                self._move(store, replica, work, throttle)
            except DiskOutOfSpace as error:
                return error.message
            except (HdfsdError, OSError) as error:
                # A replica that was appended to or deleted meanwhile says nothing about the disks.
                if not isinstance(error, RemoteFault) or _may_move(store, replica):
                    work.errors += 1
                    log.warning("the disk balancer can't move %s: %s", replica.block, error)
                if work.errors > (options.errors_max or settings.errors_max):
                    return "Error count exceeded."
        return "" if work.is_done(tolerance) else "No source blocks found to move."

    def _candidates(self, storage_id: str) -> Iterator[tuple[Store, Replica]]:
        """Yields the replicas of a volume, from each block pool in turn."""
        stores = tuple(self._any_store.all_pools)
        for row in itertools.zip_longest(*(store.listing(storage_id) for store in stores)):
            for store, replica in zip(stores, row, strict=True):
                if replica is not None:
                    yield store, replica

    def _move(self, store: Store, replica: Replica, work: Work, throttle: Throttle) -> None:
        store.moves.move(
            replica.block,
            "",
            work.step.target_id,
            lambda count: throttle.pace(count, self._check_cancelled),
        )
        work.moved_bytes += replica.on_disk
        work.moved_blocks += 1
        work.elapsed_s = (wall_ms() - work.started_ms) // 1000

    def _check_cancelled(self) -> None:
        if self._is_cancelled:
            raise _Cancelled


def _may_move(store: Store, replica: Replica) -> bool:
    is_good = replica.state is ReplicaState.FINALIZED and not replica.corrupt
    return is_good and store.find(replica.block_id) == replica
