"""Adapter. The users of HDFS that a mount acts as, and the local numbers of their names."""

from __future__ import annotations

import errno
import grp
import os
import pwd
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache, partial

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConfigError
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.mount_table import MountTable
from hdfsd.io.security.login import login_of
from hdfsd.tools.mount.options import MountOptions

NOBODY = 65534
"""The uid and gid of the owners and groups that this machine does not know."""


class Users:
    def __init__(self, conf: Configuration, uri: str, options: MountOptions) -> None:
        """Does not connect yet. Raises ConfigError."""
        # The kernel has already applied each caller's own umask.
        settings = replace(ClientSettings.from_configuration(conf), umask=0)
        scheme, authority, path = uris.parse(uri)
        default = uris.default_filesystem(settings.default_fs)
        if not authority and scheme.lower() in ("", default.scheme):
            scheme, authority = default.scheme, default.authority
        is_view = scheme.lower() == "viewfs"
        if not (is_view or (scheme.lower() == "hdfs" and authority)):
            raise ConfigError(
                f"{uri} names no cluster: write hdfs://NAME/PATH or viewfs://NAME/PATH"
            )
        login = login_of(settings.security)
        if options.is_shared and (login.holds_tokens or login.real_user):
            raise ConfigError(
                "allow_other can't be used with a delegation token or HADOOP_PROXY_USER, because"
                " all callers would get the rights of that one user"
            )
        if options.environment.get("HADOOP_USER_NAME", login.user) != login.user:
            raise ConfigError(f"hdfs_user can't replace the login of {login.user}")
        table = MountTable.of_authority(conf, authority) if is_view else None
        self.top = uris.normalized(path)
        self.uri = f"{scheme.lower()}://{authority}{self.top}"
        self._own_uid, self._own_name, self._is_shared = os.getuid(), login.user, options.is_shared
        self._connect = partial(
            Clusters, conf, settings, authority=authority, table=table, limit_s=options.timeout_s
        )
        self.own = self._connect(login.user)
        self._others: dict[str, Clusters] = {}

    def is_own(self, uid: int) -> bool:
        return uid == self._own_uid or not self._is_shared

    def of(self, uid: int) -> Clusters:
        """Returns the client for a caller. Only the user who has mounted gets the mount's login,
        and the NameNode checks all others against its proxy rules."""
        if self.is_own(uid):
            return self.own
        try:
            name = pwd.getpwuid(uid).pw_name
        except KeyError:
            raise OSError(errno.EACCES, f"the user {uid} has no name") from None
        if name not in self._others:
            self._others.setdefault(name, self._connect(name, real_user=self._own_name))
        return self._others[name]

    def uid_of(self, owner: str) -> int:
        return self._own_uid if owner == self._own_name else _uid_of(owner)

    def owner_of(self, uid: int) -> str:
        with suppress(KeyError):
            return self._own_name if uid == self._own_uid else pwd.getpwuid(uid).pw_name
        return str(uid)


@lru_cache(4096)
def _uid_of(owner: str) -> int:
    with suppress(KeyError, ValueError):
        return pwd.getpwnam(owner).pw_uid
    return _number_in(owner)


@lru_cache(4096)
def gid_of(group: str) -> int:
    with suppress(KeyError, ValueError):
        return grp.getgrnam(group).gr_gid
    return _number_in(group)


def group_of(gid: int) -> str:
    with suppress(KeyError):
        return grp.getgrgid(gid).gr_name
    return str(gid)


def _number_in(name: str) -> int:
    is_number = name.isascii() and name.isdecimal() and len(name) <= 10
    return int(name) if is_number and int(name) < (1 << 32) - 1 else NOBODY
