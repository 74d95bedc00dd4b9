"""Driver. Applies service-level authorization to the connections of one process."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Mapping

from hdfsd.base.errors import AuthorizationFailed, IOFault, RemoteFault
from hdfsd.protocol.rpc.access.service_policy import ServiceRule
from hdfsd.protocol.rpc.connection import Caller

log = logging.getLogger("hdfsd.rpc.access.service_authorization")

GroupsOf = Callable[[str], Awaitable[Collection[str]]]
GROUPS_CHECK_S = 30
"""The time after which the groups of an open connection's caller are compared with a rule again."""


class ServiceAuthorization:
    """The rules for the use of protocols. A daemon has them only if `hadoop.security.authorization`
    is true."""

    def __init__(self, read_rules: Callable[[], Mapping[str, ServiceRule]]) -> None:
        """`read_rules` reads the configuration, and may raise ConfigError."""
        self._read_rules = read_rules
        self._rules = read_rules()
        self._reloads = 0

    def reload(self) -> None:
        """Reads the rules again, also for open connections. Blocks: it may resolve host names."""
        self._rules = self._read_rules()
        self._reloads += 1

    def edition(self, protocol: str) -> tuple[int, int]:
        """Returns a value that changes whenever a decision about the protocol may be outdated."""
        rule = self._rules.get(protocol)
        if rule is None or not rule.names_groups:
            return self._reloads, 0
        return self._reloads, int(asyncio.get_running_loop().time() // GROUPS_CHECK_S)

    def names_callers(self, protocol: str) -> bool:
        """Returns whether the rule of a protocol admits only certain users and groups."""
        return not self._rules[protocol].allowed.everybody

    def authorize(
        self, caller: Caller, protocol: str, groups_of: GroupsOf | None
    ) -> Awaitable[None] | None:
        """Returns None if the caller may use the protocol, or an awaitable that decides.

        A refusal raises AuthorizationFailed, here or in the awaitable.
        """
        if not protocol:
            raise AuthorizationFailed("Null protocol not authorized")
        rule = self._rules.get(protocol)
        if rule is None:
            raise AuthorizationFailed(f"Protocol interface {protocol} is not known.")
        if rule.names_groups:
            if groups_of is None:  # A list of blocked groups must not be passed over.
                raise AuthorizationFailed(f"The groups of {caller.user} are not known here")
            return self._authorize_by_groups(rule, protocol, caller, groups_of)
        _check(rule, protocol, caller, ())
        return None

    async def _authorize_by_groups(
        self, rule: ServiceRule, protocol: str, caller: Caller, groups_of: GroupsOf
    ) -> None:
        groups = await look_up_groups(groups_of, caller)
        _check(rule, protocol, caller, groups)


async def look_up_groups(groups_of: GroupsOf, caller: Caller) -> Collection[str]:
    """Returns the groups of a caller. Raises RemoteFault for any failure."""
    try:
        return await groups_of(caller.user)
    except RemoteFault:
        raise
    except Exception as error:
        raise IOFault(f"the groups of {caller.user} can't be looked up: {error}") from error


def _check(rule: ServiceRule, protocol: str, caller: Caller, groups: Collection[str]) -> None:
    try:
        rule.check(protocol, caller, groups)
    except AuthorizationFailed as fault:
        log.warning("connection from %s refused: %s", caller.address, fault.message)
        raise
