"""The types of web logins. tests/unit/base/config/checks has the mistakes."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web_logins import TYPE_KEY, handlers_of, works_without_kerberos


def test_a_class_may_name_the_type_at_httpfs() -> None:
    name = "org.apache.hadoop.security.authentication.server.LdapAuthenticationHandler"
    conf = Configuration.parse([], {"httpfs.authentication.type": name})
    assert (handlers_of(conf), works_without_kerberos(conf)) == ({"ldap"}, True)


def test_a_site_that_went_without_its_login_still_does() -> None:
    conf = Configuration.parse([], {TYPE_KEY: "ldap", "hdfsd.unprotected.accepted": TYPE_KEY})
    assert (handlers_of(conf), works_without_kerberos(conf)) == (set(), False)
