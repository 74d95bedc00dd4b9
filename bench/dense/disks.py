"""Adapter. A disk whose caches are cold and whose reads are counted, and a disk that is slow."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum
from pathlib import Path

from tests.support.real.c_libraries import compiled


def make_image(image: Path) -> None:
    """Makes a sparse image of ext4 for a million replicas. Small meta files fit into its inodes."""
    with open(image, "wb") as file:
        file.truncate(12 << 30)
    options = "-q", "-Oinline_data", "-I256", "-N2300000", "-Jsize=64"
    subprocess.run(["/sbin/mkfs.ext4", *options, image], check=True)


@contextmanager
def mounted(image: Path, place: Path) -> Iterator[None]:
    """Mounts an image. A new mount must read every inode from the loop device."""
    subprocess.run(["mount", "-o", "loop,noatime,noinit_itable", image, place], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", place], check=True)


def reads_of(place: Path) -> int:
    """Returns the number of reads of a mounted device. On a rotating disk, each would be a seek."""
    device = place.stat().st_dev
    counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text()
    return int(counters.split()[0])


class SlowCalls(IntEnum):
    """The levels of slow_disk.c."""

    NONE = 0
    NAME_CHANGES = 1
    ALL = 2


class SlowDisk:
    """A volume on which calls take 20 ms, for the processes that have `environment`."""

    def __init__(self, volume: Path, directory: Path) -> None:
        self._level = directory / "slow-calls"
        self._level.write_bytes(bytes([SlowCalls.NONE]))
        self.environment = {
            "LD_PRELOAD": str(compiled(Path(__file__).with_name("slow_disk.c"), directory)),
            "SLOW_DISK": f"{volume}/",
            "SLOW_CALLS": str(self._level),
        }

    def delay(self, calls: SlowCalls) -> None:
        with open(self._level, "r+b") as file:  # The file is mapped, so it must never be empty.
            file.write(bytes([calls]))
