"""Adapter. Reads which users may act for others, and who may use each protocol of a daemon."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.daemons.access_review import doubts_about_policy
from hdfsd.io.security.group_mapping import cached_groups
from hdfsd.io.site import (
    configuration_of,
    impersonation_rules,
    listed_addresses,
    look_up_hosts,
    policy_of,
)
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.access.list_review import AUTHORIZATION_KEY
from hdfsd.protocol.rpc.access.service_authorization import ServiceAuthorization
from hdfsd.protocol.rpc.access.service_policy import ServiceRule, service_rules

log = logging.getLogger(__name__)


def impersonation_of(conf: Configuration, arguments: Sequence[str]) -> Impersonation:
    """Returns the rules of the configuration, for daemons that do not cache groups. `arguments` is
    the command line. Raises ConfigError."""
    return Impersonation(
        lambda: impersonation_rules(conf),
        cached_groups(conf).of,
        look_up_hosts,
        service_authorization_of(conf, arguments),
    )


def service_authorization_of(
    conf: Configuration, arguments: Sequence[str]
) -> ServiceAuthorization | None:
    """Returns the service-level authorization, or None if it is off. Raises ConfigError."""
    if not conf.get_bool(AUTHORIZATION_KEY):
        _report_doubts(conf)
        return None
    return ServiceAuthorization(lambda: _service_rules(arguments))


def _report_doubts(site: Configuration) -> None:
    for doubt in doubts_about_policy(site):
        log.warning("%s", doubt)


def _service_rules(arguments: Sequence[str]) -> Mapping[str, ServiceRule]:
    conf = policy_of(arguments)
    # The daemon keeps checking calls, even if the site files have turned that off since its start.
    site = configuration_of(arguments, anywhere=True)[0]
    _report_doubts(site.with_overrides({AUTHORIZATION_KEY: "true"}))
    if not any(key.startswith("security.") for key, _ in conf.set_keys()):
        log.warning(
            "hadoop.security.authorization is true, but there are no rules: write them to"
            " hadoop-policy.xml, or everybody may use all protocols"
        )
    return service_rules(conf, partial(listed_addresses, "security.*.hosts"))
