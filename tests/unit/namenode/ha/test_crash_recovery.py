"""The mark of a crash stays until a checked image has the edits that may have caused it."""

from __future__ import annotations

import asyncio
from typing import Any

from hdfsd.base.errors import StorageError
from hdfsd.base.ports.forked_writer import SnapshotLost
from hdfsd.namenode.ha.crash_recovery import CrashRecovery
from hdfsd.namenode.storage.crash_mark import mark_paths, read_mark
from hdfsd.namenode.storage.image_check import checker
from hdfsd.protocol.wire.messages import ha_service
from tests.support.fakes.small_namenode import (
    LivingNameNode,
    durable,
    mkdirs,
    on_virtual_time,
    on_virtual_time_with_two,
)

MINUTE_S, HOUR_S = 60, 3600


class Peer:
    def __init__(self, made: LivingNameNode) -> None:
        self._made = made

    async def call(self, *_: object, **__: object) -> Any:
        state = ha_service.ACTIVE if self._made.state.is_active else ha_service.STANDBY
        return ha_service.GetServiceStatusResponseProto(state=state)


async def recovering(made: LivingNameNode, *peers: Any) -> asyncio.Task[None]:
    disk = made.ports.disk
    made.storage._check = checker(disk, made.writer)
    await disk.write_atomic(mark_paths(made.settings)[0], b"")
    recovery = CrashRecovery(
        settings=made.settings.after_crash(read_mark(made.settings, disk)),
        ports=made.ports,
        state=made.state,
        storage=made.storage,
        lifecycle=made.lifecycle,
        monitors=made.monitors,
        ha_peers=peers,
    )
    return asyncio.create_task(recovery.run())


def is_marked(made: LivingNameNode) -> bool:
    return bool(read_mark(made.settings, made.ports.disk))


def test_a_standby_waits_for_an_active_namenode_and_its_edits() -> None:
    async def story(standby: LivingNameNode, other: LivingNameNode) -> None:
        task = await recovering(standby, Peer(other))
        await asyncio.sleep(MINUTE_S)
        assert (is_marked(standby), standby.writer.written) == (True, [])
        await other.lifecycle.become_active()
        mkdirs(other, "/a")
        await durable(other)
        await task
        assert standby.storage.newest_image_txid() == other.state.applied_txid
        assert not is_marked(standby)

    on_virtual_time_with_two(story)


def test_an_active_namenode_saves_an_image_and_keeps_the_journal() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        mkdirs(made, "/a")
        txid, purged = made.state.applied_txid, []

        async def purge(first_txid: int) -> None:
            purged.append(first_txid)

        made.lifecycle.committer.purge = purge
        await (await recovering(made))
        assert [image.txid for image in made.storage.images()] == [txid + 1]
        assert (is_marked(made), purged) == (False, [])

    keys = {"dfs.namenode.num.extra.edits.retained": "0"}
    on_virtual_time(story, **keys, **{"dfs.namenode.num.checkpoints.retained": "1"})


def test_an_image_counts_only_if_it_was_saved_and_checked() -> None:
    async def out_of_memory(check: object) -> None:
        raise SnapshotLost("out of memory")

    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        look, made.writer.fail = made.writer.look, StorageError("the disk is full")
        task = await recovering(made)
        await asyncio.sleep(MINUTE_S)
        made.writer.fail, made.writer.look = None, out_of_memory
        await asyncio.sleep(HOUR_S)
        assert (is_marked(made), len(made.writer.written)) == (True, 1)
        made.writer.look = look
        await task
        assert (is_marked(made), len(made.writer.written)) == (False, 2)

    on_virtual_time(story, ha=False)
