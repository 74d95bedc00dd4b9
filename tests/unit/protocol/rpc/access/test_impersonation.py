"""Whether a user may impersonate another: decided at once, or after a group lookup."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping
from types import MappingProxyType

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError, IOFault
from hdfsd.protocol.rpc.access.impersonation import LOOKUP_PAUSE_S, Impersonation
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.security.proxy_users import ProxyUser, proxy_users
from simulator.ports.world import SimWorld

GROUPS = MappingProxyType({"joe": ("staff",), "ann": ()})


def rules(**settings: str) -> Mapping[str, ProxyUser]:
    conf = Configuration.parse(
        [], {f"hadoop.proxyuser.{key.replace('_', '.')}": value for key, value in settings.items()}
    )
    return proxy_users(conf, lambda host: ())


async def groups_of(user: str) -> tuple[str, ...]:
    if user not in GROUPS:
        raise OSError("the database is away")
    return GROUPS[user]


def decide(impersonation: Impersonation, caller: Caller) -> None:
    async def decided() -> None:
        waiting = impersonation.authorize(caller)
        if waiting is not None:
            await waiting

    asyncio.run(decided())


def test_who_acts_for_itself_needs_no_rule() -> None:
    assert Impersonation().authorize(Caller("joe", None, "10.0.0.1")) is None


def test_impersonation_needs_a_rule() -> None:
    with pytest.raises(AuthorizationFailed) as caught:
        Impersonation().authorize(Caller("joe", "etl", "10.0.0.1"))
    assert caught.value.message == "User: etl is not allowed to impersonate joe"


def test_users_and_hosts_are_decided_at_once() -> None:
    allowed = rules(etl_users="joe", etl_hosts="10.0.0.1")
    impersonation = Impersonation(lambda: allowed, groups_of)
    assert impersonation.authorize(Caller("joe", "etl", "10.0.0.1")) is None
    with pytest.raises(AuthorizationFailed, match="User: etl is not allowed to impersonate ann"):
        impersonation.authorize(Caller("ann", "etl", "10.0.0.1"))
    with pytest.raises(AuthorizationFailed) as caught:
        impersonation.authorize(Caller("joe", "etl", "10.0.0.2"))
    assert caught.value.message == "Unauthorized connection for super-user: etl from IP /10.0.0.2"


def test_the_groups_of_a_rule_are_looked_up() -> None:
    allowed = rules(etl_groups="staff", etl_hosts="10.0.0.1")
    impersonation = Impersonation(lambda: allowed, groups_of)
    decide(impersonation, Caller("joe", "etl", "10.0.0.1"))
    with pytest.raises(AuthorizationFailed, match="not allowed to impersonate ann"):
        decide(impersonation, Caller("ann", "etl", "10.0.0.1"))
    with pytest.raises(AuthorizationFailed, match=r"from IP /10\.0\.0\.2"):
        decide(impersonation, Caller("joe", "etl", "10.0.0.2"))
    with pytest.raises(IOFault, match="the groups of bob can't be looked up: the database is away"):
        decide(impersonation, Caller("bob", "etl", "10.0.0.1"))


def test_new_rules_replace_the_old_and_wrong_ones_do_not() -> None:
    configured: list[Mapping[str, ProxyUser] | ConfigError] = [rules(etl_users="*", etl_hosts="*")]

    def read() -> Mapping[str, ProxyUser]:
        if isinstance(configured[-1], ConfigError):
            raise configured[-1]
        return configured[-1]

    impersonation = Impersonation(read)
    assert impersonation.authorize(Caller("joe", "etl", "10.0.0.1")) is None
    configured.append(ConfigError("broken"))
    with pytest.raises(ConfigError):
        impersonation.reload()
    assert impersonation.authorize(Caller("joe", "etl", "10.0.0.1")) is None
    configured.append({})
    impersonation.reload()
    with pytest.raises(AuthorizationFailed):
        impersonation.authorize(Caller("joe", "etl", "10.0.0.1"))


class NameService:
    """The gateway's address changes after the rules were read."""

    def __init__(self, **parts: str) -> None:
        self.address = "10.0.0.1"
        self.lookups = 0
        self.is_away = False
        settings = {f"hadoop.proxyuser.etl.{part}": value for part, value in parts.items()}
        conf = Configuration.parse([], {"hadoop.proxyuser.etl.hosts": "gateway", **settings})
        self.impersonation = Impersonation(
            lambda: proxy_users(conf, lambda host: (self.address,)), groups_of, self.look_up
        )

    async def look_up(self, hosts: Collection[str]) -> Mapping[str, Collection[str]]:
        self.lookups += 1
        await asyncio.sleep(1)
        return {} if self.is_away else dict.fromkeys(hosts, (self.address,))

    async def allows(self, address: str) -> bool:
        try:
            waiting = self.impersonation.authorize(Caller("joe", "etl", address))
            if waiting is not None:
                await waiting
        except AuthorizationFailed as error:
            return not error.message.endswith(f"for super-user: etl from IP /{address}")
        return True


@pytest.mark.parametrize("parts", [{"users": "joe"}, {"groups": "staff"}])
def test_a_host_is_looked_up_again_before_it_is_refused(parts: dict[str, str]) -> None:
    async def story() -> None:
        names = NameService(**parts)
        assert await names.allows("10.0.0.1")
        names.address = "10.0.0.2"
        many = await asyncio.gather(*(names.allows("10.0.0.2") for _ in range(5)))
        assert (many, names.lookups) == ([True] * 5, 1)
        assert await names.allows("10.0.0.2")
        assert not await names.allows("10.0.0.1"), "somebody else may have it now"
        names.address = "10.0.0.3"
        assert (await names.allows("10.0.0.3"), names.lookups) == (False, 1), "too soon"
        await asyncio.sleep(LOOKUP_PAUSE_S)
        names.is_away = True
        assert (await names.allows("10.0.0.3"), names.lookups) == (False, 2)
        assert await names.allows("10.0.0.2"), "the name service being away changes nothing"
        await asyncio.sleep(LOOKUP_PAUSE_S)
        names.is_away = False
        assert (await names.allows("10.0.0.3"), names.lookups) == (True, 3)

    SimWorld("proxy users").run(story())


def test_rules_that_are_read_during_a_look_up_stay() -> None:
    async def story() -> None:
        names = NameService(users="joe")
        waiting = asyncio.ensure_future(names.allows("10.0.0.2"))
        await asyncio.sleep(0.5)
        names.address = "10.0.0.2"
        names.impersonation.reload()
        names.address = "10.0.0.9"
        assert await waiting
        assert await names.allows("10.0.0.2")

    SimWorld("proxy users").run(story())
