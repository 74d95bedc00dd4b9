from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.daemons.web.kms.acls import Acls, Right, Use, acl_doubts
from hdfsd.protocol.rpc.caller import Caller

USERS = ("alice", "bob", "carol")
GROUPS = {"carol": ("ops",)}


def acls_of(rules: dict[str, str]) -> Acls:
    return Acls.from_configuration(Configuration.parse([], rules))


def granted(acls: Acls, right: Right) -> list[str]:
    return [u for u in USERS if acls.grants(right, Caller(u, None, ""), GROUPS.get(u, ()))]


def users_of(acls: Acls, name: str, use: Use) -> list[str]:
    return [u for u in USERS if acls.lets_use(name, use, Caller(u, None, ""), GROUPS.get(u, ()))]


def test_without_rules_operations_are_open_and_keys_are_closed() -> None:
    acls = acls_of({})
    assert granted(acls, Right.DELETE) == [*USERS]
    assert users_of(acls, "k", Use.READ) == []
    assert not acls.opens_keys


def test_the_blacklist_wins() -> None:
    acls = acls_of(
        {
            "hadoop.kms.acl.GET": "alice,bob ops",
            "hadoop.kms.blacklist.GET": "bob",
            "hadoop.kms.blacklist.CREATE": " ops",
            "hadoop.kms.acl.DELETE": " ",
        }
    )
    assert granted(acls, Right.GET) == ["alice", "carol"]
    assert granted(acls, Right.CREATE) == ["alice", "bob"]
    assert granted(acls, Right.DELETE) == []


def test_any_rule_of_a_key_replaces_the_defaults_but_not_the_whitelist() -> None:
    acls = acls_of(
        {
            "default.key.acl.READ": "*",
            "whitelist.key.acl.READ": " ops",
            "key.acl.a.b.MANAGEMENT": "bob",
            "key.acl.c.ALL": "alice",
        }
    )
    assert users_of(acls, "a", Use.READ) == [*USERS]
    assert users_of(acls, "a.b", Use.READ) == ["carol"]
    assert users_of(acls, "a.b", Use.MANAGEMENT) == ["bob"]
    assert users_of(acls, "c", Use.READ) == ["alice", "carol"]


def test_keys_that_are_no_rules_are_reported_and_grant_nothing() -> None:
    keys = ("default.key.acl.ALL", "hadoop.kms.blacklist.DECRYPT", "key.acl.READ", "key.acl.k.read")
    acls = acls_of(dict.fromkeys(keys, "*"))
    assert acls.unknown == keys
    assert users_of(acls, "k", Use.READ) == []


@pytest.mark.parametrize(
    ("key", "doubt"),
    [
        ("hadoop.kms.blacklist.get", "did you mean hadoop.kms.blacklist.GET?"),
        ("hadoop.kms.blaklist.DECRYPT_EEK", "did you mean hadoop.kms.blacklist.DECRYPT_EEK?"),
        ("key.acls.sales.READ", "did you mean key.acl.sales.READ?"),
        ("key.acl.sales.DECRYPT", "did you mean key.acl.sales.DECRYPT_EEK?"),
        ("default.key.acl.ALL", "is no rule"),
        ("key.acl.Sales.READ", "key.acl.name is exactly 'Sales'"),
        ("key.acl.sales*.READ", "write the key's whole name"),
    ],
)
def test_a_rule_that_misses_its_aim_is_reported(key: str, doubt: str) -> None:
    (found,) = acl_doubts(Configuration.parse([], {key: "bob", "key.acl.a.b.ALL": "ann ops"}))
    assert doubt in found
