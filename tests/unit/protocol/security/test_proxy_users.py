"""hadoop.proxyuser.*: which users may impersonate others, and from which hosts."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.proxy_users import ProxyUser, proxy_users

ADDRESSES = {"gateway": ("10.0.0.7", "fe80::7%eth0"), "localhost": ("127.0.0.1", "::1")}


def rules(**parts: str) -> Mapping[str, ProxyUser]:
    """Proxy user rules for the user etl."""
    settings = {f"hadoop.proxyuser.etl.{part}": value for part, value in parts.items()}
    conf = Configuration.parse([], settings)
    return proxy_users(conf, lambda host: ADDRESSES.get(host, ()))


def test_nobody_without_configuration() -> None:
    assert rules() == {}


def test_names_with_dots_and_other_keys() -> None:
    settings = {
        "hadoop.proxyuser.svc.etl.users": "joe",
        "hadoop.proxyuser.hue.hosts": "*",
        "hadoop.proxyuser.users": "joe",
        "hadoop.proxyuser.hue.colour": "red",
        "hadoop.proxyservers": "10.0.0.1",
    }
    assert set(proxy_users(Configuration.parse([], settings), lambda host: ())) == {
        "svc.etl",
        "hue",
    }


@pytest.mark.parametrize(
    ("parts", "allowed", "refused"),
    [
        ({"users": "joe, ann"}, [("joe", ()), ("ann", ("staff",))], [("bob", ("staff",))]),
        ({"groups": "staff,ops"}, [("bob", ("users", "ops"))], [("joe", ("users",)), ("ops", ())]),
        ({"users": "joe", "groups": "ops"}, [("joe", ()), ("bob", ("ops",))], [("bob", ())]),
        ({"users": "*"}, [("bob", ())], []),
        ({"groups": " * "}, [("bob", ())], []),
        ({"users": "joe,*"}, [("joe", ())], [("bob", ())]),
        ({"hosts": "*"}, [], [("joe", ("staff",))]),
    ],
)
def test_for_whom(
    parts: dict[str, str],
    allowed: list[tuple[str, tuple[str, ...]]],
    refused: list[tuple[str, tuple[str, ...]]],
) -> None:
    rule = rules(**parts)["etl"]
    assert all(rule.may_act_for(user, groups) for user, groups in allowed)
    assert not any(rule.may_act_for(user, groups) for user, groups in refused)


@pytest.mark.parametrize(
    ("hosts", "allowed", "refused"),
    [
        ("*", ["10.0.0.1", "::1", ""], []),
        ("", [], ["127.0.0.1", "::1"]),
        ("10.0.0.1, 10.0.0.2", ["10.0.0.2", "::ffff:10.0.0.1"], ["10.0.0.3", "not an address"]),
        ("10.1.0.0/16", ["10.1.0.0", "10.1.255.255"], ["10.2.0.1", "::1"]),
        ("10.1.2.3/16", ["10.1.9.9"], ["10.2.0.1"]),
        ("fd00::/8,::1", ["fd12::1", "::1", "fd12::1%eth0"], ["fe80::1", "10.0.0.1"]),
        ("gateway", ["10.0.0.7", "fe80::7"], ["10.0.0.8"]),
        ("unknown,localhost", ["127.0.0.1", "::1"], ["10.0.0.7"]),
        ("*,gateway", ["10.0.0.7"], ["10.0.0.8"]),
    ],
)
def test_from_where(hosts: str, allowed: list[str], refused: list[str]) -> None:
    rule = rules(users="*", hosts=hosts)["etl"]
    assert all(rule.may_come_from(address) for address in allowed)
    assert not any(rule.may_come_from(address) for address in refused)


def test_a_range_that_is_none() -> None:
    text = r"hadoop\.proxyuser\.etl\.hosts='10\.0\.0\.0/99'.*ranges such as 10\.1\.0\.0/16"
    with pytest.raises(ConfigError, match=text):
        rules(hosts="10.0.0.0/99")
