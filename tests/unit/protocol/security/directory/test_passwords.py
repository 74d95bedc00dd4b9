"""The account in an Authorization header."""

from __future__ import annotations

import base64

import pytest

from hdfsd.base.config.http.web_logins import PasswordLogin
from hdfsd.base.config.protection.ldap import LdapConnection
from hdfsd.base.errors import AccessControl
from hdfsd.protocol.security.directory.passwords import Account, account_in

NOWHERE = LdapConnection(servers=(), connect_ms=1, read_ms=1)
BELOW = PasswordLogin(connection=NOWHERE, base="dc=x", domain=None)
IN_DOMAIN = PasswordLogin(connection=NOWHERE, base=None, domain="x.com")


def basic(text: bytes) -> str:
    return f"bAsIc {base64.b64encode(text).decode()}"


def test_a_name_stays_below_the_base() -> None:
    account = account_in(basic(b"a,ou=admins:p:w"), BELOW)
    assert account == Account("a,ou=admins", r"uid=a\2cou\3dadmins,dc=x", "p:w")
    assert "p:w" not in repr(account)


def test_the_domain_is_added_to_a_name_without_one() -> None:
    assert account_in(basic(b"a:p"), IN_DOMAIN) == Account("a@x.com", "a@x.com", "p")
    assert account_in(basic(b"a@y:p"), IN_DOMAIN) == Account("a@y", "a@y", "p")
    assert account_in("Negotiate YQ==", IN_DOMAIN) is None


@pytest.mark.parametrize("text", [b"a:", b"a", b":p", b"a:\0p", b" a:p", b"a\n:p", b"\xff:p", b""])
def test_empty_and_malformed_credentials_are_refused(text: bytes) -> None:
    with pytest.raises(AccessControl):
        account_in(basic(text), BELOW)
