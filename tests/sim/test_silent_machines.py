"""hdfsd's client with Hadoop's long time-outs, when a machine falls silent. Times are simulated."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack

import pytest

from hdfsd.client.datanodes import DataNodes
from hdfsd.client.silence.lost_datanodes import LostDataNodes
from hdfsd.protocol.wire.messages import erasure_coding
from tests.sim import scripted_cluster
from tests.sim.scripted_cluster import DATA, Stage

pytestmark = pytest.mark.sim

ONLY_THE_CLIENT_NOTICES = {
    "hdfsd.client.silence.timeout": "1200",
    "dfs.client.socket-timeout": "120000",
    "dfs.namenode.stale.datanode.interval": "600000",
    "dfs.namenode.heartbeat.recheck-interval": "600000",
    "dfs.namenode.ec.system.default.policy": "XOR-2-1-1024k",
}
PAUSE_S, NO_PAUSE_S = 2, 0.25


def play(work: Callable[[Stage], None]) -> None:
    scripted_cluster.play("silent machines", ONLY_THE_CLIENT_NOTICES, work)


@pytest.mark.parametrize("how", ["cut", "frozen"])
@pytest.mark.parametrize("position", range(3))
def test_a_stream_goes_on_with_two_replicas_and_pauses_once(position: int, how: str) -> None:
    def work(stage: Stage) -> None:
        with stage.create("/f") as writer:
            writer.write(DATA)
            writer.flush(sync=False)
            stage.silence(stage.located("/f"), position, how)
            with stage.within(PAUSE_S):
                writer.write(DATA)
                writer.flush(sync=False)
        stage.client.threads.sleep(0.1)  # The close has waited for the report of only one replica.
        assert len(stage.located("/f").lastBlock.locs) == 2
        with stage.within(NO_PAUSE_S):
            stage.write("/next")
            assert stage.read(stage.located("/f")) == 2 * DATA

    play(work)


@pytest.mark.planted
def test_a_client_that_forgets_lost_datanodes_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DataNodes, "excluded", [])
    monkeypatch.setattr(DataNodes, "is_doubtful", lambda *_: False)
    with pytest.raises(AssertionError, match="the client has paused"):
        test_reads_pause_once("closed", "cut")


@pytest.mark.parametrize("how", ["cut", "frozen"])
@pytest.mark.parametrize("kind", ["closed", "open", "striped"])
def test_reads_pause_once(kind: str, how: str) -> None:
    def work(stage: Stage) -> None:
        if kind == "striped":
            policy = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")
            stage.client.insist("setErasureCodingPolicy", policy)
        with ExitStack() as writing:
            writer = writing.enter_context(stage.create("/f"))
            writer.write(DATA)
            if kind == "open":
                writer.flush(sync=False)
            else:
                writing.close()
            located = stage.located("/f")
            stage.silence(located, 0, how)
            with stage.within(PAUSE_S):
                assert stage.read(located) == DATA
            with stage.within(NO_PAUSE_S):
                assert stage.read(located) == DATA

    play(work)


def test_a_striped_file_is_written_without_its_lost_unit() -> None:
    def work(stage: Stage) -> None:
        policy = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")
        stage.client.insist("setErasureCodingPolicy", policy)
        stage.cut("dn1")
        for number in range(3):
            with stage.within(PAUSE_S), stage.create(f"/{number}") as writer:
                writer.write(DATA * 600)
        assert stage.read(stage.located("/0")) == DATA * 600

    play(work)


def test_a_datanode_that_returns_gets_blocks_again() -> None:
    def work(stage: Stage) -> None:
        stage.write("/f")
        process = stage.silence(stage.located("/f"), 1, "frozen")
        stage.write("/without")
        process.resume()
        stage.client.threads.sleep(11)
        with stage.create("/with") as writer:
            writer.write(DATA)
            writer.flush(sync=False)
            # An open block lists its pipeline, whereas a closed one lists only reported replicas.
            assert len(stage.located("/with").lastBlock.locs) == 3

    play(work)


def lose_the_own_network(stage: Stage) -> None:
    with stage.create("/f") as writer:
        writer.write(DATA)
        writer.flush(sync=False)
        stage.cut(stage.machine.name)
        stage.world.loop.call_later(3, stage.world.fabric.repair_all)
        writer.write(DATA)
        writer.flush(sync=False)
        assert len(stage.located("/f").lastBlock.locs) == 3, "a DataNode was blamed"


def test_a_client_that_is_cut_off_blames_no_datanode() -> None:
    play(lose_the_own_network)


@pytest.mark.planted
def test_a_judgement_without_a_witness_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    are_alive = LostDataNodes._are_alive
    monkeypatch.setattr(
        LostDataNodes, "_are_alive", lambda self, nodes: [*are_alive(self, nodes), True]
    )
    with pytest.raises(AssertionError, match="a DataNode was blamed"):
        play(lose_the_own_network)
