"""A lease is recovered after a failover, before the DataNodes have reported the last block."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.protocol.wire.messages import client_namenode as pb
from tests.sim.scripted_cluster import DATA, Stage, play

pytestmark = pytest.mark.sim

LATE_REPORTS = {
    "dfs.blockreport.incremental.intervalMsec": "5000",
    "dfs.blockreport.intervalMsec": "21600000",
}
PATIENCE_S = 30


def flush(stage: Stage) -> None:
    writer = stage.open("/f")
    writer.write(DATA)
    writer.flush(sync=False)
    writer.disconnect()


def only_allocate(stage: Stage) -> None:
    stage.open("/f")
    stage.client.insist("addBlock", pb.AddBlockRequestProto(src="/f", clientName=stage.client.name))


def recover_after_failover(write: Callable[[Stage], None], expected: bytes) -> None:
    def work(stage: Stage) -> None:
        client, cluster = stage.client, stage.cluster
        # A NameNode drops no block soon after its start, so the test must wait until it would.
        client.threads.sleep(cluster.newest_state().blocks.settings.dead_after_ms / 1000 + 1)
        write(stage)
        (active,) = cluster.actives()
        cluster.nodes[f"{active}/namenode"].process.kill()
        client.insist("recoverLease", pb.RecoverLeaseRequestProto(src="/f", clientName="other"))
        client.threads.sleep(PATIENCE_S)
        located = stage.located("/f")
        assert not located.underConstruction, "the file is still open"
        assert stage.read(located) == expected, "flushed bytes are lost"

    play("late reports", LATE_REPORTS, work)


def test_flushed_bytes_survive() -> None:
    recover_after_failover(flush, DATA)


def test_a_block_that_was_never_written_is_dropped() -> None:
    recover_after_failover(only_allocate, b"")


@pytest.mark.planted
def test_trust_in_reports_from_before_the_failover_is_found(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(DataNode, "has_reported_since_failover", DataNode.has_reported)
    with pytest.raises(AssertionError, match="flushed bytes are lost"):
        recover_after_failover(flush, DATA)


@pytest.mark.planted
def test_a_namenode_that_requests_no_reports_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(BlockLifecycle, "want_current_reports", lambda self, now_ms: None)
    with pytest.raises(AssertionError, match="the file is still open"):
        recover_after_failover(only_allocate, b"")
