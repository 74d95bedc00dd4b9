"""Actors and their Nameservice, with two scripted NameNodes."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.settings.datanode import ActorSettings
from hdfsd.base.errors import (
    ConnectFailed,
    DisallowedDatanode,
    InvalidReportLease,
    IOFault,
    StandbyError,
    UnregisteredNode,
)
from hdfsd.base.ids import Address, Block, BlockId, GenStamp, NamespaceInfo, NodeId
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.replicas.block_change import BUSY_TRANSFERS_MIN, BlockChange, BlockStatus
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.namenode.blocks.reports import replicas_of
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.security.tokens.block_keys import NameNodeKeys, key_ids, no_keys
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server
from hdfsd.protocol.wire.replica_state import ReplicaState
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL
from tests.support.sizes import SetSizes

Command = datanode.DatanodeCommandProto
PORTS = messages.DataNodeAddresses("10.0.0.1", "host", 9866, 9864, 9867)
BLOCK = Block(BlockId(7), 5, GenStamp(1001))


class NameNode:
    """Serves DatanodeProtocol and records every call in order."""

    def __init__(self) -> None:
        self.calls: list[tuple[str, Any]] = []
        self.active = False
        self.txid = 1
        self.cluster = "CID-1"
        self.commands: list[Command] = []
        self.failures: dict[str, list[Exception]] = {}
        self.lease_id = 77
        self.keys = no_keys()
        self.upgrade: hdfs.RollingUpgradeStatusProto | None = None
        self.on_report: Callable[[], None] = lambda: None
        self.changed = asyncio.Event()
        self.server = RpcServer({DATANODE_PROTOCOL: self}, clock=RealClock())
        self.address = Address("127.0.0.1", 0)

    async def start(self) -> None:
        await self.server.start(TcpNetwork(), self.address)
        self.address = self.server.address

    def _called(self, name: str, request: Any) -> None:
        self.calls.append((name, request))
        self.changed.set()
        if self.failures.get(name):
            raise self.failures[name].pop(0)

    def names(self) -> list[str]:
        return [name for name, _ in self.calls]

    def last(self, name: str) -> Any:
        return next(request for found, request in reversed(self.calls) if found == name)

    async def wait(self, holds: Callable[[], object]) -> None:
        async with asyncio.timeout(20):
            while not holds():
                self.changed.clear()
                await self.changed.wait()

    def version_request(self, request: Any, call: Any) -> Any:
        self._called("version", request)
        response = hdfs_server.VersionResponseProto()
        info = response.info
        info.buildVersion, info.unused, info.blockPoolID = "b", 0, "BP-1-x-1"
        info.softwareVersion, info.capabilities = "3.4.1", 1
        info.storageInfo.layoutVersion = -67 & 0xFFFFFFFF
        info.storageInfo.namespceID = 42
        info.storageInfo.clusterID, info.storageInfo.cTime = self.cluster, 5
        return response

    def register_datanode(self, request: Any, call: Any) -> Any:
        self._called("register", request)
        answer = datanode.RegisterDatanodeResponseProto(registration=request.registration)
        answer.registration.datanodeID.ipAddr = "127.0.0.1"
        answer.registration.keys.CopyFrom(self.keys)
        return answer

    def send_heartbeat(self, request: Any, call: Any) -> Any:
        self._called("heartbeat", request)
        commands, self.commands = self.commands, []
        response = datanode.HeartbeatResponseProto(cmds=commands)
        states = hdfs_server.NNHAStatusHeartbeatProto
        response.haStatus.state = states.ACTIVE if self.active else states.STANDBY
        response.haStatus.txid = self.txid
        if self.upgrade is not None:
            response.rollingUpgradeStatusV2.CopyFrom(self.upgrade)
        if request.requestFullBlockReportLease:
            response.fullBlockReportLeaseId = self.lease_id
        return response

    def block_report(self, request: Any, call: Any) -> Any:
        self.on_report()
        self._called("report", request)
        return datanode.BlockReportResponseProto()

    def block_received_and_deleted(self, request: Any, call: Any) -> Any:
        self._called("changes", request)
        return datanode.BlockReceivedAndDeletedResponseProto()

    def report_bad_blocks(self, request: Any, call: Any) -> Any:
        self._called("bad", request)
        return datanode.ReportBadBlocksResponseProto()

    def error_report(self, request: Any, call: Any) -> Any:
        self._called("error", request)
        return datanode.ErrorReportResponseProto()

    def commit_block_synchronization(self, request: Any, call: Any) -> Any:
        self._called("commit", request)
        return datanode.CommitBlockSynchronizationResponseProto()


class Replicas:
    """A dataset with one replica that records the commands it gets."""

    datanode_uuid = "uuid"

    def __init__(self) -> None:
        self.namespace: NamespaceInfo | None = None
        self.invalidated: list[Block] = []
        self.upgrades: list[bool] = []
        self.rolled_back = False
        self.copied: list[tuple[Block, list[int]]] = []
        self.copies_running = 0
        self.transfers_running = 1
        self.replica = Replica(
            BLOCK.block_id, BLOCK.gen_stamp, ReplicaState.FINALIZED, 5, 5, "DS-1"
        )
        self.in_use = [StorageUsage("DS-1", "DISK", "/d", 100, 5, 90, 0)]
        self.failed: list[VolumeFailure] = []
        self.finalizations = 0
        self.ordered = asyncio.Event()

    async def attach(self, namespace: NamespaceInfo) -> None:
        self.namespace = namespace

    def usage(self) -> list[StorageUsage]:
        return self.in_use

    def storage_types(self) -> dict[str, str]:
        return {one.storage_id: one.storage_type for one in self.usage()}

    def failures(self) -> Sequence[VolumeFailure]:
        return self.failed

    def replicas_by_storage(self) -> dict[str, list[Replica]]:
        return {one.storage_id: self.replicas(one.storage_id) for one in self.usage()}

    def replicas(self, storage_id: str) -> list[Replica]:
        return [self.replica]

    def find(self, block_id: BlockId) -> Replica | None:
        return self.replica

    async def invalidate(self, blocks: Sequence[Block]) -> None:
        self.invalidated.extend(blocks)
        self.ordered.set()

    async def no_rolling_upgrade(self) -> None:
        self.rolled_back = True

    async def rolling_upgrade(self, *, in_progress: bool) -> None:
        assert not self.invalidated, "deleted before the upgrade was known"
        self.upgrades.append(in_progress)

    async def finalize_upgrade(self) -> None:
        self.finalizations += 1

    async def start_recovery(self, block: Block, recovery_id: GenStamp) -> Replica | None:
        return Replica(
            block.block_id,
            block.gen_stamp,
            ReplicaState.RUR,
            5,
            5,
            "DS-1",
            recovery_id=recovery_id,
            original=ReplicaState.RBW,
        )

    async def update_recovered(
        self, block: Block, recovery_id: GenStamp, new_length: int, new_block_id: BlockId
    ) -> Replica:
        assert (block.num_bytes, new_length, new_block_id) == (5, 5, block.block_id)
        return self.replica

    def copy(self, block: Block, targets: Any, storage_types: Any, storage_ids: Any) -> None:
        self.copied.append((block, [t.id.xferPort for t in targets]))
        self.ordered.set()


class Scene:
    """Two NameNodes, and the DataNode's actors that talk to them."""

    def __init__(self, heartbeat_interval_ms: int = 20) -> None:
        self.heartbeat_interval_ms = heartbeat_interval_ms
        self.one, self.two = NameNode(), NameNode()
        self.replicas = Replicas()

    def settings(self) -> ActorSettings:
        return ActorSettings(
            self.heartbeat_interval_ms, 3_600_000, 0, 0, 1_000_000, rpc_timeout_ms=5_000
        )

    async def play(
        self, act: Callable[[Scene], Awaitable[None]], *, start_actors: bool = True
    ) -> None:
        await self.one.start()
        await self.two.start()
        network, dice = TcpNetwork(), RealDice()
        recoverer = Recoverer(
            self.replicas, network=network, dice=dice, user="u", timeout_ms=5000, use_hostname=False
        )
        self.nameservice = Nameservice(self.replicas, self.replicas, recoverer, PORTS)
        actors = [
            Actor(
                NodeId(name),
                RpcClient(network, node.address, DATANODE_PROTOCOL, user="u", dice=dice),
                self.replicas,
                self.nameservice,
                settings=self.settings(),
                clock=RealClock(),
                dice=dice,
                keys=self.nameservice.keys,
            )
            for name, node in (("nn1", self.one), ("nn2", self.two))
        ]
        self.nameservice.set_actors(actors)
        tasks = [asyncio.ensure_future(actor.run()) for actor in actors if start_actors]
        try:
            await act(self)
            assert not any(task.done() for task in tasks)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await self.one.server.stop()
            await self.two.server.stop()

    async def wait_for_beats(self, node: NameNode, count: int = 2) -> None:
        """Waits for `count` heartbeats: the answers to all but the last are then processed."""
        before = node.names().count("heartbeat")
        await node.wait(lambda: node.names().count("heartbeat") >= before + count)


def play(act: Callable[[Scene], Awaitable[None]], *, heartbeat_interval_ms: int = 20) -> None:
    async def run() -> None:
        await Scene(heartbeat_interval_ms).play(act)

    asyncio.run(run())


def block_command(action: int, *ports: int) -> Command:
    command = Command(cmdType=Command.BlockCommand)
    command.blkCmd.action, command.blkCmd.blockPoolId = action, "BP-1-x-1"
    command.blkCmd.blocks.append(messages.block_message(BLOCK))
    if ports:
        infos = command.blkCmd.targets.add()
        for port in ports:
            node = hdfs.DatanodeIDProto(
                ipAddr="i", hostName="h", datanodeUuid="u", xferPort=port, infoPort=0, ipcPort=0
            )
            infos.datanodes.add(id=node)
        command.blkCmd.targetStorageTypes.add(storageTypes=[1] * len(ports))
        command.blkCmd.targetStorageUuids.add(storageUuids=[""] * len(ports))
    return command


INVALIDATE = datanode.BlockCommandProto.INVALIDATE
TRANSFER = datanode.BlockCommandProto.TRANSFER


def test_block_keys_are_taken_from_every_namenode_and_never_sent_back() -> None:
    now_ms, settings = RealClock().wall_ms(), BlockTokenSettings(enabled=True)
    active, standby = (
        NameNodeKeys(settings, key_ids(i, 2), os.urandom, now_ms=now_ms) for i in (0, 1)
    )

    async def act(scene: Scene) -> None:
        scene.one.active, scene.one.keys = True, active.exported()
        await scene.wait_for_beats(scene.one)
        update = datanode.KeyUpdateCommandProto(keys=standby.exported())
        scene.two.commands = [Command(cmdType=Command.KeyUpdateCommand, keyUpdateCmd=update)]
        await scene.wait_for_beats(scene.two, 3)
        keys = scene.nameservice.keys
        for issuer in (active, standby):
            token = issuer.signer("BP-1-x-1").token("u", 1, AccessMode.READ, now_ms=now_ms)
            assert keys.verify(token.identifier, now_ms=now_ms)[1] == token.password
        assert keys.signer().key == active.current
        beats = [request for name, request in scene.one.calls if name == "heartbeat"]
        assert all(beat.registration.keys == no_keys() for beat in beats)

    play(act)


def test_a_replica_that_is_finished_soon_is_reported_once(monkeypatch: pytest.MonkeyPatch) -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVING, BLOCK))
        await scene.wait_for_beats(scene.one)
        assert "changes" not in scene.one.names()
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK))
        await scene.one.wait(lambda: "changes" in scene.one.names())
        (line,) = scene.one.last("changes").blocks[0].blocks
        assert line.status == BlockStatus.RECEIVED

    monkeypatch.setattr("hdfsd.datanode.replicas.block_change.RECEIVING_DELAY_MS", 3_600_000)
    play(act)


def test_a_busy_datanode_collects_changes_for_a_standby_until_the_active_is_gone(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def act(scene: Scene) -> None:
        active, standby = scene.one, scene.two
        active.active, scene.replicas.transfers_running = True, BUSY_TRANSFERS_MIN
        await standby.wait(lambda: "report" in standby.names() and scene.nameservice.reaches_active)
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK))
        await active.wait(lambda: "changes" in active.names())
        await scene.wait_for_beats(standby)
        assert "changes" not in standby.names()

        await active.server.stop()
        await standby.wait(lambda: not scene.nameservice.reaches_active)
        other = Block(BlockId(8), 5, GenStamp(1002))
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVED, other))
        await standby.wait(lambda: "changes" in standby.names())
        assert [line.block.blockId for line in standby.last("changes").blocks[0].blocks] == [7, 8]

    monkeypatch.setattr("hdfsd.datanode.replicas.block_change.BUSY_STANDBY_DELAY_MS", 3_600_000)
    play(act)


def test_an_unfinished_replica_is_reported_before_the_next_heartbeat() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVING, BLOCK))
        await scene.one.wait(lambda: "changes" in scene.one.names())

    play(act, heartbeat_interval_ms=3_600_000)


def test_registration_then_heartbeat_then_full_report() -> None:
    async def act(scene: Scene) -> None:
        for node in (scene.one, scene.two):
            await node.wait(lambda node=node: "report" in node.names())
            assert list(dict.fromkeys(node.names())) == [
                "version",
                "register",
                "heartbeat",
                "report",
            ]
            request = node.last("report")
            assert request.context.leaseId == 77
            assert request.reports[0].numberOfBlocks == 1
            assert request.registration.datanodeID.ipAddr == "127.0.0.1"
        assert scene.nameservice.datanode_id.ipAddr == "127.0.0.1"

    play(act)


def test_changes_go_to_every_namenode_at_once() -> None:
    async def act(scene: Scene) -> None:
        for node in (scene.one, scene.two):
            await node.wait(lambda node=node: "report" in node.names())
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK))
        for node in (scene.one, scene.two):
            await node.wait(lambda node=node: "changes" in node.names())
            assert node.last("changes").blocks[0].blocks[0].status == BlockStatus.RECEIVED

    play(act)


def test_a_failed_report_is_sent_again() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["changes"] = [IOFault("not now")]
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.DELETED, BLOCK))
        await scene.one.wait(lambda: scene.one.names().count("changes") == 2)
        assert scene.one.last("changes").blocks[0].blocks[0].status == BlockStatus.DELETED

    play(act)


def test_a_failed_report_of_a_move_is_followed_by_a_full_report() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["changes"] = [IOFault("not now")]
        moved = BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK, moved_from="DS-2")
        scene.nameservice.replica_changed(moved)
        await scene.one.wait(lambda: scene.one.names().count("report") == 2)

    play(act)


def test_corrupt_replicas_are_reported() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.nameservice.replica_corrupt(BLOCK, "DS-1", "too short")
        await scene.one.wait(lambda: "bad" in scene.one.names())
        assert scene.one.last("bad").blocks[0].b.blockId == BLOCK.block_id

    play(act)


def test_a_corrupt_replica_of_another_datanode_is_reported_once() -> None:
    async def act(scene: Scene) -> None:
        holder = (
            block_command(datanode.BlockCommandProto.TRANSFER, 1).blkCmd.targets[0].datanodes[0]
        )
        scene.two.failures["bad"] = [StandbyError("WRITE is not supported in state standby")]
        scene.nameservice.remote_replica_corrupt(BLOCK, holder)
        for node in (scene.one, scene.two):
            await scene.wait_for_beats(node, 3)
            assert node.names().count("bad") == 1
            assert list(node.last("bad").blocks[0].locs) == [holder]

    play(act)


def test_a_refused_report_of_a_corrupt_replica_does_not_block_later_reports() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["bad"] = [IOFault("no such block")]
        scene.nameservice.replica_corrupt(BLOCK, "DS-1", "too short")
        await scene.one.wait(lambda: "bad" in scene.one.names())
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.DELETED, BLOCK))
        await scene.one.wait(lambda: "changes" in scene.one.names())
        assert scene.one.names().count("bad") == 1

    play(act)


def test_corrupt_replicas_that_a_standby_refused_are_reported_once_it_is_active() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["bad"] = [StandbyError("WRITE is not supported in state standby")]
        scene.nameservice.replica_corrupt(BLOCK, "DS-1", "too short")
        await scene.one.wait(lambda: "bad" in scene.one.names())
        scene.nameservice.replica_changed(BlockChange("DS-1", BlockStatus.DELETED, BLOCK))
        await scene.one.wait(lambda: "changes" in scene.one.names())
        await scene.wait_for_beats(scene.one)
        assert scene.one.names().count("bad") == 1
        scene.one.active = True
        await scene.one.wait(lambda: scene.one.names().count("bad") == 2)

    play(act)


def test_a_replica_that_is_good_again_is_not_reported_as_corrupt() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["bad"] = [StandbyError("WRITE is not supported in state standby")]
        scene.nameservice.replica_corrupt(BLOCK, "DS-1", "an error of the disk")
        await scene.one.wait(lambda: "bad" in scene.one.names())
        scene.nameservice.replica_changed(
            BlockChange("DS-1", BlockStatus.RECEIVED, BLOCK, was_corrupt=True)
        )
        await scene.one.wait(lambda: "changes" in scene.one.names())
        scene.one.active = True
        await scene.wait_for_beats(scene.one, 3)
        assert scene.one.names().count("bad") == 1

    play(act)


def test_a_failed_volume_triggers_a_heartbeat_and_a_full_report() -> None:
    async def act(scene: Scene) -> None:
        scene.replicas.in_use.append(StorageUsage("DS-2", "DISK", "/e", 100, 5, 90, 0))
        for node in (scene.one, scene.two):
            await node.wait(lambda node=node: "report" in node.names())
            assert node.last("heartbeat").failedVolumes == 0
        failure = VolumeFailure("/d", "it broke", 1_700_000_000_000, "DS-1", 100)
        del scene.replicas.in_use[0]
        scene.replicas.failed.append(failure)
        scene.nameservice.volume_failed(failure)
        for node in (scene.one, scene.two):
            await node.wait(lambda node=node: node.names().count("report") == 2)
            beat = node.last("heartbeat")
            assert [report.storageUuid for report in beat.reports] == ["DS-2"]
            assert beat.failedVolumes == 1
            assert list(beat.volumeFailureSummary.failedStorageLocations) == ["file:/d"]
            assert beat.volumeFailureSummary.lastVolumeFailureDate == failure.wall_ms
            assert beat.volumeFailureSummary.estimatedCapacityLostTotal == 100
            assert [r.storage.storageUuid for r in node.last("report").reports] == ["DS-2"]
        assert await scene.nameservice.failures.get() is failure

    play(act, heartbeat_interval_ms=3_600_000)


def test_a_disk_error_is_reported_to_namenodes_that_answer() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        await scene.nameservice.report_disk_error("DataNode failed volumes:/d;", fatal=True)
        assert (
            scene.one.last("error").errorCode == datanode.ErrorReportRequestProto.FATAL_DISK_ERROR
        )

    play(act)


def test_only_commands_of_the_active_namenode_are_executed() -> None:
    async def act(scene: Scene) -> None:
        scene.one.active, scene.one.txid = True, 10
        await scene.wait_for_beats(scene.one, 3)
        scene.two.commands.append(block_command(INVALIDATE))
        await scene.wait_for_beats(scene.two, 3)
        assert scene.replicas.invalidated == []
        scene.two.active, scene.two.txid = True, 11
        await scene.wait_for_beats(scene.two, 3)
        scene.one.commands.append(block_command(INVALIDATE))
        await scene.wait_for_beats(scene.one, 3)
        assert scene.replicas.invalidated == []
        scene.two.commands.append(block_command(INVALIDATE))
        await scene.replicas.ordered.wait()
        assert scene.replicas.invalidated == [BLOCK]

    play(act)


def test_the_state_of_a_rolling_upgrade_is_applied_before_the_commands_of_the_same_reply() -> None:
    async def act(scene: Scene) -> None:
        scene.two.upgrade = hdfs.RollingUpgradeStatusProto(blockPoolId="BP-1-x-1")
        await scene.wait_for_beats(scene.two, 3)
        assert scene.replicas.upgrades == []
        scene.two.upgrade.finalized = True
        scene.two.commands.append(block_command(INVALIDATE))
        scene.two.active, scene.two.txid = True, 11
        await scene.replicas.ordered.wait()
        assert scene.replicas.upgrades == [False]

    play(act)


def test_a_transfer_command_starts_copies() -> None:
    async def act(scene: Scene) -> None:
        scene.one.active = True
        scene.one.commands.append(block_command(TRANSFER, 1, 2))
        await scene.replicas.ordered.wait()
        assert scene.replicas.copied == [(BLOCK, [1, 2])]

    play(act)


def test_a_namenode_that_lost_the_registration_gets_a_new_one_and_a_full_report() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.commands.append(Command(cmdType=Command.RegisterCommand))
        await scene.one.wait(lambda: scene.one.names().count("report") == 2)
        assert scene.one.names().count("register") == 2
        scene.one.failures["heartbeat"] = [UnregisteredNode("who are you")]
        await scene.one.wait(lambda: scene.one.names().count("report") == 3)

    play(act)


def test_the_datanode_reconnects_to_a_restarted_namenode() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        await scene.one.server.stop()
        again = NameNode()
        again.address = scene.one.address
        again.commands.append(Command(cmdType=Command.RegisterCommand))
        await again.start()
        scene.one = again
        await again.wait(lambda: "report" in again.names())
        assert "register" in again.names()

    play(act)


def test_registration_is_repeated_after_an_error() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        assert scene.one.names().count("register") == 3

    async def run() -> None:
        scene = Scene()
        scene.one.failures["register"] = [IOFault("starting"), IOFault("starting")]
        await scene.play(act)

    asyncio.run(run())


def test_repeated_heartbeat_errors_are_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.one.failures["heartbeat"] = [IOFault("busy") for _ in range(5)]
        await scene.one.wait(lambda: not scene.one.failures["heartbeat"])
        await scene.wait_for_beats(scene.one)
        (message,) = [r.message for r in caplog.records if r.message.startswith("nn1 at ")]
        assert "busy; trying again" in message

    with caplog.at_level("INFO"):
        play(act)


def test_a_datanode_stops_when_every_namenode_refuses_it() -> None:
    refusal = DisallowedDatanode("Datanode denied communication with namenode")

    async def act(scene: Scene) -> None:
        first, second = scene.nameservice.actors
        scene.one.failures["heartbeat"] = scene.two.failures["register"] = [refusal] * 9
        await scene.nameservice.run_actor(first)
        assert scene.nameservice.actors == [second]
        with pytest.raises(DisallowedDatanode, match="denied communication"):
            await scene.nameservice.run_actor(second)

    asyncio.run(Scene().play(act, start_actors=False))


def test_a_datanode_does_not_register_with_a_namenode_that_is_too_old() -> None:
    class Demanding(Scene):
        def settings(self) -> ActorSettings:
            return replace(super().settings(), namenode_version_min="3.10.0")

    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: len(scene.one.calls) >= 2)
        assert "register" not in scene.one.names()
        failure = scene.nameservice.actors[0].contact.failure
        assert "Minimum NameNode version: '3.10.0'" in str(failure)

    asyncio.run(Demanding().play(act))


def test_without_a_lease_there_is_no_full_report_yet() -> None:
    async def act(scene: Scene) -> None:
        await scene.wait_for_beats(scene.one, 3)
        assert "report" not in scene.one.names()
        scene.one.lease_id = 5
        await scene.one.wait(lambda: "report" in scene.one.names())

    async def run() -> None:
        scene = Scene()
        scene.one.lease_id = 0
        await scene.play(act)

    asyncio.run(run())


def test_a_report_with_an_invalid_lease_is_sent_again_with_a_new_one() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: scene.one.names().count("report") == 2)
        reports = [request for name, request in scene.one.calls if name == "report"]
        assert [report.context.leaseId for report in reports] == [77, 78]
        between = scene.one.names()[scene.one.names().index("report") :]
        assert between == ["report", "heartbeat", "report"], "no registration is needed"

    async def run() -> None:
        scene = Scene()
        refusal = "Block report 0x1 was rejected as lease 0x4d is invalid"
        scene.one.failures["report"] = [InvalidReportLease(refusal)]
        scene.one.on_report = lambda: setattr(scene.one, "lease_id", 78)
        await scene.play(act)

    asyncio.run(run())


def test_an_administrator_can_trigger_a_report() -> None:
    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        scene.nameservice.actors[0].report_now(incremental=False)
        await scene.one.wait(lambda: scene.one.names().count("report") == 2)

    play(act)


def recovery_command(*blocks: tuple[Block, Sequence[tuple[str, int]]]) -> Command:
    """`blocks`: each with the uuids and RPC ports of its DataNodes; "uuid" is this DataNode."""
    command = Command(cmdType=Command.BlockRecoveryCommand)
    for block, nodes in blocks:
        located = command.recoveryCmd.blocks.add(newGenStamp=1009).block
        located.b.CopyFrom(messages.extended_block_message(block, "BP-1-x-1"))
        located.offset, located.corrupt = 0, False
        located.blockToken.identifier = located.blockToken.password = b""
        located.blockToken.kind = located.blockToken.service = ""
        for uuid, port in nodes:
            node = hdfs.DatanodeIDProto(
                ipAddr="127.0.0.1",
                hostName="h",
                datanodeUuid=uuid,
                xferPort=1,
                infoPort=0,
                ipcPort=port,
            )
            located.locs.add(id=node)
    return command


def test_block_recovery_as_the_primary_datanode() -> None:
    async def act(scene: Scene) -> None:
        scene.one.active = True
        scene.one.commands.append(recovery_command((BLOCK, [("uuid", 1), ("gone", 1)])))
        await scene.one.wait(lambda: "commit" in scene.one.names())
        request = scene.one.last("commit")
        assert (request.newGenStamp, request.newLength) == (1009, 5)
        assert (request.closeFile, request.deleteBlock) == (True, False)
        assert [t.datanodeUuid for t in request.newTaragets] == ["uuid"]
        assert list(request.newTargetStorages) == ["DS-1"]

    play(act)


def test_a_silent_datanode_delays_only_recoveries_that_need_it() -> None:
    async def act(scene: Scene) -> None:
        called, over = asyncio.Event(), asyncio.Event()

        async def never_reply(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            called.set()
            await over.wait()
            writer.close()

        async with await asyncio.start_server(never_reply, "127.0.0.1", 0) as server:
            port = server.sockets[0].getsockname()[1]
            scene.one.active = True
            held_up = replace(BLOCK, block_id=BlockId(8))
            scene.one.commands.append(recovery_command((held_up, [("uuid", 1), ("silent", port)])))
            await called.wait()
            scene.one.commands.append(recovery_command((BLOCK, [("uuid", 1)])))
            scene.one.commands.append(block_command(INVALIDATE))
            await scene.replicas.ordered.wait()
            await scene.one.wait(lambda: "commit" in scene.one.names())
            assert scene.one.last("commit").block.blockId == BLOCK.block_id
            over.set()
            await scene.one.wait(lambda: scene.one.names().count("commit") == 2)
            assert scene.one.last("commit").block.blockId == held_up.block_id

    play(act)


def test_unsupported_commands_are_ignored() -> None:
    async def act(scene: Scene) -> None:
        scene.one.active = True
        for kind in (
            Command.KeyUpdateCommand,
            Command.BlockIdCommand,
            Command.BlockECReconstructionCommand,
            Command.UnusedUpgradeCommand,
        ):
            scene.one.commands.append(Command(cmdType=kind))
        scene.one.commands.append(block_command(datanode.BlockCommandProto.SHUTDOWN))
        bandwidth = Command(cmdType=Command.BalancerBandwidthCommand)
        bandwidth.balancerCmd.bandwidth = 9
        scene.one.commands.append(bandwidth)
        scene.one.commands.append(block_command(INVALIDATE))
        await scene.replicas.ordered.wait()
        assert scene.nameservice.balance_bandwidth == 9

    play(act)


def test_only_the_active_namenode_finalizes_an_upgrade() -> None:
    async def act(scene: Scene) -> None:
        scene.one.active = True
        for node in (scene.one, scene.two):
            node.commands.append(Command(cmdType=Command.FinalizeCommand))
        scene.one.commands.append(block_command(INVALIDATE))
        await scene.replicas.ordered.wait()
        assert scene.replicas.finalizations == 1

    play(act)


def test_unreachable_namenodes_are_retried_without_limit() -> None:
    class Unreachable:
        """A network on which every connection is refused."""

        login = None

        def __init__(self) -> None:
            self.attempts = 0
            self.enough = asyncio.Event()

        async def connect(self, address: Address, factory: Any, *, deadline_ms: int) -> Any:
            self.attempts += 1
            if self.attempts == 4:
                self.enough.set()
            raise ConnectFailed(f"{address}: refused")

        async def listen(self, address: Address, factory: Any) -> Any:
            raise AssertionError("unexpected connection")

    async def run() -> None:
        network, replicas = Unreachable(), Replicas()
        client = RpcClient(network, Address("x", 1), DATANODE_PROTOCOL, user="u", dice=RealDice())
        recoverer = Recoverer(
            replicas,
            network=network,
            dice=RealDice(),
            user="u",
            timeout_ms=100,
            use_hostname=False,
        )
        actor = Actor(
            NodeId("nn1"),
            client,
            replicas,
            Nameservice(replicas, replicas, recoverer, PORTS),
            settings=Scene.settings(Scene()),
            clock=RealClock(),
            dice=RealDice(),
        )
        task = asyncio.ensure_future(actor.run())
        async with asyncio.timeout(20):
            await network.enough.wait()
        assert not task.done()
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)

    asyncio.run(run())


def test_large_reports_are_divided_and_lose_nothing(
    monkeypatch: pytest.MonkeyPatch, set_sizes: SetSizes
) -> None:
    ids = [BlockId(number) for number in range(5)]
    replicas = [Replica(one, BLOCK.gen_stamp, ReplicaState.FINALIZED, 5, 5, "DS-1") for one in ids]
    monkeypatch.setattr(Replicas, "replicas", lambda dataset, storage_id: replicas)
    set_sizes(reported_replicas_step=2)
    set_sizes(reported_changes=2)

    async def act(scene: Scene) -> None:
        await scene.one.wait(lambda: "report" in scene.one.names())
        (report,) = scene.one.last("report").reports
        assert len(report.blocksBuffers) == 3
        assert [block_id for block_id, *_ in replicas_of(report)] == ids
        scene.one.failures["changes"] = [IOFault("from the test")]
        for replica in replicas:
            scene.nameservice.replica_changed(BlockChange.of(replica, BlockStatus.RECEIVED))
        await scene.one.wait(lambda: scene.one.names().count("changes") == 4)
        calls = [request.blocks[0] for name, request in scene.one.calls if name == "changes"]
        sent = [[line.block.blockId for line in call.blocks] for call in calls]
        assert sent == [[0, 1], [0, 1], [2, 3], [4]]

    play(act)


def test_a_heartbeat_that_is_due_at_once_counts_the_copies_of_the_last_reply() -> None:
    async def act(scene: Scene) -> None:
        vars(scene.replicas)["copy"] = lambda *_: setattr(scene.replicas, "copies_running", 1)
        scene.one.active = True
        scene.one.commands.append(block_command(TRANSFER, 1))
        await scene.wait_for_beats(scene.one, 2)
        beats = [request for name, request in scene.one.calls if name == "heartbeat"]
        assert [beat.xmitsInProgress for beat in beats[:2]] == [0, 1]

    play(act, heartbeat_interval_ms=0)
