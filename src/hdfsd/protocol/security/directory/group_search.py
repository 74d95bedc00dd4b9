"""Core. The searches in an LDAP directory that find a user's groups.

They are the searches of Hadoop's LdapGroupsMapping, so the same settings find the same groups.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.config.protection.groups import USER_DN, GroupSearch
from hdfsd.protocol.security.directory.ldap_text import escaped, filled, first_part


@dataclass(frozen=True, slots=True)
class Entry:
    name: str
    """The distinguished name."""
    attributes: Mapping[str, Sequence[str]]
    """The values of each attribute, whose name is in lower case."""

    def values(self, attribute: str) -> Sequence[str]:
        return self.attributes.get(attribute.lower(), ())


Search = Callable[[str, str, Sequence[str]], Sequence[Entry]]
"""A function that takes a base, a filter and the wanted attributes, and returns the entries."""


def groups_of(user: str, settings: GroupSearch, search: Search) -> tuple[str, ...]:
    """Returns the groups of a user, and none for an unknown one. Errors of `search` propagate."""
    wanted = [settings.posix_uid, settings.posix_gid, settings.member_of]
    wanted += [name for name in settings.filter_arguments if name.lower() != USER_DN]
    users = search(
        settings.user_base, filled(settings.user_filter, [user]), [*filter(None, wanted)]
    )
    if not users:
        return ()
    names = _listed_groups(users[0], settings) or _searched_groups(users[0], settings, search)
    convert = {"to_lower": str.lower, "to_upper": str.upper}.get(settings.conversion, str)
    return tuple(dict.fromkeys(map(convert, names)))


def _listed_groups(user: Entry, settings: GroupSearch) -> list[str]:
    """Returns the groups in the user's own entry, or none if a search must find them."""
    if settings.member_of is None or settings.levels > 0:
        return []
    parts = [first_part(name) for name in user.values(settings.member_of)]
    if any(attribute.lower() != settings.group_name.lower() for attribute, _ in parts):
        return []
    return [value for _, value in parts]


def _searched_groups(user: Entry, settings: GroupSearch, search: Search) -> list[str]:
    """Returns the groups that list the user, and then those that list these groups."""
    names: list[str] = []
    seen: set[str] = set()
    wanted = _filter_of_own_groups(user, settings)
    for _ in range(1 if settings.is_posix else 1 + max(settings.levels, 0)):
        if wanted is None:
            break
        found = search(settings.group_base, wanted, [settings.group_name])
        new = [group for group in found if group.name not in seen]
        seen.update(group.name for group in new)
        names += [name for group in new for name in group.values(settings.group_name)[:1]]
        wanted = _filter_of_any(settings, [(settings.member, group.name) for group in new])
    return names


def _filter_of_own_groups(user: Entry, settings: GroupSearch) -> str | None:
    """Returns None if the user lacks an attribute that the filter needs."""
    if settings.filter_arguments:
        values = [
            (user.name,) if name.lower() == USER_DN else user.values(name)
            for name in settings.filter_arguments
        ]
        return filled(settings.group_filter, [one[0] for one in values]) if all(values) else None
    if not settings.is_posix:
        return _filter_of_any(settings, [(settings.member, user.name)], [user.name])
    gids, uids = user.values(settings.posix_gid), user.values(settings.posix_uid)
    if not gids or not uids:
        return None
    pairs = [(settings.posix_gid, gids[0]), (settings.member, uids[0])]
    return _filter_of_any(settings, pairs, [gids[0], uids[0]])


def _filter_of_any(
    settings: GroupSearch, pairs: Sequence[tuple[str, str]], arguments: Sequence[str] = ()
) -> str | None:
    """Returns the filter for groups that have one of these values; None if there are no values.
    `arguments` replace the placeholders, which Hadoop leaves unfilled for groups of groups."""
    terms = "".join(f"({attribute}={escaped(value)})" for attribute, value in pairs)
    return f"(&{filled(settings.group_filter, arguments)}(|{terms}))" if terms else None
