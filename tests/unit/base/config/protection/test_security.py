"""The settings of secure mode."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import Keytab, Protection, Role, SecuritySettings
from hdfsd.base.config.protection.token_sources import TokenSources
from hdfsd.base.errors import ConfigError

KERBEROS = {"hadoop.security.authentication": " Kerberos "}
KEYS = Role.DATANODE.principal_key, Role.DATANODE.keytab_key


def read(values: dict[str, str]) -> SecuritySettings:
    return SecuritySettings.from_configuration(Configuration.parse([], KERBEROS | values))


def test_levels_keep_their_order_in_any_letter_case() -> None:
    found = read({"hadoop.rpc.protection": "PRIVACY, authentication,privacy"})
    assert found.rpc_protection == (Protection.PRIVACY, Protection.AUTHENTICATION)


def test_the_principals_of_single_namenodes_count() -> None:
    key = Role.NAMENODE.principal_key
    found = read({key: "nn/_HOST@R", f"{key}.ns.nn2": "other/b@R", f"{key}.pattern": "nn/*"})
    assert found.principals_of(Role.NAMENODE) == ("nn/_HOST@R", "other/b@R")
    assert found.patterns == ((Role.NAMENODE, "nn/*"),)


@pytest.mark.parametrize(
    ("key", "remedy"),
    [
        ("hadoop.security.authentication", "simple or kerberos"),
        ("hadoop.rpc.protection", "authentication, integrity or privacy"),
        ("hadoop.security.auth_to_local.mechanism", "hadoop or MIT"),
    ],
)
def test_a_bad_value_names_the_good_ones(key: str, remedy: str) -> None:
    with pytest.raises(ConfigError, match=remedy):
        read({key: "magic"})


def test_a_daemon_needs_its_principal_and_keytab() -> None:
    values = dict(KERBEROS)
    for key, value in zip(KEYS, ("dn/_HOST@R", "/dn.keytab")):
        with pytest.raises(ConfigError, match=f"{key} is not set"):
            SecuritySettings.of_service(Configuration.parse([], values), *KEYS, "host")
        values[key] = value
    found = SecuritySettings.of_service(Configuration.parse([], values), *KEYS, "host")
    assert found.keytab == Keytab("/dn.keytab", "dn/_HOST@R", "host")


def test_a_site_that_ran_without_kerberos_keeps_doing_so_with_a_warning() -> None:
    values = {"hdfsd.unprotected.accepted": "hadoop.security.authentication"}
    assert read(values) == SecuritySettings(tokens=TokenSources())
    found = review(Configuration.parse([], KERBEROS | values), Daemon.NAMENODE)
    assert not found.refusals
    assert "a client could claim to be any user" in found.warnings[0]


def test_privacy_without_kerberos_is_refused() -> None:
    values = {"hadoop.rpc.protection": "privacy"}
    (refusal,) = review(Configuration.parse([], values), Daemon.JOURNALNODE).refusals
    assert "needs hadoop.security.authentication=kerberos" in refusal
    assert not review(Configuration.parse([], KERBEROS | values), Daemon.JOURNALNODE).refusals
