"""Adapter. Adds and removes data directories while a DataNode runs (DataNode.refreshVolumes)."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hdfsd.base.config.settings.datanode import DataDirectory
from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.storage.expected_mounts import record_mounts, refuse_unmounted
from hdfsd.datanode.disk.volume import LockDirectory, Volume
from hdfsd.datanode.volumes.store import Store


class VolumeChanges:
    def __init__(
        self,
        store: Store,
        *,
        mode: int,
        lock: LockDirectory,
        on_added: Callable[[Volume], None],
    ) -> None:
        """Prepares changes of the store's volumes. `on_added` starts the checks and scans of a new
        volume."""
        self._store = store
        self._mode = mode
        self._lock = lock
        self._on_added = on_added

    def apply(self, directories: Sequence[DataDirectory]) -> None:
        """Adds and removes volumes, and blocks while replicas are read. It makes every change that
        it can, and then raises StorageError with the reasons for the rest."""
        wanted = {directory.path for directory in directories}
        used = {volume.path for volume in self._store.volumes}
        failed = {failure.path for failure in self._store.failures()}
        hanging = {volume.path for volume in self._store.volumes if volume.calls.hung_s()}
        for path in sorted((used | failed) - wanted):
            self._store.remove_volume(path)
        reasons = []
        for directory in directories:
            if directory.path not in used:
                try:
                    refuse_unmounted(directory.path, sorted(wanted - hanging))
                    self._add(directory)
                except (StorageError, CorruptData, OSError) as error:
                    reasons.append(str(error))
        record_mounts([one.path for one in self._store.volumes if one.path not in hanging])
        if reasons:
            raise StorageError("; ".join(reasons))

    def _add(self, directory: DataDirectory) -> None:
        volume = Volume.open(
            directory.path,
            directory.storage_type,
            mode=self._mode,
            lock=self._lock,
            reserve=directory.reserve,
        )
        try:
            self._store.add_volume(volume)
        except BaseException:
            volume.close()
            raise
        self._on_added(volume)
