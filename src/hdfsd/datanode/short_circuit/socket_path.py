"""Adapter. Creates the domain socket, at a path where no other user could put a socket instead.

Source: Hadoop's DomainSocket.validateSocketPathSecurity0, whose messages operators search for.
"""

from __future__ import annotations

import errno
import os
import socket
import stat
from contextlib import suppress
from pathlib import PurePosixPath

from hdfsd.base.config.replicas.data_port import SOCKET_PATH_KEY
from hdfsd.base.errors import ConfigError
from hdfsd.datanode.data_port.xceiver import LISTEN_BACKLOG

PATH_BYTES_MAX = 107
_ADVICE = "For more information: https://wiki.apache.org/hadoop/SocketPathSecurity"


def listen_at(path: str) -> socket.socket:
    """Returns a socket to which every user may connect. It replaces the socket of a process
    that has ended. Raises ConfigError."""
    if problem := problem_of(path):
        raise ConfigError(f"{SOCKET_PATH_KEY}: {problem}")
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        with suppress(FileNotFoundError):
            if stat.S_ISSOCK(os.lstat(path).st_mode) and not _is_served(path):
                os.unlink(path)
        listener.bind(path)
        os.chmod(path, 0o666)
        listener.listen(LISTEN_BACKLOG)
    except OSError as error:
        listener.close()
        raise ConfigError(
            f"{SOCKET_PATH_KEY}: bind(2) error: {error.strerror} when trying to bind to '{path}'"
        ) from error
    return listener


def _is_served(path: str) -> bool:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.setblocking(False)
        return probe.connect_ex(path) in (0, errno.EAGAIN)


def problem_of(path: str) -> str:
    """Returns why a socket must not have this path, or "" if it may."""
    if path.endswith("/"):
        return f"bad socket path '{path}'.  The socket path must not end in a slash."
    if not path.startswith("/"):
        return f"bad socket path '{path}'.  The socket path must be absolute."
    if len(os.fsencode(path)) > PATH_BYTES_MAX:
        return (
            "path too long.  The longest UNIX domain socket path possible on this host is"
            f" {PATH_BYTES_MAX} bytes."
        )
    for directory in map(str, reversed(PurePosixPath(path).parents)):
        try:
            found = os.stat(directory)
        except OSError as error:
            return (
                f"failed to stat a path component: '{directory}' in '{path}'. error code"
                f" {error.errno} ({error.strerror}). Ensure that the path is configured correctly."
            )
        if reason := exposure_of(directory, found, os.geteuid()):
            return (
                f"The path component: '{directory}' in '{path}' has permissions"
                f" 0{found.st_mode & 0o777:03o} uid {found.st_uid} and gid {found.st_gid}."
                f" It is not protected because it is {reason}. {_ADVICE}"
            )
    return ""


def exposure_of(directory: str, found: os.stat_result, uid: int) -> str:
    """Returns why users other than root and `uid` can change a directory, or "" if they can't."""
    if found.st_mode & stat.S_IWOTH:
        return f"world-writable. This might help: 'chmod o-w {directory}'"
    if found.st_mode & stat.S_IWGRP and found.st_gid != 0:
        return (
            "group-writable and not owned by root."
            f" This might help: 'chmod g-w {directory}' or 'chown root {directory}'"
        )
    if found.st_uid not in (0, uid):
        return (
            f"owned by a user who is not root and not the effective user: '{uid}'."
            f" This might help: 'chown root {directory}' or 'chown {uid} {directory}'"
        )
    return ""
