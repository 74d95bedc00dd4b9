"""Adapter. The files with the DataNodes that may join the cluster or must leave it."""

from __future__ import annotations

import logging
import queue
from collections.abc import Sequence
from errno import EFBIG, ENOENT

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.site_defaults import EXCLUDE_KEY
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.texts import plain_text
from hdfsd.io import resolver
from hdfsd.io.java_addresses import look_up_all
from hdfsd.io.small_files import read_small
from hdfsd.namenode.blocks.host_lists import (
    ANY_PORT,
    DECOMMISSIONED,
    IN_MAINTENANCE,
    NORMAL,
    HostEntry,
    HostLists,
    properties_of,
    words_of,
)
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)

TIMEOUT_KEY = "dfs.hosts.timeout"
COMBINED = ".CombinedHostFileManager"
"""The end of the name of Hadoop's class that reads all lists from one JSON file."""


def read_host_lists(conf: Configuration) -> HostLists:
    """Reads the lists that dfs.hosts and dfs.hosts.exclude name. Blocks while it resolves host
    names. Raises ConfigError."""
    if (conf.get("dfs.namenode.hosts.provider.classname") or "").endswith(COMBINED):
        return _combined(conf)
    included, unresolved_included = _entries(conf, "dfs.hosts")
    excluded, unresolved_excluded = _entries(conf, EXCLUDE_KEY)
    _require_one_included(included, unresolved_included)
    return HostLists(
        included,
        excluded,
        unresolved_included=unresolved_included,
        unresolved_excluded=unresolved_excluded,
    )


def _entries(conf: Configuration, key: str) -> tuple[list[HostEntry], list[str]]:
    """Returns the entries of a plain file, and the hosts in it that can't be resolved."""
    found, unresolved = [], []
    words = words_of(_text_of(conf, key))
    for host, entry in look_up_all(lambda word: _resolved(key, word, ANY_PORT), words):
        if entry is None:
            unresolved.append(host)
        else:
            found.append(entry)
    return found, unresolved


def _combined(conf: Configuration) -> HostLists:
    """Reads the lists from one JSON file. All DataNodes may join if no entry has the state
    NORMAL."""
    key, found, unresolved = "dfs.hosts", [], []
    try:
        listed = properties_of(_text_of(conf, key))
    except ValueError as error:
        raise ConfigError(f"{key}={conf.get(key)}: {error}") from error
    resolved = look_up_all(lambda one: _resolved(key, one.hostName, one.port), listed)
    for one, (host, entry) in zip(listed, resolved, strict=True):
        if entry is None:
            unresolved.append((host, one))
        else:
            found.append((entry, one))
    restricts = any(one.adminState == NORMAL for one in listed)
    included = [entry for entry, _ in found if restricts]
    unresolved_included = [host for host, _ in unresolved if restricts]
    _require_one_included(included, unresolved_included)
    return HostLists(
        included,
        [entry for entry, one in found if one.adminState == DECOMMISSIONED],
        [
            (entry, one.maintenanceExpireTimeInMS)
            for entry, one in found
            if one.adminState == IN_MAINTENANCE
        ],
        [(entry, one.upgradeDomain) for entry, one in found if one.upgradeDomain],
        unresolved_included=unresolved_included,
        unresolved_excluded=[host for host, one in unresolved if one.adminState == DECOMMISSIONED],
    )


def _require_one_included(included: Sequence[HostEntry], unresolved: Sequence[str]) -> None:
    """Raises ConfigError if no included host can be resolved: an empty list would admit every
    DataNode, which the operator did not ask for."""
    if unresolved and not included:
        raise ConfigError(f"dfs.hosts: none of its {len(unresolved)} hosts can be resolved")


def _text_of(conf: Configuration, key: str) -> str:
    """Returns the content of the file that a key names, or "" if the key is not set. Raises
    ConfigError."""
    path = conf.get_path(key)
    if not path:
        return ""
    try:
        return plain_text(_read_in_time(path, conf.value(TIMEOUT_KEY)), "replace")
    except UnicodeDecodeError as error:
        raise ConfigError(f"{key}={path}: {error.reason}") from error
    except queue.Empty:
        raise ConfigError(f"{key}={path}: the file was not read within {TIMEOUT_KEY}") from None
    except OSError as error:
        if (
            error.errno == ENOENT
            and key == EXCLUDE_KEY
            and conf.value("hdfsd.hosts.exclude.optional")
        ):
            log.warning("%s=%s does not exist, so no DataNode is excluded", key, path)
            return ""
        hint = "" if error.errno == EFBIG else "; write an empty file if there is nothing to list"
        raise ConfigError(f"{key}={path}: {error.strerror}{hint}") from error


def _read_in_time(path: str, timeout_ms: int) -> bytes:
    """Reads a file that may be on a hanging mount. Raises OSError, or queue.Empty after a positive
    `timeout_ms`."""
    if timeout_ms <= 0:
        return read_small(path)
    outcomes: queue.SimpleQueue[bytes | OSError] = queue.SimpleQueue()

    def read() -> None:
        try:
            outcomes.put(read_small(path))
        except OSError as error:
            outcomes.put(error)

    start_thread("read hosts", read)
    outcome = outcomes.get(timeout=timeout_ms / 1000)
    if isinstance(outcome, OSError):
        raise outcome
    return outcome


def _resolved(key: str, word: str, default_port: int) -> tuple[str, HostEntry | None]:
    """Returns the host that `word` names, and its entry if the host has an address."""
    host = word
    try:
        address = Address.parse(word, default_port)
        host = address.host
        ip, *other_ips = resolver.addresses(host, strict=True, anew=True)
    except (OSError, ValueError) as error:
        log.warning("%s: ignoring %r, which can't be resolved: %s", key, word, error)
        return host, None
    return host, HostEntry(ip, address.port, host, tuple(other_ips))
