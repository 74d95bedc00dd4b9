"""Adapter. Gets the tickets that a takeover needs when a daemon starts, and keeps them valid.

A daemon meets some of its peers only during a takeover, and the KDC may be lost by then.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Role
from hdfsd.base.errors import ConnectFailed, HdfsdError
from hdfsd.base.ip_literals import is_ip
from hdfsd.base.ports.login import Login
from hdfsd.io import resolver
from hdfsd.io.security.tickets import IDLE_RETRY_S, renew_all
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.security.kerberos.peers import takeover_peers

CHECK_S = 1

_wanted: list[tuple[Login, PrincipalName, str]] = []
"""The tickets that have not been requested yet, each as a principal and the host of its daemon."""


def keep_for_takeovers(login: Login, conf: Configuration, role: Role) -> None:
    """Makes `renew_kept` get the tickets for the peers of a daemon."""
    peers = takeover_peers(conf, login.settings, role)
    _wanted.extend((login, name, host) for name, host in peers)


async def renew_kept() -> None:
    """Renews all tickets from keytabs until it is cancelled."""
    async with asyncio.TaskGroup() as tasks:
        while True:
            while _wanted:
                tasks.create_task(_get(*_wanted.pop()))
            renew_all()
            await asyncio.sleep(CHECK_S)


async def _get(login: Login, name: PrincipalName, host: str) -> None:
    """Requests a peer's tickets until the KDC has answered. The peer's principal may contain the
    configured host or the name of its address, so both are tried. Only principals for HTTP may
    contain an IP address."""
    while True:
        with suppress(ConnectFailed):
            own = [] if is_ip(host) and name.service != "HTTP" else [host]
            hosts = (*own, await resolver.full_name_async(host))
            return await _ask(login, dict.fromkeys(map(name.on_host, hosts)))
        await asyncio.sleep(IDLE_RETRY_S)


async def _ask(login: Login, names: Iterable[PrincipalName]) -> None:
    for name in names:
        try:
            await login.initiate(f"{name._replace(realm='')}@{name.realm}")
        except ConnectFailed:
            raise
        except HdfsdError:
            continue  # The KDC need not know each of the names, and connections report errors.
