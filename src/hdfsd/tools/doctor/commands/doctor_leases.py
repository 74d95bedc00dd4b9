"""Adapter. Reads the election's record from each server of etcd or Kubernetes, for `doctor`."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.locks import LeaseSettings, lease_settings
from hdfsd.base.errors import ConfigError, LinkError, StorageError
from hdfsd.io.locks.lease_stores import servers_of, store_of
from hdfsd.tools.doctor.collector import members
from hdfsd.tools.doctor.description import Contact, Reply, answered


async def ask_lease_servers(
    conf: Configuration, timeout_ms: int
) -> Sequence[tuple[str, Reply[bool]]]:
    """Asks every server once. No server is asked if this machine lacks the credentials."""
    by_url: dict[str, LeaseSettings] = {}
    try:
        for service in members(conf):
            node = service.namenodes[0].addresses
            found = lease_settings(conf.scoped(node.nameservice, node.node_id), node.nameservice)
            if found is not None and service.has_ha:
                by_url |= {url: replace(found, servers=(url,)) for url in servers_of(found)}
        values = dict(conf.set_values()) if by_url else {}
        replies = await asyncio.gather(*(_ask(one, values, timeout_ms) for one in by_url.values()))
    except ConfigError as error:
        return [("the lock service", Reply(Contact.NOT_ASKED, str(error)))]
    return list(zip(by_url, replies, strict=True))


async def _ask(settings: LeaseSettings, values: Mapping[str, str], timeout_ms: int) -> Reply[bool]:
    store = store_of(settings, values, timeout_ms)
    try:
        return answered((await store.read()).record is not None)
    except StorageError as error:
        return Reply(Contact.REFUSED, str(error))
    except LinkError as error:
        return Reply(Contact.UNREACHABLE, str(error))
    finally:
        await store.close()
