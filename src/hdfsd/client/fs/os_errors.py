"""Core. Translates hdfsd's errors into the exceptions that Python's own file functions raise."""

from __future__ import annotations

import errno
from collections.abc import Iterator
from contextlib import contextmanager

from hdfsd.base import errors
from hdfsd.base.errors import HdfsdError, RemoteFault

_NUMBERS: tuple[tuple[type[HdfsdError], str, int], ...] = (
    (errors.FileNotFound, "Path is not a file: ", errno.EISDIR),
    (errors.FileNotFound, "", errno.ENOENT),
    (errors.FileAlreadyExists, "Cannot append to directory ", errno.EISDIR),
    (errors.FileAlreadyExists, " already exists as a directory", errno.EISDIR),
    (errors.FileAlreadyExists, "", errno.EEXIST),
    (errors.AccessControl, " (is not a directory)", errno.ENOTDIR),
    (errors.AccessControl, "", errno.EACCES),
    (errors.AuthorizationFailed, "", errno.EACCES),
    (errors.ParentNotDirectory, "", errno.ENOTDIR),
    (errors.PathIsNotDirectory, "", errno.ENOTDIR),
    (errors.PathIsNotEmptyDirectory, "", errno.ENOTEMPTY),
    (errors.InvalidPath, "", errno.EINVAL),
    (errors.IllegalArgument, "", errno.EINVAL),
    (errors.HadoopIllegalArgument, "", errno.EINVAL),
    (errors.ConfigError, "", errno.EINVAL),
    (errors.MaxComponentLength, "", errno.ENAMETOOLONG),
    (errors.MaxDirectoryItems, "", errno.EMLINK),
    (errors.NSQuotaExceeded, "", errno.EDQUOT),
    (errors.DSQuotaExceeded, "", errno.EDQUOT),
    (errors.TypeQuotaExceeded, "", errno.EDQUOT),
    (errors.DiskOutOfSpace, "", errno.ENOSPC),
    (errors.AlreadyBeingCreated, "", errno.EBUSY),
    (errors.RecoveryInProgress, "", errno.EBUSY),
    (errors.LeaseExpired, "", errno.ESTALE),
    (errors.SafeModeFault, "", errno.EROFS),
    (errors.SnapshotReadOnly, "", errno.EROFS),
    (errors.NotBuilt, "", errno.ENOTSUP),
    (errors.Unsupported, "", errno.ENOTSUP),
    (errors.HostUnknown, "", errno.EHOSTUNREACH),
    (errors.ConnectFailed, "", errno.ECONNREFUSED),
    (errors.DeadlineExceeded, "", errno.ETIMEDOUT),
    (errors.LinkError, "", errno.ECONNRESET),
    (errors.IOFault, "rename destination directory is not empty", errno.ENOTEMPTY),
    (errors.IOFault, "Renames across Mount points", errno.EXDEV),
    (errors.IOFault, " can't be moved ", errno.EXDEV),
    (errors.IOFault, "The REPLACE flag must be specified", errno.EEXIST),
    (errors.IOFault, "The CREATE flag must be specified", errno.ENODATA),
    (errors.IOFault, "No matching attributes found", errno.ENODATA),
    (HdfsdError, "", errno.EIO),
)
"""The class of an error, a part of its message, and its errno. The first matching row applies. The
text is needed where Hadoop has one class for several causes."""


def os_error(error: HdfsdError, path: str) -> OSError:
    """Returns the subclass of OSError that fits an error, with its message but without a Java stack
    trace."""
    message = error.message if isinstance(error, RemoteFault) else str(error)
    message = message.partition("\n\tat ")[0].strip()
    # The user's own path must not be mistaken for Hadoop's words.
    words = message.replace(path, "") if len(path) > 1 else message
    number = next(n for kind, text, n in _NUMBERS if isinstance(error, kind) and text in words)
    return OSError(number, message, path)


@contextmanager
def os_errors(path: str) -> Iterator[None]:
    """Raises an OSError about `path` in place of each HdfsdError."""
    try:
        yield
    except HdfsdError as error:
        raise os_error(error, path) from error
