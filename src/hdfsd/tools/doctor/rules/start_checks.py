"""Core. Reads a configuration as each daemon does at its start, and collects every objection."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.http.http_limits import HttpLimits
from hdfsd.base.config.http.web_logins import SingleSignOn, logins_of, works_without_kerberos
from hdfsd.base.config.nameservices import namenode_ids, nameservice_ids
from hdfsd.base.config.protection.groups import GroupMapping
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys
from hdfsd.protocol.security.directory.sign_on import SignOnTokens
from hdfsd.protocol.security.kerberos.names import NameRules

Reader = Callable[[Configuration], object]


def objections(conf: Configuration, *, is_complete: bool = False) -> list[ConfigError | NotBuilt]:
    """Returns the errors with which the daemons do not start, each once. Unless the configuration
    `is_complete`, it may be a client's, and only those daemons read it whose settings it evidently
    contains."""
    errors: dict[str, ConfigError | NotBuilt] = {}
    for read in _readers(conf, is_complete):
        rest, removed = conf, set[str]()
        while True:
            try:
                read(rest)
                break
            except (ConfigError, NotBuilt) as error:
                # A reader stops at its first error, so it runs again without that key. An error
                # that names a removed key is only a consequence of the removal.
                words = [word.rstrip(".") for word in re.findall(r"[\w.-]+", str(error))]
                if not removed.isdisjoint(words):
                    break
                errors.setdefault(str(error), error)
                keys = dict(rest.set_keys())
                if (key := next((word for word in words if word in keys), None)) is None:
                    break
                removed.add(key)
                rest = rest.without(key)
    return list(errors.values())


def _readers(conf: Configuration, is_complete: bool) -> Iterator[Reader]:
    for service in conf.get_list("dfs.internal.nameservices") or nameservice_ids(conf):
        for node in namenode_ids(conf, service):
            yield partial(NameNodeSettings.of_namenode, nameservice=service, node_id=node)
            if node and is_complete:
                yield partial(_read_controller, service, node)
    if is_complete or conf.source("dfs.datanode.data.dir") != "default":
        yield from (DataNodeSettings.from_configuration, ClientSettings.from_configuration)
    if is_complete or conf.source("dfs.journalnode.edits.dir") != "default":
        yield JournalNodeSettings.from_configuration
    yield from (check_server_keys, HttpLimits.from_configuration, _read_security)
    yield from (GroupMapping.from_configuration, _read_logins)


def _read_controller(service: str, node: str, conf: Configuration) -> None:
    if conf.scoped(service, node).get_bool("dfs.ha.automatic-failover.enabled"):
        own = conf.with_overrides({"dfs.nameservice.id": service, "dfs.ha.namenode.id": node})
        FailoverSettings.from_configuration(own, lambda _: True)


def _read_logins(conf: Configuration) -> None:
    if uses_kerberos(conf) or works_without_kerberos(conf):
        if isinstance(logins := logins_of(conf), SingleSignOn):
            SignOnTokens(logins)


def _read_security(conf: Configuration) -> None:
    security = SecuritySettings.from_configuration(conf)
    NameRules(security.name_rules, keeps_realms=security.keeps_realms)
