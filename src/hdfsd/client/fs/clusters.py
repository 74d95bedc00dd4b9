"""Adapter. The clusters behind one fsspec file system: a single one, or those of a mount table."""

from __future__ import annotations

import os
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import NotBuilt
from hdfsd.client.fs.filesystem_types import FileStatus, FileSystem, status_or_none
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.mount_table import MountTable
from hdfsd.client.fs.session import Session
from hdfsd.client.fs.view_filesystem import ViewFileSystem


class Clusters:
    """A session for each cluster that has been used. The sessions share no threads, so a cluster
    that is down does not delay the leases in another one. Methods raise HdfsdError."""

    def __init__(
        self,
        conf: Configuration,
        settings: ClientSettings,
        user: str,
        authority: str,
        table: MountTable | None,
        *,
        real_user: str | None = None,
        limit_s: float | None = None,
        keeps_connections: bool = False,
    ) -> None:
        """Passes the keyword arguments to each session."""
        self._settings, self._user, self._authority = settings, user, authority
        self._new_session = partial(
            Session,
            conf,
            settings,
            real_user=real_user,
            limit_s=limit_s,
            keeps_connections=keeps_connections,
        )
        self._view = None if table is None else _FollowingView(authority, table, self._target, user)
        self._sessions: dict[int, dict[str, Session]] = {}
        """The sessions by process id and authority. A forked child never touches its parent's."""

    @property
    def home(self) -> str:
        return self._view.home if self._view else f"{self._settings.home_prefix}/{self._user}"

    @property
    def files(self) -> FileSystem:
        """Returns the whole tree, for the calls that open no file."""
        return self._view or self._session(self._authority).hdfs

    def holding(self, path: str, operation: str) -> tuple[Session, str]:
        """Returns the session of the cluster that holds a path, and the path there."""
        if self._view is None:
            return self._session(self._authority), path
        mount = self._view.mount(path, operation)
        return self._session(self._authority_of(mount.target)), mount.target_path(path)

    def check_rename(self, source: str, target: str) -> None:
        """Raises the error with which a mount table would refuse a rename."""
        if self._view is not None:
            self._view.renamed(source, target)

    def _authority_of(self, uri: str) -> str:
        location, default = uris.parse(uri), uris.default_filesystem(self._settings.default_fs)
        if not location.authority and location.scheme.lower() in ("", default.scheme):
            location = default
        if location.scheme.lower() != "hdfs" or not location.authority:
            raise NotBuilt(f"the path is mounted from {uri}, but only hdfs://NAME/ is supported")
        return location.authority

    def _target(self, uri: str) -> HdfsFileSystem:
        return self._session(self._authority_of(uri)).hdfs

    def _session(self, authority: str) -> Session:
        own = self._sessions.setdefault(os.getpid(), {})
        return own.get(authority) or own.setdefault(
            authority, self._new_session(authority, self._user)
        )

    def close(self, *, complete: bool = True) -> None:
        """Closes all sessions of this process, even if one raises an error."""
        with ExitStack() as closing:
            for session in list(self._sessions.pop(os.getpid(), {}).values()):
                closing.callback(session.close, complete=complete)

    def close_forgotten(self) -> None:
        """Closes the sessions of this process for a finalizer."""
        for session in list(self._sessions.pop(os.getpid(), {}).values()):
            session.close_unasked(session.close)


class _FollowingView(ViewFileSystem):
    """A mount table whose listings show the targets of links, so that walks enter them."""

    def mount_point_status(self, path: str) -> FileStatus | None:
        try:
            return status_or_none(self, path)
        except NotBuilt:
            # A link to another kind of file system must not hide its neighbours.
            return replace(self.status("/"), path=path)
