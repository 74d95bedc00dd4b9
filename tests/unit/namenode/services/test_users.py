"""Refresh calls of administrators: proxy users."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError, IOFault
from hdfsd.namenode.services.users import UserMappingsService
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.proxy_users import ProxyUser, proxy_users
from hdfsd.protocol.wire.messages import refresh_user_mappings
from tests.support.fakes.small_namenode import call

REQUEST = refresh_user_mappings.RefreshSuperUserGroupsConfigurationRequestProto()
HUE = Caller("bob", "hue", "10.0.0.1")


def test_proxy_users_are_read_again() -> None:
    settings = {"hadoop.proxyuser.hue.users": "*"}

    def read() -> Mapping[str, ProxyUser]:
        return proxy_users(Configuration.parse([], settings), lambda host: ())

    impersonation = Impersonation(read)
    service = UserMappingsService(None, impersonation)  # type: ignore[arg-type]

    def refresh() -> None:
        asyncio.run(service.refresh_super_user_groups_configuration(REQUEST, call()))

    with pytest.raises(AuthorizationFailed):
        impersonation.authorize(HUE)
    settings["hadoop.proxyuser.hue.hosts"] = "10.0.0.0/8"
    refresh()
    assert impersonation.authorize(HUE) is None
    settings["hadoop.proxyuser.hue.hosts"] = "10.0.0.0/x"
    with pytest.raises(
        IOFault, match=r"the former rules apply: hadoop\.proxyuser\.hue\.hosts="
    ) as caught:
        refresh()
    assert isinstance(caught.value.__cause__, ConfigError)
    assert impersonation.authorize(HUE) is None
