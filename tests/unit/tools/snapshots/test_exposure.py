"""Compares the verdicts of `snapshots.exposure` with a check of all users and sets of groups."""

from __future__ import annotations

from itertools import combinations, product

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.client.access import Access
from hdfsd.client.acl_texts import ACCESS, AclEntry, acl_entry
from hdfsd.tools.snapshots.exposure import Way

USERS, GROUPS = ("ann", "bob", "eve"), ("hr", "ops", "staff")
BITS = st.sampled_from([0, 1, 4, 5])


@st.composite
def accesses(draw: st.DrawFn) -> Access:
    named = {AclEntry.USER: USERS[:2], AclEntry.GROUP: GROUPS}
    acl = [
        acl_entry(kind, ACCESS, draw(BITS), name)
        for kind, names in named.items()
        for name in draw(st.sets(st.sampled_from(names), max_size=2))
    ]
    acl += [acl_entry(AclEntry.GROUP, ACCESS, draw(BITS))] if acl else []
    owner, group = draw(st.sampled_from(USERS[:2])), draw(st.sampled_from(GROUPS))
    return Access(owner, group, 0o700 | draw(BITS) << 3 | draw(BITS), tuple(acl))


def may(access: Access, user: str, groups: tuple[str, ...], right: int) -> bool:
    mask = access.mode >> 3
    own = [one.permissions for one in access.acl if (one.type, one.name) == (AclEntry.USER, user)]
    shared = [one for one in access.acl if one.type == AclEntry.GROUP]
    matching = [one.permissions for one in shared if (one.name or access.group) in groups]
    if user == access.owner:
        return bool(access.mode >> 6 & right)
    if found := own or matching or ([7] if not access.acl and access.group in groups else []):
        return any(bits & mask & right for bits in found)
    return bool(access.mode & right)


@given(st.lists(accesses(), max_size=2), st.lists(accesses(), max_size=2), accesses())
def test_nobody_reads_an_allowed_file_who_could_not_before(
    earlier: list[Access], present: list[Access], file: Access
) -> None:
    way = Way("root")
    for directory in present:
        way = way.behind(directory)
    for directory in earlier:
        way = way.once_behind("/path", directory)
    allowed = way.allowed(file, is_directory=False)
    for user, count in product(USERS, range(4)):
        for groups in combinations(GROUPS, count):
            before, after = (
                may(own, user, groups, 4) and all(may(one, user, groups, 1) for one in above)
                for own, above in ((file, earlier), (allowed, present))
            )
            assert before or not after


@given(st.lists(accesses(), max_size=3), accesses())
def test_an_unchanged_way_allows_everything(directories: list[Access], file: Access) -> None:
    way = Way("root")
    for directory in directories:
        way = way.behind(directory).once_behind("/path", directory)
    assert way.allowed(file, is_directory=False) == file
