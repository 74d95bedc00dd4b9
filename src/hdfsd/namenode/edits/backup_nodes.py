"""Driver. The CheckpointNodes and BackupNodes that have registered with a NameNode without HA.

Checks and messages: Hadoop's NameNodeRpcServer, FSNamesystem.registerBackupNode and
FSImage.startCheckpoint. With HA the standbys do this work, and all registrations are refused.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import IncorrectVersion, IOFault, UnregisteredNode
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Address, NamespaceInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.editlog.frames import Run
from hdfsd.namenode.edits.backup_stream import BackupStream
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.storage_info import from_storage_message, storage_message

log = logging.getLogger(__name__)

Registration = hdfs_server.NamenodeRegistrationProto
ROLES = {
    Registration.NAMENODE: "NameNode",
    Registration.BACKUP: "Backup Node",
    Registration.CHECKPOINT: "Checkpoint Node",
}
"""The names of HdfsServerConstants.NamenodeRole, as they appear in messages."""
REFUSED_WITH_HA = (
    "Cannot use a {} in an HA cluster. The Standby Namenode will perform checkpointing."
)
"""The reason that Hadoop gives for its SecondaryNameNode."""


@dataclass(slots=True)
class Subordinate:
    role: str
    rpc_address: str
    http_address: str
    stream: BackupStream | None
    """The stream of edits to a BackupNode; None for a CheckpointNode."""
    checkpoint_txid: int = 0
    """The last transaction in its last complete checkpoint; 0 before its first checkpoint."""


class Subordinates:
    """The registered CheckpointNodes and BackupNodes. A committer passes its edits to
    `start_segment` and `write`."""

    def __init__(
        self,
        info: NamespaceInfo,
        addresses: NameNodeAddresses,
        *,
        ha: bool,
        connect: Callable[[Address], RpcClient],
        clock: Clock,
    ) -> None:
        """Takes the `addresses` of this NameNode. `connect` returns a new client of
        JournalProtocol."""
        self._info = info
        self._addresses = addresses
        self._ha = ha
        self._connect = connect
        self._clock = clock
        self._nodes: dict[str, Subordinate] = {}

    @property
    def nodes(self) -> Iterable[Subordinate]:
        return self._nodes.values()

    # --- calls of the nodes ---

    def register(self, registration: Registration) -> Registration:
        """Returns the NameNode's own registration. A BackupNode gets the edits from the next
        segment on. Raises IOFault or IncorrectVersion."""
        role, layout = ROLES[registration.role], int32(registration.storageInfo.layoutVersion)
        if self._ha:
            raise IOFault(REFUSED_WITH_HA.format(role))
        if layout != NAMENODE_LAYOUT_VERSION:
            raise IncorrectVersion(
                f"Unexpected version of data node. Reported: {layout}. "
                f"Expecting = {NAMENODE_LAYOUT_VERSION}."
            )
        theirs, ours = from_storage_message(registration.storageInfo), self._info.storage
        if theirs.namespace_id != ours.namespace_id:
            raise IOFault(
                f"Incompatible namespaceIDs:  Namenode namespaceID = {ours.namespace_id}; "
                f"{role} node namespaceID = {theirs.namespace_id}"
            )
        self._add(registration)
        return Registration(
            rpcAddress=str(self._addresses.rpc),
            httpAddress=str(self._addresses.http),
            storageInfo=storage_message(ours),
            role=Registration.NAMENODE,
        )

    def _add(self, registration: Registration) -> None:
        address, role = registration.rpcAddress, ROLES[registration.role]
        known = self._nodes.get(address)
        if known is not None and known.role == role:
            known.http_address = registration.httpAddress
            log.info("%s %s registers again", role, address)
            return
        stream = None
        if registration.role == Registration.BACKUP:
            try:
                peer = Address.parse(address)
            except ValueError as error:
                raise IOFault(f"{role} can't be registered: {error}") from error
            stream = BackupStream(peer, self._connect, self._info.storage, self._clock)
        self._nodes[address] = Subordinate(role, address, registration.httpAddress, stream)
        log.info("%s %s registers", role, address)

    def verify(self, registration: Registration) -> None:
        """Raises UnregisteredNode for a node of another namespace."""
        theirs, ours = from_storage_message(registration.storageInfo), self._info.storage
        if (theirs.namespace_id, theirs.cluster_id, theirs.ctime_ms) != (
            ours.namespace_id,
            ours.cluster_id,
            ours.ctime_ms,
        ):
            raise UnregisteredNode(f"Unregistered server: {describe(registration)}")

    def may_checkpoint(self, registration: Registration) -> bool:
        """Returns whether the node may start a checkpoint; otherwise it has to shut down.

        A BackupNode that is not registered is added: this NameNode was restarted, and Hadoop's
        BackupNode registers only when it starts.
        """
        if self._ha or registration.role == Registration.NAMENODE:
            log.error("%s may not start a checkpoint", describe(registration))
            return False
        layout = int32(registration.storageInfo.layoutVersion)
        if layout < NAMENODE_LAYOUT_VERSION:
            log.error(
                "%s has newer image layout version: LV = %d. Current version: LV = %d",
                describe(registration),
                layout,
                NAMENODE_LAYOUT_VERSION,
            )
            return False
        if registration.rpcAddress not in self._nodes:
            self._add(registration)
        return True

    async def segment_answered(self, registration: Registration) -> None:
        """Returns when this node has acknowledged the open segment, or can't be reached. Hadoop's
        BackupNode shuts down if it gets the checkpoint command first."""
        node = self._nodes.get(registration.rpcAddress)
        if node is not None and node.stream is not None:
            await node.stream.segment_answered()

    def end_checkpoint(
        self, registration: Registration, signature: hdfs_server.CheckpointSignatureProto
    ) -> None:
        """Raises IOFault if the checkpoint is of another namespace (CheckpointSignature)."""
        theirs, ours = from_storage_message(signature.storageInfo), self._info.storage
        if (theirs, signature.blockPoolId) != (ours, self._info.block_pool_id):
            raise IOFault(
                f"Inconsistent checkpoint fields.\nLV = {theirs.layout_version} namespaceID ="
                f" {theirs.namespace_id} cTime = {theirs.ctime_ms} ; clusterId ="
                f" {theirs.cluster_id} ; blockpoolId = {signature.blockPoolId}.\nExpecting"
                f" respectively: {ours.layout_version}; {ours.namespace_id}; {ours.ctime_ms};"
                f" {ours.cluster_id}; {self._info.block_pool_id}."
            )
        node = self._nodes.get(registration.rpcAddress)
        if node is not None:
            node.checkpoint_txid = signature.curSegmentTxId - 1
        log.info("%s has ended its checkpoint", describe(registration))

    async def release(self, registration: Registration) -> None:
        """Removes a node that shuts down."""
        node = self._nodes.pop(registration.rpcAddress, None)
        if node is not None and node.stream is not None:
            await node.stream.close()

    # --- edits, from the committer ---

    def start_segment(self, first_txid: TxId) -> None:
        for node in self._nodes.values():
            if node.stream is not None:
                node.stream.start_segment(first_txid)

    def write(self, first_txid: TxId, count: int, data: bytes) -> None:
        if not self._nodes:
            return
        run = Run(first_txid, count, data)
        for node in self._nodes.values():
            if node.stream is not None:
                node.stream.write(run)

    async def close(self) -> None:
        for node in self._nodes.values():
            if node.stream is not None:
                await node.stream.close()
        self._nodes.clear()


def describe(registration: Registration) -> str:
    """Describes a registration as NamenodeRegistration.toString does."""
    return f"NamenodeRegistration({registration.rpcAddress}, role={ROLES[registration.role]})"
