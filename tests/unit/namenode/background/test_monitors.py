"""Periodic checks of a NameNode, in virtual time."""

from __future__ import annotations

import asyncio
import errno
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import SafeModeFault, StorageError
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog.ops import (
    CloseOp,
    EditOp,
    PermissionStatus,
    ReassignLeaseOp,
    SetGenstampV2Op,
    TruncateOp,
)
from hdfsd.namenode.background.monitors import HANDOVER_MS
from hdfsd.namenode.namespace import mutate
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode, hdfs
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import LivingNameNode, call, on_virtual_time

c = client_namenode
MODE = acl.FsPermissionProto(perm=0o644)
HARD_LIMIT = {"dfs__namenode__lease_hard_limit_sec": "100"}


async def active(made: LivingNameNode) -> None:
    await made.lifecycle.start()
    await made.lifecycle.become_active()


def create(made: LivingNameNode, path: str) -> None:
    made.client.create(
        c.CreateRequestProto(
            src=path,
            masked=MODE,
            clientName="c1",
            createFlag=1,
            createParent=True,
            replication=1,
            blockSize=10,
        ),
        call("create", call_id=1),
    )


async def logged(made: LivingNameNode) -> list[EditOp]:
    assert made.lifecycle.committer is not None
    assert made.content is not None
    await made.lifecycle.committer.durable()
    return [op for op, _ in made.content.ops()]


def test_leases_past_the_hard_limit_are_released(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "hdfsd.blocks")

    async def story(made: LivingNameNode) -> None:
        await active(made)
        create(made, "/f")
        await asyncio.sleep(95)
        assert not any(isinstance(op, CloseOp) for op in await logged(made))
        await asyncio.sleep(10)
        assert [op.path for op in await logged(made) if isinstance(op, CloseOp)] == ["/f"]
        assert len(made.state.namespace.leases) == 0

    on_virtual_time(story, **HARD_LIMIT)
    assert caplog.messages[-2:] == [
        "releasing the lease of c1: it is past its hard limit",
        "lease recovery has closed /f",
    ]


def test_a_lease_with_an_open_block_goes_to_the_namenode_for_recovery() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        blocks, now_ms = made.state.blocks, made.ports.clock.now_ms()
        reg = registration("d1", 1)
        blocks.heartbeats.register(reg, "10.0.0.1", now_ms)
        create(made, "/f")
        namespace = made.state.namespace
        add: Any = c.AddBlockRequestProto(src="/f", clientName="c1")
        blocks.heartbeats.heartbeat(_heartbeat(reg), now_ms, 0)
        located = made.client.add_block(add, call("addBlock")).block
        await asyncio.sleep(120)
        assert any(isinstance(op, ReassignLeaseOp) for op in await logged(made))
        assert blocks.status.is_under_recovery(located.b.blockId)
        holder = namespace.leases.holder_of(namespace.last_inode_id)
        assert holder is not None
        assert holder.startswith("HDFS_NameNode")

    on_virtual_time(story, **HARD_LIMIT)


def test_a_lease_that_cannot_be_released_yet_is_tried_again() -> None:
    """The client has completed the file, but the only DataNode with the last block is gone."""

    async def story(made: LivingNameNode) -> None:
        await active(made)
        blocks, now_ms = made.state.blocks, made.ports.clock.now_ms()
        reg = registration("d1", 1)
        blocks.heartbeats.register(reg, "10.0.0.1", now_ms)
        blocks.heartbeats.heartbeat(_heartbeat(reg), now_ms, 0)
        create(made, "/f")
        add = c.AddBlockRequestProto(src="/f", clientName="c1")
        last = made.client.add_block(add, call("addBlock")).block.b
        last.numBytes = 7
        complete = c.CompleteRequestProto(src="/f", clientName="c1", last=last)
        answer = await made.client.complete(complete, call("complete"))  # type: ignore[misc]
        assert not answer.result
        blocks.heartbeats.error_report(reg, datanode.ErrorReportRequestProto.FATAL_DISK_ERROR)
        running = asyncio.ensure_future(made.lifecycle.run())
        await asyncio.sleep(150)
        assert not running.done(), "the NameNode goes on"
        assert len(made.state.namespace.leases) == 1
        blocks.heartbeats.register(reg, "10.0.0.1", made.ports.clock.now_ms())
        blocks.heartbeats.heartbeat(_heartbeat(reg), made.ports.clock.now_ms(), 0)
        block = hdfs.BlockProto(blockId=last.blockId, genStamp=last.generationStamp, numBytes=7)
        change = datanode.ReceivedDeletedBlockInfoProto(block=block, status=1)
        change.status = datanode.ReceivedDeletedBlockInfoProto.RECEIVED
        storage = datanode.StorageReceivedDeletedBlocksProto(storageUuid="s0", blocks=[change])
        blocks.reports.received_and_deleted(
            datanode.BlockReceivedAndDeletedRequestProto(
                registration=reg, blockPoolId="BP-1-127.0.0.1-1", blocks=[storage]
            ),
            made.ports.clock.now_ms(),
        )
        await asyncio.sleep(110)
        assert len(made.state.namespace.leases) == 0
        running.cancel()

    on_virtual_time(story, **HARD_LIMIT)


def _heartbeat(reg: Any) -> Any:
    return datanode.HeartbeatRequestProto(
        registration=reg,
        reports=[hdfs.StorageReportProto(storageUuid="s0", capacity=1 << 40, remaining=1 << 40)],
    )


def test_leases_stay_while_safe_mode_lasts() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        create(made, "/f")
        made.state.blocks.safe_mode.enter()
        await asyncio.sleep(300)
        assert len(made.state.namespace.leases) == 1

    on_virtual_time(story, **HARD_LIMIT)


def test_safe_mode_ends_at_the_recheck_after_its_extension() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        reg, blocks = registration("d1", 1), made.state.blocks
        blocks.heartbeats.register(reg, "10.0.0.1", made.ports.clock.now_ms())
        blocks.heartbeats.heartbeat(_heartbeat(reg), made.ports.clock.now_ms(), 0)
        await asyncio.sleep(0.9)
        assert blocks.safe_mode.active
        await asyncio.sleep(0.4)
        assert not blocks.safe_mode.active

    on_virtual_time(
        story,
        dfs__namenode__safemode__min__datanodes="1",
        dfs__namenode__safemode__extension="1000",
        dfs__namenode__safemode__recheck__interval="200",
    )


def test_a_file_that_is_gone_meanwhile_is_passed_over() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        create(made, "/f")
        inode_id = made.state.namespace.last_inode_id
        request = c.DeleteRequestProto(src="/f", recursive=False)
        made.client.delete(request, call("delete", call_id=2))
        before = made.state.applied_txid
        made.monitors._release(inode_id, mutate.release_lease)
        assert made.state.applied_txid == before

    on_virtual_time(story)


def test_truncations_of_the_previous_active_are_finished_at_once() -> None:
    """The client waits until the file is closed and does not repeat its call."""

    async def story(made: LivingNameNode) -> None:
        await active(made)
        blocks, now_ms = made.state.blocks, made.ports.clock.now_ms()
        reg = registration("d1", 1)
        blocks.heartbeats.register(reg, "10.0.0.1", now_ms)
        blocks.heartbeats.heartbeat(_heartbeat(reg), now_ms, 0)
        create(made, "/f")
        add = c.AddBlockRequestProto(src="/f", clientName="c1")
        last = made.client.add_block(add, call("addBlock")).block.b
        made.state.commit([SetGenstampV2Op(1002), _cut(made, last.blockId)], now_ms)
        await asyncio.sleep(10)
        assert blocks.status.is_under_recovery(last.blockId)
        assert blocks.status.truncating_to(last.blockId) == 3
        first = blocks.status.recovery_id(last.blockId)
        blocks.heartbeats.register(
            reg, "10.0.0.1", made.ports.clock.now_ms()
        )  # It has lost its commands.
        await asyncio.sleep(10)
        assert blocks.status.recovery_id(last.blockId) == first + 1

    on_virtual_time(story)


def _cut(made: LivingNameNode, block_id: int) -> EditOp:
    """Closes the file with 7 bytes and returns the edit that truncates it to 3."""
    namespace, blocks = made.state.namespace, made.state.blocks
    row = namespace.lookup("/f")
    whole = Block(BlockId(block_id), 7, GenStamp(1001))
    close = CloseOp(0, "/f", 1, 5, 5, 10, (whole,), PermissionStatus("hdfs", "supergroup", 0o644))
    made.state.commit([close], made.ports.clock.now_ms())
    blocks.writes.commit_block(whole)
    blocks.recoveries.finish_recovery(whole, blocks.datanodes.select(["uuid-d1"], ["s0"]))
    assert blocks.status.is_complete(whole.block_id)
    assert namespace.blocks.length(row) == 7
    return TruncateOp("/f", "c1", "10.0.0.1", 3, 5, replace(whole, gen_stamp=GenStamp(1002)))


def test_a_standby_releases_no_leases() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        create(made, "/f")
        await made.lifecycle.become_standby()
        applied = made.state.applied_txid
        await asyncio.sleep(300)
        assert (len(made.state.namespace.leases), made.state.applied_txid) == (1, applied)

    on_virtual_time(story, **HARD_LIMIT)


def test_a_silent_datanode_is_dead_in_time() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        reg = registration("d1", 1)
        now_ms = made.ports.clock.now_ms()
        made.state.blocks.heartbeats.register(reg, "10.0.0.1", now_ms)
        made.state.blocks.heartbeats.heartbeat(_heartbeat(reg), now_ms, 0)
        assert made.state.blocks.datanodes.live_count() == 1
        await asyncio.sleep(made.settings.blocks.dead_after_ms / 1000 + 10)
        assert made.state.blocks.datanodes.live_count() == 0

    on_virtual_time(story)


def test_a_full_disk_is_unhealthy_and_safe_mode_until_there_is_room_again() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        platter = made.ports.machine.platter
        enough = platter.capacity_bytes
        assert made.monitors.unhealthy is None
        platter.capacity_bytes = made.settings.resources.reserved_bytes
        await asyncio.sleep(7)
        assert made.monitors.unhealthy is not None
        assert "/name has" in made.monitors.unhealthy
        assert not made.state.blocks.safe_mode.active, "another one may take over first"
        await asyncio.sleep(10)
        with pytest.raises(SafeModeFault, match="Resources are low on NN"):
            create(made, "/f")
        platter.capacity_bytes = enough
        await asyncio.sleep(10)
        assert made.monitors.unhealthy is None
        create(made, "/f")

    on_virtual_time(story)


def test_a_standby_with_a_full_disk_is_unhealthy_but_not_in_safe_mode() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        made.ports.machine.platter.capacity_bytes = 1
        await asyncio.sleep(10)
        assert made.monitors.unhealthy is not None
        assert not made.state.blocks.safe_mode.resources_low

    on_virtual_time(story)


class LostDisk:
    """A disk on which every write fails."""

    def free_bytes(self, path: str) -> int:
        raise OSError(errno.EROFS, "Read-only file system", path)


def test_a_name_directory_that_is_lost_is_as_bad_as_a_full_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made)
        monkeypatch.setattr(made.monitors._disk, "free_bytes", LostDisk().free_bytes)
        await asyncio.sleep(10)
        assert made.monitors.unhealthy == (
            "too few directories have room: /name can't be written to: Read-only file system"
        )
        monkeypatch.undo()
        await asyncio.sleep(10)
        assert made.monitors.unhealthy is None

    on_virtual_time(story)


def test_without_a_name_directory_it_makes_way_and_ends() -> None:
    """A write to the last directory failed; only a new process will use it again."""

    async def story(made: LivingNameNode) -> None:
        await active(made)
        made.storage.set_aside("/name", "it failed")
        made.monitors.check_disks()
        assert made.monitors.unhealthy == "every name directory has failed: /name: it failed"
        began_s = asyncio.get_running_loop().time()
        with pytest.raises(StorageError, match="every name directory has failed: /name: it failed"):
            await made.lifecycle.run()
        lasted_s = asyncio.get_running_loop().time() - began_s
        assert lasted_s * 1000 >= HANDOVER_MS, "clients look elsewhere by then"

    on_virtual_time(story)


@pytest.mark.parametrize(("wanted", "healthy"), [("1", True), ("2", True), ("3", False)])
def test_so_many_volumes_must_have_space(wanted: str, healthy: bool) -> None:
    class Disk:
        def free_bytes(self, path: str) -> int:
            return {"/name": 1 << 40, "/more": 1 << 40, "/full": 5}[path]

    async def story(made: LivingNameNode) -> None:
        made.monitors._disk = Disk()  # type: ignore[assignment]
        made.monitors.check_disks()
        assert (made.monitors.unhealthy is None) is healthy
        if not healthy:
            assert made.monitors.unhealthy == (
                "too few directories have room: /full has 5 bytes free of 104857600"
            )

    on_virtual_time(
        story,
        **{
            "dfs.namenode.resource.checked.volumes": "/more,/full",
            "dfs.namenode.resource.checked.volumes.minimum": wanted,
        },
    )


@pytest.mark.parametrize("required", ["", "/second"])
def test_a_full_edits_directory_is_unhealthy_only_if_it_is_required(required: str) -> None:
    async def story(made: LivingNameNode) -> None:
        disk: Any = made.ports.disk
        disk.free_bytes = lambda path: 0 if path == "/second" else 1 << 40
        made.monitors.check_disks()
        assert ("/second has 0 bytes free" in (made.monitors.unhealthy or "")) == bool(required)

    on_virtual_time(
        story,
        dfs__namenode__name__dir="/name,/second",
        dfs__namenode__edits__dir__required=required,
    )
