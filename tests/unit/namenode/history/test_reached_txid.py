"""The name directories prove how far the journal has reached, and a shorter journal is refused."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError, ServiceFailed
from hdfsd.base.ids import Address, TxId
from hdfsd.cli.admin.haadmin_explain import format_lines
from hdfsd.daemons.web.namenode.failover_explainer import Explainer
from hdfsd.failover.calls import RpcClients
from hdfsd.failover.reports.explanation import explanation, timing_of
from hdfsd.failover.reports.forecast import obstacle_in_controller
from hdfsd.io.files.disk import RealDisk
from hdfsd.namenode.ha.follower import SHORTFALL_CHECK_S
from hdfsd.namenode.history.reached_txid import SeenTxid, reached_txid
from hdfsd.namenode.storage.name_directories import NameStorage
from simulator.cluster import CONTROLLER_PORT, USER
from simulator.ports.world import Process
from tests.support.fakes.small_cluster import SmallCluster
from tests.support.fakes.small_namenode import LivingNameNode, durable, mkdirs, on_virtual_time

SEVEN = f"{7:019d}"


def storage_with(root: Path, seen: int | None, *names: str) -> NameStorage:
    (root / "current").mkdir()
    if seen is not None:
        (root / "current/seen_txid").write_text(f"{seen}\n")
    for name in names:
        (root / "current" / name).touch()
    return NameStorage(
        disk=RealDisk(), image_dirs=[str(root)], edits_dirs=[f"{root}/gone", str(root)]
    )


@pytest.mark.parametrize(
    ("seen", "name", "reached"),
    [
        (None, "VERSION", 0),
        (7, "VERSION", 7),
        (7, f"edits_inprogress_{SEVEN}", 6),
        (7, f"edits_inprogress_{SEVEN}.empty", 6),
        (7, f"edits_{SEVEN}-{9:019d}", 6),
        (8, f"edits_inprogress_{SEVEN}", 8),
        (2, f"fsimage_{SEVEN}", 7),
        (2, f"fsimage.ckpt_{SEVEN}", 2),
    ],
)
def test_evidence(tmp_path: Path, seen: int | None, name: str, reached: int) -> None:
    assert reached_txid(RealDisk(), storage_with(tmp_path, seen, name)) == reached


def test_seen_txid_only_advances(tmp_path: Path) -> None:
    storage = storage_with(tmp_path, 7)
    seen = SeenTxid(RealDisk(), storage)
    for durable_txid, expected in ((3, 7), (9, 9), (8, 9)):
        asyncio.run(seen.advance(TxId(durable_txid)))
        assert storage.read_seen_txid() == expected
    assert not storage.failed_dirs


@pytest.mark.parametrize("left", [0, 2])
def test_no_namenode_becomes_active_on_a_journal_that_went_back(left: int) -> None:
    async def story(made: LivingNameNode) -> None:
        assert made.content is not None
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        mkdirs(made, "/a")
        await durable(made)
        await made.lifecycle.become_standby()
        made.content.frames = {t: f for t, f in made.content.frames.items() if t <= left}
        refusal = f"ends at transaction {left}, but .* seen transaction 3: .*-initializeSharedEdits"
        with pytest.raises(ServiceFailed, match=refusal):
            await made.lifecycle.become_active()
        assert made.content.newest == left

    on_virtual_time(story)


def test_a_standby_foresees_the_refusal_until_the_journal_is_long_enough() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.storage.write_seen_txid(TxId(2))
        await made.lifecycle.start()
        obstacle = await made.lifecycle.takeover_obstacle()
        assert "ends at transaction 0, but this NameNode has seen transaction 2" in obstacle
        assert obstacle_in_controller({"takeover": {"obstacle": obstacle}}).endswith("be lost")
        await asyncio.sleep(1)
        assert made.lifecycle.shortfall == obstacle
        other = LivingNameNode(replace(made.ports, name="nn2"), made.content)
        await other.format()
        other.load()
        await other.lifecycle.start()
        await other.lifecycle.become_active()
        await other.lifecycle.become_standby()
        assert "would fail" not in await made.lifecycle.takeover_obstacle()
        await asyncio.sleep(SHORTFALL_CHECK_S + 1)
        assert (made.lifecycle.shortfall, made.lifecycle.durable_txid) == ("", 0)

    on_virtual_time(story, **{"dfs.ha.tail-edits.period": "1h"})


@pytest.mark.parametrize("is_running", [False, True])
def test_an_accepted_loss_skips_ids_also_without_a_restart(is_running: bool) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.storage.write_seen_txid(TxId(9))
        if is_running:
            await made.lifecycle.start()
        for directory in made.storage.all_dirs:
            await made.ports.disk.remove(f"{directory}/current/seen_txid")
        if not is_running:
            await made.lifecycle.start()
        before = made.state.namespace.gen_stamp
        await made.lifecycle.become_active()
        assert made.state.namespace.gen_stamp > before

    on_virtual_time(story)


async def restart_standby_with_high_seen_txid(small: SmallCluster) -> None:
    process = small.cluster.nodes[f"{small.standby}/namenode"].process
    assert process is not None
    await process.disk.write_atomic("/name/current/seen_txid", b"999\n")
    process.kill()
    await asyncio.sleep(1)


def test_explain_promises_no_takeover_with_too_high_a_seen_txid() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        await restart_standby_with_high_seen_txid(small)
        clients = RpcClients(process.network, process.dice, USER)
        nodes = [server._settings.addresses for server in small.cluster.namenodes.values()]
        reports = await Explainer(clients, process.http_client).collect(nodes)
        timing = replace(timing_of(Configuration.defaults()), automatic=True)
        text = "\n".join(format_lines(explanation("ns", reports, timing, 0)))
        assert f"NO NameNode takes over ({small.standby}: its takeover would fail" in text
        assert "becomes active" not in text
        assert text.count("remove current/seen_txid") == 1

    small.play(scenario)


def test_a_failover_to_a_standby_with_too_high_a_seen_txid_deposes_nobody() -> None:
    small = SmallCluster()

    async def scenario(process: Process) -> None:
        await restart_standby_with_high_seen_txid(small)
        active = small.cluster.namenodes[small.active].lifecycle
        before = list(active.timeline)
        clients = RpcClients(process.network, process.dice, USER)
        controller = clients.zkfc(Address(small.standby, CONTROLLER_PORT))
        with pytest.raises(HdfsdError, match=r"not ready.* seen transaction 999.*seen_txid"):
            await controller.graceful_failover(deadline_ms=3000)
        assert list(active.timeline) == before

    small.play(scenario)


@pytest.mark.parametrize("is_absent", [True, False])
def test_a_short_journal_ends_a_standby_only_if_all_journalnodes_answer(is_absent: bool) -> None:
    small = SmallCluster(**{"dfs.ha.log-roll.period": "1h"})

    async def scenario(process: Process) -> None:
        await restart_standby_with_high_seen_txid(small)
        life = small.cluster.namenodes[small.standby].lifecycle
        for node in small.cluster.nodes_of("jn3") if is_absent else ():
            assert node.process is not None
            node.may_run.clear()
            node.process.kill()
        outcome = "stays a standby" if is_absent else "active failed: the shared journal ends at"
        refusal = f"{outcome}.* seen transaction 999.*-initializeSharedEdits.*current/seen_txid"
        with pytest.raises(ServiceFailed, match=refusal):
            await life.become_active()
        assert (life.not_ready is None) == is_absent

    small.play(scenario)
