"""DataNodes report the end of a block recovery."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.errors import IOFault, SafeModeFault, StandbyError
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog.ops import CloseOp, RollingUpgradeStartOp, UpdateBlocksOp
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.namespace.query import status as query
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode, hdfs, hdfs_server
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL
from tests.support.fakes.small_namenode import POOL, HandlerRig, block_of, call

c = client_namenode
CALL = call("commitBlockSynchronization", "dn", protocol=DATANODE_PROTOCOL)


def recovering(synced: int = 0) -> tuple[HandlerRig, Block]:
    """/f was being written to d1, d2 and d3 when another client asked for its recovery."""
    rig = HandlerRig()
    rig.add_nodes("d1", "d2", "d3")
    rig.ask(
        "create",
        c.CreateRequestProto(
            src="/f",
            masked=acl.FsPermissionProto(perm=0o644),
            clientName="c1",
            createFlag=1,
            createParent=True,
            replication=3,
            blockSize=100,
        ),
        call_id=1,
    )
    request = c.AddBlockRequestProto(src="/f", clientName="c1")
    block = block_of(rig.ask("add_block", request).block)
    if synced:
        rig.ask("fsync", c.FsyncRequestProto(src="/f", client="c1", lastBlockLength=synced))
    rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2"))
    return rig, block


def agreed(rig: HandlerRig, block: Block, **changes: Any) -> Any:
    """The request of the recovery's primary DataNode: 40 bytes on d1 and d2."""
    values: dict[str, Any] = {
        "newGenStamp": rig.state.namespace.gen_stamp,
        "newLength": 40,
        "closeFile": True,
        "deleteBlock": False,
        "newTaragets": [rig.nodes[n].datanodeID for n in ("d1", "d2")],
        "newTargetStorages": ["d1-s0", "d2-s0"],
        **changes,
    }
    return datanode.CommitBlockSynchronizationRequestProto(
        block=hdfs.ExtendedBlockProto(
            poolId=POOL, blockId=block.block_id, generationStamp=block.gen_stamp, numBytes=0
        ),
        **values,
    )


def report(rig: HandlerRig, request: Any) -> Any:
    return rig.datanode.commit_block_synchronization(request, CALL)


def holders(rig: HandlerRig, block: Block) -> list[str]:
    return sorted(storage.node.host for storage in rig.state.blocks.status.expected(block.block_id))


def test_the_agreed_block_closes_the_file() -> None:
    rig, block = recovering()
    request = agreed(rig, block)
    assert report(rig, request).IsInitialized()
    final = Block(block.block_id, 40, GenStamp(request.newGenStamp))
    close = rig.log.ops()[-1]
    assert isinstance(close, CloseOp)
    assert close.blocks == (final,)
    assert rig.state.blocks.status.stored(block.block_id) == final
    assert rig.state.blocks.status.state(block.block_id) == BlockState.COMPLETE
    assert holders(rig, block) == ["d1", "d2"]
    assert rig.ask("is_file_closed", c.IsFileClosedRequestProto(src="/f")).result


def test_a_second_primary_comes_too_late_and_changes_nothing() -> None:
    rig, block = recovering()
    request = agreed(rig, block)
    report(rig, request)
    before = rig.dump()
    assert report(rig, request).IsInitialized()
    assert rig.dump() == before


def snapshot_of(rig: HandlerRig) -> None:
    rig.ask("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot="/"))
    request = c.CreateSnapshotRequestProto(snapshotRoot="/", snapshotName="s")
    rig.ask("create_snapshot", request, call_id=50)


def test_the_recovery_of_a_deleted_file_in_a_snapshot_is_applied_once() -> None:
    rig, block = recovering(synced=10)
    snapshot_of(rig)
    rig.ask("delete", c.DeleteRequestProto(src="/f", recursive=False), call_id=51)
    request = agreed(rig, block)
    report(rig, request)
    status = rig.state.blocks.status
    assert status.stored(block.block_id) == Block(block.block_id, 40, request.newGenStamp)
    assert status.is_complete(block.block_id)
    before = rig.dump()
    assert report(rig, request).IsInitialized()
    assert rig.dump() == before


def test_a_truncation_inside_of_a_block_that_a_snapshot_holds() -> None:
    """The DataNodes copy the first bytes; the snapshot keeps its block, also on a standby."""
    rig, block = recovering()
    report(rig, agreed(rig, block))
    held = rig.state.blocks.status.stored(block.block_id)
    snapshot_of(rig)
    request = c.TruncateRequestProto(src="/f", newLength=25, clientName="c9")
    assert not rig.ask("truncate", request, call_id=52).result
    recovery = taken_recovery(rig)
    assert recovery.block.b.blockId == block.block_id
    assert recovery.truncateBlock.numBytes == 25
    assert recovery.truncateBlock.blockId != block.block_id
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    assert held is not None
    report(rig, agreed(rig, held, newLength=25, newGenStamp=recovery.newGenStamp))
    copy = Block(BlockId(recovery.truncateBlock.blockId), 25, GenStamp(recovery.newGenStamp))
    for namenode in (rig, standby):
        namespace = namenode.state.namespace
        now = query.located_file(namespace, None, "/f", 0)
        assert [found.block_id for found in now.blocks] == [copy.block_id]
        assert query.located_file(namespace, None, "/.snapshot/s/f", 0).blocks == (held,)
        assert namenode.state.blocks.status.stored(block.block_id) == held
    assert rig.state.blocks.status.stored(copy.block_id) == copy
    assert holders(rig, copy) == ["d1", "d2"]
    assert rig.state.blocks.status.state(copy.block_id) == BlockState.COMPLETE


def roll_upgrade(rig: HandlerRig) -> None:
    rig.state.commit([RollingUpgradeStartOp(7)], 0)


def upgrade(rig: HandlerRig) -> None:
    rig.state.upgrade_finalized = False


def deleted(rig: HandlerRig) -> set[int]:
    """The blocks that DataNodes are told to delete."""
    commands = [command for name in rig.nodes for command in rig.heartbeat(name)]
    return {found.blockId for command in commands for found in command.blkCmd.blocks}


@pytest.mark.parametrize("begin", [roll_upgrade, upgrade])
@pytest.mark.parametrize("ends", ["recovered", "deleted"])
def test_a_truncation_during_an_upgrade_keeps_the_old_block_as_it_is(
    begin: Callable[[HandlerRig], None], ends: str
) -> None:
    rig, block = recovering()
    report(rig, agreed(rig, block))
    old = rig.state.blocks.status.stored(block.block_id)
    assert old is not None
    begin(rig)
    request = c.TruncateRequestProto(src="/f", newLength=25, clientName="c9")
    assert not rig.ask("truncate", request, call_id=52).result
    recovery = taken_recovery(rig)
    assert (recovery.block.b.blockId, recovery.truncateBlock.numBytes) == (block.block_id, 25)
    copy = Block(BlockId(recovery.truncateBlock.blockId), 25, GenStamp(recovery.newGenStamp))
    assert copy.block_id != block.block_id
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    for namenode in (rig, standby):
        assert namenode.state.blocks.status.stored(block.block_id) == old, "it is copied from there"
    if ends == "recovered":
        report(rig, agreed(rig, old, newLength=25, newGenStamp=recovery.newGenStamp))
    else:
        rig.ask("delete", c.DeleteRequestProto(src="/f", recursive=False), call_id=53)
    rig.replay_into(standby)
    for namenode in (rig, standby):
        assert namenode.state.blocks.status.stored(block.block_id) is None
        kept = namenode.state.blocks.status.stored(copy.block_id)
        assert kept == (copy if ends == "recovered" else None)
    assert block.block_id in deleted(rig)


def taken_recovery(rig: HandlerRig) -> hdfs_server.RecoveringBlockProto:
    """The block recovery that one of the DataNodes gets with its next heartbeat."""
    for name in rig.nodes:
        for command in rig.heartbeat(name):
            if command.HasField("recoveryCmd"):
                (recovery,) = command.recoveryCmd.blocks
                return recovery
    raise AssertionError("no DataNode gets the recovery")


def test_a_file_that_stays_open_continues_at_the_recovered_length() -> None:
    rig, block = recovering()
    report(rig, agreed(rig, block, closeFile=False))
    assert isinstance(rig.log.ops()[-1], UpdateBlocksOp)
    assert rig.state.blocks.status.state(block.block_id) == BlockState.UNDER_CONSTRUCTION
    assert rig.state.blocks.status.recovery_id(block.block_id) is None
    assert holders(rig, block) == ["d1", "d2"]


def test_a_block_without_replicas_is_dropped() -> None:
    rig, block = recovering()
    request = agreed(rig, block, deleteBlock=True, newTaragets=[], newTargetStorages=[])
    report(rig, request)
    close = rig.log.ops()[-1]
    assert isinstance(close, CloseOp)
    assert close.blocks == ()
    assert rig.state.blocks.status.stored(block.block_id) is None
    before = rig.dump()
    assert report(rig, request).IsInitialized(), "and again"
    assert rig.dump() == before


def test_the_result_of_a_superseded_recovery_is_refused() -> None:
    rig, block = recovering()
    old = agreed(rig, block)
    blocks = rig.state.blocks
    blocks.datanodes.now_ms += BlockSettings().recovery_timeout_ms + 1
    rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c3"))
    before = rig.dump()
    with pytest.raises(IOFault, match="does not match current recovery id"):
        report(rig, old)
    assert rig.dump() == before


def test_an_unknown_block_is_an_error() -> None:
    rig, _ = recovering()
    before = rig.dump()
    unknown = Block(BlockId(5), 0, GenStamp(5))
    with pytest.raises(IOFault, match=r"Block \(=.*\) not found"):
        report(rig, agreed(rig, unknown))
    assert rig.dump() == before


def test_refused_in_safe_mode_and_by_a_closed_log() -> None:
    rig, block = recovering()
    rig.state.blocks.safe_mode.enter()
    before = rig.dump()
    with pytest.raises(SafeModeFault, match="Cannot commitBlockSynchronization"):
        report(rig, agreed(rig, block))
    assert rig.dump() == before
    for _ in rig.state.blocks.lifecycle.leave_safe_mode(0):
        pass
    rig.state.log = None
    with pytest.raises(StandbyError):
        report(rig, agreed(rig, block))
    assert rig.dump() == before


def test_the_log_follows_a_recovery(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "hdfsd.blocks")
    rig, block = recovering()
    report(rig, agreed(rig, block))
    recovery = f"recovery {rig.state.namespace.gen_stamp} of {block.name}"
    taken, assigned, ended = caplog.messages
    assert taken == "recovering the lease of c1 on /f for c2"
    assert re.fullmatch(rf"{recovery} is assigned to DataNode [\d.:]+ \(file /f\)", assigned)
    assert ended == f"{recovery} has ended: 40 byte(s) remain, and the file is closed (file /f)"
