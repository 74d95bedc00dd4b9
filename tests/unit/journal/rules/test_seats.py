"""The number of seats behind a shared name, and who gets them."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import pytest

from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.ids import Address
from hdfsd.journal.rules.members import JournalSize
from hdfsd.journal.rules.seats import Seating, Sighting, is_vacant, others, seating

NAME = JournalAddress("ns", (Address("journal", 8485),), is_resolved=True)


def at(number: int) -> Address:
    return Address(f"jn{number}", 8485)


def ours(number: int, stored: int = 0, declared: int = 0) -> Sighting:
    return Sighting(at(number), True, f"id{number}", True, JournalSize(stored, declared))


def hadoops(number: int) -> Sighting:
    return replace(ours(number), size=None)


def filled(found: Seating) -> list[Address]:
    return [node for node in found.nodes if not is_vacant(node)]


@pytest.mark.parametrize("size", [3, 5])
def test_no_answer_gives_fewer_seats_than_are_stored(size: int) -> None:
    for count in range(1, size + 1):
        for shown in combinations(range(size), count):
            found = seating(NAME, [ours(number, size) for number in shown])
            assert (len(found.nodes), filled(found), found.doubt) == (size, [*map(at, shown)], "")


def test_the_size_may_come_from_either_site_file_or_from_an_earlier_seating() -> None:
    for found in (
        seating(replace(NAME, size=5), [hadoops(1)]),
        seating(NAME, [ours(1, declared=5)]),
        seating(NAME, [hadoops(1)], former_size=5),
        seating(NAME, [ours(1, stored=5), ours(2, declared=3)]),
    ):
        assert (len(found.nodes), found.doubt) == (5, "")


def test_the_first_use_of_a_name_needs_all_and_at_least_three() -> None:
    for sightings in ([], [ours(1), ours(2)], [ours(1), ours(2), ours(3), Sighting(at(4))]):
        assert "all must answer" in seating(NAME, sightings).doubt
    found = seating(NAME, [ours(number) for number in range(5)])
    assert (len(filled(found)), found.doubt) == (5, "")


def test_hadoops_journalnodes_are_three_unless_the_site_file_says_more() -> None:
    found = seating(NAME, [hadoops(1), hadoops(2)])
    assert (len(found.nodes), found.doubt) == (3, "")
    assert not seating(NAME, [hadoops(1), ours(2)]).doubt
    five = [hadoops(number) for number in range(5)]
    assert "set hdfsd.journal.size" in seating(NAME, five).doubt
    assert not seating(replace(NAME, size=5), five).doubt


def test_contradictions_are_doubts() -> None:
    assert "site file says 5" in seating(replace(NAME, size=5), [ours(1, 3)]).doubt
    assert "4 have a copy" in seating(NAME, [ours(number, 3) for number in range(4)]).doubt


def test_two_addresses_of_one_journalnode_get_one_seat() -> None:
    twin = replace(ours(1, 3), address=Address("::1", 8485))
    assert filled(seating(NAME, [ours(1, 3), twin])) == [at(1)]
    assert seating(NAME, [ours(1), replace(twin, size=JournalSize()), ours(2)]).doubt


def test_a_spare_journalnode_does_not_displace_a_silent_one() -> None:
    spare = replace(ours(0), is_formatted=False)
    found = seating(NAME, [spare, ours(1, 3), ours(2, 3), Sighting(at(3))])
    assert found.nodes == (at(1), at(2), at(3))
    assert others(found.nodes, at(0).__eq__) is None


def test_a_new_address_replaces_a_former_one_that_is_silent() -> None:
    former = seating(NAME, [ours(1, 3), ours(2, 3), ours(3, 3)])
    kept = replace(ours(2, 3), is_listed=False)
    found = seating(NAME, [ours(1, 3), kept, Sighting(at(3), is_listed=False), ours(4, 3)], 3)
    assert found.nodes == (at(1), at(2), at(4))
    assert found.improves(former)
    assert not seating(NAME, [ours(1, 3)], 3).improves(former)


def test_a_journalnode_counts_vacant_seats_among_its_peers() -> None:
    nodes = seating(NAME, [ours(1, 5), ours(2, 5)]).nodes
    for own in (at(1), at(9)):
        peers = others(nodes, own.__eq__)
        assert peers is not None
        assert (len(peers), own in peers, at(2) in peers) == (4, False, True)
