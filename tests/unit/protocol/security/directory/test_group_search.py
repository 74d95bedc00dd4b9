"""The searches for groups. tests/system/security/test_ldap_groups.py sends them to a server."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hdfsd.base.config.protection.groups import GroupSearch
from hdfsd.protocol.security.directory.group_search import Entry, groups_of

POSIX = {"user_filter": "(&(a=posixAccount)(uid={0}))", "group_filter": "(a=posixGroup)"}


def searched(answers: list[list[Entry]], **settings: Any) -> tuple[tuple[str, ...], list[str]]:
    """Returns the groups of the user `a*`, and the filters that were sent."""
    filters = []

    def search(base: str, wanted: str, attributes: Sequence[str]) -> list[Entry]:
        filters.append(wanted)
        return answers.pop(0)

    return groups_of("a*", GroupSearch(**settings), search), filters


def test_every_name_is_escaped_and_a_cycle_ends_the_search() -> None:
    group = Entry("(g)", {"cn": ["G", "alias"]})
    assert searched([[Entry("(u)", {})], [group], [group]], levels=100) == (
        ("G",),
        [
            r"(&(objectClass=user)(sAMAccountName=a\2a))",
            r"(&(objectClass=group)(|(member=\28u\29)))",
            r"(&(objectClass=group)(|(member=\28g\29)))",
        ],
    )


def test_member_of_saves_the_second_search() -> None:
    user = Entry("u", {"memberof": ["CN=Ops,DC=x", "cn=ops,dc=y"]})
    assert searched([[user]], member_of="memberOf", conversion="to_lower")[0] == ("ops",)


def test_a_user_without_the_needed_attributes_has_no_groups() -> None:
    assert searched([[Entry("u", {"uidnumber": ["1"]})]], **POSIX)[0] == ()
    assert searched([[Entry("u", {})]], filter_arguments=("mail",))[0] == ()
