"""Driver. The production client in a simulated thread, with the calls that the workload needs."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Any

from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address, BlockId
from hdfsd.base.tokens import Token
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import ALL, read_file
from hdfsd.client.silence.lost_datanodes import LostDataNodes
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.calling.retry import Backoff
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.security.tokens.block_tokens import KIND, AccessMode, BlockTokenIdentifier
from hdfsd.protocol.wire.messages import Message, data_transfer, hdfs
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.packets import Op, Status, operation
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL
from simulator.blocks.cluster import CALL_MS, BlockCluster
from simulator.blocks.file_model import FileModel, Reading
from simulator.blocks.system import System
from simulator.cluster import INFO, USER
from simulator.ports.world import Process
from simulator.workload import MODE, proxy_of

PATIENT = Backoff(base_ms=100, max_ms=500, attempts_max=60)
RETRY_S = 0.3
FORGERY_CHANCE = 0.1


class BlockClient:
    """A client of the cluster. Its methods block, so they must be called in a simulated thread."""

    def __init__(
        self, cluster: BlockCluster, process: Process, options: Mapping[str, str] | None = None
    ) -> None:
        """`options` are the settings in which this client differs from the cluster."""
        self.name = process.name
        self.threads = System(process).threads
        self.dice = process.dice.fork("operations")
        self.report = cluster.checker.report_violation
        self.note = cluster.world.loop.note
        self._cluster = cluster
        self._process = process
        conf = cluster.conf.with_overrides(options or {})
        self._settings = DataTransferSettings.from_configuration(conf)
        self._proxy = proxy_of(
            cluster, process, backoff=PATIENT, silence_ms=self._settings.silence_ms
        )

    def datanodes(self) -> DataNodes:
        """Returns a new view of the DataNodes, which knows of no failure."""
        lost = LostDataNodes(self._settings, self._process.network, self.threads.call)
        return DataNodes(self._settings, self.name, namenode=self.namenode, lost=lost)

    def namenode(self, method: str, request: Message) -> Any:
        return self.threads.call(self._proxy.call(method, request))

    def insist(self, method: str, request: Message) -> Any:
        """Repeats a call until a NameNode accepts it."""
        while True:
            try:
                return self.namenode(method, request)
            except HdfsdError as error:
                self.note(f"{self.name}: {method} is refused: {error}")
                self.threads.sleep(RETRY_S)

    def create(self, path: str, *, replication: int, block_bytes: int) -> WritableFile:
        request = pb.CreateRequestProto(
            src=path,
            masked=MODE,
            clientName=self.name,
            createFlag=pb.CREATE,
            createParent=False,
            replication=replication,
            blockSize=block_bytes,
        )
        return WritableFile.of(path, self.insist("create", request).fs)

    def token_to_move(self, block_id: BlockId, storage_type: int) -> Token:
        """Signs the token of a move with the active NameNode's keys, as a balancer does. The token
        is empty in a cluster without block tokens, and while no NameNode is active."""
        cluster, now_ms = self._cluster, self._process.clock.wall_ms()
        keys = DataNodeKeys(BlockTokenSettings.from_configuration(cluster.conf))
        for name in cluster.actives():
            if (access := cluster.contexts[name].block_access) is not None:
                keys.merge(name, INFO.block_pool_id, access.exported(), now_ms=now_ms)
                signer, modes = keys.signer(), (AccessMode.COPY, AccessMode.REPLACE)
                identifier = BlockTokenIdentifier(
                    now_ms + signer.lifetime_ms,
                    signer.key.key_id,
                    USER,
                    INFO.block_pool_id,
                    block_id,
                    modes,
                    (storage_type,),
                ).encode(protobuf=True)
                return Token(identifier, signer.key.mac(identifier), KIND)
        return Token(b"", b"")

    def _datanode(
        self, address: Address, method: str, request: Message, token: Token | None = None
    ) -> Any:
        network, dice = self._process.network, self._process.dice
        client = RpcClient(
            network, address, CLIENT_DATANODE_PROTOCOL, user=USER, dice=dice, token=token
        )
        try:
            return self.threads.call(client.call(method, request, deadline_ms=CALL_MS))
        finally:
            self.threads.call(client.close())

    def _try_forged_token(self, block: hdfs.LocatedBlockProto) -> None:
        """Checks P15: no DataNode serves a block for a missing, altered or misapplied token."""
        datanodes, node = self.datanodes(), self.dice.pick(block.locs)
        request = data_transfer.OpReadBlockProto(header=datanodes.header(block), offset=0, len=0)
        base, forgery = request.header.baseHeader, self.dice.pick(("no", "an altered", "a foreign"))
        if forgery == "no":
            base.token.identifier = base.token.password = b""
        elif forgery == "an altered":
            base.token.password = base.token.password[::-1]
        else:
            base.block.blockId -= 1
        with suppress(HdfsdError), closing(datanodes.connect(node)) as stream:
            stream.send(operation(Op.READ_BLOCK, request))
            if stream.message(data_transfer.BlockOpResponseProto).status == Status.SUCCESS:
                self.report("P15", f"{node.id.hostName} served a block for {forgery} token")

    def read(self, file: FileModel) -> tuple[int, str]:
        """Reads and checks a whole file. Returns the number of bytes, and the error that ended the
        read, if any."""
        reading, data, failure = Reading(file), bytearray(), ""
        request = pb.GetBlockLocationsRequestProto(src=file.path, offset=0, length=ALL)
        try:
            located = self.namenode("getBlockLocations", request).locations
            last = located.lastBlock
            if located.isLastBlockComplete or not (last.locs or last.b.numBytes):
                # In these cases, Hadoop's client reads no more than the NameNode's length.
                located.underConstruction, located.isLastBlockComplete = False, True
            if last.blockToken.identifier and last.locs and self.dice.chance(FORGERY_CHANCE):
                self._try_forged_token(last)
            for piece in read_file(
                self.namenode, self._datanode, self.datanodes(), file.path, located
            ):
                data += piece
        except HdfsdError as error:
            failure = str(error)
        self.note(f"{self.name} has read {len(data)} bytes of {file.path} {failure}")
        if not file.is_deleted and (
            fault := reading.fault_in(bytes(data), is_complete=not failure)
        ):
            self.report("P11", fault)
        return len(data), failure
