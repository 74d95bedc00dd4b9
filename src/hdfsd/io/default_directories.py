"""Adapter. Chooses the directories of daemons for which the site files name none.

Hadoop's defaults are in /tmp, which many systems empty at each restart, so ours are in the user's
home directory. One of Hadoop's stays in use if it has data, or if the operator has mounted or
linked another place there.
"""

from __future__ import annotations

import glob
import os
from collections.abc import Iterator
from typing import NamedTuple

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_set
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import Given

PARENT_KEY, JOURNAL_KEY = "hadoop.tmp.dir", "dfs.journalnode.edits.dir"
NAMES = {
    "dfs.namenode.name.dir": "name",
    "dfs.namenode.checkpoint.dir": "namesecondary",
    "dfs.datanode.data.dir": "data",
    JOURNAL_KEY: "journalnode",
}
TEMPORARY, BELOW_HOME = "/tmp", ".local/share/hdfsd/dfs"


class _Choice(NamedTuple):
    key: str
    hadoops: str
    lasting: str


def lasting_defaults(conf: Configuration) -> dict[str, str]:
    """Returns the defaults that replace those of Hadoop."""
    return {
        key: lasting
        for key, hadoops, lasting in _choices(conf)
        if _has_data(lasting) or not (_has_data(hadoops) or _is_redirected(hadoops))
    }


def refuse_two_defaults(conf: Configuration) -> None:
    """Raises ConfigError if both default directories of a key have data."""
    for key, hadoops, lasting in _choices(conf):
        if _has_data(lasting) and _has_data(hadoops) and not os.path.samefile(lasting, hadoops):
            raise ConfigError(
                f"{key} is not set, and both {lasting} and {hadoops} have data: set the key to the"
                " directory that you want, or move the other one away"
            )


def _choices(conf: Configuration) -> Iterator[_Choice]:
    user = conf.java_property("user.name")
    for key, name in NAMES.items():
        if is_set(conf, key) or (key != JOURNAL_KEY and is_set(conf, PARENT_KEY)):
            continue
        parent = "hadoop" if key == JOURNAL_KEY else f"hadoop-{user}"
        lasting = os.path.join(_home(conf), BELOW_HOME, name)
        yield _Choice(key, f"{TEMPORARY}/{parent}/dfs/{name}", lasting)


def _home(conf: Configuration) -> str:
    """Returns $HOME, unless it was inherited from another user or Java's property replaces it."""
    home = os.environ.get("HOME", "")
    is_replaced = isinstance(conf.java_property("user.home"), Given)
    if is_replaced or not os.path.isabs(home) or _owner(home) != os.geteuid():
        return conf.java_property("user.home") or "/"
    return home


def _has_data(path: str) -> bool:
    """Returns whether a directory, or a journal in it, is formatted. Another user's directory
    counts only for root, whose commands inspect and prepare those of the service."""
    owner = _owner(path)
    if owner is None or os.geteuid() not in (0, owner):
        return False
    return any(glob.glob(one, root_dir=path) for one in ("*/VERSION", "*/*/VERSION"))


def _is_redirected(path: str) -> bool:
    if path == TEMPORARY:
        return False
    is_own_link = os.path.islink(path) and os.lstat(path).st_uid in (0, os.geteuid())
    return is_own_link or os.path.ismount(path) or _is_redirected(os.path.dirname(path))


def _owner(path: str) -> int | None:
    try:
        return os.stat(path).st_uid
    except OSError:
        return None
