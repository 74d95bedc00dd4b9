"""Adapter. A file system for pyarrow that opens a file with one call to the NameNode.

This module imports pyarrow, which is an extra, so the package does not import this module.
"""

from __future__ import annotations

import errno

from pyarrow import PythonFile
from pyarrow.fs import FSSpecHandler, PyFileSystem

from hdfsd.fsspec.filesystem import HdfsdFileSystem

__all__ = ["arrow_filesystem"]

_PATH_ERRORS = (errno.ENOENT, errno.EISDIR, errno.ENOTDIR, errno.EACCES, errno.EINVAL)
"""The errors after which the path is looked up. After others, such as that of an unreachable
cluster, a second call would only double the wait."""


def arrow_filesystem(fs: HdfsdFileSystem) -> PyFileSystem:
    """Wraps `fs` for pyarrow's argument `filesystem`. Results and errors are the same as with `fs`
    itself, and nothing is cached."""
    if not isinstance(fs, HdfsdFileSystem):
        raise TypeError(f"fs is a {type(fs).__name__}, but must be an HdfsdFileSystem")
    return PyFileSystem(_Handler(fs))


class _Handler(FSSpecHandler):  # type: ignore[misc]
    """A handler that calls `isfile` only after `open` has failed. pyarrow's own handler calls it
    before each `open`, although the NameNode refuses to open anything but a file."""

    def open_input_file(self, path: str) -> PythonFile:
        try:
            return PythonFile(self.fs.open(path, mode="rb"), mode="r")
        except OSError as error:
            # pyarrow's own handler reports every directory as missing, even a forbidden one.
            if error.errno in _PATH_ERRORS and not self.fs.isfile(path):
                raise FileNotFoundError(path) from error
            raise

    def open_input_stream(self, path: str) -> PythonFile:
        return self.open_input_file(path)
