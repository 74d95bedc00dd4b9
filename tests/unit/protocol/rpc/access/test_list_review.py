"""The doubts about lists of users and about hadoop-policy.xml."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.protocol.rpc.access.list_review import (
    AUTHORIZATION_KEY,
    list_doubts,
    policy_doubts,
    site_doubts,
)
from hdfsd.testing.minicluster.site_files import site_xml

ACL = "security.client.protocol.acl"
ON = {AUTHORIZATION_KEY: "true"}


def doubts(policy: dict[str, str] | str, site: dict[str, str] = ON) -> list[str]:
    text = (
        site_xml(policy) if isinstance(policy, dict) else f"<configuration>{policy}</configuration>"
    )
    return list(policy_doubts(Configuration.parse([], site), Configuration.parse([("p", text)])))


@pytest.mark.parametrize(
    "text",
    [
        *("*", " ", "\n  *\n  ", "alice", "alice,bob ", "alice,bob staff,ops", " staff", " a, b"),
        *("alice,\nbob", "\n\talice,bob\n", "~hive,nn/a.b@R,pc$", "a DOM\\Domain Users,", "zoë"),
    ],
)
def test_a_list_that_means_what_it_says(text: str) -> None:
    assert list(list_doubts(Configuration.parse([], {"k": text}), "k")) == []


@pytest.mark.parametrize("text", ["bob,bob@EXAMPLE.COM", "bob@example.com", " staff@EXAMPLE.COM"])
def test_a_blacklist_may_have_names_with_a_domain(text: str) -> None:
    assert doubts({f"{ACL}.blocked": text}) == []


@pytest.mark.parametrize(
    ("text", "reading"),
    [
        ("alice, bob", "the users 'alice' and the groups 'bob'"),
        ("alice ,bob", "the users 'alice' and the groups 'bob'"),
        ("alice,\n    bob", "the users 'alice' and the groups 'bob'"),
        ("alice\n    bob", "the users 'alice' and the groups 'bob'"),
        ("\n    alice,bob\n  ", "no users and the groups 'alice', 'bob'"),
        (" alice ", "no users and the groups 'alice'"),
        (" alice,bob staff", "no users and the groups 'alice', 'bob staff'"),
        ("alice bob carol", "the users 'alice' and the groups 'bob carol'"),
        ("alice;bob", "the users 'alice;bob' and no groups"),
        ("alice\tstaff", "the users 'alice\\tstaff' and no groups"),
        ("alice\N{ZERO WIDTH SPACE}", "the users 'alice\\u200b' and no groups"),
        ('"alice"', "the users '\"alice\"' and no groups"),
        ("alice,*", "the users '*', 'alice' and no groups"),
        ("${unset}", "the users '${unset}' and no groups"),
        ("bob@EXAMPLE.COM", "the users 'bob@EXAMPLE.COM' and no groups"),
        ("* staff", "everybody"),
    ],
)
def test_a_doubtful_list_is_reported_with_its_reading(text: str, reading: str) -> None:
    (doubt,) = doubts({f"{ACL}.blocked": text})
    assert f"{ACL}.blocked={text!r} (p:3) is read as {reading}: " in doubt


@pytest.mark.parametrize(
    ("policy", "doubt"),
    [
        ({"security.client.protcol.acl": "a"}, f"has no effect: did you mean {ACL}?"),
        ({f"{ACL}.block": "*"}, f"did you mean {ACL}.blocked?"),
        ({ACL.upper(): "a"}, f"did you mean {ACL}?"),
        ({"hadoop.proxyuser.a.hosts": "b"}, "is no rule"),
        ({"security.client.protocol.hosts.blocked": "10.0.0.1 10.0.0.2"}, "the name of one host"),
        ({"security.client.protocol.hosts.blocked": "10.1.*"}, "the name of one host"),
        ({ACL: ""}, "for nobody, write one blank"),
        (f"<property><name>{ACL}.blocked</name><Value>a</Value></property>", "misspelt"),
        (f"<Property><Name>{ACL}.blocked</Name><Value>a</Value></Property>", "misspelt"),
        (
            f'<property name="{ACL}" value="a"/>\n<property name="{ACL}" value="b"/>',
            f"{ACL} (p:1) has no effect: the value at p:2 applies",
        ),
    ],
)
def test_a_rule_without_effect_is_reported(policy: dict[str, str] | str, doubt: str) -> None:
    (found,) = doubts(policy)
    assert doubt in found


def test_rules_of_other_services_and_variables_of_the_site_are_no_mistakes() -> None:
    policy = {"security.job.task.protocol.acl": "a", ACL: "${admins}", f"{ACL}.blocked": ""}
    assert doubts(policy, {**ON, "admins": "a,b"}) == []


def test_rules_in_the_site_files_are_checked_too() -> None:
    assert len(doubts({}, {**ON, ACL: "a, b", f"{ACL}s": "a"})) == 2
    assert any(site_doubts(Configuration.parse([], {"dfs.cluster.administrators": "a, b"})))


def test_restrictions_without_the_switch_are_reported() -> None:
    assert doubts({ACL: "*"}, {}) == []
    (found,) = doubts({ACL: "a", **ON}, {})
    assert f"set {AUTHORIZATION_KEY}=true in core-site.xml" in found
