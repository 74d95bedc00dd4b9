"""One block group on real data ports with block keys, and the commands of a NameNode for it."""

from __future__ import annotations

import random
import socket
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.replicas.data_port import DataPortSecurity, ErasureSettings
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.copies.reconstruction import Reconstructions
from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.datanode.volumes.open_replicas import Writer
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import erasure_coding, hdfs
from tests.support.fakes.token_cluster import POOL, TokenCluster
from tests.support.real.units import encode
from tests.support.waiting import wait_for
from tests.unit.datanode.conftest import CRC, Node

GROUP_ID = -9223372036854775792
RS_3_2 = Layout("rs", 3, 2, 4096)
PATIENT = ErasureSettings(step_bytes=8192, read_ms=60_000, checksum_ms=60_000)
Command = erasure_coding.BlockECReconstructionInfoProto


class StoredGroup:
    """Node i is meant for unit i, and `worker` has no unit."""

    def __init__(
        self,
        root: Path,
        length: int = 30_000,
        layout: Layout = RS_3_2,
        lost: Iterable[int] = (),
        protection: DataPortSecurity | None = None,
        worker_timeout_ms: int | None = None,
        **settings: Any,
    ) -> None:
        """Stores all units but the `lost` ones. `settings` are fields of ErasureSettings."""
        self.layout, self.data = layout, random.Random(length).randbytes(length)
        self.block = Block(BlockId(GROUP_ID), length, GenStamp(1001))
        self.units = encode(layout, self.data)
        erasure: Any = replace(PATIENT, **settings)
        protection = protection or DataPortSecurity()
        self.cluster = TokenCluster(root, layout.units + 1, protection, erasure=erasure)
        *self.nodes, self.worker = self.cluster.nodes
        self.cleanup = ExitStack()
        self.cleanup.callback(self.cluster.stop)
        self.reported: list[tuple[int, str]] = []
        """The index and the DataNode of each unit that the worker has reported as corrupt."""
        peers = replace(self.worker.peers, report_corrupt=self._report)
        if worker_timeout_ms is not None:
            peers = replace(peers, settings=replace(peers.settings, timeout_ms=worker_timeout_ms))
        self.reconstructions = Reconstructions(self.worker.store, peers)
        for index in set(layout.stored_indices(length)) - set(lost):
            self.put(index, self.units[index])

    def _report(self, block: Block, node: hdfs.DatanodeInfoProto) -> None:
        self.reported.append((block.block_id - GROUP_ID, node.id.datanodeUuid))

    def put(
        self, index: int, data: bytes, node: Node | None = None, *, finalize: bool = True
    ) -> None:
        """Stores bytes as a unit, with their right checksums."""
        replicas = (node or self.nodes[index]).store.open_replicas
        unit = replace(self.layout.unit(self.block, index), num_bytes=0)
        opened = replicas.create_rbw(unit, CRC, Writer(lambda: None), storage_type="")
        crcs = CRC.crcs(data)
        opened.files.write(0, [data], crcs)
        replicas.advance(opened, len(data), crcs[-4:] if len(data) % 512 else b"")
        if finalize:
            replicas.finalize(opened)
        replicas.close(opened)

    def file_of(self, index: int) -> Path:
        (path,) = self.nodes[index].files(f"current/finalized/*/*/blk_{GROUP_ID + index}")
        return path

    def flip(self, index: int, offset: int) -> None:
        data = bytearray(self.file_of(index).read_bytes())
        data[offset] ^= 1
        self.file_of(index).write_bytes(data)

    def stored(self) -> dict[int, bytes]:
        """Returns the finalized units on the disks of all nodes."""
        files = [path for node in self.nodes for path in node.files("current/finalized/*/*/*[0-9]")]
        return {int(path.name[4:]) - GROUP_ID: path.read_bytes() for path in files}

    def check(self, absent: Sequence[int] = ()) -> None:
        """Compares all units, also the parity, with an independent encoding of the data."""
        units = encode(self.layout, self.data[: self.block.num_bytes])
        assert self.stored() == {
            i: unit for i, unit in enumerate(units) if unit and i not in absent
        }

    def frozen(self) -> hdfs.DatanodeInfoProto:
        """Returns a DataNode that accepts connections and never answers."""
        listener = self.cleanup.enter_context(socket.create_server(("127.0.0.1", 0)))
        info = self.worker.target
        info.id.xferPort = listener.getsockname()[1]
        return info

    @property
    def policy(self) -> hdfs.ErasureCodingPolicyProto:
        layout = self.layout
        schema = hdfs.ECSchemaProto(
            codecName=layout.codec, dataUnits=layout.data_units, parityUnits=layout.parity_units
        )
        return hdfs.ErasureCodingPolicyProto(id=64, schema=schema, cellSize=layout.cell_bytes)

    def command(
        self, live: Sequence[int], targets: Sequence[int], busy: Sequence[int] = ()
    ) -> Command:
        command = Command(
            block=extended_block_message(self.block, POOL),
            liveBlockIndices=bytes(live),
            excludeReconstructedIndices=bytes(busy),
            ecPolicy=self.policy,
        )
        command.sourceDnInfos.datanodes.extend(self.nodes[index].target for index in live)
        for node in (self.nodes[index] for index in targets):
            command.targetDnInfos.datanodes.append(node.target)
            command.targetStorageTypes.storageTypes.append(hdfs.DISK)
            command.targetStorageUuids.storageUuids.append(node.volumes[0].storage_id)
        return command

    def reconstruct(self, *commands: Command) -> None:
        for command in commands:
            self.reconstructions.submit(command)
        wait_for("the end of the reconstructions", lambda: not self.reconstructions.xmits)

    def count(self, metric: str) -> int:
        return self.worker.peers.activity.count(metric)


Store = Callable[..., StoredGroup]


@pytest.fixture
def store(tmp_path: Path) -> Iterator[Store]:
    """Returns a function with the arguments of StoredGroup after `root`."""
    groups: list[StoredGroup] = []

    def make(*arguments: Any, **options: Any) -> StoredGroup:
        groups.append(StoredGroup(tmp_path / str(len(groups)), *arguments, **options))
        return groups[-1]

    yield make
    for group in groups:
        group.cleanup.close()
