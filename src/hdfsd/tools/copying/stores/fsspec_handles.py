"""Adapter. Paths in the file systems that fsspec knows. S3 has `s3_handles`."""

from __future__ import annotations

import logging
import posixpath
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import datetime
from typing import Any

from hdfsd.base.errors import ConfigError, HdfsdError, IOFault
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.local_filesystem import chunks_of
from hdfsd.client.new_file import NewFile
from hdfsd.io.installation import how_to_install
from hdfsd.tools.copying.handles import Handle

log = logging.getLogger(__name__)

_TIME_KEYS = ("mtime", "LastModified", "last_modified")
"""The names under which implementations of fsspec report the modification time."""


@contextmanager
def library_errors() -> Iterator[None]:
    """Converts exceptions to IOFault, because each implementation has classes of its own."""
    try:
        yield
    except HdfsdError:
        raise
    except Exception as error:
        raise IOFault(f"{type(error).__name__}: {error}") from error


class FsspecHandle(Handle):
    def __init__(self, root: str, path: str) -> None:
        from fsspec.core import url_to_fs  # The import would slow down all other copies.

        with library_errors():
            try:
                # The path is added afterwards, because fsspec would parse a `::` or `?` in it.
                self._files, top = url_to_fs(f"{root}/", use_listings_cache=False)
            except (ValueError, ImportError) as error:
                scheme = root.partition(":")[0]
                message = f'No FileSystem for scheme "{scheme}": {error}'
                if isinstance(cause := error.__cause__, ModuleNotFoundError) and cause.name:
                    message += f": {how_to_install(cause.name.partition('.')[0])}"
                raise ConfigError(message) from error
        self._bucket = top.partition("/")[0]
        self.path = (top.rstrip("/") + path).rstrip("/") or "/"

    @library_errors()
    def status(self) -> FileStatus | None:
        with suppress(FileNotFoundError):
            return status_of(self._files.info(self.path))
        return None

    def entries(self) -> Iterator[FileStatus]:
        with library_errors():
            listed = self._files.ls(self.path, detail=True)
        for entry in map(status_of, listed):
            if entry.name in (".", ".."):
                raise IOFault(f"{entry.path} would be copied to a place outside the target")
            # An object store may list the directory's own marker.
            if entry.path.strip("/") != self.path.strip("/"):
                yield entry

    def read(self, start: int = 0) -> Iterator[bytes]:
        with library_errors(), self._files.open(self.path, "rb") as file:
            if start:
                file.seek(start)
            yield from chunks_of(file)

    @library_errors()
    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        with self._files.open(self.path, "wb") as file:
            for chunk in chunks:
                file.write(chunk)

    @library_errors()
    def make_directory(self, mode: int = 0o777) -> None:
        if self._bucket and not self._files.exists(self._bucket):
            raise HdfsdError(f"The bucket {self._bucket} does not exist")
        self._files.makedirs(self.path, exist_ok=True)

    @library_errors()
    def keep_directory(self) -> None:
        if not self._files.isdir(self.path):
            self._warn_of_lost(self.path)

    def _warn_of_lost(self, directory: str) -> None:
        log.warning("the target can't store the empty directory %r", directory)

    @library_errors()
    def move(self, target: Handle, *, overwrite: bool = False) -> None:
        """Renames a file."""
        from fsspec import AbstractFileSystem

        if type(self._files).mv is AbstractFileSystem.mv:
            # The inherited method would take `*` and `[` in a name for a pattern.
            self._files.cp_file(self.path, target.path)
            self._files.rm_file(self.path)
        else:
            self._files.mv(self.path, target.path)

    @library_errors()
    def delete(self) -> None:
        # `rm` would take `*` and `[` in a name for a pattern, and delete other files.
        if not self._files.isdir(self.path):
            with suppress(FileNotFoundError):
                self._files.rm_file(self.path)
            return
        for directory, _, names in self._files.walk(self.path, topdown=False):
            for name in names:
                self._files.rm_file(posixpath.join(directory, name))
            # In an object store, a directory ends with its last file.
            if self._files.exists(directory):
                self._files.rmdir(directory)


def status_of(info: Mapping[str, Any]) -> FileStatus:
    time = next((info[key] for key in _TIME_KEYS if key in info), 0)
    seconds = time.timestamp() if isinstance(time, datetime) else time
    modified_ms = int(seconds * 1000) if isinstance(seconds, int | float) else 0
    is_directory = info["type"] == "directory"
    return FileStatus(
        path=info["name"].rstrip("/") or "/",
        is_directory=is_directory,
        length=0 if is_directory else info["size"] or 0,
        mode=0o777 if is_directory else 0o666,
        owner="",
        group="",
        modified_ms=modified_ms,
        accessed_ms=modified_ms,
        replication=0,
        block_size=0,
        has_acl=False,
        erasure_coding="",
        is_link=bool(info.get("islink")),
    )
