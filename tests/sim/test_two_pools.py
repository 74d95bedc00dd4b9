"""Two nameservices with equal block ids share DataNodes that are killed and started again."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import namenodes
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address, NamespaceInfo, TxId
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.datanode.volumes.store import Store
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import PATIENT, BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.file_model import Damage, FileModel
from simulator.blocks.seeds import OPTIONS
from simulator.blocks.system import simulated_system
from simulator.cluster import INFO, RPC_PORT, USER
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, run_scenario
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant

pytestmark = pytest.mark.sim

SECOND = "other"
"""The name of the second nameservice, and of the machine of its only NameNode."""
BLOCK_BYTES, FILES, DATANODES, READS_MAX = 1024, 3, 2, 10
ATTACHED_S = 60


class Federation(BlockCluster):
    """The cluster of the world of blocks, and a second nameservice on the same DataNodes."""

    def __init__(self, world: SimWorld) -> None:
        tokens = {"dfs.block.access.token.enable": "true"}
        super().__init__(world, OPTIONS | tokens, datanodes=DATANODES, restart_ms=30)
        own = {
            "dfs.nameservices": SECOND,
            f"dfs.namenode.rpc-address.{SECOND}": f"{SECOND}:{RPC_PORT}",
            "dfs.namenode.name.dir": "/name",
            "dfs.namenode.safemode.extension": "0",
        }
        conf = Configuration.parse([], OPTIONS | tokens | own)
        self.machines[SECOND] = world.add_machine(SECOND)
        self._settings[SECOND] = NameNodeSettings.from_configuration(conf, SECOND.__eq__)
        self._add(SECOND, "namenode", self._namenode)
        served = {**self._datanode_settings.nameservices, SECOND: namenodes(conf, SECOND)}
        self._datanode_settings = replace(self._datanode_settings, nameservices=served)

    async def format_second(self, process: Process) -> None:
        settings = self._settings[SECOND]
        storage = NameStorage(
            disk=process.disk, image_dirs=settings.name_dirs, edits_dirs=settings.edits_dirs
        )
        storage.lock()
        await storage.format(NamespaceInfo(INFO.storage, "BP-2-10.0.0.2-2"), "")

        async def body() -> Any:
            yield self.first_image

        await storage.receive_image(TxId(0), body(), size=len(self.first_image), md5_hex=None)

    def has_all_reports(self) -> bool:
        second = self.namenodes.get(SECOND)
        return all(
            state is not None
            and sum(node.has_reported for node in state.blocks.datanodes.live()) == DATANODES
            for state in (self.active_state(), second.state if second else None)
        )


class Run:
    """Both nameservices write files. One deletes its own, and the other must keep all of its."""

    def __init__(self, world: SimWorld, dice: SimDice) -> None:
        self.cluster, self._world, self._dice = Federation(world), world, dice
        self._outside = world.add_machine("clients")
        self._files: dict[bool, list[FileModel]] = {False: [], True: []}
        self._block_ids: dict[bool, set[int]] = {False: set(), True: set()}

    async def scenario(self) -> None:
        loop, cluster = self._world.loop, self.cluster
        tasks = [loop.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            await cluster.machines[SECOND].start("format", cluster.format_second).ended
            tasks += cluster.supervise("namenode", "zkfc", "datanode")
            while not cluster.has_all_reports():
                assert loop.time() < ATTACHED_S, "the DataNodes have not reported to both"
                await asyncio.sleep(0.1)
            await asyncio.gather(*(self._as_client(self._write, one) for one in self._files))
            assert self._block_ids[False] == self._block_ids[True]
            await self._kill_a_datanode()
            await asyncio.gather(*(self._as_client(self._read, one) for one in self._files))
            deletes = self._dice.chance(0.5)
            await self._as_client(self._delete, deletes)
            await self._kill_a_datanode()
            await asyncio.sleep(5)
            await self._as_client(self._read, not deletes)
        finally:
            for task in tasks:
                task.cancel()

    async def _kill_a_datanode(self) -> None:
        await asyncio.sleep(self._dice.fraction())
        process = self.cluster.nodes[f"dn{1 + self._dice.below(DATANODES)}/datanode"].process
        assert process is not None
        process.kill()

    async def _as_client(self, work: Any, is_second: bool) -> None:
        async def main(process: Process) -> None:
            client = BlockClient(self.cluster, process)
            if is_second:
                client._proxy = NameNodeProxy(
                    [Address(SECOND, RPC_PORT)],
                    network=process.network,
                    dice=process.dice,
                    user=USER,
                    backoff=PATIENT,
                    timeout_ms=3000,
                )
            await client.threads.start(lambda: work(client, is_second))

        process = self._outside.start(f"{work.__name__}-{is_second}", main)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    def _write(self, client: BlockClient, is_second: bool) -> None:
        for number in range(FILES):
            file = FileModel(f"/{number}", Damage())
            file.content += client.dice.token(BLOCK_BYTES + 100)
            request = pb.CreateRequestProto(
                src=file.path,
                masked=acl.FsPermissionProto(perm=0o644),
                clientName=client.name,
                createFlag=pb.CREATE,
                createParent=False,
                replication=DATANODES,
                blockSize=BLOCK_BYTES,
            )
            file_id = client.insist("create", request).fs.fileId
            writable = WritableFile(file.path, file_id, BLOCK_BYTES, DATANODES)
            writer = FileWriter(client.namenode, client.datanodes(), writable)
            writer.write(bytes(file.content))
            writer.complete()
            file.flushed = len(file.content)
            self._files[is_second].append(file)
            query = pb.GetBlockLocationsRequestProto(src=file.path, offset=0, length=file.flushed)
            blocks = client.insist("getBlockLocations", query).locations.blocks
            self._block_ids[is_second] |= {block.b.blockId for block in blocks}

    def _delete(self, client: BlockClient, is_second: bool) -> None:
        for file in self._files[is_second]:
            client.insist("delete", pb.DeleteRequestProto(src=file.path, recursive=False))

    def _read(self, client: BlockClient, is_second: bool) -> None:
        for file in self._files[is_second]:
            if not any(client.read(file) == (len(file.content), "") for _ in range(READS_MAX)):
                raise HdfsdError(f"{file.path} is lost")


def run_seed(seed: int) -> SeedResult:
    world = SimWorld(f"two pools {seed}")
    run = Run(world, SimDice(f"two pools {seed}"))
    with simulated_system():
        return run_scenario(seed, world, Scenario("", run.scenario, run.cluster.checker, dict))


def delete_in_every_pool(patch: pytest.MonkeyPatch) -> None:
    async def invalidate(self: Store, blocks: Any) -> None:
        for store in tuple(self.all_pools):
            await store.deletions.order(blocks)

    patch.setattr(Store, "invalidate", invalidate)


def read_from_the_first_pool(patch: pytest.MonkeyPatch) -> None:
    read = Store.open_for_read
    patch.setattr(Store, "open_for_read", lambda self, block: read(self.all_pools[0], block))


@pytest.mark.parametrize("seed", range(3))
def test_pools_stay_apart(seed: int) -> None:
    assert run_seed(seed).failure == ""


@pytest.mark.parametrize(
    ("plant", "found"), [(delete_in_every_pool, "is lost"), (read_from_the_first_pool, "P11 at")]
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: Plant, found: str) -> None:
    find_bug(plant, run_seed, range(3), found)
