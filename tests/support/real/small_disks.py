"""Adapter. A real file system that a test can fill, make read-only and take away. It needs root.

Unlike those of `loop_disks`, it is mounted where the test, its clusters and its commands all see
it. The image is sparse, so even a full disk takes only a few megabytes.
"""

from __future__ import annotations

import errno
import os
import shutil
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from tests.support.real.mounts import is_mounted

SIZE_BYTES, SECTOR_BYTES = 4 << 30, 512
_FORMAT = ("-q", "-m0", "-N20000", "-Jsize=8", "-Elazy_journal_init,nodiscard")


class SmallDisk:
    """An ext4 file system at `path`. As a context manager, it is unmounted at the end."""

    def __init__(self, path: Path, size_bytes: int = SIZE_BYTES) -> None:
        """Mounts a new disk, and moves the present content of `path` onto it."""
        path.mkdir(parents=True, exist_ok=True)
        self.path, self._size_bytes = path.resolve(), size_bytes
        self._is_away = False
        self._filling = ExitStack()
        self._image = self._new_image(self.path)
        clear(self.path)
        self.mount()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._filling.close()
        self.unmount()
        self._image.unlink()

    def _new_image(self, content: Path) -> Path:
        descriptor, name = tempfile.mkstemp(".img", dir=self.path.parent)
        os.ftruncate(descriptor, self._size_bytes)
        os.close(descriptor)
        _run("/sbin/mkfs.ext4", *_FORMAT, name)
        with tempfile.TemporaryDirectory(dir=self.path.parent) as point:
            _run("mount", "-o", "loop,noinit_itable", name, point)
            try:
                Path(point, "lost+found").rmdir()
                _run("cp", "--archive", f"{content}/.", point)
            finally:
                _run("umount", point)
        return Path(name)

    def take_away(self) -> None:
        """Leaves an empty mount point in which nothing can be created, until `mount`. A service
        user finds that if the disk is missing, but root could write to the real mount point."""
        self.unmount()
        _run("mount", "-t", "tmpfs", "-o", "ro,size=4k", "none", self.path)
        self._is_away = True

    def mount(self) -> None:
        if self._is_away:
            self.unmount()
        if not is_mounted(self.path):
            _run("mount", "-o", "loop,noinit_itable", self._image, self.path)

    def unmount(self) -> None:
        """Leaves the bare mount point. Files that are open stay usable."""
        if is_mounted(self.path):
            _run("umount", "--lazy", self.path)
        self._is_away = False

    def make_read_only(self) -> None:
        """Fails all writes, also to open files, as ext4 does after an error, until `repair`."""
        assert is_mounted(self.path)
        _run("mount", "-o", "remount,abort", self.path)

    def repair(self) -> None:
        """Mounts a working disk with the same content, as after fsck."""
        self.mount()
        old, self._image = self._image, self._new_image(self.path)
        self.unmount()
        old.unlink()
        self.mount()

    def fill(self) -> None:
        """Takes all free space until `free`, also the space that a daemon frees in the meantime.
        Otherwise a NameNode could store each new image in the space of a purged one."""
        assert is_mounted(self.path)
        _run("sync", "--file-system", self.path)
        self._take_free_space()
        is_over = threading.Event()

        def keep_full() -> None:
            while not is_over.wait(0.05):
                self._take_free_space()

        pool = self._filling.enter_context(ThreadPoolExecutor(1))
        self._filling.callback(pool.submit(keep_full).result)
        self._filling.callback(is_over.set)

    def _take_free_space(self) -> None:
        with open(self.path / "filler", "ab") as filler:
            step = self._size_bytes
            while step >= SECTOR_BYTES:
                try:
                    os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, step)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    step //= 2

    def free(self) -> None:
        self._filling.close()
        (self.path / "filler").unlink()
        _run("sync", "--file-system", self.path)


def clear(directory: Path) -> None:
    """Deletes the content of a directory."""
    for entry in directory.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        else:
            entry.unlink()


def zero_sector(file: Path, offset: int = 0) -> None:
    """Overwrites a sector with zeros. Like real damage, it keeps the file's size and times."""
    before = file.stat()
    with open(file, "r+b") as opened:
        opened.seek(offset)
        opened.write(bytes(min(SECTOR_BYTES, before.st_size - offset)))
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def _run(*words: str | Path) -> None:
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{words}: {done.stderr}"
