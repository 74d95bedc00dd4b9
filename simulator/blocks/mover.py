"""Driver. A client that moves replicas with REPLACE_BLOCK, as balancers and movers do.

Its moves are random, also those that would leave a block in fewer racks or two units of a group on
one DataNode: a real balancer may act on outdated locations, so only the NameNode can keep the
replicas safe.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_reader import ALL
from hdfsd.client.striped.units import units_of
from hdfsd.namenode.blocks.striped.spread import striped_policy
from hdfsd.namenode.calls.handler_context import block_of
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.transfer.replica_reads import require_success
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, operation
from hdfsd.protocol.wire.storage_policies import POLICY_BY_NAME, type_difference
from simulator.blocks.client import BlockClient
from simulator.blocks.hardware import Hardware
from simulator.blocks.workload import Workload

PAUSE_MAX_S = 0.2


class Mover:
    def __init__(self, client: BlockClient, work: Workload, hardware: Hardware) -> None:
        self._client = client
        self._work = work
        self._hardware = hardware
        self._types = (hdfs.DISK, hdfs.StorageTypeProto.Value(hardware.second_type))

    def run(self) -> None:
        """Sets the storage policy, and moves replicas until the faults end."""
        client, work = self._client, self._work
        client.insist(
            "setStoragePolicy",
            pb.SetStoragePolicyRequestProto(src="/", policyName=self._hardware.policy),
        )
        report = pb.GetDatanodeReportRequestProto(type=pb.ALL)
        while not work.is_over:
            client.threads.sleep(PAUSE_MAX_S * client.dice.fraction())
            blocks = self._blocks(client.dice.pick(work.files).path) if work.files else []
            nodes = client.insist("getDatanodeReport", report).di
            if blocks and nodes:
                block, target = client.dice.pick(blocks), client.dice.pick(nodes)
                holders = {node.id.datanodeUuid: node for node in block.locs}
                source = holders.get(target.id.datanodeUuid) or client.dice.pick(block.locs)
                self._move(block, source, target, client.dice.pick(self._types))

    def satisfy(self, path: str) -> str:
        """Moves one replica of a file to a type that the policy asks for, and returns what was
        wrong. Returns "" if all replicas are on the right types."""
        asked = POLICY_BY_NAME[self._hardware.policy]
        for block in self._blocks(path):
            policy = striped_policy(asked) if block_of(block.b).block_id < 0 else asked
            types: list[int] = list(block.storageTypes)
            missing, unwanted = type_difference(policy.wanted_types(len(types)), types)
            if missing:
                node = block.locs[types.index(unwanted[0])]
                self._move(block, node, node, missing[0])
                return f"{block_of(block.b)} is not on the storage types of {self._hardware.policy}"
        return ""

    def _blocks(self, path: str) -> Sequence[hdfs.LocatedBlockProto]:
        """Returns the complete blocks of a file, or each copy of each unit as a block."""
        request = pb.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
        try:
            located = self._client.namenode("getBlockLocations", request).locations
        except HdfsdError:
            return []
        complete = located.blocks if located.isLastBlockComplete else located.blocks[:-1]
        if located.HasField("ecPolicy"):
            layout = layout_of(located.ecPolicy)
            return [unit.block for group in complete for unit in units_of(layout, group)]
        return [block for block in complete if block.locs]

    def _move(
        self,
        block: hdfs.LocatedBlockProto,
        source: hdfs.DatanodeInfoProto,
        target: hdfs.DatanodeInfoProto,
        storage_type: int,
    ) -> None:
        datanodes = self._client.datanodes()
        request = data_transfer.OpReplaceBlockProto(
            header=datanodes.header(block).baseHeader,
            delHint=source.id.datanodeUuid,
            source=source,
            storageType=hdfs.StorageTypeProto.Name(storage_type),
        )
        if block.blockToken.identifier:
            token = self._client.token_to_move(block_of(block.b).block_id, storage_type)
            request.header.token.identifier = token.identifier
            request.header.token.password = token.password
        what = f"{block_of(block.b)} from {source.id.hostName} to {target.id.hostName}"
        try:
            with closing(datanodes.connect(target)) as stream:
                stream.send(operation(Op.REPLACE_BLOCK, request))
                reply = stream.message(data_transfer.BlockOpResponseProto)
                while reply.status == Status.IN_PROGRESS:
                    reply = stream.message(data_transfer.BlockOpResponseProto)
                require_success(reply)
        except HdfsdError as error:
            self._client.note(f"the move of {what} has failed: {error}")
        else:
            self._client.note(f"{self._client.name} has moved {what}")
            self._work.counts["moves"] += 1
