from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import IOFault, UnregisteredNode
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog.ops import RollingUpgradeFinalizeOp, RollingUpgradeStartOp
from hdfsd.namenode.services.datanode import DatanodeLifelineService
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.server import handlers_of
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server
from hdfsd.protocol.wire.services import DATANODE_LIFELINE_PROTOCOL, DATANODE_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import POOL, HandlerRig


class FakeCall:
    """A call over its own connection."""

    caller = SimpleNamespace(user="hdfs", address="10.1.1.1")
    method = SimpleNamespace(name="call")

    def __init__(self, client_id=b"process", call_id=0):
        self.client_id, self.call_id = client_id, call_id
        self.connection = self
        self.listeners = {}

    def on_disconnect(self, key, listener):
        self.listeners[key] = listener

    def hang_up(self):
        for listener in self.listeners.values():
            listener()


CALL = FakeCall()
Status = hdfs_server.NNHAStatusHeartbeatProto
FIRST = 1073741825


@pytest.fixture
def rig():
    return HandlerRig(active=False)


@pytest.fixture
def state(rig):
    return rig.state


@pytest.fixture
def service(rig):
    return rig.datanode


def registration(cluster="CID-x"):
    return datanode.DatanodeRegistrationProto(
        datanodeID=hdfs.DatanodeIDProto(
            ipAddr="0.0.0.0",
            hostName="dn",
            datanodeUuid="uuid",
            xferPort=1,
            infoPort=2,
            ipcPort=3,
        ),
        storageInfo=hdfs_server.StorageInfoProto(
            layoutVersion=1, namespceID=77, clusterID=cluster, cTime=1234
        ),
        keys=hdfs_server.ExportedBlockKeysProto(
            isBlockTokenEnabled=False,
            keyUpdateInterval=0,
            tokenLifeTime=0,
            currentKey=hdfs_server.BlockKeyProto(keyId=0, expiryDate=0),
        ),
        softwareVersion="3.4.1",
    )


def register(service):
    request = datanode.RegisterDatanodeRequestProto(registration=registration())
    return service.register_datanode(request, CALL).registration


def heartbeat(reg, **fields):
    return datanode.HeartbeatRequestProto(
        registration=reg,
        reports=[hdfs.StorageReportProto(storageUuid="s0", remaining=9)],
        **fields,
    )


def test_every_method_of_both_protocols_has_a_handler(rig, service):
    for name, handlers in (
        (DATANODE_PROTOCOL, service),
        (DATANODE_LIFELINE_PROTOCOL, DatanodeLifelineService(rig.context)),
    ):
        protocol = PROTOCOLS[name]
        assert set(handlers_of(name, handlers)) == set(protocol.methods)


def test_the_reply_to_a_version_request_has_the_namespace(state, service):
    state.ha_state = HAState.ACTIVE
    info = service.version_request(hdfs_server.VersionRequestProto(), CALL).info
    assert info.IsInitialized()
    assert (info.blockPoolID, info.storageInfo.clusterID) == (POOL, "CID-x")
    assert (info.storageInfo.namespceID, info.storageInfo.cTime) == (77, 1234)
    assert info.storageInfo.layoutVersion == (1 << 32) - 67
    assert (info.capabilities, info.softwareVersion, info.state) == (1, "3.4.1", Status.ACTIVE)


def test_a_registration_comes_back_with_the_callers_address(state, service):
    reg = register(service)
    assert reg.datanodeID.ipAddr == "10.1.1.1"
    assert state.blocks.datanodes.get("uuid").registered


@pytest.mark.parametrize(
    ("ha_state", "sent"),
    [
        (HAState.ACTIVE, Status.ACTIVE),
        (HAState.STANDBY, Status.STANDBY),
        (HAState.INITIALIZING, Status.STANDBY),
        (HAState.OBSERVER, Status.OBSERVER),
    ],
)
def test_the_reply_to_a_heartbeat_has_the_state_and_its_txid(state, service, ha_state, sent):
    reg = register(service)
    state.ha_state, state.applied_txid = ha_state, 42
    reply = service.send_heartbeat(heartbeat(reg, requestFullBlockReportLease=True), CALL)
    assert (reply.haStatus.state, reply.haStatus.txid) == (sent, 42)
    assert reply.fullBlockReportLeaseId != 0
    assert list(reply.cmds) == []
    assert not reply.HasField("rollingUpgradeStatusV2")


def test_the_reply_to_a_heartbeat_has_the_state_of_a_rolling_upgrade():
    """DataNodes keep deleted replicas until the upgrade is finalized, across failovers."""
    rig = HandlerRig()
    reg = register(rig.datanode)
    for op, finalized in ((RollingUpgradeStartOp(5), False), (RollingUpgradeFinalizeOp(6), True)):
        rig.state.commit([op], 0)
        reply = rig.datanode.send_heartbeat(heartbeat(reg), CALL)
        upgrade = reply.rollingUpgradeStatusV2
        assert (upgrade.blockPoolId, upgrade.finalized) == (POOL, finalized)
        assert reply.HasField("rollingUpgradeStatus") is not finalized


def test_a_datanode_is_disconnected_when_its_latest_connection_ends(state, service):
    reg = register(service)
    node = state.blocks.datanodes.get("uuid")
    first, second = FakeCall(), FakeCall()
    service.send_heartbeat(heartbeat(reg), first)
    service.send_heartbeat(heartbeat(reg), second)
    first.hang_up()
    assert node.connected, "it speaks over another one by now"
    second.hang_up()
    assert not node.connected
    assert node.registered, "it is not dead for that"
    service.send_heartbeat(heartbeat(reg), first)
    assert node.connected


def test_a_namenode_without_transactions_reports_txid_zero(state, service):
    state.applied_txid = -1
    reply = service.send_heartbeat(heartbeat(register(service)), CALL)
    assert reply.haStatus.txid == 0


def test_an_unknown_node_gets_the_command_to_register(service):
    reply = service.send_heartbeat(heartbeat(registration()), CALL)
    assert [command.cmdType for command in reply.cmds] == [
        datanode.DatanodeCommandProto.RegisterCommand
    ]


def test_another_cluster_is_refused(service):
    with pytest.raises(UnregisteredNode):
        service.send_heartbeat(heartbeat(registration("CID-other")), CALL)


def long_report(state, service):
    """A block report that is processed in three steps."""
    reg = register(service)
    service.send_heartbeat(heartbeat(reg), CALL)
    longs = [3 * ORDINARY.replica_batch, 0]
    for number in range(3 * ORDINARY.replica_batch):
        what = Block(BlockId(FIRST + number), 10, GenStamp(1001))
        state.blocks.edits.add_block(InodeId(16386 + number), what, 1, False)
        longs += [what.block_id, 10, 1001]
    longs += [(1 << 64) - 1] * 3
    return datanode.BlockReportRequestProto(
        registration=reg,
        blockPoolId=POOL,
        reports=[
            datanode.StorageBlockReportProto(
                storage=hdfs.DatanodeStorageProto(storageUuid="s0"), blocks=longs
            )
        ],
    )


def test_the_loop_runs_between_the_steps_of_a_full_report(state, service):
    request = long_report(state, service)

    async def scene():
        seen = []
        report = asyncio.ensure_future(service.block_report(request, CALL))
        while not report.done():
            await asyncio.sleep(0)
            seen.append(state.blocks.blocks.safe_count)
        return seen, report.result()

    seen, reply = asyncio.run(scene())
    assert sorted(set(seen))[:3] == [
        ORDINARY.replica_batch,
        2 * ORDINARY.replica_batch,
        3 * ORDINARY.replica_batch,
    ]
    assert not reply.HasField("cmd")


def test_a_full_report_waits_while_a_transition_is_under_way(state, service):
    request = long_report(state, service)

    async def scene():
        state.in_transition = True
        report = asyncio.ensure_future(service.block_report(request, CALL))
        await asyncio.sleep(0.05)
        assert state.blocks.blocks.safe_count == ORDINARY.replica_batch
        state.in_transition = False
        await report

    asyncio.run(scene())
    assert state.blocks.blocks.safe_count == 3 * ORDINARY.replica_batch


def test_a_report_of_an_unknown_node_is_answered_with_register(service):
    request = datanode.BlockReportRequestProto(registration=registration(), blockPoolId=POOL)
    reply = asyncio.run(service.block_report(request, CALL))
    assert reply.cmd.cmdType == datanode.DatanodeCommandProto.RegisterCommand


@pytest.mark.parametrize("newer", [FakeCall(b"restarted", 1), FakeCall(b"process", 6)])
def test_the_calls_of_a_former_connection_have_no_effect(state, service, newer):
    reg, late = register(service), FakeCall(b"process", 5)
    service.register_datanode(datanode.RegisterDatanodeRequestProto(registration=reg), newer)
    state.blocks.edits.add_block(
        InodeId(16386), Block(BlockId(FIRST), 10, GenStamp(1001)), 1, False
    )
    change = {"block": {"blockId": FIRST, "genStamp": 1001, "numBytes": 10}, "status": "RECEIVED"}
    report = datanode.BlockReceivedAndDeletedRequestProto(
        registration=reg, blockPoolId=POOL, blocks=[{"storageUuid": "s0", "blocks": [change]}]
    )
    failure = datanode.ErrorReportRequestProto(registartion=reg, errorCode=3, msg="no disk")
    with pytest.raises(IOFault, match="overtaken"):
        service.block_received_and_deleted(report, late)
    with pytest.raises(IOFault, match="overtaken"):
        service.error_report(failure, late)
    (command,) = service.send_heartbeat(heartbeat(reg), late).cmds
    assert command.cmdType == command.RegisterCommand
    assert state.blocks.blocks.safe_count == 0
    service.block_received_and_deleted(report, newer)
    assert state.blocks.blocks.safe_count == 1


def test_incremental_reports_reach_the_map(state, service):
    reg = register(service)
    state.blocks.edits.add_block(
        InodeId(16386), Block(BlockId(FIRST), 10, GenStamp(1001)), 1, False
    )
    request = datanode.BlockReceivedAndDeletedRequestProto(
        registration=reg,
        blockPoolId=POOL,
        blocks=[
            datanode.StorageReceivedDeletedBlocksProto(
                storageUuid="s0",
                blocks=[
                    datanode.ReceivedDeletedBlockInfoProto(
                        block=hdfs.BlockProto(blockId=FIRST, genStamp=1001, numBytes=10),
                        status=datanode.ReceivedDeletedBlockInfoProto.RECEIVED,
                    )
                ],
            )
        ],
    )
    service.block_received_and_deleted(request, CALL)
    assert state.blocks.blocks.safe_count == 1
    bad = state.blocks.locations.located_block(BlockId(FIRST), 0)
    service.report_bad_blocks(datanode.ReportBadBlocksRequestProto(blocks=[bad]), CALL)
    assert state.blocks.blocks.safe_count == 0
    request.registration.datanodeID.datanodeUuid = "nobody"
    with pytest.raises(IOFault):
        service.block_received_and_deleted(request, CALL)


def test_a_fatal_error_report_marks_the_datanode_dead(state, service):
    reg = register(service)
    for code, alive in ((0, True), (1, True), (3, False)):
        request = datanode.ErrorReportRequestProto(registartion=reg, errorCode=code, msg="disk")
        service.error_report(request, CALL)
        assert state.blocks.datanodes.get("uuid").alive == alive


def test_cache_reports_need_a_registration(service):
    request = datanode.CacheReportRequestProto(
        registration=registration(), blockPoolId=POOL, blocks=[1]
    )
    with pytest.raises(IOFault, match="processCacheReport from dead or unregistered datanode"):
        service.cache_report(request, CALL)
    request.registration.CopyFrom(register(service))
    assert service.cache_report(request, CALL) == datanode.CacheReportResponseProto()


def test_a_slow_datanode_learns_that_it_is_slow(state, service):
    reg, datanodes = register(service), state.blocks.datanodes
    assert not service.send_heartbeat(heartbeat(reg), CALL).HasField("isSlownode")
    datanodes.slow_nodes = frozenset({datanodes.get("uuid")})
    assert service.send_heartbeat(heartbeat(reg), CALL).isSlownode


def test_a_lifeline_updates_the_figures_only(rig, state, service):
    reg = register(service)
    DatanodeLifelineService(rig.context).send_lifeline(heartbeat(reg), CALL)
    assert state.blocks.datanodes.get("uuid").storages["s0"].remaining == 9


@pytest.mark.parametrize("is_deposed", [False, True])
def test_many_deletions_wait_for_a_turn_and_need_the_active_role_then(is_deposed):
    rig = HandlerRig()
    rig.add_nodes("a")
    blocks = rig.state.blocks
    (node,) = blocks.datanodes.nodes()
    for number in range(100):
        block = Block(BlockId(FIRST + number), 1, GenStamp(900))
        blocks.redundancy.removals.delete(node.storages["a-s0"], block)
    request = datanode.HeartbeatRequestProto(registration=rig.nodes["a"])
    request.reports.add(storageUuid="a-s0", storage={"storageUuid": "a-s0"})
    answer = rig.datanode.send_heartbeat(request, CALL)
    assert len(node.invalidate) == 100
    if is_deposed:
        blocks.lifecycle.become_standby()
    counts = [len(command.blkCmd.blocks) for command in asyncio.run(answer).cmds]
    assert counts == ([] if is_deposed else [100])
    assert not node.open_reports
