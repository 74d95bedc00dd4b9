"""Adapter. Reports unsupported settings before a daemon starts."""

from __future__ import annotations

import logging

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import NotBuilt
from hdfsd.io.process.recent_errors import keep_recent_errors
from hdfsd.protocol.rpc.access.list_review import site_doubts

log = logging.getLogger(__name__)


def check_settings(conf: Configuration, daemon: Daemon) -> None:
    """Warns about settings without effect. Raises NotBuilt for protections that are missing."""
    keep_recent_errors()  # These warnings are the first ones on the daemon's page.
    found = review(conf, daemon)
    for warning in (*found.warnings, *site_doubts(conf)):
        log.warning("%s", warning)
    if found.refusals:
        raise NotBuilt("\n".join(found.refusals))
