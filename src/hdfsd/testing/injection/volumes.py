"""Adapter. Makes volumes of a DataNode behave like a full or a broken disk."""

from __future__ import annotations

import errno
import os
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.disk.volume import Volume
from hdfsd.testing.injection.current import CurrentFaults
from hdfsd.testing.injection.records import Kind
from hdfsd.testing.injection.wrapping import around

NOTICE_S = 5.0
"""How long the DataNode gets to notice a broken disk before the fault is confirmed anyway."""


def install(faults: CurrentFaults, directory: str) -> Callable[[], None]:
    """Returns a function that reports an error on each broken volume that is still in use.
    The paths of volumes may be relative to the cluster's `directory`."""
    volumes: list[Volume] = []

    def has(kind: Kind, path: str) -> bool:
        roots = (root for record in faults.of_kind(kind) for root in record.local_paths)
        return any(os.path.join(directory, path, "").startswith(f"{root}/") for root in roots)

    @around(Volume, "__init__")
    def open_volume(original: Any, volume: Volume, path: str, *rest: Any) -> None:
        if has(Kind.FAIL_VOLUME, path):
            raise _error(errno.EIO, path)
        original(volume, path, *rest)
        volumes.append(volume)

    @around(Volume, "check")
    def check(original: Any, volume: Volume) -> None:
        if has(Kind.FAIL_VOLUME, volume.path):
            raise _error(errno.EIO, volume.path)
        original(volume)

    @around(Volume, "usage")
    def usage(original: Any, volume: Volume) -> Any:
        real = original(volume)
        if not has(Kind.FILL_VOLUME, volume.path):
            return real
        return replace(real, remaining=0, non_dfs_used=real.non_dfs_used + real.remaining)

    @around(Volume, "free_bytes")
    def free_bytes(original: Any, volume: Volume) -> int:
        return volume.usage().remaining

    @around(ReplicaFiles, "write")
    def write(original: Any, files: ReplicaFiles, *rest: Any) -> None:
        if has(Kind.FILL_VOLUME, files.path):
            raise _error(errno.ENOSPC, files.path)
        original(files, *rest)

    @around(ReplicaFiles, "allows_native_writes")
    def allows_native_writes(original: Any, files: ReplicaFiles) -> bool:
        return False  # The extension would not notice that a volume is filled during a write.

    def report_errors() -> None:
        end_s = time.monotonic() + NOTICE_S
        for volume in volumes:
            while has(Kind.FAIL_VOLUME, volume.path) and not volume.failed:
                if time.monotonic() > end_s:
                    return
                volume.report_error(_error(errno.EIO, volume.path))
                time.sleep(0.01)

    return report_errors


def _error(number: int, path: str) -> OSError:
    return OSError(number, os.strerror(number), path)
