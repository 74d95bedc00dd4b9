"""Adapter. Reports unsupported settings before a daemon starts."""

from __future__ import annotations

import logging
from collections.abc import Callable

from hdfsd.base.errors import NotBuilt
from hdfsd.config.checks.review import Daemon, review
from hdfsd.config.checks.unusable_values import without_unusable_values
from hdfsd.config.configuration import Configuration
from hdfsd.io.process.recent_errors import keep_recent_errors
from hdfsd.rpc.access.list_review import site_doubts
from hdfsd.rpc.scheduling.settings import check_server_keys

log = logging.getLogger(__name__)


def usable(conf: Configuration, *readers: Callable[[Configuration], object]) -> Configuration:
    """Returns the configuration without the values that the readers or an RPC server can't use, and
    warns of each. Raises ConfigError unless earlier releases ignored the key."""
    keep_recent_errors()
    for read in (*readers, check_server_keys):
        conf, warnings = without_unusable_values(conf, read)
        for warning in warnings:
            log.warning("%s", warning)
    return conf


def check_settings(conf: Configuration, daemon: Daemon) -> None:
    """Warns about settings without effect. Raises NotBuilt for protections that are missing."""
    keep_recent_errors()  # These warnings are the first ones on the daemon's page.
    found = review(conf, daemon)
    for warning in (*found.warnings, *site_doubts(conf)):
        log.warning("%s", warning)
    if found.refusals:
        raise NotBuilt("\n".join(found.refusals))
