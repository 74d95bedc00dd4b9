"""NamenodeProtocol: calls of a standby, a bootstrap or a balancer."""

from __future__ import annotations

import inspect
from contextlib import nullcontext
from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    HadoopIllegalArgument,
    IllegalArgument,
    IOFault,
    SafeModeFault,
    StandbyError,
)
from hdfsd.base.ids import TxId
from hdfsd.daemons.web.namenode.stored_files import StoredFiles
from hdfsd.namenode.namespace.mutate.satisfier import take_request
from hdfsd.namenode.services.namenode import PeerService
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode, hdfs_server, namenode
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL, PROTOCOLS
from hdfsd.protocol.wire.storage_info import storage_message
from tests.support.fakes.small_namenode import (
    INFO,
    POOL,
    LivingNameNode,
    call,
    mkdirs,
    on_virtual_time,
)

n = namenode
LAYOUT = (1 << 32) - 67
STORAGE = storage_message(INFO.storage)
Node = hdfs_server.NamenodeRegistrationProto
NODE = Node(
    rpcAddress="cn:50100", httpAddress="cn:50105", storageInfo=STORAGE, role=Node.CHECKPOINT
)
SIGNATURE = hdfs_server.CheckpointSignatureProto(
    blockPoolId=POOL, mostRecentCheckpointTxId=0, curSegmentTxId=5, storageInfo=STORAGE
)
NEWEST_FILE = "get_most_recent_name_node_file_tx_id"


def service(made: LivingNameNode) -> PeerService:
    return PeerService(
        made.context, made.lifecycle.images, made.storage, made.ports.disk, made.subordinates
    )


async def ask(made: LivingNameNode, name: str, request: Any, user: str = "hdfs") -> Any:
    method = next(m for m in PROTOCOLS[NAMENODE_PROTOCOL].methods.values() if m.handler == name)
    about = call(method.name, user, call_id=7, protocol=NAMENODE_PROTOCOL)
    answer = getattr(service(made), name)(request, about)
    return await answer if inspect.isawaitable(answer) else answer


async def rolled_twice(made: LivingNameNode) -> None:
    """Leaves segments 1-2 and 3-4 finalized, segment 5 open, and an image at txid 0."""
    await made.lifecycle.start()
    await made.lifecycle.become_active()
    for _ in range(2):
        await made.lifecycle.images.roll_edits()


@pytest.mark.parametrize(
    ("name", "request_"),
    [
        ("version_request", hdfs_server.VersionRequestProto()),
        ("get_transaction_id", n.GetTransactionIdRequestProto()),
        ("get_most_recent_checkpoint_tx_id", n.GetMostRecentCheckpointTxIdRequestProto()),
        (NEWEST_FILE, n.GetMostRecentNameNodeFileTxIdRequestProto(nameNodeFile="IMAGE")),
        ("get_block_keys", n.GetBlockKeysRequestProto()),
        ("get_next_sps_path", n.GetNextSPSPathRequestProto()),
        ("roll_edit_log", n.RollEditLogRequestProto()),
        ("get_edit_log_manifest", n.GetEditLogManifestRequestProto(sinceTxId=1)),
        ("register_subordinate_namenode", n.RegisterRequestProto(registration=NODE)),
        ("start_checkpoint", n.StartCheckpointRequestProto(registration=NODE)),
        (
            "end_checkpoint",
            n.EndCheckpointRequestProto(registration=NODE, signature=SIGNATURE),
        ),
        ("error_report", n.ErrorReportRequestProto(registration=NODE, errorCode=1, msg="x")),
    ],
)
def test_superusers_only(name: str, request_: Any) -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        applied = made.state.applied_txid
        with pytest.raises(AccessControl):
            await ask(made, name, request_, "eve")
        assert made.state.applied_txid == applied
        assert (await ask(made, name, request_)).IsInitialized()

    on_virtual_time(story, ha=False, dfs__storage__policy__satisfier__mode="external")


def test_versions_and_transactions() -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        info = (await ask(made, "version_request", hdfs_server.VersionRequestProto())).info
        assert (info.blockPoolID, info.storageInfo.clusterID) == (POOL, "CID-x")
        assert (info.storageInfo.layoutVersion, info.softwareVersion) == (LAYOUT, "3.4.1")
        assert info.state == hdfs_server.NNHAStatusHeartbeatProto.ACTIVE
        newest = await ask(made, "get_transaction_id", n.GetTransactionIdRequestProto())
        assert newest.txId == 5
        await made.lifecycle.images.save_namespace()
        request = n.GetMostRecentCheckpointTxIdRequestProto()
        image = await ask(made, "get_most_recent_checkpoint_tx_id", request)
        assert image.txId == 6

    on_virtual_time(story)


def test_the_newest_file_of_a_kind_and_the_download_of_a_rollback_image() -> None:
    async def story(made: LivingNameNode) -> None:
        async def newest(kind: str) -> int:
            request = n.GetMostRecentNameNodeFileTxIdRequestProto(nameNodeFile=kind)
            return int64((await ask(made, NEWEST_FILE, request)).txId)

        await rolled_twice(made)
        storage, disk = made.storage, made.ports.disk
        await made.lifecycle.images.save_namespace()
        assert await newest("IMAGE_ROLLBACK") == -12345
        await RollbackImages(storage, disk).keep(storage.images()[0], 77)
        for _ in range(3):
            await made.lifecycle.images.save_namespace()
        kinds = ("IMAGE", "IMAGE_ROLLBACK", "EDITS_INPROGRESS", "SEEN_TXID")
        assert [await newest(kind) for kind in kinds] == [12, 6, 13, -12345]
        with pytest.raises(IllegalArgument, match=r"No enum constant .*NameNodeFile.image$"):
            await newest("image")
        assert storage.image_at(TxId(6)) is None
        files = StoredFiles(storage, lambda: made.state.info.storage, disk, made.ports.clock)
        sent = files.get({"getimage": "1", "txid": "6"})
        assert sent.headers["X-Image-Edits-Name"] == "fsimage_rollback_0000000000000000006"

    on_virtual_time(story)


def test_a_roll_answers_with_the_signature_of_the_new_segment() -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        signature = (await ask(made, "roll_edit_log", n.RollEditLogRequestProto())).signature
        assert (signature.curSegmentTxId, signature.mostRecentCheckpointTxId) == (7, 0)
        assert (signature.blockPoolId, signature.storageInfo.namespceID) == (POOL, 77)

    on_virtual_time(story)


def test_a_standby_rolls_nothing() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        with pytest.raises(StandbyError, match="category JOURNAL"):
            await ask(made, "roll_edit_log", n.RollEditLogRequestProto())

    on_virtual_time(story)


@pytest.mark.parametrize(
    ("since", "segments"),
    [(1, [(1, 2), (3, 4)]), (2, [(1, 2), (3, 4)]), (3, [(3, 4)]), (4, [(3, 4)]), (5, [])],
)
def test_the_manifest_names_finished_segments_from_a_transaction_on(
    since: int, segments: list[tuple[int, int]]
) -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        request = n.GetEditLogManifestRequestProto(sinceTxId=since)
        manifest = (await ask(made, "get_edit_log_manifest", request)).manifest
        assert [(s.startTxId, s.endTxId) for s in manifest.logs] == segments

    on_virtual_time(story)


def test_no_upgrade_no_keys_and_errors_are_only_noted() -> None:
    async def story(made: LivingNameNode) -> None:
        upgrade = await ask(made, "is_upgrade_finalized", n.IsUpgradeFinalizedRequestProto())
        assert upgrade.isUpgradeFinalized
        rolling = await ask(made, "is_rolling_upgrade", n.IsRollingUpgradeRequestProto())
        assert not rolling.isRollingUpgrade
        keys = await ask(made, "get_block_keys", n.GetBlockKeysRequestProto())
        assert keys.HasField("keys")
        assert not keys.keys.isBlockTokenEnabled
        report = n.ErrorReportRequestProto(registration=NODE, errorCode=0, msg="x")
        assert (await ask(made, "error_report", report)).IsInitialized()

    on_virtual_time(story)


def test_a_checkpoint_begins_with_a_new_segment_and_is_known_afterwards() -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        await ask(made, "register_subordinate_namenode", n.RegisterRequestProto(registration=NODE))
        request = n.StartCheckpointRequestProto(registration=NODE)
        command = (await ask(made, "start_checkpoint", request)).command
        signature = command.checkpointCmd.signature
        assert (command.action, command.checkpointCmd.needToReturnImage) == (51, True)
        assert (signature.curSegmentTxId, signature.mostRecentCheckpointTxId) == (7, 0)
        repeated = (await ask(made, "start_checkpoint", request)).command
        assert repeated == command, "the same call, whose answer was lost"
        end = n.EndCheckpointRequestProto(registration=NODE, signature=signature)
        await ask(made, "end_checkpoint", end)
        assert [node.checkpoint_txid for node in made.subordinates.nodes] == [6]
        end.signature.blockPoolId = "BP-other"
        with pytest.raises(IOFault, match="Inconsistent checkpoint fields"):
            await ask(made, "end_checkpoint", end)
        leave = n.ErrorReportRequestProto(registration=NODE, errorCode=1, msg="Shutting down.")
        await ask(made, "error_report", leave)
        assert list(made.subordinates.nodes) == []

    on_virtual_time(story, ha=False)


def test_a_name_node_that_asks_for_a_checkpoint_has_to_shut_down() -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        other = Node()
        other.CopyFrom(NODE)
        other.role = Node.NAMENODE
        request = n.StartCheckpointRequestProto(registration=other)
        assert (await ask(made, "start_checkpoint", request)).command.action == 50

    on_virtual_time(story, ha=False)


def test_paths_for_the_satisfier_survive_lost_replies_and_restarts() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        mkdirs(made, "/d")
        request = client_namenode.SatisfyStoragePolicyRequestProto(src="/d")
        for _ in range(2):
            made.client.satisfy_storage_policy(request, call("satisfyStoragePolicy", call_id=1))
        for _ in range(2):
            answer = await ask(made, "get_next_sps_path", n.GetNextSPSPathRequestProto())
            assert answer.spsPath == 16386
        assert not made.state.namespace.satisfier_queue
        made.state.blocks.safe_mode.resources_low = True
        await made.lifecycle.images.save_namespace()
        made.load()
        assert take_request(made.state.namespace, b"") == 16386

    on_virtual_time(story, dfs__storage__policy__satisfier__mode="external")


def test_get_blocks_is_for_superusers_and_not_for_safe_mode() -> None:
    async def story(made: LivingNameNode) -> None:
        await rolled_twice(made)
        request = n.GetBlocksRequestProto(size=1)
        with pytest.raises(AccessControl):
            await ask(made, "get_blocks", request, "eve")
        with pytest.raises(HadoopIllegalArgument, match="not found"):
            await ask(made, "get_blocks", request)
        made.state.blocks.safe_mode.enter()
        with pytest.raises(SafeModeFault):
            await ask(made, "get_blocks", request)

    on_virtual_time(story, ha=False)


@pytest.mark.parametrize("checks", [True, False])
def test_a_standby_lists_blocks_only_if_the_operation_is_not_checked(checks: bool) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        methods = PROTOCOLS[NAMENODE_PROTOCOL].methods
        with pytest.raises(StandbyError) if checks else nullcontext():
            made.lifecycle.check_state(methods["getBlocks"])
        with pytest.raises(StandbyError):
            made.lifecycle.check_state(methods["getBlockKeys"])

    on_virtual_time(story, **{"dfs.namenode.get-blocks.check.operation": str(checks)})
