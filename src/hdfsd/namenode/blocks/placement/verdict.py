"""Core. Judges the places of a block's replicas, and moves between places.

Behaviour: verifyBlockPlacement and isMovable of Hadoop's placement policies.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple, Protocol

from hdfsd.base.config.replicas.placement import PlacementPolicy
from hdfsd.base.twins import restated_in
from hdfsd.protocol.wire.messages import hdfs


class Located(Protocol):
    """A DataNode as far as its placement matters: a `DataNode` of the registry, or a `Place`."""

    @property
    def location(self) -> str:
        """The rack."""

    @property
    def domain(self) -> str:
        """The upgrade domain. A DataNode without one forms a domain of its own."""


class Place(NamedTuple):
    location: str
    domain: str


def place_of(info: hdfs.DatanodeInfoProto) -> Place:
    return Place(info.location, info.upgradeDomain or f"{info.id.ipAddr}:{info.id.xferPort}")


@restated_in("namenode.blocks.repair.verdicts.Judge._used_places")
def shortfall(
    policy: PlacementPolicy, places: Collection[Located], replication: int, racks: int
) -> tuple[int, int]:
    """Returns how many more racks and upgrade domains the replicas belong in. `racks` is the number
    of racks in the cluster."""
    used_racks = len({place.location for place in places}) if racks > 1 else 0
    used_domains = len({place.domain for place in places}) if policy.upgrade_domains else 0
    return shortfall_of(policy, racks, replication, used_racks, used_domains)


def shortfall_of(
    policy: PlacementPolicy, racks: int, replication: int, used_racks: int, used_domains: int
) -> tuple[int, int]:
    """Returns the `shortfall` of a block that is in so many racks and upgrade domains. Callers may
    pass 0 for the racks in a cluster with only one, and for domains that the policy ignores."""
    lacking_racks = lacking_domains = 0
    if racks > 1:
        wanted = min(replication, racks if policy.spreads_racks else 2)
        lacking_racks = max(0, wanted - used_racks)
    if policy.upgrade_domains:
        lacking_domains = max(0, min(replication, policy.upgrade_domains) - used_domains)
    return lacking_racks, lacking_domains


def violation(
    policy: PlacementPolicy, places: Collection[Located], replication: int, racks: int
) -> str | None:
    """Returns Hadoop's description of how the replicas violate the policy, or None."""
    lacking_racks, lacking_domains = shortfall(policy, places, replication, racks)
    sentences = []
    if lacking_racks:
        if policy.spreads_racks:
            # Hadoop's figure is not limited to the racks that exist.
            lacking_racks += max(0, replication - racks)
        sentences.append(
            f"Block should be additionally replicated on {lacking_racks} more rack(s)."
            f" Total number of racks in the cluster: {racks}"
        )
    if lacking_domains:
        domains = sorted({place.domain for place in places})
        sentences.append(
            f"The block has {replication} replicas. But it only has {len(domains)} upgrade domains"
            f" [{', '.join(domains)}]."
        )
    return " ".join(sentences) or None


def may_move(
    policy: PlacementPolicy, places: Collection[Located], source: Located, target: Located
) -> bool:
    """Returns whether a block is in as many racks and upgrade domains as before, when its replica
    moves from `source`, which is one of `places`, to `target`."""
    racks = [place.location for place in places]
    if not _keeps_groups(racks, source.location, target.location):
        return False
    domains = [place.domain for place in places]
    return not policy.upgrade_domains or _keeps_groups(domains, source.domain, target.domain)


def _keeps_groups(groups: list[str], source: str, target: str) -> bool:
    return source == target or target not in groups or groups.count(source) > 1


class Worth(NamedTuple):
    """The reasons to keep a replica, with the strongest first. The least worth is deleted."""

    keeps_needed_rack: bool
    keeps_domain: bool
    keeps_rack: bool
    """This reason only breaks ties. An unwanted storage type, a silent DataNode or the source of a
    move decides first."""


def worth_of(replication: int, used_racks: int, in_rack: int, in_domain: int) -> Worth:
    """Rates a replica whose rack and upgrade domain hold so many of the block's replicas, itself
    included. `in_domain` is 0 if the policy ignores domains. A block stays in all of its racks,
    unless it is in more racks than `replication` (B3)."""
    return Worth(in_rack == 1 and used_racks <= replication, in_domain == 1, in_rack == 1)


@restated_in("namenode.blocks.repair.surplus.Surplus._of_blocks")
def worths(policy: PlacementPolicy, places: Sequence[Located], replication: int) -> list[Worth]:
    """Rates the replica in each place."""
    racks = [place.location for place in places]
    domains = [place.domain for place in places] if policy.upgrade_domains else []
    used_racks = len(set(racks))
    return [
        worth_of(replication, used_racks, racks.count(one.location), domains.count(one.domain))
        for one in places
    ]


def removable[L: Located](
    policy: PlacementPolicy, places: Sequence[L], replication: int
) -> list[L]:
    """Returns the places of which one may lose its replica."""
    return least_needed(places, worths(policy, places, replication))


def least_needed[L: Located](places: Sequence[L], ratings: Sequence[Worth]) -> list[L]:
    """Returns the places with the lowest rating, without breaking ties."""
    least = min(ratings, default=())[:-1]
    return [place for place, worth in zip(places, ratings) if worth[:-1] == least]


def is_repair(
    policy: PlacementPolicy,
    places: Sequence[Located],
    target: Located,
    *,
    replication: int,
    racks: int,
) -> bool:
    """Returns whether a copy to `target` brings the block closer to the policy, even after the
    removal of the replica that the copy makes surplus. Repairs therefore come to an end."""
    after = [*places, target]
    if len(after) > replication:
        after.remove(removable(policy, after, replication)[0])
    lack_after, lack_now = (shortfall(policy, each, replication, racks) for each in (after, places))
    return sum(lack_after) < sum(lack_now)
