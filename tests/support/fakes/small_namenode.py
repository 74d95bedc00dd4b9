"""Driver. A NameNode without its RPC server: state, request handlers and lifecycle.

`HandlerRig` is enough for handlers: it has a log that accepts every frame, a manual clock, and
DataNodes whose reports a test sends. `on_virtual_time` runs the whole lifecycle in virtual time
on a simulated disk.
"""

from __future__ import annotations

import hashlib
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import Block, BlockId, GenStamp, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.forked_writer import WrittenFile
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.editlog.receipts import CallReader, receipt_in
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.calls.block_access import BlockAccess
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.principals import Rights
from hdfsd.namenode.edits.backup_nodes import Subordinates
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.services.client import ClientService
from hdfsd.namenode.services.datanode import DatanodeService
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.late_calls.terms import Term
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode, hdfs
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, JOURNAL_PROTOCOL, PROTOCOLS
from simulator.ports.clock import EPOCH_MS
from simulator.ports.disk import SimDisk
from simulator.ports.http import SimHttpClient, SimHttpServer
from simulator.ports.network import SimNetwork
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from tests.support.child_ids import child_ids
from tests.support.datanodes import registration
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.kerberos import FakeLogin
from tests.support.fakes.memory_journal import JournalContent
from tests.support.sizes import sizes_of, with_drawn_steps
from tests.support.whole_steps import load_image

POOL = "BP-1-127.0.0.1-1"
INFO = NamespaceInfo(StorageInfo(-67, 77, 1234, "CID-x"), POOL)
CLIENT = b"0123456789abcdef"
TERABYTE = 1 << 40
RECEIVING, RECEIVED = 1, 2
HA_KEYS = {
    "dfs.nameservices": "ns1",
    "dfs.ha.namenodes.ns1": "nn1,nn2",
    "dfs.ha.namenode.id": "nn1",
    "dfs.namenode.rpc-address.ns1.nn1": "127.0.0.1:8020",
    "dfs.namenode.rpc-address.ns1.nn2": "127.0.0.1:8021",
    "dfs.namenode.http-address.ns1.nn1": "127.0.0.1:9870",
    "dfs.namenode.http-address.ns1.nn2": "127.0.0.1:9871",
    "dfs.namenode.shared.edits.dir": "qjournal://j1:8485;j2:8485;j3:8485/ns1",
}
KEYS = {
    "fs.defaultFS": "hdfs://127.0.0.1:8020",
    "dfs.namenode.name.dir": "/name",
    "dfs.namenode.fs-limits.min-block-size": "1",
    "dfs.namenode.safemode.extension": "0",
}


def settings(*, ha: bool = False, **keys: str) -> NameNodeSettings:
    """Settings with small limits. In argument names, `__` stands for a dot and `_` for a hyphen."""
    more = {name.replace("__", ".").replace("_", "-"): value for name, value in keys.items()}
    values = {**KEYS, **(HA_KEYS if ha else {}), **more}
    return NameNodeSettings.from_configuration(Configuration.parse([], values), lambda host: True)


class Groups:
    """Groups of users; `root` is a superuser because of its group."""

    async def of(self, user: str) -> tuple[str, ...]:
        return self.at_once(user)

    def at_once(self, user: str) -> tuple[str, ...]:
        return ("supergroup",) if user == "root" else (f"{user}-group",)


class FrameLog:
    """An edit log in memory that accepts every transaction."""

    def __init__(self, last_txid: int = 0) -> None:
        self.last_txid = TxId(last_txid)
        self.op_bytes_max = codec.OP_BYTES_MAX
        self.frames: list[bytes] = []

    def append(self, frames: bytes, count: int = 1) -> TxId:
        self.frames.append(frames)
        self.last_txid = TxId(self.last_txid + count)
        return self.last_txid

    def ops(self) -> list[EditOp]:
        return [op for frame in self.frames for op, _ in codec.iter_ops(frame)]

    def changes(self) -> list[EditOp]:
        """The ops without the receipts of calls."""
        return [op for op in self.ops() if receipt_in(op) is None]


class RecordedImages:
    """Implements what ClientAdmin needs of namenode.background.image_saver, and records its
    calls."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.recent = False
        self.failed_directories = SimpleNamespace(restore=False, retry=lambda: None)

    def has_recent(self, *, within_s: int, within_txns: int) -> bool:
        self.calls.append(f"recent {within_s} {within_txns}")
        return self.recent

    async def roll_edits(self) -> TxId:
        self.calls.append("roll")
        return TxId(42)

    async def save_namespace(self) -> TxId:
        self.calls.append("save")
        return TxId(41)


_call_ids = count(1_000_000)


def call(
    method: str = "getFileInfo",
    user: str = "hdfs",
    *,
    call_id: int | None = None,
    retry_count: int = 0,
    client_id: bytes = CLIENT,
    address: str = "10.0.0.1",
    protocol: str = CLIENT_PROTOCOL,
) -> Any:
    """The attributes of a call that handlers use. Without `call_id`, it gets an unused one."""
    return SimpleNamespace(
        caller=Caller(user, None, address),
        client_id=client_id,
        routed_id=b"",
        call_id=next(_call_ids) if call_id is None else call_id,
        retry_count=retry_count,
        may_be_retry=retry_count > 0,
        is_repeated=False,
        is_logged=False,
        found=None,
        term=Term(),
        method=PROTOCOLS[protocol].methods[method],
        connection=None,
        on_disconnect=lambda _key, _listener: None,
    )


def new_state(chosen: NameNodeSettings, dice: Any | None = None) -> NameNodeState:
    """The state with an empty namespace, as after a format."""
    return NameNodeState(
        info=INFO,
        namespace=new_namespace(chosen, "hdfs", EPOCH_MS),
        blocks=BlockManager(replace(chosen.blocks), dice or SimDice("nn"), INFO),
        applied_txid=TxId(0),
        retry_life_ms=600_000,
    )


class HandlerRig:
    """The handlers of an active NameNode out of safe mode, or of a standby that replays."""

    def __init__(
        self, *, active: bool = True, ha: bool = True, sizes_seed: object = None, **keys: str
    ) -> None:
        """With `sizes_seed`, the NameNode draws sizes of its own."""
        self.settings = settings(ha=ha, **keys)
        if sizes_seed is not None:
            limits = with_drawn_steps(self.settings.limits, sizes_seed)
            self.settings = replace(self.settings, limits=limits).with_sizes(sizes_of(sizes_seed))
        self.clock = ManualClock()
        self.state = new_state(self.settings)
        self.context = new_context(self.settings, self.state, self.clock)
        if self.settings.block_tokens.enabled:
            dice = SimDice("block keys")
            self.context.block_access = BlockAccess(self.settings, self.state, self.clock, dice)
        self.images = RecordedImages()
        self.tokens = DelegationTokens(self.context, self.settings.delegation_tokens, FakeLogin())
        no_upgrades: Any = SimpleNamespace(info=lambda: None, keep_if_wanted=AsyncMock())
        self.client = ClientService(
            self.context,
            self.settings.server_defaults,
            self.images,
            rolling_upgrade=no_upgrades,
            tokens=self.tokens,
        )
        self.datanode = DatanodeService(self.context)
        self.log = FrameLog()
        self.nodes: dict[str, datanode.DatanodeRegistrationProto] = {}
        self.state.blocks.lifecycle.finish_loading(self.clock.now_ms())
        self.state.ha_state = HAState.STANDBY
        if active:
            self.activate()

    def serve_with(self, **options: Any) -> None:
        """Replaces the handlers by ones that have these optional arguments of ClientService."""
        defaults = self.settings.server_defaults
        self.client = ClientService(self.context, defaults, self.images, **options)

    def activate(self) -> None:
        self.log = FrameLog(self.state.applied_txid)
        self.state.log = self.log
        self.state.ha_state = HAState.ACTIVE
        for _ in self.state.blocks.lifecycle.become_active(self.clock.now_ms()):
            pass

    def ask(self, handler: str, request: Any, user: str = "hdfs", **about: Any) -> Any:
        """Calls a handler of ClientProtocol by its Python name."""
        method = next(
            m for m in PROTOCOLS[CLIENT_PROTOCOL].methods.values() if m.handler == handler
        )
        return getattr(self.client, handler)(request, call(method.name, user, **about))

    def replay_into(self, other: HandlerRig) -> None:
        """Replays all transactions committed here into `other`, as a standby does."""
        for op in self.log.ops():
            now_ms = other.clock.now_ms()
            other.state.replay(op, TxId(other.state.applied_txid + 1), now_ms)

    def recall_into(self, other: HandlerRig) -> None:
        """Gives `other` the calls of all transactions here, as a start from an image does."""
        calls = CallReader()
        for txid, op in enumerate(self.log.ops(), 1):
            if (found := calls.completed_by(op, txid)) is not None:
                other.state.recall(found, op, other.clock.now_ms())

    # --- DataNodes ---

    def add_nodes(self, *names: str) -> None:
        """Adds DataNodes: each registers, sends a heartbeat and an empty full report."""
        for name in names:
            number = len(self.nodes) + 1
            reg = registration(name, number)
            blocks, now_ms = self.state.blocks, self.clock.now_ms()
            self.nodes[name] = blocks.heartbeats.register(reg, reg.datanodeID.ipAddr, now_ms)
            self.heartbeat(name)
            for _ in blocks.reports.process_report(
                datanode.BlockReportRequestProto(
                    registration=self.nodes[name],
                    blockPoolId=POOL,
                    reports=[
                        datanode.StorageBlockReportProto(
                            storage=hdfs.DatanodeStorageProto(storageUuid=f"{name}-s0"),
                            numberOfBlocks=0,
                            blocksBuffers=[b""],
                        )
                    ],
                    context=datanode.BlockReportContextProto(totalRpcs=1, curRpc=0, id=1),
                ),
                now_ms,
                0,
            ):
                pass

    def heartbeat(self, name: str) -> list[datanode.DatanodeCommandProto]:
        request = datanode.HeartbeatRequestProto(
            registration=self.nodes[name],
            reports=[
                hdfs.StorageReportProto(
                    storageUuid=f"{name}-s0",
                    storage=hdfs.DatanodeStorageProto(storageUuid=f"{name}-s0"),
                    capacity=2 * TERABYTE,
                    remaining=TERABYTE,
                )
            ],
        )
        commands, _ = self.state.blocks.heartbeats.heartbeat(request, self.clock.now_ms(), 0)
        return commands

    def received(self, block: Block, *names: str) -> None:
        """Reports a finalized replica from each of these nodes."""
        for name in names:
            self.state.blocks.reports.received_and_deleted(
                datanode.BlockReceivedAndDeletedRequestProto(
                    registration=self.nodes[name],
                    blockPoolId=POOL,
                    blocks=[
                        datanode.StorageReceivedDeletedBlocksProto(
                            storageUuid=f"{name}-s0",
                            blocks=[
                                datanode.ReceivedDeletedBlockInfoProto(
                                    block=hdfs.BlockProto(
                                        blockId=uint64(block.block_id),
                                        genStamp=block.gen_stamp,
                                        numBytes=block.num_bytes,
                                    ),
                                    status=RECEIVED,
                                )
                            ],
                        )
                    ],
                ),
                self.clock.now_ms(),
            )

    # --- comparison ---

    def dump(self) -> list[object]:
        """Everything that a refused request could have changed."""
        namespace, blocks = self.state.namespace, self.state.blocks.blocks
        rows: list[object] = []
        for inode in inode_records.all_records(namespace):
            values = inode._asdict()
            rows.append(tuple(sorted(values.items(), key=lambda item: item[0])))
            for block in values.get("blocks") or ():
                row = blocks.row(block.block_id)
                open_at = blocks.open.get(row)
                where = [r.storage.storage_id for r in open_at.replicas] if open_at else None
                rows.append((blocks.block(row), blocks.state(row), where))
        rows.append(child_ids(namespace))
        rows.append((namespace.last_inode_id, namespace.gen_stamp, namespace.last_block_id))
        rows.append(list(namespace.leases.open_files()))
        rows.append((len(self.log.frames), self.state.applied_txid, len(self.state.retry)))
        return rows


def new_context(chosen: NameNodeSettings, state: NameNodeState, clock: Any) -> HandlerContext:
    rights = Rights("hdfs", chosen.limits.supergroup, chosen.permissions_enabled)
    return HandlerContext(
        state=state,
        clock=clock,
        principal_of=lambda user: rights.principal(user, Groups().at_once(user)),
        hostname=chosen.addresses.rpc.host,
        ha=chosen.ha,
        has_short_client_timeout=chosen.has_short_client_timeout,
    )


def block_of(located: hdfs.LocatedBlockProto, num_bytes: int | None = None) -> Block:
    b = located.b
    length = b.numBytes if num_bytes is None else num_bytes
    return Block(BlockId(int64(b.blockId)), length, GenStamp(b.generationStamp))


def extended(block: Block, pool: str = POOL) -> hdfs.ExtendedBlockProto:
    return hdfs.ExtendedBlockProto(
        poolId=pool,
        blockId=uint64(block.block_id),
        generationStamp=block.gen_stamp,
        numBytes=block.num_bytes,
    )


class DiskWriter:
    """Implements ports.forked_writer on a simulated disk; writes raise `fail` if it is set."""

    def __init__(self, disk: Any) -> None:
        self._disk = disk
        self.fail: Exception | None = None
        self.written: list[Sequence[str]] = []

    async def write(
        self, paths: Sequence[str], chunks: Callable[[], Iterator[bytes]]
    ) -> WrittenFile:
        data = b"".join(chunks())
        if self.fail is not None:
            raise self.fail
        for path in paths:
            await self._disk.write_atomic(path, data)
        self.written.append(paths)
        return WrittenFile(len(data), hashlib.md5(data).hexdigest())

    async def look(self, check: Callable[[], None]) -> None:
        check()


@dataclass
class Ports:
    """A machine's ports in the simulated world's own lane, so that errors reach the test."""

    world: SimWorld
    name: str = "nn1"

    def __post_init__(self) -> None:
        machine = self.world.add_machine(self.name)
        lane = self.world.loop.world
        self.machine = machine
        self.clock = machine.clock
        self.dice = self.world.dice.fork(self.name)
        self.disk = SimDisk(machine.platter, lane)
        self.network = SimNetwork(self.world.fabric, machine.host, lane)
        self.http_server = SimHttpServer(self.network)
        self.http_client = SimHttpClient(self.network)


class LivingNameNode:
    """A NameNode with a `lifecycle`; `format` and `load` prepare it, and the test starts it."""

    def __init__(self, ports: Ports, content: JournalContent | None, **keys: str) -> None:
        self.ports = ports
        self.content = content
        self.settings = settings(ha=content is not None, **keys)
        self.writer = DiskWriter(ports.disk)
        self.storage = NameStorage(
            disk=ports.disk,
            image_dirs=self.settings.name_dirs,
            edits_dirs=self.settings.edits_dirs,
        )

    async def format(self) -> None:
        await self.storage.format(INFO, "a date")
        namespace = new_namespace(self.settings, "hdfs", self.ports.clock.wall_ms())
        header = ImageHeader(77, TxId(0))
        data = b"".join(save(namespace, header))

        async def body() -> AsyncIterator[bytes]:
            yield data

        await self.storage.receive_image(TxId(0), body(), size=len(data), md5_hex=None)

    def load(self) -> None:
        ports, chosen = self.ports, self.settings
        self.state = load_image(
            self.storage,
            info=INFO,
            make_namespace=lambda: new_namespace(chosen, "hdfs", ports.clock.wall_ms()),
            blocks=BlockManager(replace(chosen.blocks), ports.dice, INFO),
            retry_life_ms=chosen.retry_cache_expiry_ms,
        )
        self.local = LocalEdits(
            disk=ports.disk, storage=self.storage, directories_min=chosen.edits_dirs_min
        )
        self.monitors = Monitors(
            state=self.state,
            storage=self.storage,
            clock=ports.clock,
            disk=ports.disk,
            settings=chosen,
        )
        self.subordinates = Subordinates(
            INFO,
            chosen.addresses,
            ha=chosen.ha,
            connect=lambda address: RpcClient(
                ports.network, address, JOURNAL_PROTOCOL, user="hdfs", dice=ports.dice
            ),
            clock=ports.clock,
        )
        self.lifecycle = Lifecycle(
            settings=chosen,
            state=self.state,
            storage=self.storage,
            local=self.local,
            make_journal=self.content.open if self.content is not None else None,
            peers=[],
            clock=ports.clock,
            disk=ports.disk,
            http=ports.http_client,
            snapshots=self.writer,
            monitors=self.monitors,
            subordinates=self.subordinates,
        )
        self.context = new_context(chosen, self.state, ports.clock)
        self.client = ClientService(
            self.context,
            chosen.server_defaults,
            self.lifecycle.images,
            rolling_upgrade=self.lifecycle.rolling_upgrade,
        )


def on_virtual_time[T](
    story: Callable[[LivingNameNode], Coroutine[Any, Any, T]],
    *,
    ha: bool = True,
    **keys: str,
) -> T:
    """Runs a story with a formatted and loaded NameNode; without `ha` it has no shared journal."""
    world = SimWorld("namenode")

    async def play() -> T:
        made = LivingNameNode(Ports(world), JournalContent() if ha else None, **keys)
        await made.format()
        made.load()
        return await story(made)

    return world.run(play())


def mkdirs(made: LivingNameNode, path: str) -> None:
    """Logs one edit for each new directory: the call has no ids, so it needs no receipt."""
    request = client_namenode.MkdirsRequestProto(
        src=path, masked=acl.FsPermissionProto(perm=0o755), createParent=True
    )
    made.client.mkdirs(request, call("mkdirs", client_id=b""))


def exists(made: LivingNameNode, path: str) -> bool:
    return made.client.get_file_info(
        client_namenode.GetFileInfoRequestProto(src=path), call()
    ).HasField("fs")


async def durable(made: LivingNameNode) -> None:
    assert made.lifecycle.committer is not None
    await made.lifecycle.committer.durable()


def files(made: LivingNameNode) -> list[str]:
    return made.ports.disk.list("/name/current")


def on_virtual_time_with_two(
    story: Callable[[LivingNameNode, LivingNameNode], Any], **keys: str
) -> None:
    """Runs a story with two NameNodes of one nameservice that share a journal."""
    world = SimWorld("namenode")
    content = JournalContent()

    async def play() -> None:
        both = [LivingNameNode(Ports(world, name), content, **keys) for name in ("nn1", "nn2")]
        for made in both:
            await made.format()
            made.load()
            await made.lifecycle.start()
        await story(*both)

    world.run(play())
