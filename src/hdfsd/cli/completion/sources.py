"""Adapter. Words for completion that come from files, the cluster or the configuration."""

from __future__ import annotations

import os
import threading
from collections.abc import Collection, Iterable, Sequence

from hdfsd.base.command_syntax import Source
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS
from hdfsd.base.config.nameservices import namenode_ids, nameservice_ids
from hdfsd.base.errors import HdfsdError
from hdfsd.cli.completion.path_candidates import paths_like
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of

TIME_S = 2.0
"""The time after which completion gives up, because the user is waiting."""


def words_from(sources: Collection[Source], options: Sequence[str], current: str) -> list[str]:
    """Returns the words of all sources that can be read. `options` change the configuration."""
    # The timer ends the process, because a DNS look-up that hangs can't be interrupted otherwise.
    limit = threading.Timer(TIME_S, os._exit, (1,))
    limit.daemon = True
    limit.start()
    found: list[str] = []
    try:
        for source in sources:
            try:
                found += _words(source, options, current)
            except (HdfsdError, OSError):
                continue
    finally:
        limit.cancel()
    return found


def _words(source: Source, options: Sequence[str], current: str) -> Iterable[str]:
    if source is Source.LOCAL_FILES:
        return _paths(Configuration.defaults(), current)
    conf, _ = configuration_of(options, anywhere=True)
    if source is Source.PATHS:
        return _paths(conf, current)
    if source is Source.NAMENODES:
        ids = (one for service in nameservice_ids(conf) for one in namenode_ids(conf, service))
        return filter(None, ids)
    if source is Source.NAMESERVICES:
        return conf.get_list("dfs.nameservices")
    return [f"{key}=" for key in KEYS] if source is Source.SETTINGS else KEYS


def _paths(conf: Configuration, current: str) -> list[str]:
    filesystems = FileSystems(conf)
    try:
        return paths_like(filesystems, current)
    finally:
        filesystems.close()
