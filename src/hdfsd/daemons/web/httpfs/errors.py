"""Core. Turns errors into replies of HttpFS, like Hadoop's HttpFSExceptionProvider.

The JSON is that of WebHDFS, but most errors have another status. Hadoop's HttpFS reports some
errors of a NameNode as `org.apache.hadoop.ipc.RemoteException`; hdfsd keeps their class.
"""

from __future__ import annotations

from hdfsd.base.errors import (
    AuthorizationFailed,
    FileNotFound,
    HadoopIllegalArgument,
    HdfsdError,
    IllegalArgument,
    InvalidPath,
    LinkError,
    RemoteFault,
    Unsupported,
)
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json

UNREACHABLE = "java.net.ConnectException"
_STATUSES: tuple[tuple[tuple[type[RemoteFault], ...], int], ...] = (
    ((AuthorizationFailed,), 403),
    ((FileNotFound,), 404),
    ((IllegalArgument, HadoopIllegalArgument, InvalidPath, Unsupported), 400),
)
"""The HTTP status of each kind of error. Any other error, even a missing permission, gets 500."""


def fault(error: HdfsdError) -> tuple[int, webhdfs_json.Json]:
    """Returns the HTTP status and the JSON object for an exception."""
    if isinstance(error, LinkError):
        error = RemoteFault.of(UNREACHABLE, f"no NameNode or DataNode answers: {error}")
    elif not isinstance(error, RemoteFault):
        error = RemoteFault(str(error))
    exception = webhdfs_json.fault(error)[1]
    for kinds, status in _STATUSES:
        if isinstance(error, kinds):
            return status, exception
    return 500, exception
