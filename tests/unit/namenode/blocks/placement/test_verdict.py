"""Verdicts on replicas, which are written as rack and upgrade domain: `a1` is in /a and 1."""

from __future__ import annotations

from itertools import product

import pytest

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.namenode.blocks.placement.verdict import (
    Place,
    is_repair,
    may_move,
    place_of,
    removable,
    violation,
)
from hdfsd.protocol.wire.messages import hdfs

DEFAULT = PlacementPolicy()
SPREAD = PlacementPolicy(spreads_racks=True)
DOMAINS = PlacementPolicy(upgrade_domains=3)
RACKS = (
    "Block should be additionally replicated on {} more rack(s)."
    " Total number of racks in the cluster: {}"
)
TWO_DOMAINS = "The block has 3 replicas. But it only has 2 upgrade domains [1, 2]."


def places(text):
    return [Place(f"/{rack}", domain) for rack, domain in text.split()]


@pytest.mark.parametrize(
    ("policy", "replicas", "racks", "expected"),
    [
        (DEFAULT, "a1 a1 a1", 1, None),
        (DEFAULT, "a1 a1 a1", 5, RACKS.format(1, 5)),
        (DEFAULT, "a1 a1 b1", 5, None),
        (DEFAULT, "a1", 5, None),
        (SPREAD, "a1 a1 b1", 2, None),
        (SPREAD, "a1 a1 b1", 3, RACKS.format(1, 3)),
        (SPREAD, "a1 a1 a1", 2, RACKS.format(2, 2)),
        (DOMAINS, "a1 a2 b3 b3", 2, None),
        (DOMAINS, "a1 b2", 2, None),
        (DOMAINS, "a1 a2 b2", 2, TWO_DOMAINS),
        (DOMAINS, "a1 a2 a2", 2, f"{RACKS.format(1, 2)} {TWO_DOMAINS}"),
    ],
)
def test_violations_have_hadoops_texts(policy, replicas, racks, expected):
    assert violation(policy, places(replicas), len(replicas.split()), racks) == expected


def test_exactly_the_moves_that_lose_no_rack_and_no_domain_are_allowed():
    for source, second, third, target in product(places("a1 a2 b1 b3 c2"), repeat=4):
        before, after = [source, second, third], [target, second, third]
        racks, domains = (
            len({place[part] for place in after}) >= len({place[part] for place in before})
            for part in (0, 1)
        )
        assert may_move(DEFAULT, before, source, target) == racks
        assert may_move(DOMAINS, before, source, target) == (racks and domains)


def test_a_datanode_without_an_upgrade_domain_forms_its_own():
    info = hdfs.DatanodeInfoProto(id={"ipAddr": "10.0.0.1", "xferPort": 9866}, location="/a")
    assert place_of(info) == ("/a", "10.0.0.1:9866")
    info.upgradeDomain = "7"
    assert place_of(info) == ("/a", "7")


def test_a_removal_costs_a_rack_only_if_each_remaining_replica_has_its_own():
    for policy, replicas in product(
        (DEFAULT, DOMAINS), product(places("a1 a2 b1 c2 d3"), repeat=4)
    ):
        for spare in removable(policy, replicas, 3):
            left = list(replicas)
            left.remove(spare)
            before, after = ({place.location for place in each} for each in (replicas, left))
            assert len(after) == min(len(before), 3)


@pytest.mark.parametrize(
    ("target", "expected"), [("a3", True), ("d3", True), ("c3", False), ("d2", False)]
)
def test_a_copy_is_no_repair_if_the_next_removal_would_undo_it(target, expected):
    (place,) = places(target)
    assert is_repair(DOMAINS, places("a1 b1 c2"), place, replication=3, racks=4) == expected
