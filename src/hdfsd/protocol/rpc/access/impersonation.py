"""Driver. Decides whether the real user of a connection may act for its effective user.

This is checked for every connection whose context names both (Hadoop's
Server.Connection.authorizeConnection), and for the `doas` parameter of WebHDFS.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping

from hdfsd.base.errors import AuthorizationFailed
from hdfsd.base.futures import shielded
from hdfsd.protocol.rpc.access.service_authorization import (
    GroupsOf,
    ServiceAuthorization,
    look_up_groups,
)
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.proxy_users import ProxyUser
from hdfsd.protocol.security.sasl import AuthMethod

ReadRules = Callable[[], Mapping[str, ProxyUser]]
"""A function that reads the rules from the configuration. It raises ConfigError."""
AddressesOf = Callable[[Collection[str]], Awaitable[Mapping[str, Collection[str]]]]
"""A function that returns the addresses of hosts by name, and leaves out unknown hosts."""
LOOKUP_PAUSE_S = 10
"""The least time between two lookups of the hosts of one proxy user."""


class Impersonation:
    """The proxy-user rules of one process; without rules, no user may act for another."""

    def __init__(
        self,
        read_rules: ReadRules = dict,
        groups_of: GroupsOf | None = None,
        addresses_of: AddressesOf | None = None,
        services: ServiceAuthorization | None = None,
    ) -> None:
        """`groups_of` returns a user's groups; it is called if the rule for a real user names
        groups. `addresses_of` looks hosts up again when a connection comes from none of their
        addresses: they may have started, or moved, after the rules were read. `services` decides
        who may use which protocol; without it, everybody may use all of them."""
        self._read_rules = read_rules
        self._rules = dict(read_rules())
        self.groups_of = groups_of
        self._addresses_of = addresses_of
        self.services = services
        self._lookups: dict[str, tuple[float, asyncio.Future[None]]] = {}
        """The last lookup of each proxy user's hosts, with the time at which it may be repeated."""

    def reload(self) -> None:
        """Reads the rules from the configuration again. Blocks: it may resolve host names."""
        self._rules = dict(self._read_rules())

    def authorize(self, caller: Caller) -> Awaitable[None] | None:
        """Returns None if the caller is authorised, or an awaitable that decides.

        A refusal raises AuthorizationFailed, here or in the awaitable.

        The order of the checks and the messages follow DefaultImpersonationProvider.authorize.
        """
        # The proxy user who has fetched a token was checked then.
        if caller.real_user is None or caller.auth is AuthMethod.TOKEN:
            return None
        rule = self._rules.get(caller.real_user)
        if rule is None:
            raise _refusal(caller)
        if rule.may_act_for(caller.user, ()):
            if rule.may_come_from(caller.address):
                return None
            if not rule.hosts or self._addresses_of is None:
                raise _wrong_host(caller)
            return self._authorize_by_host(rule, caller)
        if not rule.groups or self.groups_of is None:
            raise _refusal(caller)
        return self._authorize_by_groups(rule, caller, self.groups_of)

    async def _authorize_by_groups(
        self, rule: ProxyUser, caller: Caller, groups_of: GroupsOf
    ) -> None:
        groups = await look_up_groups(groups_of, caller)
        if not rule.may_act_for(caller.user, groups):
            raise _refusal(caller)
        await self._authorize_by_host(rule, caller)

    async def _authorize_by_host(self, rule: ProxyUser, caller: Caller) -> None:
        """Looks the hosts of the rule up again before it refuses, unless that was done just now."""
        if rule.may_come_from(caller.address):
            return
        user = caller.real_user
        if user is None or not rule.hosts or self._addresses_of is None:
            raise _wrong_host(caller)
        now_s = asyncio.get_running_loop().time()
        again_s, lookup = self._lookups.get(user, (now_s, None))
        if lookup is None or (lookup.done() and now_s >= again_s):
            lookup = asyncio.ensure_future(self._look_up(user, rule, self._addresses_of))
            self._lookups[user] = now_s + LOOKUP_PAUSE_S, lookup
        # Other connections may wait for the same lookup.
        await shielded(lookup)
        current = self._rules.get(user)
        if current is None or not current.may_come_from(caller.address):
            raise _wrong_host(caller)

    async def _look_up(self, user: str, rule: ProxyUser, addresses_of: AddressesOf) -> None:
        found = await addresses_of(rule.hosts)
        if self._rules.get(user) is rule:  # Otherwise the rules were reloaded meanwhile.
            self._rules[user] = rule.with_hosts(found)


def _refusal(caller: Caller) -> AuthorizationFailed:
    return AuthorizationFailed(
        f"User: {caller.full_real_name} is not allowed to impersonate {caller.user}"
    )


def _wrong_host(caller: Caller) -> AuthorizationFailed:
    return AuthorizationFailed(
        f"Unauthorized connection for super-user: {caller.full_real_name} from IP /{caller.address}"
    )
