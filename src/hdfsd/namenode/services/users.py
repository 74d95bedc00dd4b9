"""Driver. Calls to list the groups of users, and to reload groups and proxy users."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.errors import ConfigError, IOFault
from hdfsd.namenode.calls.principals import Principals
from hdfsd.namenode.calls.refresh_access import Require, everybody
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import get_user_mappings, refresh_user_mappings

log = logging.getLogger(__name__)


class UserMappingsService:
    """The handlers of org.apache.hadoop.security.RefreshUserMappingsProtocol."""

    def __init__(
        self, principals: Principals, impersonation: Impersonation, require: Require = everybody
    ) -> None:
        self._require = require
        self._principals = principals
        self._impersonation = impersonation

    async def refresh_super_user_groups_configuration(
        self,
        request: refresh_user_mappings.RefreshSuperUserGroupsConfigurationRequestProto,
        call: Call,
    ) -> refresh_user_mappings.RefreshSuperUserGroupsConfigurationResponseProto:
        self._require(call)
        log.info("reloading hadoop.proxyuser.*, as %s requested", call.caller.user)
        try:
            await asyncio.to_thread(self._impersonation.reload)
        except ConfigError as error:
            raise IOFault(
                f"hadoop.proxyuser.* was not reloaded, the former rules apply: {error}"
            ) from error
        return refresh_user_mappings.RefreshSuperUserGroupsConfigurationResponseProto()

    def refresh_user_to_groups_mappings(
        self, request: refresh_user_mappings.RefreshUserToGroupsMappingsRequestProto, call: Call
    ) -> refresh_user_mappings.RefreshUserToGroupsMappingsResponseProto:
        self._require(call)
        log.info("expiring the cached groups of all users, as %s requested", call.caller.user)
        self._principals.expire_all()
        return refresh_user_mappings.RefreshUserToGroupsMappingsResponseProto()


class GroupsService:
    """The handler of org.apache.hadoop.tools.GetUserMappingsProtocol."""

    def __init__(self, principals: Principals) -> None:
        self._principals = principals

    async def get_groups_for_user(
        self, request: get_user_mappings.GetGroupsForUserRequestProto, call: Call
    ) -> get_user_mappings.GetGroupsForUserResponseProto:
        groups = await self._principals.groups_of(request.user)
        return get_user_mappings.GetGroupsForUserResponseProto(groups=groups)
