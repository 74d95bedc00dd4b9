"""Clients that write files: whole ones, or one call of the protocol at a time."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hdfsd.base.ids import Block
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.protocol.wire.messages import hdfs
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.paths import joined
from tests.campaigns.calls.requests import BLOCK_BYTES
from tests.support.fakes.small_namenode import block_of, extended


class Writer:
    """The client of one open file. It learns the file's state from the NameNodes, so that it can
    continue whatever an earlier call or an image has left open."""

    def __init__(self, cluster: Cluster, row: int) -> None:
        ns, self._cluster, self._dice = cluster.plain.ns, cluster, cluster.dice
        self._path, self._client = ns.path_of_row(row), ns.open_files[row].client_name
        self._id, self._layout = ns.ids[row], attributes.striping(ns, row)
        self._last, self._storages = ns.blocks.last(row), list[str]()
        self._is_unreported = cluster.requests.usually(False, False, False, False, True)
        status = cluster.active.state.blocks.status
        if self._last is not None and ns.open_files[row].last_open:
            self._last = status.stored(self._last.block_id)
            if not status.is_complete(self._last.block_id):
                self._storages = [one.storage_id for one in status.expected(self._last.block_id)]

    async def _call(self, method: str, **given: Any) -> Any:
        usually = self._cluster.requests.usually
        client, path = usually(self._client, self._client, "other"), self._path
        known = dict.fromkeys(("clientName", "holder", "client"), client) | {"src": path}
        file_id = usually(self._id, 0, 0, self._id + 1)
        return await self._cluster.call(method, **known, fileId=file_id, flags=[], **given)

    def _block(self) -> hdfs.ExtendedBlockProto | None:
        """Returns the last block for a request. A confused client names another one."""
        if (last := self._last) is None:
            return None
        others = replace(last, block_id=last.block_id + 16), replace(last, gen_stamp=1)
        return extended(self._cluster.requests.usually(last, last, last, *others))

    def _write(self, *, is_finished: bool) -> None:
        """Adds bytes to the block that is being written, whose DataNodes then report it."""
        if self._last is None or not (self._storages or self._last.num_bytes == 0):
            return
        length = self._dice.pick((BLOCK_BYTES, 1 + self._dice.below(BLOCK_BYTES)))
        self._last = last = replace(self._last, num_bytes=max(self._last.num_bytes, length))
        stored: dict[int, Block] = dict.fromkeys(range(len(self._storages)), last)
        if (layout := self._layout) is not None:
            stored = {at: layout.unit(last, at) for at in layout.stored_indices(last.num_bytes)}
        for at, storage_id in enumerate(self._storages):
            if at in stored and not self._is_unreported:
                namenodes = self._cluster.namenodes
                self._cluster.datanodes.store(
                    namenodes, storage_id, stored[at], is_finished=is_finished
                )

    async def add_block(self) -> None:
        self._write(is_finished=True)
        if reply := await self._call("addBlock", previous=self._block()):
            self._last, self._storages = block_of(reply.block), [*reply.block.storageIDs]

    async def complete(self) -> None:
        self._write(is_finished=True)
        await self._call("complete", last=self._block())

    async def fsync(self) -> None:
        self._write(is_finished=False)
        length = self._last.num_bytes if self._storages else -1
        await self._call("fsync", lastBlockLength=length)

    async def abandon_block(self) -> None:
        if self._storages:
            await self._call("abandonBlock", b=self._block())

    async def replace_datanode(self) -> None:
        if not self._storages or self._layout is not None:
            return
        ids = [*map(self._cluster.datanodes.id_of, self._storages)]
        await self._call(
            "getAdditionalDatanode",
            blk=self._block(),
            existings=[hdfs.DatanodeInfoProto(id=one) for one in ids],
            existingStorageUuids=self._storages,
            numAdditionalNodes=1,
        )
        if reply := await self._call("updateBlockForPipeline", block=self._block()):
            renewed = extended(block_of(reply.block, self._last.num_bytes))
            await self._call(
                "updatePipeline",
                oldBlock=self._block(),
                newBlock=renewed,
                newNodes=ids,
                storageIDs=self._storages,
            )


async def continue_a_file(cluster: Cluster, action: str) -> None:
    """Lets the writer of an open file make its next call, which `action` names."""
    cluster.follow()
    ns = cluster.plain.ns
    if rows := sorted(row for row, record in ns.open_files.items() if record.recovery is None):
        await getattr(Writer(cluster, cluster.dice.pick(rows)), action)()


async def write_file(cluster: Cluster, path: str, blocks: int, **given: Any) -> None:
    if reply := await cluster.call("create", src=path, **given):
        ns = cluster.plain.ns
        if (row := ns.row_of(reply.fs.fileId)) in ns.open_files:
            writer = Writer(cluster, row)
            for _ in range(blocks):
                await writer.add_block()
            await writer.complete()


async def fill_a_directory(cluster: Cluster) -> None:
    """Writes several files that are alike, as a job does."""
    dice, paths = cluster.dice, cluster.requests.paths
    directory = dice.pick((paths.new(), paths.new(), paths.existing(DIRECTORY)))
    given = {"replication": dice.pick((1, 2, 3)), "ecPolicyName": None}
    given["storagePolicy"] = dice.pick((None, None, None, None, "ONE_SSD", "COLD"))
    counts = dice.pick(((0,), (1,), (1,), (0, 1, 1, 2, 3), (1, 10)))
    for number in range(dice.pick((2, 4, 9))):
        await write_file(cluster, joined(directory, f"f{number}"), dice.pick(counts), **given)
