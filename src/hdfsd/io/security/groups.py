"""Adapter. Users and groups of this machine, as in Hadoop's JniBasedUnixGroupsMapping."""

from __future__ import annotations

import ctypes
import errno
import grp
import os
import pwd
from collections.abc import Mapping

from hdfsd.base.config.configuration import Configuration
from hdfsd.io.security.lookups import Lookups

GROUPS_MAX = 65_536
"""The maximum number of groups of one user, which is the kernel's own limit (NGROUPS_MAX)."""
LOOKUPS_MAX = 3
"""The number of concurrent lookups in daemons that have no setting for it."""
_LIBC = ctypes.CDLL(None)


class UnixGroups:
    """The implementation of ports.groups.Groups with the user database, which may be on the
    network."""

    def __init__(self, overrides: str, threads_max: int) -> None:
        """Creates the mapping. `overrides` is the value of
        hadoop.user.group.static.mapping.overrides: `user=group,group;user=`."""
        self._static = parse_overrides(overrides)
        self._lookups = Lookups("user database", _ask, threads_max)

    async def of(self, user: str) -> tuple[str, ...]:
        if user in self._static:
            return self._static[user]
        return await self._lookups.get(user)


def groups_for(conf: Configuration) -> UnixGroups:
    """Creates the mapping with the groups of this machine and the fixed ones."""
    return UnixGroups(conf.get("hadoop.user.group.static.mapping.overrides") or "", LOOKUPS_MAX)


def parse_overrides(text: str) -> Mapping[str, tuple[str, ...]]:
    """Parses `dr.who=;alice=staff,ops` into a table; a user without a list has no groups."""
    table: dict[str, tuple[str, ...]] = {}
    for entry in text.split(";"):
        user, _, groups = entry.partition("=")
        if user.strip():
            table[user.strip()] = tuple(g.strip() for g in groups.split(",") if g.strip())
    return table


def _ask(user: str) -> tuple[str, ...]:
    try:
        primary = pwd.getpwnam(user).pw_gid
    except KeyError, ValueError:
        return ()  # The name is unknown, or invalid because it has a zero byte.
    names = []
    for gid in _group_ids(user, primary):
        try:
            names.append(grp.getgrgid(gid).gr_name)
        except KeyError:
            names.append(str(gid))
    return tuple(names)


def _group_ids(user: str, primary: int) -> list[int]:
    """Returns a user's group ids. os.getgrouplist holds the interpreter's lock during the look-up,
    so a slow database would block the whole process; ctypes releases the lock."""
    size = 64
    while size <= GROUPS_MAX:
        found, count = (ctypes.c_uint32 * size)(), ctypes.c_int(size)
        if _LIBC.getgrouplist(os.fsencode(user), primary, found, ctypes.byref(count)) >= 0:
            return found[: count.value]
        size = max(2 * size, count.value)
    raise OSError(errno.E2BIG, f"{user} is in more than {GROUPS_MAX} groups")
