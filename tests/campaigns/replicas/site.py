"""Draws the settings and the shape of one seed's cluster."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache

from hdfsd.base.config.replicas.blocks import REPAIR_LIMITS, BlockSettings, SafemodeSettings
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.config.replicas.placement import PlacementPolicy, SpacePreference
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import hdfs
from simulator.ports.randomness import SimDice
from tests.support.fakes.small_namenode import settings

HEARTBEAT_MS = 3000
BLOCK_BYTES = 2048
LAYOUTS = (Layout("xor", 2, 1, 1024), Layout("rs", 3, 2, 1024))


@dataclass(frozen=True, slots=True)
class Site:
    settings: NameNodeSettings
    namenodes: int
    datanodes: int
    racks: int
    storage_types: tuple[hdfs.StorageTypeProto, ...]
    tick_ms: int
    turns: int
    """The steps of long work in one tick while there are faults."""

    @property
    def layouts(self) -> list[Layout]:
        return [layout for layout in LAYOUTS if layout.units <= self.datanodes]


def draw_site(dice: SimDice) -> Site:
    return Site(
        settings=replace(_common_settings(), blocks=_block_settings(dice)),
        namenodes=dice.pick((2, 2, 2, 2, 3)),
        datanodes=dice.pick((3, 4, 5, 6, 6, 8)),
        racks=dice.pick((1, 2, 3)),
        storage_types=dice.pick(((hdfs.DISK,), (hdfs.DISK,), (hdfs.DISK, hdfs.SSD, hdfs.ARCHIVE))),
        tick_ms=dice.pick((1000, 1500, HEARTBEAT_MS)),
        turns=dice.pick((10, 40, 150, 1000)),
    )


@cache
def _common_settings() -> NameNodeSettings:
    return settings(ha=True, dfs__namenode__lease_hard_limit_sec="60")


def _block_settings(dice: SimDice) -> BlockSettings:
    def rarely() -> bool:
        return dice.chance(0.25)

    streams = dice.pick((2, 10, 10))
    return BlockSettings(
        heartbeat_interval_ms=HEARTBEAT_MS,
        heartbeat_recheck_ms=1,
        stale_interval_ms=4 * HEARTBEAT_MS,
        suspect_after_ms=dice.pick((0, 7000, 7000, 7000)),
        suspects_early=not rarely(),
        restart_ms=10_000,
        pending_timeout_ms=25_000,
        maintenance_min=dice.pick((1, 1, 2)),
        streams_max=streams,
        streams_hard_max=2 * streams,
        work_multiplier=dice.pick((2, 10, 10)),
        invalidate_limit=dice.pick((10, 1000)),
        report_leases_max=dice.pick((2, 6)),
        report_lease_ms=20_000,
        committed_allowed=int(rarely()),
        requires_second_replica=rarely(),
        writers_continue=rarely(),
        avoid_stale_for_read=rarely(),
        avoid_stale_for_write=rarely(),
        avoid_slow_for_read=rarely(),
        read_considers_load=rarely(),
        read_considers_storage_type=rarely(),
        read_order_is_random=rarely(),
        excess_timeout_ms=dice.pick((None, None, 20_000, 80_000)),
        decommission_interval_ms=2 * HEARTBEAT_MS,
        site_limits=frozenset(name for name in REPAIR_LIMITS if rarely()),
        placement=_placement(dice),
        safemode=SafemodeSettings(
            threshold=dice.pick((0.5, 0.999)),
            datanodes_min=dice.pick((0, 0, 3)),
            extension_ms=dice.pick((0, 9000)),
            may_end_early=not rarely(),
            replication_min=dice.pick((None, None, None, 0)),
            queue_threshold=0.3 if rarely() else None,
        ),
        outliers=OutlierSettings(
            finds_slow_nodes=rarely(), disk_percentage=100 * rarely(), report_ms=5000
        ),
    )


def _placement(dice: SimDice) -> PlacementPolicy:
    common = PlacementPolicy(
        load_by_storage_type=dice.chance(0.2),
        load_by_volume=dice.chance(0.2),
        excludes_slow_nodes=dice.chance(0.5),
        slow_nodes_interval_ms=5000,
    )
    space = SpacePreference(balances_local_node=dice.chance(0.5))
    others = ({"spreads_racks": True}, {"upgrade_domains": 3}, {"space": space})
    return replace(common, **dice.pick(({}, *others)))
