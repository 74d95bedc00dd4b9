"""What daemons, `doctor` and `migrate check` say about the settings of a directory."""

from __future__ import annotations

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import is_secret
from hdfsd.tools.doctor.rules.start_checks import objections
from tests.support.real.directory import CLASSES, MAPPING, MAPPINGS
from tests.support.sign_on import PREFIX, sign_on_keys

GROUPS = {MAPPING: f"{CLASSES}LdapGroupsMapping", f"{MAPPING}.ldap.url": "ldap://a, ldaps://b:1/"}
COMPOSITE = {MAPPING: f"{CLASSES}CompositeGroupsMapping", f"{MAPPING}.providers": "x"}
URL = {f"{PREFIX}type": "ldap", f"{PREFIX}ldap.providerurl": "ldaps://a"}
PASSWORDS = URL | {f"{PREFIX}ldap.basedn": "dc=x"}
SCHEMES = f"{PREFIX}multi-scheme-auth-handler.schemes"
MULTI = PASSWORDS | {f"{PREFIX}type": "multi-scheme", f"{SCHEMES}.basic.handler": "ldap"}


def problems(keys: dict[str, str]) -> str:
    conf = Configuration.parse([], {"fs.defaultFS": "hdfs://nn:8020", **keys})
    found = review(conf, Daemon.NAMENODE)
    return "\n".join([*found.refusals, *found.warnings, *map(str, objections(conf))])


def test_good_settings_cause_no_message() -> None:
    for changes, _ in MAPPINGS.values():
        assert problems(GROUPS | {MAPPING + key: text for key, text in changes.items()}) == ""
    for keys in (PASSWORDS, MULTI | {SCHEMES: "Basic"}, sign_on_keys()):
        assert problems(keys) == ""


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({MAPPING: GROUPS[MAPPING]}, "ldap.url is not set"),
        (GROUPS | {f"{MAPPING}.ldap.url": "a:389"}, "write URLs such as"),
        (GROUPS | {f"{MAPPING}.ldap.search.filter.user": "(&(a={0})"}, "each parenthesis"),
        (GROUPS | {f"{MAPPING}.ldap.search.filter.group": "(a={1})"}, "every {N} has a value"),
        (GROUPS | {f"{MAPPING}.ldap.bind.users": "a"}, "bind.users.a.bind.user is not set"),
        (COMPOSITE, "provider.x is not set"),
        (COMPOSITE | {f"{MAPPING}.provider.x": COMPOSITE[MAPPING]}, "not composite itself"),
        (COMPOSITE | {f"{MAPPING}.provider.x": "a.B"}, "provider.x=a.B (-D) is not implemented"),
        (URL, "set either"),
        (PASSWORDS | {f"{PREFIX}ldap.enablestarttls": "true"}, "has TLS from the start"),
        (MULTI | {SCHEMES: "digest"}, "basic, negotiate or both"),
        (MULTI | {SCHEMES: "basic,negotiate"}, "needs hadoop.security.authentication=kerberos"),
    ],
)
def test_a_mistake_is_named(keys: dict[str, str], message: str) -> None:
    assert message in problems(keys)


@pytest.mark.parametrize("part", ["ldap", "provider.ad.ldap", "ldap.bind.users.a"])
def test_passwords_are_secrets(part: str) -> None:
    assert is_secret(f"{MAPPING}.{part}.bind.password")
