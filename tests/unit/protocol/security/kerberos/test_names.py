"""Principals and auth_to_local. tests/interop/security compares the rules with Hadoop's."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.kerberos.names import NameRules, NoMatchingRule, PrincipalName
from tests.support.name_rules import DEFAULT_REALM, NAMES, RULES


@pytest.mark.parametrize(("principal", "user"), NAMES.items())
def test_the_first_rule_that_yields_a_name_wins(principal: str, user: str) -> None:
    assert NameRules(RULES).short_name(principal, DEFAULT_REALM) == user


@pytest.mark.parametrize(
    ("rules", "kept", "refusal"),
    [
        ("DEFAULT", "eve/admin@OTHER", "No rules applied to eve/admin@OTHER"),
        ("RULE:[2:$1@$0]", "eve@OTHER", "Non-simple name eve@OTHER after auth_to_local rule"),
    ],
)
def test_only_the_mechanism_of_mit_keeps_realms(rules: str, kept: str, refusal: str) -> None:
    assert NameRules(rules, keeps_realms=True).short_name("eve/admin@OTHER", "HOME") == kept
    with pytest.raises(NoMatchingRule, match=refusal):
        NameRules(rules).short_name("eve/admin@OTHER", "HOME")


@pytest.mark.parametrize("principal", ["a/b/c@R", "a@b@R", "@R"])
def test_a_malformed_principal_has_no_name(principal: str) -> None:
    with pytest.raises(NoMatchingRule, match="Malformed Kerberos name"):
        NameRules("RULE:[1:$1] RULE:[2:$1]").short_name(principal, "R")


@pytest.mark.parametrize(
    ("rules", "problem"),
    [
        ("DEFAULT RULES:[1:$1]", r"Invalid rule: RULES:\[1:\$1\]"),
        ("RULE:[1:$2]", r"can only use \$0 to \$1"),
        ("RULE:[1:$]", r"can only use \$0 to \$1"),
        ("RULE:[1:$1]([)", "regular expression is invalid"),
        ("RULE:[1:$1]s/a/$1/", "group that does not exist"),
    ],
)
def test_a_bad_rule_is_refused_before_it_is_used(rules: str, problem: str) -> None:
    with pytest.raises(ConfigError, match=problem):
        NameRules(rules)


def test_host_stands_for_any_host_of_the_same_service_and_realm() -> None:
    configured = PrincipalName.parse("dn/_HOST")
    assert str(configured.on_host("Node1")) == "dn/node1"
    names = ("dn/a@R", "dn@R", "nn/a@R", "dn/a@OTHER")
    assert [name for name in names if configured.includes(PrincipalName.parse(name), "R")] == [
        "dn/a@R"
    ]
