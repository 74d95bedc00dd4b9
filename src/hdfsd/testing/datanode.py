"""Adapter. A DataNode of a test's cluster, with the faults of its volumes and replicas."""

from __future__ import annotations

import os

from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK
from hdfsd.testing import replicas
from hdfsd.testing.daemon import Daemon
from hdfsd.testing.errors import ClusterError
from hdfsd.testing.fault import Fault
from hdfsd.testing.injection.records import FaultRecord, Kind


class DataNode(Daemon):
    """A DataNode. Volumes and blocks are numbered from 0. In a striped file, a block is a block
    group, and the DataNode's replica is its unit of that group."""

    @property
    def rack(self) -> str:
        """The rack that the cluster's `racks` give to this DataNode."""
        return self._control.plan.find(self.id).rack or DEFAULT_RACK

    @property
    def storage_types(self) -> tuple[str, ...]:
        """The type of each of `dirs`, such as `DISK`."""
        return self._control.plan.find(self.id).storage_types

    def fill_volume(self, volume: int | None = None) -> Fault:
        """Leaves no free space on a volume, by default on all. Running writes to it fail too."""
        return self._begin(FaultRecord(Kind.FILL_VOLUME, self.id, local_paths=self._roots(volume)))

    def fail_volume(self, volume: int | None = None) -> Fault:
        """Gives a volume, by default all, I/O errors. Healing restarts the DataNode."""
        return self._begin(FaultRecord(Kind.FAIL_VOLUME, self.id, local_paths=self._roots(volume)))

    def corrupt_replica(self, path: str | os.PathLike[str], block: int = 0) -> Fault:
        """Inverts the first byte of this DataNode's replica of a file's block. The next reader
        notices it. Healing restarts the DataNode."""
        return self._damage(Kind.CORRUPT_REPLICA, path, block)

    def lose_replica(self, path: str | os.PathLike[str], block: int = 0) -> Fault:
        """Removes the files of this DataNode's replica of a file's block. The next reader notices
        it. Healing restarts the DataNode."""
        return self._damage(Kind.LOSE_REPLICA, path, block)

    def _damage(self, kind: Kind, path: str | os.PathLike[str], block: int) -> Fault:
        record = replicas.describe(self._control, kind, self.id, os.fspath(path), block)
        fault = self._begin(record)
        replicas.damage(self._control, record)
        return fault

    def _roots(self, volume: int | None) -> tuple[str, ...]:
        if volume is None:
            return tuple(map(str, self.dirs))
        if not 0 <= volume < len(self.dirs):
            raise ClusterError(f"{self.id} has the volumes 0 to {len(self.dirs) - 1}, not {volume}")
        return (str(self.dirs[volume]),)
