"""Adapter. Reads the files with rules of access, and returns the doubts about them."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.web.kms.acls import ACLS_FILE, acl_doubts, misplaced_rules
from hdfsd.io.site import policy_file, resource
from hdfsd.protocol.rpc.access.list_review import policy_doubts, site_doubts


def doubts_about_policy(conf: Configuration) -> list[str]:
    return _listed(lambda: policy_doubts(conf, resource(conf, policy_file())))


def all_doubts(conf: Configuration) -> list[str]:
    """Returns the doubts of all daemons that would use this configuration."""

    def of_kms() -> Iterable[str]:
        directory = os.environ.get("KMS_CONFIG") or conf.directory
        acls = resource(Configuration({}, directory=directory), ACLS_FILE)
        return () if acls is None else acl_doubts(acls)

    return [
        *_listed(lambda: site_doubts(conf)),
        *doubts_about_policy(conf),
        *misplaced_rules(conf),
        *_listed(of_kms),
    ]


def _listed(find: Callable[[], Iterable[str]]) -> list[str]:
    try:
        return list(find())
    except ConfigError as error:
        # Only the daemons' user may be allowed to read a file of rules.
        return [] if isinstance(error.__cause__, PermissionError) else [str(error)]
