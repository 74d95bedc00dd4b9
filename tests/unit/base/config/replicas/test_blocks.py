from __future__ import annotations

from operator import attrgetter

import pytest

from hdfsd.base.config.replicas.blocks import BlockSettings, SafemodeSettings
from tests.support.fakes.small_namenode import settings


def test_a_node_is_dead_after_two_rechecks_and_ten_heartbeats():
    assert BlockSettings().dead_after_ms == 630_000
    assert BlockSettings(heartbeat_recheck_ms=500, heartbeat_interval_ms=100).dead_after_ms == 2_000


def test_safe_replication_follows_the_minimum_unless_given():
    assert BlockSettings(replication_min=2).safe_replication == 2
    assert (
        BlockSettings(
            replication_min=2, safemode=SafemodeSettings(replication_min=1)
        ).safe_replication
        == 1
    )


@pytest.mark.parametrize(
    ("key", "value", "field", "seen"),
    [
        ("dfs.namenode.replication.min", "2", "replication_min", 2),
        ("dfs.heartbeat.interval", "7", "heartbeat_interval_ms", 7_000),
        ("dfs.namenode.heartbeat.recheck-interval", "99", "heartbeat_recheck_ms", 99),
        ("dfs.namenode.stale.datanode.interval", "9999", "stale_interval_ms", 9_999),
        ("dfs.namenode.stale.datanode.minimum.interval", "20", "stale_interval_ms", 60_000),
        ("dfs.namenode.avoid.read.stale.datanode", "true", "avoid_stale_for_read", True),
        ("dfs.namenode.avoid.write.stale.datanode", "true", "avoid_stale_for_write", True),
        ("dfs.namenode.redundancy.considerLoad", "false", "consider_load", False),
        ("dfs.namenode.redundancy.considerLoad.factor", "3.5", "load_factor", 3.5),
        ("dfs.namenode.replication.max-streams", "12", "streams_max", 12),
        ("dfs.namenode.replication.max-streams-hard-limit", "13", "streams_hard_max", 13),
        ("dfs.namenode.replication.work.multiplier.per.iteration", "9", "work_multiplier", 9),
        ("dfs.namenode.reconstruction.pending.timeout-sec", "6", "pending_timeout_ms", 6_000),
        ("dfs.block.invalidate.limit", "77", "invalidate_limit", 77),
        ("dfs.namenode.file.close.num-committed-allowed", "1", "committed_allowed", 1),
        ("dfs.namenode.tolerate.heartbeat.multiplier", "7", "heartbeats_tolerated", 7),
        ("dfs.namenode.max.full.block.report.leases", "3", "report_leases_max", 3),
        ("dfs.namenode.full.block.report.lease.length.ms", "88", "report_lease_ms", 88),
        ("dfs.namenode.safemode.threshold-pct", "0.5", "safemode.threshold", 0.5),
        ("dfs.namenode.replqueue.threshold-pct", "0.5", "safemode.queue_threshold", 0.5),
        ("dfs.namenode.excess.redundancy.timeout-sec", "9", "excess_timeout_ms", 9_000),
        ("dfs.namenode.excess.redundancy.timeout.check.limit", "8", "excess_checks_max", 8),
        ("dfs.namenode.safemode.min.datanodes", "4", "safemode.datanodes_min", 4),
        ("dfs.namenode.safemode.extension", "1234", "safemode.extension_ms", 1_234),
        ("dfs.namenode.safemode.replication.min", "2", "safemode.replication_min", 2),
    ],
)
def test_each_key_reaches_its_field(key: str, value: str, field: str, seen: object) -> None:
    usual = attrgetter(field)(settings().blocks)
    changed = attrgetter(field)(settings(**{key: value}).blocks)
    assert (changed, usual == seen) == (seen, False)
