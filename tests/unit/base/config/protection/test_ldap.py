"""The URLs of LDAP servers."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.ldap import LdapServer, servers_of


def test_commas_separate_urls_but_not_the_parts_of_a_name() -> None:
    conf = Configuration.parse([], {"key": "ldap://a/dc=x,dc=y, LDAPS://[::1] ldap://b:1"})
    assert servers_of(conf, "key") == (
        LdapServer("a", 389, False, "dc=x,dc=y"),
        LdapServer("::1", 636, True),
        LdapServer("b", 1, False),
    )
    assert servers_of(conf, "key", forces_tls=True)[0].port == 636
