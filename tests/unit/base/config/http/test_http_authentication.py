"""Which of Hadoop's keys protect a daemon's status pages, and name its keytab."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError

PREFIX = "hadoop.http.authentication."
KERBEROS = {f"{PREFIX}type": "Kerberos"}
FILTER = {
    "hadoop.http.filter.initializers": "org.apache.hadoop.security.AuthenticationFilterInitializer"
}
NO_ANONYMOUS = {f"{PREFIX}simple.anonymous.allowed": "false"}


def read(keys: dict[str, str], server: WebServer = WebServer.OTHER) -> HttpAuthentication:
    return HttpAuthentication.of_daemon(Configuration.parse([], keys), server, "/own.keytab")


@pytest.mark.parametrize(
    ("keys", "namenode", "datanode"),
    [
        ({}, False, False),
        (FILTER, False, False),
        (KERBEROS, True, False),
        (KERBEROS | FILTER, True, True),
        (NO_ANONYMOUS | FILTER, True, True),
        (KERBEROS | FILTER | {"hdfsd.unprotected.accepted": f"{PREFIX}type"}, False, False),
    ],
)
def test_status_pages_are_protected_as_in_hadoop(
    keys: dict[str, str], namenode: bool, datanode: bool
) -> None:
    assert read(keys).protects_pages is namenode
    assert read(keys, WebServer.DATANODE).protects_pages is datanode


def test_the_keytab_of_the_first_key_that_is_set_or_else_the_daemons_own() -> None:
    of_hdfs = {"dfs.web.authentication.kerberos.keytab": "/web.keytab"}
    assert read({}).keytabs[-1] == "/own.keytab"
    assert read(of_hdfs).keytabs == ("/web.keytab",)
    assert read(of_hdfs | {f"{PREFIX}kerberos.keytab": "/http.keytab"}).keytabs == ("/http.keytab",)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        (f"{PREFIX}type", "com.example.Handler"),
        ("dfs.web.authentication.kerberos.principal", "jn/a@R"),
    ],
)
def test_values_that_can_not_work(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key):
        read({key: value})


def test_a_secure_site_starts_and_the_same_keys_need_kerberos() -> None:
    keys = KERBEROS | FILTER | NO_ANONYMOUS
    secure = Configuration.parse([], keys | {"hadoop.security.authentication": "kerberos"})
    assert review(secure, Daemon.JOURNALNODE).refusals == ()
    refusals = review(Configuration.parse([], keys), Daemon.JOURNALNODE).refusals
    assert ["needs hadoop.security.authentication" in text for text in refusals] == [True, True]


def test_a_service_with_its_own_prefix() -> None:
    keys = {"kms.kerberos.keytab": "/kms.keytab", "kms.token.validity": "5"}
    found = HttpAuthentication.with_prefix(Configuration.parse([], keys), "kms.")
    assert (found.keytabs, found.cookie_ms, found.protects_pages) == (("/kms.keytab",), 5000, True)
