"""Logins by password, with a stand-in for Active Directory."""

from __future__ import annotations

import asyncio
import base64
from typing import Any

import pytest

from hdfsd.base.config.http.web_logins import PasswordLogin
from hdfsd.base.config.protection.ldap import LdapConnection
from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.server.logins import PasswordLogins
from hdfsd.protocol.security.kerberos.names import NameRules
from hdfsd.protocol.security.signed_cookie import CookieSigner

SIGNER = CookieSigner(b"secret", validity_ms=1000)
TO_LOWER = "RULE:[1:$1@$0](.*@x.com)s/@.*///L DEFAULT"
NOTHING: Any = None


async def accepts(name: str, password: str) -> bool:
    if password == "outage":
        raise OSError("down")
    return "@" in name and password == "right"


def log_in(
    login: str,
    cookie: str = "",
    rules: Any = None,
    op: str = "OPEN",
    plain_rules: str = "DEFAULT",
    **more: Any,
) -> Any:
    connection = LdapConnection(servers=(), connect_ms=1, read_ms=1)
    settings = PasswordLogin(connection=connection, base=None, domain="x.com", **more)
    headers = {"cookie": cookie}
    if login:
        headers["authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
    request = HttpRequest("GET", "/", {"op": op}, headers, NOTHING)
    logins = PasswordLogins(settings, accepts, rules, NameRules(plain_rules))
    return asyncio.run(logins.log_in(request, SIGNER, 0))


def test_only_the_own_domain_is_removed_and_only_without_rules() -> None:
    users = [log_in(f"{name}:right").user for name in ("a", "a@X.COM", "a@y.com")]
    assert users == ["a", "a", "a@y.com"]
    assert log_in("hdfs:right", rules=lambda name: f"ad-{name[:4]}").user == "ad-hdfs"


@pytest.mark.parametrize(
    "mode",
    [
        {"plain_rules": TO_LOWER},
        {"rules": lambda name: NameRules(TO_LOWER).short_name(name, "X.COM")},
    ],
    ids=["plain", "secure"],
)
def test_no_spelling_escapes_the_rule_of_the_domain(mode: dict[str, Any]) -> None:
    for name in ("bob", "BOB", "BOB@x.com", "BOB@X.COM", "Bob@X.com"):
        first = log_in(f"{name}:right", **mode)
        assert first.user == log_in("", first.headers["Set-Cookie"], **mode).user == "bob"
    assert log_in("bob@x:right", **mode).status == 403


def test_a_rule_for_another_domain_leaves_the_own_one_alone() -> None:
    rule = TO_LOWER.replace("x.com", "y.com")
    users = [log_in(f"{name}:right", plain_rules=rule).user for name in ("a", "A@y.com")]
    assert users == ["a", "a"]


@pytest.mark.parametrize("name", ["BOB", "Bob@x.com", "bob@Y.com"])
def test_capitals_give_an_account_no_second_user(name: str) -> None:
    assert log_in(f"{name}:right").status == 403


def test_a_cookie_outlasts_an_outage_but_counts_only_for_its_user() -> None:
    cookie = log_in("a:right").headers["Set-Cookie"]
    assert log_in("a:outage", cookie).user == log_in("", cookie).user == "a"
    assert log_in("b:outage", cookie).status == 503
    assert log_in("b:wrong", cookie).status == 403


def test_the_cookie_of_a_mere_name_is_no_login() -> None:
    assert log_in("", SIGNER.cookie("a", 0)).status == 401


def test_tokens_may_be_kept_for_kerberos() -> None:
    assert log_in("a:right", op="getDelegationToken").user == "a"
    assert log_in("a:right", op="getDelegationToken", gets_tokens=False).status == 401
    assert log_in("a:right", gets_tokens=False).user == "a"
