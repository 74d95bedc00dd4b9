"""Calls of writers: blocks on registered DataNodes, pipelines, leases, retries."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.errors import (
    AccessControl,
    AlreadyBeingCreated,
    FileAlreadyExists,
    FileNotFound,
    IOFault,
    LeaseExpired,
    NotReplicatedYet,
    RecoveryInProgress,
    RetriableError,
    SafeModeFault,
    StandbyError,
    UnregisteredNode,
)
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog.ops import AppendOp, CloseOp, ReassignLeaseOp, UpdateBlocksOp
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.blocks.manager_parts.lifecycle import FIRST_DATANODE_MS
from hdfsd.namenode.services import client_files
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode, hdfs
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import HandlerRig, block_of, extended

c = client_namenode
SOFT_LIMIT_MS = 60_000
MODE = acl.FsPermissionProto(perm=0o644)
NEW_BLOCK_FLAG = c.NEW_BLOCK


def create_request(path: str, client: str = "c1", flags: int = 1) -> c.CreateRequestProto:
    return c.CreateRequestProto(
        src=path,
        masked=MODE,
        clientName=client,
        createFlag=flags,
        createParent=True,
        replication=3,
        blockSize=128,
    )


def add_request(path: str, previous: Block | None = None, **more: Any) -> c.AddBlockRequestProto:
    request = c.AddBlockRequestProto(src=path, clientName="c1", **more)
    if previous is not None:
        request.previous.CopyFrom(extended(previous))
    return request


def complete_request(path: str, last: Block | None = None) -> c.CompleteRequestProto:
    request = c.CompleteRequestProto(src=path, clientName="c1")
    if last is not None:
        request.last.CopyFrom(extended(last))
    return request


def opened(path: str = "/f", nodes: int = 3, **options: Any) -> HandlerRig:
    rig = HandlerRig(**options)
    rig.add_nodes(*[f"d{number}" for number in range(1, nodes + 1)])
    rig.ask("create", create_request(path), call_id=1)
    return rig


def add(rig: HandlerRig, previous: Block | None = None, path: str = "/f") -> Block:
    return block_of(rig.ask("add_block", add_request(path, previous)).block)


def write(rig: HandlerRig, *lengths: int, path: str = "/f") -> Block | None:
    """Writes blocks of these lengths, each reported by two nodes, and closes the file."""
    last: Block | None = None
    for length in lengths:
        added = block_of(rig.ask("add_block", add_request(path, last)).block, length)
        rig.received(added, "d1", "d2")
        last = added
    assert rig.ask("complete", complete_request(path, last)).result
    return last


def stored(rig: HandlerRig, block: Block) -> tuple[Block | None, BlockState]:
    blocks = rig.state.blocks
    return blocks.status.stored(block.block_id), blocks.status.state(block.block_id)


# --- refused requests change nothing ---


def pipeline_of(block: Block, newer: Block) -> c.UpdatePipelineRequestProto:
    return c.UpdatePipelineRequestProto(
        clientName="c1",
        oldBlock=extended(block),
        newBlock=extended(newer),
        newNodes=[
            hdfs.DatanodeIDProto(
                datanodeUuid=f"uuid-{name}",
                ipAddr="",
                hostName="",
                xferPort=1,
                infoPort=1,
                ipcPort=1,
            )
            for name in ("d1", "d2")
        ],
        storageIDs=["d1-s0", "d2-s0"],
    )


def requests(block: Block) -> dict[str, tuple[Any, str]]:
    """All mutations of the open file /f, whose only block is `block`, and of the closed /closed."""
    newer = Block(block.block_id, 5, GenStamp(block.gen_stamp + 1))
    return {
        "create": (create_request("/new"), "Cannot create file/new"),
        "append": (
            c.AppendRequestProto(src="/closed", clientName="c1"),
            "Cannot append to file/closed",
        ),
        "truncate": (
            c.TruncateRequestProto(src="/closed", clientName="c1", newLength=1),
            "Cannot truncate for /closed",
        ),
        "concat": (
            c.ConcatRequestProto(trg="/closed", srcs=["/closed2"]),
            "Cannot concat /closed",
        ),
        "add_block": (add_request("/f", block), "Cannot add block to /f"),
        "abandon_block": (
            c.AbandonBlockRequestProto(src="/f", holder="c1", b=extended(block)),
            f"Cannot abandon block {block} for file/f",
        ),
        "complete": (complete_request("/f", block), "Cannot complete file /f"),
        "fsync": (
            c.FsyncRequestProto(src="/f", client="c1", lastBlockLength=5),
            "Cannot fsync file /f",
        ),
        "update_block_for_pipeline": (
            c.UpdateBlockForPipelineRequestProto(block=extended(block), clientName="c1"),
            f"Cannot get a new GS for block {block}",
        ),
        "update_pipeline": (pipeline_of(block, newer), "Pipeline not updated"),
        "recover_lease": (
            c.RecoverLeaseRequestProto(src="/f", clientName="c2"),
            "Cannot recover the lease of /f",
        ),
        "renew_lease": (c.RenewLeaseRequestProto(clientName="c1"), "Cannot renew lease for c1"),
    }


NAMES = tuple(requests(Block(BlockId(1), 0, GenStamp(1))))


def busy() -> tuple[HandlerRig, Block]:
    """/closed and /closed2 with a block each; /f is open with a block that was reported."""
    rig = opened("/closed")
    write(rig, 128, path="/closed")
    rig.ask("create", create_request("/closed2"), call_id=11)
    write(rig, 128, path="/closed2")
    rig.ask("create", create_request("/f"), call_id=12)
    block = add(rig)
    rig.received(Block(block.block_id, 5, block.gen_stamp), "d1", "d2")
    return rig, Block(block.block_id, 5, block.gen_stamp)


@pytest.mark.parametrize("name", NAMES)
def test_safe_mode_refuses_and_nothing_changes(name: str) -> None:
    rig, block = busy()
    request, text = requests(block)[name]
    rig.state.blocks.safe_mode.enter()
    before = rig.dump()
    with pytest.raises(SafeModeFault) as caught:
        rig.ask(name, request, call_id=90)
    assert caught.value.message.startswith(f"{text}. Name node is in safe mode.\n")
    assert rig.dump() == before


@pytest.mark.parametrize("name", [n for n in NAMES if n not in ("renew_lease", "complete")])
def test_a_closed_log_refuses_and_the_namespace_stays(name: str) -> None:
    rig, block = busy()
    request, _ = requests(block)[name]
    rig.state.log = None
    before = rig.dump()
    with pytest.raises(StandbyError):
        rig.ask(name, request, call_id=90)
    inodes = [row for row in before if isinstance(row, tuple) and len(row) > 3]
    assert [row for row in rig.dump() if isinstance(row, tuple) and len(row) > 3] == inodes
    assert rig.dump()[-1] == before[-1]


@pytest.mark.parametrize(
    ("name", "user"),
    [("create", "eve"), ("append", "eve"), ("truncate", "eve"), ("concat", "eve"),
     ("recover_lease", "eve")],
)  # fmt: skip
def test_an_unauthorized_user_is_refused_and_nothing_changes(name: str, user: str) -> None:
    rig, block = busy()
    request, _ = requests(block)[name]
    before = rig.dump()
    with pytest.raises(AccessControl):
        rig.ask(name, request, user=user, call_id=90)
    assert rig.dump() == before


@pytest.mark.parametrize(
    "name", ["add_block", "abandon_block", "complete", "fsync", "update_pipeline",
             "update_block_for_pipeline"],
)  # fmt: skip
def test_only_the_lease_holder_writes(name: str) -> None:
    rig, block = busy()
    request, _ = requests(block)[name]
    for field in ("clientName", "holder", "client"):
        if field in request.DESCRIPTOR.fields_by_name:
            setattr(request, field, "c2")
    before = rig.dump()
    with pytest.raises(LeaseExpired):
        rig.ask(name, request, call_id=90)
    assert rig.dump() == before


@pytest.mark.parametrize(
    "name", ["add_block", "abandon_block", "complete", "update_pipeline",
             "update_block_for_pipeline"],
)  # fmt: skip
def test_blocks_of_another_pool_are_refused(name: str) -> None:
    rig, block = busy()
    request, _ = requests(block)[name]
    for field in ("previous", "b", "last", "oldBlock", "block"):
        if field in request.DESCRIPTOR.fields_by_name and request.HasField(field):
            getattr(request, field).poolId = "BP-other"
    before = rig.dump()
    with pytest.raises(UnregisteredNode, match="Block pool of BP-other does not match"):
        rig.ask(name, request, call_id=90)
    assert rig.dump() == before


# --- create ---


def test_create_and_its_retry_return_the_same_status() -> None:
    rig = HandlerRig()
    answer = rig.ask("create", create_request("/f"), call_id=1)
    assert (answer.fs.block_replication, answer.fs.blocksize) == (3, 128)
    before = rig.dump()
    assert rig.ask("create", create_request("/f"), call_id=1) == answer
    assert rig.dump() == before
    with pytest.raises(AlreadyBeingCreated):
        rig.ask("create", create_request("/f"), call_id=2)
    assert rig.dump() == before


def test_the_next_active_answers_a_retried_create_with_the_status() -> None:
    rig = opened()
    answer = rig.ask("create", create_request("/f"), call_id=1)
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    standby.activate()
    assert standby.ask("create", create_request("/f"), call_id=1) == answer
    assert standby.log.frames == []


def test_an_existing_file_is_overwritten_only_with_the_flag() -> None:
    rig = opened()
    block = write(rig, 100)
    assert block is not None
    with pytest.raises(FileAlreadyExists):
        rig.ask("create", create_request("/f"), call_id=2)
    rig.ask("create", create_request("/f", flags=3), call_id=3)
    assert rig.state.blocks.status.stored(block.block_id) is None


def test_an_expired_lease_is_taken_over_in_one_call() -> None:
    rig = opened()
    rig.clock.ms += SOFT_LIMIT_MS + 1
    with pytest.raises(FileAlreadyExists):
        rig.ask("create", create_request("/f", client="c2"), call_id=2)
    assert rig.state.namespace.leases.files_of("c1") == []
    rig.ask("append", c.AppendRequestProto(src="/f", clientName="c2"), call_id=3)
    assert len(rig.state.namespace.leases.files_of("c2")) == 1


def test_a_clock_that_is_set_forward_expires_no_lease() -> None:
    rig = opened()
    rig.clock.jumped_ms = SOFT_LIMIT_MS * 100
    with pytest.raises(AlreadyBeingCreated):
        rig.ask("create", create_request("/f", client="c2"), call_id=2)
    assert len(rig.state.namespace.leases.files_of("c1")) == 1


# --- blocks ---


def test_a_new_block_is_located_on_registered_datanodes() -> None:
    rig = opened()
    located = rig.ask("add_block", add_request("/f")).block
    assert sorted(node.id.hostName for node in located.locs) == ["d1", "d2", "d3"]
    assert len(located.storageIDs) == len(located.storageTypes) == 3
    assert (located.offset, located.b.numBytes) == (0, 0)
    block = block_of(located)
    assert stored(rig, block) == (block, BlockState.UNDER_CONSTRUCTION)


def test_without_datanodes_nothing_is_allocated() -> None:
    rig = opened(nodes=0)
    rig.state.blocks.datanodes.now_ms += FIRST_DATANODE_MS
    before = rig.dump()
    with pytest.raises(IOFault, match="could only be written to 0 of the 1 minReplication nodes"):
        rig.ask("add_block", add_request("/f"))
    assert rig.dump() == before


def test_excluded_nodes_are_left_out_and_the_writers_own_comes_first() -> None:
    rig = opened()
    out = hdfs.DatanodeInfoProto(id=rig.nodes["d1"].datanodeID)
    located = rig.ask("add_block", add_request("/f", excludeNodes=[out]), address="10.0.0.2")
    assert [node.id.hostName for node in located.block.locs] == ["d2", "d3"]


def test_adding_the_next_block_commits_the_previous() -> None:
    rig = opened()
    first = add(rig)
    written = Block(first.block_id, 128, first.gen_stamp)
    second = rig.ask("add_block", add_request("/f", written)).block
    assert stored(rig, first) == (written, BlockState.COMMITTED)
    assert second.offset == 128
    rig.received(written, "d1")
    assert stored(rig, first) == (written, BlockState.COMPLETE)


def test_a_retried_add_block_gets_the_same_block_and_targets() -> None:
    rig = opened()
    written = Block(*_fields(add(rig), 128))
    answer = rig.ask("add_block", add_request("/f", written))
    before = rig.dump()
    again = rig.ask("add_block", add_request("/f", written))
    assert again == answer
    assert rig.dump() == before


def _fields(block: Block, num_bytes: int) -> tuple[BlockId, int, GenStamp]:
    return block.block_id, num_bytes, block.gen_stamp


def test_a_retry_after_failover_gets_targets_of_the_new_active() -> None:
    """The journal does not contain the DataNodes of a block."""
    rig = opened()
    first = add(rig)
    standby = HandlerRig(active=False)
    standby.add_nodes("d1", "d2", "d3")
    rig.replay_into(standby)
    standby.activate()
    again = standby.ask("add_block", add_request("/f")).block
    assert again.b.blockId == first.block_id
    assert len(again.locs) == 3
    assert len(standby.state.blocks.status.expected(first.block_id)) == 3


def test_the_block_before_the_last_must_be_complete(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_files, "ADD_BLOCK_WAIT_MS", 20)

    async def story() -> None:
        rig = opened()
        first = Block(*_fields(add(rig), 128))
        second = Block(*_fields(add(rig, first), 128))
        before = rig.dump()
        with pytest.raises(NotReplicatedYet):
            await rig.ask("add_block", add_request("/f", second))
        assert rig.dump() == before
        rig.received(first, "d2")
        assert rig.ask("add_block", add_request("/f", second)).block.offset == 256

    asyncio.run(story())


def test_a_new_block_waits_for_the_first_datanode_after_a_restart(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The standby became active before a DataNode had registered with it."""
    monkeypatch.setattr(client_files, "ADD_BLOCK_WAIT_MS", 20)

    async def story() -> None:
        rig = opened(nodes=0)
        with pytest.raises(NotReplicatedYet, match="no DataNode has registered since the start"):
            await rig.ask("add_block", add_request("/f"))
        waiting = asyncio.ensure_future(rig.ask("add_block", add_request("/f")))
        await asyncio.sleep(0)
        # The call also waits between the registration and the first heartbeat.
        rig.state.blocks.heartbeats.register(registration("d1", 1), "10.0.0.1", rig.clock.now_ms())
        with pytest.raises(NotReplicatedYet):
            await waiting
        waiting = asyncio.ensure_future(rig.ask("add_block", add_request("/f")))
        await asyncio.sleep(0)
        rig.add_nodes("d1")
        assert len((await waiting).block.locs) == 1

    asyncio.run(story())


def test_a_new_block_waits_for_a_report_on_its_way() -> None:
    async def story() -> None:
        rig = opened()
        first = Block(*_fields(add(rig), 128))
        second = Block(*_fields(add(rig, first), 128))
        waiting = asyncio.ensure_future(rig.ask("add_block", add_request("/f", second)))
        await asyncio.sleep(0)
        assert not waiting.done()
        rig.received(first, "d2")
        assert (await waiting).block.offset == 256

    asyncio.run(story())


def test_a_new_block_that_waits_for_a_report_gets_the_space_of_deleted_files() -> None:
    """They count towards the quota until it is known that no snapshot shows them."""

    async def story() -> None:
        rig = opened(dfs__namenode__block__deletion__increment="1")
        rig.ask("mkdirs", c.MkdirsRequestProto(src="/big", masked=MODE, createParent=True))
        rig.ask("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot="/"))
        request = c.CreateSnapshotRequestProto(snapshotRoot="/", snapshotName="s")
        rig.ask("create_snapshot", request, call_id=2)
        for number in range(3, 6):
            rig.ask("create", create_request(f"/big/{number}"), call_id=number)
            add(rig, path=f"/big/{number}")
        first = Block(*_fields(add(rig), 128))
        second = Block(*_fields(add(rig, first), 128))
        quota = c.SetQuotaRequestProto(path="/", namespaceQuota=99, storagespaceQuota=4 * 3 * 128)
        rig.ask("set_quota", quota)
        rig.ask("delete", c.DeleteRequestProto(src="/big", recursive=True), call_id=6)
        waiting = asyncio.ensure_future(rig.ask("add_block", add_request("/f", second)))
        await asyncio.sleep(0)
        rig.received(first, "d2")
        assert (await waiting).block.offset == 256

    asyncio.run(story())


def test_add_block_refuses_a_previous_block_with_a_wrong_generation_stamp() -> None:
    rig = opened()
    first = add(rig)
    before = rig.dump()
    wrong = Block(first.block_id, 128, GenStamp(first.gen_stamp + 7))
    with pytest.raises(IOFault, match="does not match actual last block"):
        rig.ask("add_block", add_request("/f", wrong))
    assert rig.dump() == before


def test_a_previous_block_that_shrank_allocates_nothing() -> None:
    rig = opened()
    first = add(rig)
    rig.ask("fsync", c.FsyncRequestProto(src="/f", client="c1", lastBlockLength=50))
    before = rig.dump()
    with pytest.raises(IOFault, match="of which 50 are known already"):
        rig.ask("add_block", add_request("/f", Block(*_fields(first, 20))))
    assert rig.dump() == before


def test_an_abandoned_block_is_gone_and_a_retry_finds_nothing() -> None:
    rig = opened()
    block = add(rig)
    request = c.AbandonBlockRequestProto(src="/f", holder="c1", b=extended(block))
    rig.ask("abandon_block", request)
    assert rig.state.blocks.status.stored(block.block_id) is None
    before = rig.dump()
    rig.ask("abandon_block", request, client_id=b"")
    assert rig.dump() == before


def test_more_datanodes_for_a_pipeline_that_lost_some() -> None:
    rig = opened(nodes=4)
    located = rig.ask("add_block", add_request("/f")).block
    kept, lost = located.locs[0], located.locs[1]
    answer = rig.ask(
        "get_additional_datanode",
        c.GetAdditionalDatanodeRequestProto(
            src="/f",
            blk=located.b,
            existings=[kept],
            excludes=[lost],
            numAdditionalNodes=1,
            clientName="c1",
            existingStorageUuids=[located.storageIDs[0]],
        ),
    ).block
    assert answer.locs[0].id == kept.id
    assert len(answer.locs) == 2
    assert answer.locs[1].id.hostName not in (kept.id.hostName, lost.id.hostName)


# --- complete ---


def test_complete_is_true_once_every_block_has_its_replica() -> None:
    rig = opened()
    last = Block(*_fields(add(rig), 77))
    rig.received(last, "d1")
    assert rig.ask("complete", complete_request("/f", last)).result
    close = rig.log.ops()[-1]
    assert isinstance(close, CloseOp)
    assert close.blocks == (last,)
    assert rig.ask("is_file_closed", c.IsFileClosedRequestProto(src="/f")).result
    logged = rig.log.changes()
    assert rig.ask("complete", complete_request("/f", last)).result, "a retry with another id"
    assert rig.log.changes() == logged


def test_complete_refuses_a_block_that_is_not_the_files_last() -> None:
    rig = opened()
    block_id, length, stamp = _fields(add(rig), 77)
    with pytest.raises(IOFault, match="inconsistent block"):
        rig.ask("complete", complete_request("/f", Block(block_id + 1, length, stamp)))


def test_a_file_may_be_closed_before_its_last_block_is_reported() -> None:
    rig = opened(dfs__namenode__file__close__num_committed_allowed="1")
    last = Block(*_fields(add(rig), 77))
    assert rig.ask("complete", complete_request("/f", last)).result
    assert stored(rig, last) == (last, BlockState.COMMITTED)
    with pytest.raises(RetriableError, match="is COMMITTED but not yet COMPLETE"):
        rig.ask("append", c.AppendRequestProto(src="/f", clientName="c1"), call_id=2)
    rig.received(last, "d2")
    assert stored(rig, last) == (last, BlockState.COMPLETE)


def test_complete_waits_a_little_for_a_report_on_its_way() -> None:
    async def story() -> tuple[bool, bool]:
        rig = opened()
        last = Block(*_fields(add(rig), 77))
        waiting = asyncio.ensure_future(rig.ask("complete", complete_request("/f", last)))
        await asyncio.sleep(0)
        before = waiting.done()
        rig.received(last, "d1")
        return before, (await waiting).result

    assert asyncio.run(story()) == (False, True)


def test_complete_is_false_when_no_report_comes_and_the_file_stays_open() -> None:
    async def story() -> tuple[bool, HandlerRig]:
        rig = opened()
        last = Block(*_fields(add(rig), 77))
        answer = await rig.ask("complete", complete_request("/f", last))
        return answer.result, rig

    result, rig = asyncio.run(story())
    assert not result
    assert not rig.ask("is_file_closed", c.IsFileClosedRequestProto(src="/f")).result


def test_a_repeated_complete_is_never_false_if_clients_have_a_short_timeout() -> None:
    async def ask(retry_count: int, options: dict[str, str]) -> bool:
        rig = opened(**options)  # type: ignore[arg-type]
        request = complete_request("/f", Block(*_fields(add(rig), 77)))
        return bool((await rig.ask("complete", request, retry_count=retry_count)).result)

    with pytest.raises(RetriableError, match="Not replicated yet: /f"):
        asyncio.run(ask(1, dict(RECOMMENDED)))
    assert not asyncio.run(ask(0, dict(RECOMMENDED)))
    assert not asyncio.run(ask(1, {}))


def test_a_waiting_complete_fails_when_the_namenode_becomes_standby() -> None:
    async def story() -> None:
        rig = opened()
        last = Block(*_fields(add(rig), 77))
        waiting = asyncio.ensure_future(rig.ask("complete", complete_request("/f", last)))
        await asyncio.sleep(0)
        rig.state.log = None
        rig.received(last, "d1")
        with pytest.raises(StandbyError):
            await waiting

    asyncio.run(story())


def test_an_empty_file_is_complete_at_once() -> None:
    assert opened().ask("complete", complete_request("/f")).result


def test_fsync_makes_a_length_durable() -> None:
    rig = opened()
    block = add(rig)
    rig.ask("fsync", c.FsyncRequestProto(src="/f", client="c1", lastBlockLength=50))
    op = rig.log.ops()[-1]
    assert isinstance(op, UpdateBlocksOp)
    assert op.blocks == (Block(block.block_id, 50, block.gen_stamp),)


# --- pipelines ---


def test_a_pipeline_continues_with_a_newer_generation_stamp() -> None:
    rig = opened()
    block = add(rig)
    renewed = rig.ask(
        "update_block_for_pipeline",
        c.UpdateBlockForPipelineRequestProto(block=extended(block), clientName="c1"),
    ).block
    newer = Block(block.block_id, 40, GenStamp(renewed.b.generationStamp))
    assert newer.gen_stamp > block.gen_stamp
    assert len(renewed.locs) == 3
    rig.ask("update_pipeline", pipeline_of(block, newer), call_id=20)
    assert stored(rig, block) == (newer, BlockState.UNDER_CONSTRUCTION)
    target, _ = rig.state.blocks.status.expected(block.block_id)
    assert target.node.host == "d1"
    before = rig.dump()
    rig.ask("update_pipeline", pipeline_of(block, newer), call_id=20)
    assert rig.dump() == before
    with pytest.raises(IOFault, match="does not have a larger generation stamp"):
        rig.ask("update_pipeline", pipeline_of(block, newer), call_id=21)
    assert rig.dump() == before


def test_a_retried_update_pipeline_is_known_to_the_next_active() -> None:
    rig = opened()
    block = add(rig)
    newer = Block(block.block_id, 40, GenStamp(block.gen_stamp + 1))
    rig.ask("update_pipeline", pipeline_of(block, newer), call_id=20)
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    standby.activate()
    rig.ask("update_pipeline", pipeline_of(block, newer), call_id=20)
    assert standby.ask("update_pipeline", pipeline_of(block, newer), call_id=20).IsInitialized()
    assert standby.log.frames == []


def test_a_complete_block_has_no_pipeline() -> None:
    rig = opened()
    unknown = Block(BlockId(999), 0, GenStamp(1))
    with pytest.raises(IOFault, match="does not exist or is not under Construction"):
        rig.ask(
            "update_block_for_pipeline",
            c.UpdateBlockForPipelineRequestProto(block=extended(unknown), clientName="c1"),
        )


# --- append, truncate, concat ---


def append_request(path: str = "/f", flag: int = 0) -> c.AppendRequestProto:
    return c.AppendRequestProto(src=path, clientName="c1", flag=flag)


def test_append_reopens_the_last_block_and_names_where_it_is() -> None:
    rig = opened()
    last = write(rig, 128, 60)
    assert last is not None
    answer = rig.ask("append", append_request(), call_id=30)
    assert (block_of(answer.block), answer.block.offset) == (last, 128)
    # d3 has not reported yet, but belongs to the pipeline.
    assert sorted(node.id.hostName for node in answer.block.locs) == ["d1", "d2", "d3"]
    assert answer.stat.length == 188
    assert stored(rig, last) == (last, BlockState.UNDER_CONSTRUCTION)
    before = rig.dump()
    again = rig.ask("append", append_request(), call_id=30)
    assert block_of(again.block) == last
    assert rig.dump() == before


def test_the_next_active_answers_a_retried_append() -> None:
    rig = opened()
    last = write(rig, 60)
    rig.ask("append", append_request(), call_id=30)
    standby = HandlerRig(active=False)
    rig.replay_into(standby)
    standby.activate()
    assert last is not None
    with pytest.raises(RetriableError, match="no DataNode has reported the last block of /f yet"):
        standby.ask("append", append_request(), call_id=30)
    standby.add_nodes("d1")
    standby.received(last, "d1")
    answer = standby.ask("append", append_request(), call_id=30)
    assert block_of(answer.block) == last
    assert len(answer.block.locs) == 1
    assert answer.stat.length == 60
    assert standby.log.frames == []


def test_append_to_an_empty_file_names_no_block() -> None:
    rig = opened()
    write(rig)
    answer = rig.ask("append", append_request(), call_id=30)
    assert not answer.HasField("block")
    assert isinstance(rig.log.ops()[-1], AppendOp)


def test_append_to_a_new_block_leaves_the_last_one_closed() -> None:
    rig = opened()
    last = write(rig, 60)
    assert last is not None
    rig.ask("append", append_request(flag=NEW_BLOCK_FLAG), call_id=30)
    assert stored(rig, last) == (last, BlockState.COMPLETE)
    added = rig.ask("add_block", add_request("/f", last)).block
    assert added.offset == 60
    assert added.b.blockId != last.block_id


def test_append_to_a_missing_file_is_refused() -> None:
    rig = opened()
    before = rig.dump()
    with pytest.raises(FileNotFound):
        rig.ask("append", append_request("/no"), call_id=30)
    assert rig.dump() == before


@pytest.mark.parametrize(("length", "recovers"), [(128, False), (100, True)])
def test_truncate_at_a_boundary_is_done_and_inside_a_block_recovers_it(
    length: int, recovers: bool
) -> None:
    rig = opened()
    write(rig, 128, 60)
    answer = rig.ask(
        "truncate", c.TruncateRequestProto(src="/f", clientName="c1", newLength=length)
    )
    assert answer.result is not recovers
    info = rig.ask("get_file_info", c.GetFileInfoRequestProto(src="/f")).fs
    assert info.length == 128, "until the replicas are cut"
    commands = [command for name in ("d1", "d2", "d3") for command in rig.heartbeat(name)]
    recoveries = [
        k for k in commands if k.cmdType == datanode.DatanodeCommandProto.BlockRecoveryCommand
    ]
    assert len(recoveries) == (1 if recovers else 0)
    if recovers:
        (block,) = recoveries[0].recoveryCmd.blocks
        assert block.truncateBlock.numBytes == 100


def test_concat_moves_the_blocks_once() -> None:
    rig, _ = busy()
    request = c.ConcatRequestProto(trg="/closed", srcs=["/closed2"])
    rig.ask("concat", request, call_id=40)
    info = rig.ask("get_file_info", c.GetFileInfoRequestProto(src="/closed")).fs
    assert info.length == 256
    before = rig.dump()
    rig.ask("concat", request, call_id=40)
    assert rig.dump() == before
    with pytest.raises(FileNotFound):
        rig.ask("concat", request, call_id=41)


# --- leases ---


def test_renewing_keeps_a_lease_and_an_unknown_holder_is_no_error() -> None:
    rig = opened()
    rig.clock.ms += SOFT_LIMIT_MS
    rig.ask("renew_lease", c.RenewLeaseRequestProto(clientName="c1"))
    rig.ask("renew_lease", c.RenewLeaseRequestProto(clientName="nobody"))
    rig.clock.ms += SOFT_LIMIT_MS
    with pytest.raises(AlreadyBeingCreated):
        rig.ask("append", c.AppendRequestProto(src="/f", clientName="c2"), call_id=2)


def test_recover_lease_closes_a_file_whose_blocks_are_complete() -> None:
    rig = opened()
    assert rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2")).result
    assert rig.ask("is_file_closed", c.IsFileClosedRequestProto(src="/f")).result
    logged = rig.log.changes()
    assert rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2")).result
    assert rig.log.changes() == logged


def test_recover_lease_has_a_datanode_recover_the_last_block() -> None:
    rig = opened()
    block = add(rig)
    answer = rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2"))
    assert not answer.result
    assert isinstance(rig.log.ops()[-1], ReassignLeaseOp)
    assert stored(rig, block)[1] == BlockState.UNDER_RECOVERY
    commands = [command for name in ("d1", "d2", "d3") for command in rig.heartbeat(name)]
    (command,) = [k for k in commands if k.HasField("recoveryCmd")]
    (recovering,) = command.recoveryCmd.blocks
    assert recovering.block.b.blockId == block.block_id
    assert recovering.newGenStamp == rig.state.namespace.gen_stamp


def test_recover_lease_again_leaves_the_recovery_alone() -> None:
    rig = opened()
    add(rig)
    request = c.RecoverLeaseRequestProto(src="/f", clientName="c2")
    rig.ask("recover_lease", request)
    stamp = rig.state.namespace.gen_stamp
    assert not rig.ask("recover_lease", request).result
    assert rig.state.namespace.gen_stamp == stamp
    commands = [command for name in ("d1", "d2", "d3") for command in rig.heartbeat(name)]
    assert sum(command.HasField("recoveryCmd") for command in commands) == 1


def test_a_committed_but_unreported_block_is_recovered() -> None:
    """The writer died after committing the block, its DataNodes before reporting it."""
    rig = opened()
    block = add(rig)
    last = replace(block, num_bytes=60)
    rig.state.blocks.writes.commit_block(last)
    answer = rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2"))
    assert not answer.result
    assert stored(rig, block)[1] == BlockState.UNDER_RECOVERY


def test_an_append_during_a_recovery_gets_a_retriable_error() -> None:
    rig = opened()
    add(rig)
    rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2"))
    with pytest.raises(RecoveryInProgress):
        rig.ask("append", c.AppendRequestProto(src="/f", clientName="c3"), call_id=50)


def test_replicas_that_a_client_reports_are_marked_corrupt() -> None:
    rig = opened()
    last = write(rig, 60)
    assert last is not None
    located = rig.state.blocks.locations.located_block(last.block_id, 0)
    del located.locs[1:]
    bad = located.locs[0].id.hostName
    rig.ask("report_bad_blocks", c.ReportBadBlocksRequestProto(blocks=[located]))
    left = rig.state.blocks.locations.located_block(last.block_id, 0)
    assert [node.id.hostName for node in left.locs] == [n for n in ("d1", "d2") if n != bad]


def test_a_block_keeps_the_length_that_its_dead_writer_has_committed() -> None:
    rig = opened()
    block = replace(add(rig), num_bytes=100)
    rig.state.blocks.writes.commit_block(block)  # The first `complete` came before any report.
    rig.received(block, "d1")
    reading = c.GetBlockLocationsRequestProto(src="/f", offset=0, length=1000)
    found = rig.ask("get_block_locations", reading).locations
    assert (found.fileLength, found.isLastBlockComplete) == (0, False)
    assert rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c2")).result
    assert rig.ask("get_block_locations", reading).locations.fileLength == 100


def test_a_writer_gets_no_new_pipeline_once_its_lease_is_being_recovered() -> None:
    rig = opened()
    block = add(rig)
    rig.ask("recover_lease", c.RecoverLeaseRequestProto(src="/f", clientName="c1"))
    with pytest.raises(IOFault, match="is not under Construction"):
        rig.ask("update_pipeline", pipeline_of(block, replace(block, gen_stamp=GenStamp(2000))))


def test_a_snapshot_does_not_keep_an_empty_block_that_the_file_drops() -> None:
    rig = opened()
    block = add(rig)
    rig.ask("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot="/"))
    rig.ask("create_snapshot", c.CreateSnapshotRequestProto(snapshotRoot="/", snapshotName="s"))
    rig.ask("abandon_block", c.AbandonBlockRequestProto(b=extended(block), src="/f", holder="c1"))
    assert rig.state.blocks.status.stored(block.block_id) is None
    assert rig.state.namespace.blocks.total == 0


def test_a_directorys_policy_reaches_every_choice_of_targets() -> None:
    rig = opened("/d/f", nodes=4)
    rig.ask("set_storage_policy", c.SetStoragePolicyRequestProto(src="/d", policyName="COLD"))
    with pytest.raises(IOFault, match="could only be written to 0"):
        add(rig, path="/d/f")
    for name, registered in rig.nodes.items():
        request = datanode.HeartbeatRequestProto(registration=registered)
        for number, kind in enumerate((hdfs.DISK, hdfs.ARCHIVE)):
            storage = hdfs.DatanodeStorageProto(storageUuid=f"{name}-s{number}", storageType=kind)
            request.reports.add(
                storageUuid=storage.storageUuid, storage=storage, capacity=9999, remaining=9999
            )
        rig.state.blocks.heartbeats.heartbeat(request, rig.clock.now_ms(), 0)
    located = rig.ask("add_block", add_request("/d/f")).block
    assert list(located.storageTypes) == [hdfs.ARCHIVE] * 3
    more = c.GetAdditionalDatanodeRequestProto(
        src="/d/f",
        blk=located.b,
        existings=located.locs[:2],
        existingStorageUuids=located.storageIDs[:2],
        numAdditionalNodes=1,
        clientName="c1",
    )
    assert list(rig.ask("get_additional_datanode", more).block.storageTypes) == [hdfs.ARCHIVE] * 3
    blocks = rig.state.blocks.blocks
    assert blocks.policy(blocks.row(located.b.blockId)).name == "COLD"
