"""Adapter. Deletes a DataNode's further copies of a block, which no NameNode knows of.

A volume that returns after a failure has such duplicates, because its blocks were copied to the
other volumes meanwhile. A duplicate is deleted only when the replica in use has passed its
checksums and is durable (P5), and it takes the place of a replica that is lost or damaged (P22).
"""

from __future__ import annotations

import logging
import os
import threading
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import ReplicaListener
from hdfsd.datanode.replicas.reconcile import ReconcileAction, judge_duplicate
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.protocol.transfer.threads import start_thread
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
RETRY_S = 5.0
"""The pause before the duplicates that had to stay are examined again."""


class DuplicateCleaner:
    """A thread that runs while the `ReplicaMap` has duplicates."""

    def __init__(
        self, replicas: ReplicaMap, listener: ReplicaListener, is_busy: Callable[[BlockId], bool]
    ) -> None:
        """`is_busy` returns whether a block is being written or moved. It runs under the lock."""
        self._replicas = replicas
        self._listener = listener
        self._is_busy = is_busy
        self._is_running = False
        self._stopping = threading.Event()

    def start(self) -> None:
        """Starts the thread, unless it is running or has no work."""
        with self._replicas.lock:
            if self._replicas.duplicates and not self._is_running:
                start_thread("duplicates", self._run)
                self._is_running = True

    def stop(self) -> None:
        self._stopping.set()

    def _run(self) -> None:
        while True:
            with self._replicas.lock:
                block_ids = list(self._replicas.duplicates)
                self._is_running = bool(block_ids)
            for block_id in block_ids:
                self.resolve(block_id)
            if not block_ids or self._stopping.wait(RETRY_S):
                return

    def resolve(self, block_id: BlockId) -> None:
        """Deletes or uses the duplicates of a block, as far as that is safe now."""
        for copy in self._replicas.duplicates.get(block_id, ()):
            try:
                self._resolve(copy)
            except (OSError, CorruptData) as error:
                log.warning("the duplicate %s stays for now: %s", copy.describe(), error)

    def _resolve(self, copy: Replica) -> None:
        replicas = self._replicas
        with replicas.lock:
            replica = found = replicas.get(copy.block_id)
            if not self._may_change(copy, replica):
                return
        if replica and judge_duplicate(copy, replica) is ReconcileAction.DELETE_COPY:
            found = self._verified(replica)
        action = judge_duplicate(copy, found)
        if action is ReconcileAction.ADOPT:
            self._adopt(copy, replica, found)
        elif replica and action is ReconcileAction.DELETE_COPY:
            self._delete(copy, replica)
        elif replica and found and found.corrupt and not replica.corrupt:
            with replicas.lock:
                replicas.mark_corrupt(replica, found.corrupt)

    def _may_change(self, copy: Replica, replica: Replica | None) -> bool:
        """Returns whether a decision about these two still applies. The caller holds the lock."""
        replicas, block_id = self._replicas, copy.block_id
        return (
            not (self._stopping.is_set() or self._is_busy(block_id))
            and copy in replicas.duplicates.get(block_id, ())
            and replicas.get(block_id) is replica
            and not (replica and replicas.volume_of(replica).is_transient)
        )

    def _verified(self, replica: Replica) -> Replica:
        """Reads a finalized replica, and returns it with the damage that was found, if any."""
        if replica.corrupt or replica.state is not ReplicaState.FINALIZED:
            return replica
        try:
            with closing(self._replicas.volume_of(replica).open_files(replica)) as files:
                files.verify(replica.on_disk)
        except (CorruptData, FileNotFoundError) as error:
            return replace(replica, corrupt=str(error))
        except OSError as error:
            if not is_read_failure(error):
                raise
            return replace(replica, corrupt=str(error))
        return replica

    def _delete(self, copy: Replica, replica: Replica) -> None:
        self._replicas.volume_of(replica).sync(replica)
        with self._replicas.lock:
            if not self._may_change(copy, replica):
                return
            self._replicas.forget_duplicate(copy)
            self._replicas.remove_copy(copy)
        log.info("deleted the duplicate %s", copy.describe())

    def _adopt(self, copy: Replica, replica: Replica | None, found: Replica | None) -> None:
        """Verifies the copy, and uses it instead of `replica` if it is still the better one.
        `found` is `replica` with any damage that the caller has found in it."""
        replicas, new = self._replicas, self._verified(copy)
        exists = all(map(os.path.exists, replicas.volume_of(copy).paths_of(copy)))
        with replicas.lock:
            if not self._may_change(copy, replica):
                return
            replicas.forget_duplicate(copy)
            if not exists:
                return
            if judge_duplicate(new, found) is not ReconcileAction.ADOPT:
                replicas.add_duplicate(new)
                return
            replicas.set(new)
            is_final = new.state is ReplicaState.FINALIZED
            status = BlockStatus.RECEIVED if is_final else BlockStatus.RECEIVING
            change = BlockChange.of(new, status)
            if found is not None:
                replicas.add_duplicate(found)
                is_repaired = is_final and bool(found.corrupt) and not new.corrupt
                change = replace(change, moved_from=found.storage_id, was_corrupt=is_repaired)
            self._listener.replica_changed(change)
            if new.corrupt and is_final:
                self._listener.replica_corrupt(new.block, new.storage_id, new.corrupt)
        log.warning("the duplicate %s is now in use", new.describe())
