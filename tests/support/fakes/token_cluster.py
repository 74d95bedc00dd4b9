"""Real data ports with block keys, and a stand-in for the NameNode of their one file."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.tokens import Token
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import read_file
from hdfsd.client.file_writer import FileWriter
from hdfsd.datanode.transfer.peers import wall_ms
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import KIND, AccessMode, BlockTokenIdentifier
from hdfsd.protocol.security.tokens.encoding import to_proto
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import hdfs, security
from tests.unit.datanode.conftest import NAMESPACE, SETTINGS, Node

POOL = NAMESPACE.block_pool_id
BLOCK_ID = 1073741825
FILE = WritableFile("/f", 1, block_size=1 << 30, replication=3)
TOKENS = BlockTokenSettings(enabled=True)


def new_keys(settings: BlockTokenSettings = TOKENS) -> NameNodeKeys:
    return NameNodeKeys(settings, key_ids(0, 1), os.urandom, now_ms=wall_ms())


class TokenCluster:
    """The DataNodes, and the calls of ClientProtocol that a client needs for one block."""

    def __init__(self, root: Path, count: int, protection: DataPortSecurity, **limits: int) -> None:
        self.protection = protection
        self.keys = new_keys()
        settings = replace(SETTINGS, security=protection, **limits)  # type: ignore[arg-type]
        self.nodes = [
            Node(root / f"dn{index}", settings=settings, keys=DataNodeKeys(TOKENS))
            for index in range(count)
        ]
        self.send_keys()
        self.pipeline = [node.target for node in self.nodes[:3]]
        self.block = hdfs.ExtendedBlockProto(poolId=POOL, blockId=BLOCK_ID, generationStamp=1001)
        self.expired_tokens = 0
        """The number of further tokens that have expired when the client gets them."""
        self.calls: list[str] = []
        self.before_call: Callable[[str], None] = lambda method: None

    def send_keys(self) -> None:
        for node in self.nodes:
            node.keys.merge("nn", POOL, self.keys.exported(), now_ms=wall_ms())

    def stop(self) -> None:
        for node in self.nodes:
            node.stop()

    def token(self, mode: AccessMode, *more: AccessMode, **storages: Any) -> security.TokenProto:
        expiry_ms = 0 if self.expired_tokens else wall_ms() + TOKENS.token_lifetime_ms
        self.expired_tokens = max(0, self.expired_tokens - 1)
        key = self.keys.current
        identifier = BlockTokenIdentifier(
            expiry_ms,
            key.key_id,
            "alice",
            POOL,
            int64(self.block.blockId),
            (mode, *more),
            **storages,
        ).encode()
        return to_proto(Token(identifier, key.mac(identifier), KIND))

    def located(self, mode: AccessMode, *more: hdfs.DatanodeInfoProto) -> hdfs.LocatedBlockProto:
        locs = [*self.pipeline, *more]
        return hdfs.LocatedBlockProto(
            b=self.block,
            offset=0,
            corrupt=False,
            locs=locs,
            storageTypes=[hdfs.DISK] * len(locs),
            blockToken=self.token(mode),
        )

    def file(self) -> hdfs.LocatedBlocksProto:
        blocks = [self.located(AccessMode.READ)]
        return hdfs.LocatedBlocksProto(
            fileLength=self.block.numBytes, blocks=blocks, isLastBlockComplete=True
        )

    def __call__(self, method: str, request: Any) -> Any:
        self.calls.append(method)
        self.before_call(method)
        match method:
            case "getServerDefaults":
                defaults = hdfs.FsServerDefaultsProto(encryptDataTransfer=self.protection.encrypts)
                return pb.GetServerDefaultsResponseProto(serverDefaults=defaults)
            case "getDataEncryptionKey":
                key = self.keys.signer(POOL).encryption_key(os.urandom, now_ms=wall_ms())
                return pb.GetDataEncryptionKeyResponseProto(dataEncryptionKey=key)
            case "getBlockLocations":
                return pb.GetBlockLocationsResponseProto(locations=self.file())
            case "addBlock":
                self.block.blockId += self.calls.count("addBlock") > 1
                self.pipeline = [n for n in self.pipeline if n not in request.excludeNodes]
                return pb.AddBlockResponseProto(block=self.located(AccessMode.WRITE))
            case "getAdditionalDatanode":
                self.pipeline = list(request.existings)
                block = self.located(AccessMode.COPY, self.nodes[-1].target)
                self.pipeline = list(block.locs)
                return pb.GetAdditionalDatanodeResponseProto(block=block)
            case "updateBlockForPipeline":
                self.block.generationStamp += 1
                return pb.UpdateBlockForPipelineResponseProto(block=self.located(AccessMode.WRITE))
            case "complete":
                self.block.numBytes = request.last.numBytes
                return pb.CompleteResponseProto(result=True)
        assert method in ("abandonBlock", "updatePipeline"), method
        return None

    def client(self, protection: DataPortSecurity | None = None, **changes: Any) -> DataNodes:
        settings = replace(
            DataTransferSettings.from_configuration(Configuration.defaults()),
            security=protection or DataPortSecurity(levels=self.protection.levels),
            next_block_delay_ms=0,
            read_pause_ms=0,
            **changes,
        )
        return DataNodes(settings, "client", namenode=self)

    def write(self, data: bytes, client: DataNodes | None = None) -> None:
        with FileWriter(self, client or self.client(), FILE) as writer:
            writer.write(data)

    def read(self, client: DataNodes | None = None) -> bytes:
        return b"".join(read_file(self, print, client or self.client(), "/f", self.file()))

    def content(self, node: Node) -> bytes:
        (path,) = node.files(f"**/blk_{self.block.blockId}")
        return path.read_bytes()
