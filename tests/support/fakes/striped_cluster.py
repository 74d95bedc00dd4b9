"""Real data ports with block tokens, and a stand-in for the NameNode of one erasure-coded file."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import IOFault
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import FileRanges
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.erasure.coder import encode
from hdfsd.protocol.erasure.layout import Layout, group_id, unit_index
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs
from tests.support.fakes.token_cluster import POOL, TokenCluster

CELL = 2048
RS_3_2 = Layout("rs", 3, 2, CELL)
FIRST_ID = -(1 << 63) + 16


@dataclass
class Group:
    block: hdfs.ExtendedBlockProto
    places: list[tuple[int, int]]
    """The index and the number of the DataNode of each copy."""


class StripedCluster(TokenCluster):
    """The NameNode places unit i on the i-th DataNode that is not excluded, and never notices a
    dead one."""

    def __init__(self, root: Path, count: int, protection: DataPortSecurity | None = None) -> None:
        super().__init__(root, count, protection or DataPortSecurity())
        self.targets = [node.target for node in self.nodes]
        self.relays: list[Relay] = []
        self._next_id, self._stamp = FIRST_ID, 1000
        self.begin(RS_3_2)

    def begin(self, layout: Layout, block_cells: int = 4) -> None:
        """Replaces the file by an empty one, and ends the faults of the network."""
        self.layout, self.block_size = layout, block_cells * layout.cell_bytes
        self.groups: list[Group] = []
        self.reported: list[tuple[int, int]] = []
        self.unreported: set[int] = set()
        """The units of the open group that a NameNode has not heard of since a failover."""
        self.keeps_abandoned = False
        """Whether addBlock returns an abandoned group again, as Hadoop's NameNode does."""
        self._abandoned: Group | None = None
        self.updates: list[pb.UpdatePipelineRequestProto] = []
        self.calls.clear()
        self.heal()

    def heal(self) -> None:
        for target, node in zip(self.targets, self.nodes, strict=True):
            target.id.xferPort = node.address.port
        while self.relays:
            self.relays.pop().close()

    def stop(self) -> None:
        self.heal()
        super().stop()

    def relay(self, number: int) -> Relay:
        """Leads all new connections to a DataNode through a relay."""
        self.relays.append(relay := Relay(self.nodes[number].address.port))
        self.targets[number].id.xferPort = relay.port
        return relay

    # -- the NameNode

    def _token(self, block_id: int, mode: AccessMode) -> Any:
        self.block.blockId = uint64(block_id)
        return self.token(mode)

    def _located(self, group: Group, mode: AccessMode) -> hdfs.LocatedBlockProto:
        first = int64(group.block.blockId)
        return hdfs.LocatedBlockProto(
            b=group.block,
            offset=sum(g.block.numBytes for g in self.groups[: self.groups.index(group)]),
            corrupt=False,
            locs=[self.targets[number] for _, number in group.places],
            blockIndices=bytes(index for index, _ in group.places),
            blockTokens=[self._token(first + index, mode) for index, _ in group.places],
            blockToken=self._token(first, mode),
        )

    def file(self) -> hdfs.LocatedBlocksProto:
        located = hdfs.LocatedBlocksProto(
            fileLength=sum(group.block.numBytes for group in self.groups),
            blocks=[self._located(group, AccessMode.READ) for group in self.groups],
        )
        policy, layout = located.ecPolicy, self.layout
        policy.id, policy.cellSize, policy.schema.codecName = 64, layout.cell_bytes, layout.codec
        policy.schema.dataUnits, policy.schema.parityUnits = layout.data_units, layout.parity_units
        return located

    def _commit(self, block: hdfs.ExtendedBlockProto) -> None:
        if block.blockId:
            group = self.groups[-1]
            assert group.block.generationStamp == block.generationStamp
            group.block.numBytes = block.numBytes
            stored = self.layout.stored_indices(block.numBytes)
            group.places = [place for place in reversed(group.places) if place[0] in stored]

    def _add(self, request: pb.AddBlockRequestProto) -> hdfs.LocatedBlockProto:
        again, self._abandoned = self._abandoned, None
        if again is not None and self.keeps_abandoned:
            self.groups.append(again)
            return self._located(again, AccessMode.WRITE)
        self._commit(request.previous)
        free = [n for n, target in enumerate(self.targets) if target not in request.excludeNodes]
        if len(free) < self.layout.data_units:
            raise IOFault(f"could only be written to {len(free)} of the required nodes")
        self._next_id, self._stamp = self._next_id + 16, self._stamp + 1
        block = hdfs.ExtendedBlockProto(
            poolId=POOL, blockId=uint64(self._next_id), generationStamp=self._stamp
        )
        self.groups.append(Group(block, list(enumerate(free[: self.layout.units]))))
        return self._located(self.groups[-1], AccessMode.WRITE)

    def _number_of(self, node: hdfs.DatanodeIDProto) -> int:
        return [target.id.datanodeUuid for target in self.targets].index(node.datanodeUuid)

    def __call__(self, method: str, request: Any) -> Any:
        if method in ("getServerDefaults", "getDataEncryptionKey", "getBlockLocations"):
            return super().__call__(method, request)
        self.calls.append(method)
        match method:
            case "addBlock":
                return pb.AddBlockResponseProto(block=self._add(request))
            case "abandonBlock":
                self._abandoned = self.groups.pop()
                assert self._abandoned.block.blockId == request.b.blockId
            case "updateBlockForPipeline":
                with self.without(*self.unreported):
                    located = self._located(self.groups[-1], AccessMode.WRITE)
                located.b.generationStamp = self._stamp = self._stamp + 1
                del located.locs[:]
                return pb.UpdateBlockForPipelineResponseProto(block=located)
            case "updatePipeline":
                group = self.groups[-1]
                assert request.newBlock.numBytes >= group.block.numBytes
                self.updates.append(request)
                group.block.CopyFrom(request.newBlock)
                nodes = enumerate(request.newNodes)
                group.places = [(i, self._number_of(node)) for i, node in nodes if node.xferPort]
            case "reportBadBlocks":
                (bad,) = request.blocks
                assert any(group_id(bad.b.blockId) == g.block.blockId for g in self.groups)
                self.reported.append((unit_index(bad.b.blockId), self._number_of(bad.locs[0].id)))
            case _:
                assert method == "complete", method
                self._commit(request.last)
                return pb.CompleteResponseProto(result=True)
        return None

    # -- the client

    def writer(self, client: DataNodes | None = None) -> FileWriter:
        file = WritableFile("/f", 1, self.block_size, 1)
        return FileWriter(self, client or self.client(), replace(file, layout=self.layout))

    def write(self, data: bytes, client: DataNodes | None = None) -> None:
        with self.writer(client) as writer:
            writer.write(data)

    def read_range(self, start: int, end: int, client: DataNodes | None = None) -> bytes:
        client = client or self.client()
        file = FileRanges(self, print, client, "/f", self.file())
        return b"".join(file.read(self, client, start, end))

    @contextmanager
    def without(self, *indices: int) -> Iterator[None]:
        """Leaves units out of the NameNode's answers."""
        before = [group.places for group in self.groups]
        for group in self.groups:
            group.places = [place for place in group.places if place[0] not in indices]
        try:
            yield
        finally:
            for group, places in zip(self.groups, before, strict=True):
                group.places = places

    # -- the disks

    def path_of(self, index: int, group: int = 0) -> Path:
        block, number = self.groups[group].block, dict(self.groups[group].places)[index]
        name = f"blk_{int64(block.blockId) + index}"
        (path,) = self.nodes[number].files(f"current/finalized/*/*/{name}")
        assert path.with_name(f"{name}_{block.generationStamp}.meta").exists()
        return path

    def flip(self, index: int, offset: int) -> None:
        content = bytearray((path := self.path_of(index)).read_bytes())
        content[offset] ^= 1
        path.write_bytes(content)

    def check_units(self, data: bytes) -> list[list[int]]:
        """Encodes the data again and compares every stored unit. Returns the stored indices of
        each group."""
        layout, size = self.layout, self.layout.cell_bytes
        for number, group in enumerate(self.groups):
            part, data = data[: group.block.numBytes], data[group.block.numBytes :]
            cells = [part[at : at + size] for at in range(0, len(part), size)]
            units = [b"".join(cells[i :: layout.data_units]) for i in range(layout.data_units)]
            units += map(bytes, encode(layout, units))
            for index, _ in group.places:
                assert self.path_of(index, number).read_bytes() == units[index], (number, index)
        assert not data
        return [sorted(index for index, _ in group.places) for group in self.groups]


class Relay:
    """A TCP relay to a port on this machine, which passes on at most `budget` bytes of replies and
    is silent after that."""

    def __init__(self, port: int) -> None:
        self.budget = 1 << 60
        self.connections = 0
        self.refuses = False
        self._server = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._server.getsockname()[1]
        self._sockets: list[socket.socket] = []
        self._threads = [threading.Thread(target=self._accept, args=(port,))]
        self._threads[0].start()

    def _accept(self, port: int) -> None:
        with suppress(OSError):
            while True:
                near = self._server.accept()[0]
                self.connections += 1
                if self.refuses:
                    near.close()
                    continue
                self._sockets += (near, far := socket.create_connection(("127.0.0.1", port)))
                for ends in ((near, far, False), (far, near, True)):
                    self._threads.append(threading.Thread(target=self._pass, args=ends))
                    self._threads[-1].start()

    def _pass(self, source: socket.socket, target: socket.socket, is_reply: bool) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 16):
                if is_reply:
                    data = data[: self.budget]
                    self.budget -= len(data)
                target.sendall(data)
        if self.budget or not is_reply:
            _shut(target)

    def cut(self) -> None:
        """Breaks the open connections."""
        for each in self._sockets:
            _shut(each)

    def kill(self) -> None:
        """Breaks the open connections and all later ones."""
        self.refuses = True
        self.cut()

    def close(self) -> None:
        _shut(self._server)
        self._threads[0].join()
        self.cut()
        for thread in self._threads:
            thread.join()
        for each in (self._server, *self._sockets):
            each.close()


def _shut(each: socket.socket) -> None:
    with suppress(OSError):
        each.shutdown(socket.SHUT_RDWR)
