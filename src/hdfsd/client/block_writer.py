"""Adapter. Writes one block; if a DataNode fails, rebuilds the pipeline without it.

Source: Hadoop's DataStreamer. Hadoop may give up if no DataNode can replace a failed one; here the
pipeline continues with the remaining ones, and the NameNode copies the block later. Where a second
replica is required (P21), this client insists on it also with a NameNode that does not.
"""

from __future__ import annotations

import logging
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, replace

from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY, pipeline_min
from hdfsd.base.errors import HdfsdError, IOFault, NotReplicatedYet
from hdfsd.client.block_connection import BlockConnection, OutgoingPacket, WriteSetup
from hdfsd.client.datanodes import DataNodes, name_of
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.local_connection import LocalConnection
from hdfsd.client.pipeline import (
    RECOVERY_STAGES,
    PipelineFailed,
    Targets,
    address_of,
    needs_replacement,
)
from hdfsd.client.silence.lost_datanodes import Spares
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.wire.checksum import BytesLike
from hdfsd.protocol.wire.messages import client_namenode, data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import Op, Stage, Status, operation, packet_header
from hdfsd.protocol.wire.storage_policies import LAZY_PERSIST

log = logging.getLogger(__name__)

RESTART_POLL_S = 0.25
REPLACEMENTS_MAX = 3
"""The number of attempts to get a second DataNode, as in Java's client."""


@dataclass(frozen=True, slots=True)
class WritableFile:
    """The NameNode's reply when it opened the file for this client."""

    path: str
    file_id: int
    block_size: int
    replication: int
    placement: tuple[int, ...] = ()
    """The preferences for the placement of blocks, as AddBlockFlagProto."""
    syncs_blocks: bool = False
    """Whether each block is synced to disk before the next one begins."""
    favored_nodes: tuple[str, ...] = ()
    lazy_persist: bool = False
    """Whether a DataNode may keep the blocks in memory and save them later."""
    layout: Layout | None = None
    """The layout of the block groups, or None for a replicated file."""

    @classmethod
    def of(cls, path: str, status: hdfs.HdfsFileStatusProto) -> WritableFile:
        return cls(
            path,
            status.fileId,
            status.blocksize,
            status.block_replication,
            lazy_persist=status.storagePolicy == LAZY_PERSIST.policy_id,
            layout=layout_of(status.ecPolicy) if status.HasField("ecPolicy") else None,
        )


class BlockCalls:
    """The calls to the NameNode for one block or group of a file. They raise HdfsdError."""

    def __init__(self, namenode: NameNode, datanodes: DataNodes, file: WritableFile) -> None:
        self.block = hdfs.ExtendedBlockProto()
        """The block that was allocated last."""
        self.reasons: list[str] = []
        """The reasons why DataNodes were excluded."""
        self._namenode = namenode
        self._datanodes = datanodes
        self._file = file
        self._retried_failed = False

    def add(self, previous: hdfs.ExtendedBlockProto | None) -> hdfs.LocatedBlockProto:
        request = client_namenode.AddBlockRequestProto(
            src=self._file.path,
            clientName=self._datanodes.client_name,
            previous=previous,
            excludeNodes=self._datanodes.excluded,
            fileId=self._file.file_id,
            favoredNodes=self._file.favored_nodes,
            flags=self._file.placement,  # type: ignore[arg-type]
        )
        retry_delays_s = iter(self._datanodes.retry_delays_s)
        while True:
            try:
                located: hdfs.LocatedBlockProto = self._namenode("addBlock", request).block
            except NotReplicatedYet as error:
                if (delay_s := next(retry_delays_s, None)) is None:
                    raise
                log.info("%s: %s", self._file.path, error)
                time.sleep(delay_s)
            except IOFault as error:
                if not (request.excludeNodes and self.forget_failures()):
                    raise self.with_reasons(error) from error
                del request.excludeNodes[:]
            else:
                self.block = located.b
                return located

    def forget_failures(self) -> bool:
        """Makes excluded DataNodes available again when too few are left, because they may have
        recovered. Returns False if that was tried before."""
        if self._retried_failed:
            return False
        self._retried_failed = True
        self._datanodes.forget_failures()
        return True

    def with_reasons(self, error: IOFault) -> IOFault:
        """Adds the reasons why this client excluded DataNodes to an error about too few of them."""
        if not self.reasons:
            return error
        first, _, rest = error.message.partition("\n")
        return IOFault(f"{first} ({name_of(self.block)}: {'; '.join(self.reasons)})\n{rest}")

    def abandon(self, block: hdfs.ExtendedBlockProto) -> None:
        request = client_namenode.AbandonBlockRequestProto(
            b=block,
            src=self._file.path,
            holder=self._datanodes.client_name,
            fileId=self._file.file_id,
        )
        self._namenode("abandonBlock", request)

    def new_stamp(self, block: hdfs.ExtendedBlockProto) -> hdfs.LocatedBlockProto:
        request = client_namenode.UpdateBlockForPipelineRequestProto(
            block=block, clientName=self._datanodes.client_name
        )
        located: hdfs.LocatedBlockProto = self._namenode("updateBlockForPipeline", request).block
        return located

    def update_pipeline(
        self,
        block: hdfs.ExtendedBlockProto,
        stamp: int,
        nodes: Sequence[hdfs.DatanodeIDProto],
        storage_ids: Sequence[str],
    ) -> None:
        """Reports the new generation stamp and DataNodes, and gives `block` that stamp."""
        request = client_namenode.UpdatePipelineRequestProto(
            clientName=self._datanodes.client_name,
            oldBlock=block,
            newBlock=block,
            newNodes=nodes,
            storageIDs=storage_ids,
        )
        request.newBlock.generationStamp = stamp
        self._namenode("updatePipeline", request)
        block.generationStamp = stamp


class PipelineWriter(ABC):
    """The sender of one pipeline. Packets are kept until they are acknowledged, and sent again
    after each pipeline recovery."""

    def __init__(self, datanodes: DataNodes, file: WritableFile) -> None:
        self.offset = 0
        """The offset of the next byte in the block."""
        self._datanodes = datanodes
        self._file = file
        self._located = hdfs.LocatedBlockProto()
        self._targets = Targets((), (), ())
        self._connection: BlockConnection | LocalConnection | None = None
        self._spares: Spares | None = None
        self._unacknowledged: deque[OutgoingPacket] = deque()
        self._seqno = 0
        self._restarts = 0
        """The number of recoveries since the last acknowledgement in which no further DataNode was
        excluded."""
        self._blamed: set[str] = set()
        """The DataNodes that have failed since the last acknowledgement."""
        self._restarting: dict[str, float] = {}
        """The DataNodes that have announced a restart, and when the wait for each of them ends."""
        self._refusals = 0
        """The number of refused tokens and keys since the last pipeline was set up."""

    def _connect(self, setup: WriteSetup) -> None:
        self.disconnect()
        if favored := self._file.favored_nodes:
            setup = replace(setup, pinnings=self._targets.among(favored))
        local, first = self._datanodes.local, self._targets.nodes[0]
        # The other stages are rare and take over an existing replica, which only the data port can
        # do.
        if (
            local is not None
            and local.datanode_uuid == first.id.datanodeUuid
            and setup.stage is Stage.PIPELINE_SETUP_CREATE
        ):
            self._connection = LocalConnection(local, self._datanodes, self._targets, setup)
        else:
            self._connection = BlockConnection(self._datanodes, self._targets, setup, self._spares)
        self._refusals = 0

    def _connected(self) -> BlockConnection | LocalConnection:
        """Returns the connection. Raises IOFault if an earlier failure has ended the pipeline."""
        if self._connection is None:
            raise IOFault(
                f"{self._file.path}: an earlier write has failed, so the stream is closed"
            )
        return self._connection

    # -- packets

    def send(self, data: BytesLike) -> None:
        """Sends data. Data that starts within a chunk must not go beyond the end of that chunk."""
        self._transmit(self._packet(data, sync=False))
        self._wait_for_acks(self._datanodes.settings.packets_in_flight_max - 1)

    def flush(self, *, sync: bool) -> None:
        """Waits until every DataNode has all bytes, and with `sync` until they are on its disk."""
        if sync:
            self._transmit(self._packet(b"", sync=True))
        self._wait_for_acks(0)

    def _packet(self, data: BytesLike, *, sync: bool) -> OutgoingPacket:
        crcs = self._datanodes.checksum.crcs(data)
        head = packet_header(
            offset=self.offset,
            seqno=self._seqno,
            data_bytes=len(data),
            crcs_bytes=len(crcs),
            last=False,
            sync=sync,
        )
        self.offset += len(data)
        return OutgoingPacket(self._seqno, self.offset, head + crcs, data, is_flush=sync)

    def _transmit(self, packet: OutgoingPacket) -> None:
        self._seqno += 1
        self._unacknowledged.append(packet)
        try:
            self._connected().send(packet)
        except PipelineFailed as failure:
            self._recover(failure, Stage.DATA_STREAMING)

    def _wait_for_acks(self, unacknowledged_max: int) -> None:
        """Waits until at most `unacknowledged_max` packets are not acknowledged."""
        while len(self._unacknowledged) > unacknowledged_max:
            try:
                self._remove_acknowledged(self._connected().acknowledged())
            except PipelineFailed as failure:
                self._recover(failure, Stage.DATA_STREAMING)

    def _remove_acknowledged(self, seqno: int | None) -> None:
        while seqno is not None and self._unacknowledged:
            if self._unacknowledged[0].seqno > seqno:
                return
            self._located.b.numBytes = self._unacknowledged.popleft().end
            self._restarts = 0
            self._blamed.clear()

    def send_last(self) -> None:
        """Ends the block, all of whose data is acknowledged. Raises PipelineFailed."""
        head = packet_header(
            offset=self.offset,
            seqno=self._seqno,
            data_bytes=0,
            crcs_bytes=0,
            last=True,
            sync=self._file.syncs_blocks,
        )
        self._unacknowledged.append(OutgoingPacket(self._seqno, self.offset, head, b""))
        self._resend()

    def wait_for_last(self) -> None:
        """Waits until the DataNodes have finalized the block. Raises PipelineFailed."""
        while self._unacknowledged:
            self._remove_acknowledged(self._connected().acknowledged())

    def _resend(self) -> None:
        for packet in self._unacknowledged:
            self._connected().send(packet)

    def keep_alive(self) -> None:
        """Sends a heartbeat if one is due. Another thread calls this."""
        if (connection := self._connection) is not None:
            connection.keep_alive()

    def disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    # -- failures

    @abstractmethod
    def _recover(self, failure: PipelineFailed, stage: Stage) -> None:
        """Makes the pipeline work again, and sends all unacknowledged packets again."""

    def _await_credentials(self, failure: PipelineFailed) -> bool:
        """Pauses after a refused token or key; returns whether to try the DataNode again with a
        new one."""
        delays_s = self._datanodes.renewal_delays_s
        if not failure.is_refusal or self._refusals >= len(delays_s):
            return False
        log.info("%s: %s", name_of(self._located.b), failure)
        time.sleep(delays_s[self._refusals])
        self._refusals += 1
        return True

    def _await_restart(self, failure: PipelineFailed) -> bool:
        """Waits for a DataNode that has announced a restart; returns whether to try it again."""
        if failure.index is None:
            return False
        node = self._targets.nodes[failure.index]
        if failure.is_restart:
            end_s = time.monotonic() + self._datanodes.settings.restart_ms / 1000
            self._restarting.setdefault(node.id.datanodeUuid, end_s)
            log.info("%s: waiting for the restart of %s", self._file.path, address_of(node))
        if (end_s := self._restarting.get(node.id.datanodeUuid, 0)) <= time.monotonic():
            return False
        self.disconnect()
        has_been_away = False
        while time.monotonic() < end_s:
            time.sleep(RESTART_POLL_S)
            if self._datanodes.is_reachable(node, self._located):
                if has_been_away:
                    # If the DataNode fails again, the restart is not the reason.
                    del self._restarting[node.id.datanodeUuid]
                return True
            has_been_away = True
        return False


class BlockWriter(PipelineWriter):
    """Writes one block of a replicated file."""

    def __init__(self, namenode: NameNode, datanodes: DataNodes, file: WritableFile) -> None:
        super().__init__(datanodes, file)
        self._namenode = namenode
        self._calls = BlockCalls(namenode, datanodes, file)
        self._reasons = self._calls.reasons
        self._appended = False
        self._last_failed = ""
        self._holders = self._targets
        """The last pipeline that the NameNode knows. Its DataNodes got all acknowledged bytes."""
        self._known: set[str] = set()
        """The DataNodes that the NameNode has offered for this block, or that were excluded."""

    def create(self, previous: hdfs.ExtendedBlockProto | None) -> None:
        """Allocates the block that follows `previous`, and connects to its DataNodes; if one does
        not respond, another block is allocated. Raises HdfsdError."""
        reported: dict[str, list[str]] = {}
        while True:
            excluded = self._datanodes.excluded
            self._located = self._calls.add(previous)
            self._targets = self._holders = Targets.of(self._located)
            self._known.update(node.id.datanodeUuid for node in (*excluded, *self._targets.nodes))
            self._datanodes.probe_again(self._targets.nodes)
            if self._is_too_short:
                self._calls.abandon(self._located.b)
                if self._datanodes.excluded and self._calls.forget_failures():
                    continue
                raise self._lack_of_second_replica()
            stage, is_lazy = Stage.PIPELINE_SETUP_CREATE, self._file.lazy_persist
            try:
                self._connect(WriteSetup(self._located, stage, lazy_persist=is_lazy))
                return
            except PipelineFailed as failure:
                self._calls.abandon(self._located.b)
                if self._await_credentials(failure):
                    continue
                if self._targets.excluding(excluded).nodes != self._targets.nodes:
                    # hdfsd's NameNode had too few DataNodes, and picked an excluded one at random.
                    # Without the older exclusions, it can avoid the one that has just failed.
                    self._datanodes.forget_failures()
                self._exclude(failure)
                self._judge_reporter(failure, reported)

    def _judge_reporter(self, failure: PipelineFailed, reported: dict[str, list[str]]) -> None:
        """Makes the DataNode that has reported the failure the only excluded one, if its own link
        is the likely fault: it has blamed several neighbours, one of them twice, and the latest
        one answers this client. `reported` collects whom each DataNode has blamed."""
        if not failure.index:
            return
        reporter, neighbour = self._holders.nodes[failure.index - 1 : failure.index + 1]
        blamed = reported.setdefault(reporter.id.datanodeUuid, [])
        blamed.append(neighbour.id.datanodeUuid)
        is_suspect = 1 < len(set(blamed)) < len(blamed)
        if is_suspect and self._datanodes.is_reachable(neighbour, self._located):
            self._datanodes.forget_failures()
            self._avoid(reporter)

    def append_to(self, located: hdfs.LocatedBlockProto) -> None:
        """Opens an existing block for append. Raises HdfsdError."""
        self._located, self._targets = located, Targets.of(located)
        self._holders = self._targets
        self._known.update(node.id.datanodeUuid for node in self._targets.nodes)
        self.offset = located.b.numBytes
        self._appended = True
        self._datanodes.probe_again(self._targets.nodes)
        self._rebuild(Stage.PIPELINE_SETUP_APPEND)

    def finish(self) -> hdfs.ExtendedBlockProto:
        """Completes the block on all remaining DataNodes, and disconnects."""
        self._wait_for_acks(0)
        try:
            self.send_last()
            self.wait_for_last()
        except PipelineFailed as failure:
            # Some DataNodes may have finalized the block, and only need its new generation stamp.
            self._unacknowledged.clear()
            self._recover(failure, Stage.PIPELINE_CLOSE)
        self.disconnect()
        return self._located.b

    def _connect(self, setup: WriteSetup) -> None:
        if not self._targets.nodes:
            self.disconnect()
            reasons = "; ".join(self._reasons) or "the NameNode returned no DataNodes"
            raise IOFault(f"All datanodes of {name_of(self._located.b)} are bad: {reasons}")
        super()._connect(setup)

    # -- failures

    def _recover(self, failure: PipelineFailed, stage: Stage) -> None:
        """Rebuilds the pipeline without the failed DataNodes, and sends all
        unacknowledged packets again."""
        while True:
            if not self._await_restart(failure):
                self._exclude(failure)
                self._add_datanode(stage)
            self._rebuild(RECOVERY_STAGES[stage])
            try:
                self._resend()
            except PipelineFailed as again:
                failure = again
            else:
                return

    def _rebuild(self, stage: Stage) -> None:
        """Sets up a pipeline of the targets that respond, with a new generation stamp."""
        while True:
            self._add_second_datanode()
            new = self._calls.new_stamp(self._located.b)
            self._located.blockToken.CopyFrom(new.blockToken)
            setup = WriteSetup(
                self._located, stage, self._located.b.numBytes, self.offset, new.b.generationStamp
            )
            try:
                self._connect(setup)
                break
            except PipelineFailed as failure:
                if not (self._await_credentials(failure) or self._await_restart(failure)):
                    self._exclude(failure)
                stage = RECOVERY_STAGES.get(stage, stage)
        self._restarting.clear()
        nodes, storage_ids = [node.id for node in self._targets.nodes], self._targets.storage_ids
        self._calls.update_pipeline(self._located.b, new.b.generationStamp, nodes, storage_ids)
        self._holders = self._targets

    def _exclude(self, failure: PipelineFailed) -> None:
        """Removes the failed DataNodes from the targets. Raises IOFault after too many failures
        without a further DataNode to blame."""
        log.info("%s: %s", name_of(self._located.b), failure)
        self._reasons.append(str(failure))
        nodes = self._targets.nodes
        if failure.index is not None:
            bad = [failure.index]
        else:
            is_reachable = self._datanodes.is_reachable
            bad = [i for i, node in enumerate(nodes) if not is_reachable(node, self._located)]
            if len(bad) == len(nodes):
                # This machine or its network is the more likely cause, so no DataNode is excluded.
                bad = []
            elif not bad and len(nodes) > 1:
                # A DataNode whose disk hangs still answers a probe. The first DataNode would have
                # named any other that is stuck, so it must be stuck itself.
                bad = [0]
        for index in reversed(bad):
            self._avoid(nodes[index])
            self._targets = self._targets.without(index)
        # The NameNode may offer a restarted DataNode again, so only a new one counts as progress.
        if newly_blamed := {nodes[index].id.datanodeUuid for index in bad} - self._blamed:
            self._blamed |= newly_blamed
            return
        self._restarts += 1
        if self._restarts > self._datanodes.settings.recoveries_max:
            block, reasons = name_of(self._located.b), "; ".join(self._reasons)
            raise IOFault(f"{block}: no progress in {self._restarts - 1} recoveries: {reasons}")

    def _avoid(self, node: hdfs.DatanodeInfoProto) -> None:
        self._datanodes.exclude(node)
        self._last_failed = node.id.datanodeUuid

    # -- replacements

    @property
    def _nodes_min(self) -> int:
        return pipeline_min(
            self._file.replication,
            is_required=self._datanodes.settings.requires_second_replica,
            knows_two=len(self._known) > 1,
        )

    @property
    def _is_too_short(self) -> bool:
        return 0 < len(self._targets.nodes) < self._nodes_min

    def _lack_of_second_replica(self) -> IOFault:
        reasons = "; ".join(self._reasons) or "the NameNode has no other"
        return IOFault(
            f"{self._file.path} needs two DataNodes to be written ({SECOND_REPLICA_KEY}), but has"
            f" only {address_of(self._targets.nodes[0])}: {reasons}"
        )

    def _add_datanode(self, stage: Stage) -> None:
        """Replaces the failed DataNode if Hadoop's policy requires it and another is available."""
        left, policy = len(self._targets.nodes), self._datanodes.settings.replace_datanode
        wanted = needs_replacement(policy, self._file.replication, left, appended=self._appended)
        if wanted and left and stage is not Stage.PIPELINE_CLOSE and not self._needs_second:
            self._try_replacement()

    @property
    def _needs_second(self) -> bool:
        """Whether the pipeline has one DataNode, although the file should have more replicas."""
        replaces = (
            self._file.replication > 1 and self._datanodes.settings.replace_datanode != "NEVER"
        )
        return self._is_too_short or (len(self._targets.nodes) == 1 and replaces)

    def _add_second_datanode(self) -> None:
        """Extends a pipeline of one DataNode. Raises IOFault if that is required and fails."""
        for _ in range(REPLACEMENTS_MAX):
            if not self._needs_second:
                return
            if self._try_replacement():
                continue
            # Hadoop's NameNode never offers a DataNode that the client excludes.
            if not (self._is_too_short and self._calls.forget_failures()):
                break
        if self._is_too_short:
            self.disconnect()
            if not self._return_to_excluded():
                raise self._lack_of_second_replica()
            self._add_second_datanode()

    def _return_to_excluded(self) -> bool:
        """Exchanges the only remaining DataNode for the excluded ones that answer this client, and
        returns whether there are any. A DataNode with a bad link reports its sound neighbours, and
        then can't copy its replica to them. This is tried once for each pipeline."""
        others, self._holders = self._holders.excluding(self._targets.nodes), Targets((), (), ())
        is_reachable = self._datanodes.is_reachable
        others = others.excluding([n for n in others.nodes if not is_reachable(n, self._located)])
        if others.nodes:
            last = self._targets.nodes[0]
            log.info("%s: trying the others without %s", name_of(self._located.b), address_of(last))
            self._datanodes.forget_failures()
            self._avoid(last)
            self._targets = others
        return bool(others.nodes)

    def _try_replacement(self) -> bool:
        """Tries to add one DataNode. Returns False if the NameNode has offered none."""
        nodes, new = self._targets.nodes, Targets((), (), ())
        failed = self._datanodes.excluded
        failed.sort(key=lambda node: node.id.datanodeUuid == self._last_failed)
        request = client_namenode.GetAdditionalDatanodeRequestProto(
            src=self._file.path,
            blk=self._located.b,
            existings=nodes,
            # With the pipeline among these, hdfsd's NameNode waits for a silent DataNode only if
            # the pipeline can't do without it.
            excludes=[*failed, *nodes],
            numAdditionalNodes=1,
            clientName=self._datanodes.client_name,
            existingStorageUuids=self._targets.storage_ids,
            fileId=self._file.file_id,
        )
        try:
            located = self._namenode("getAdditionalDatanode", request).block
            more = Targets.of(located)
            if not (new := more.excluding(nodes)).nodes:
                raise IOFault("the NameNode has no other")
            self._datanodes.probe_again(new.nodes)
            self._copy_to(new, located.blockToken)
            self._targets = more
        except HdfsdError as error:
            block = name_of(self._located.b)
            log.info("%s: can't add a DataNode to the remaining %d: %s", block, len(nodes), error)
            if self._is_too_short and str(error) not in self._reasons:
                self._reasons.append(str(error))
            if new.nodes and self._needs_second:
                self._avoid(new.nodes[0])
        return bool(new.nodes)

    def _copy_to(self, new: Targets, token: security.TokenProto) -> None:
        """Asks the first DataNode to copy what it has of the replica to the new DataNode."""
        request = data_transfer.OpTransferBlockProto(
            targets=new.nodes,
            targetStorageTypes=new.storage_types,  # type: ignore[arg-type]
            targetStorageIds=new.storage_ids,
        )
        request.header.CopyFrom(self._datanodes.header(self._located))
        request.header.baseHeader.token.CopyFrom(token)
        source = self._targets.nodes[0]
        watch = self._datanodes.watch((source, *new.nodes), lambda: self._targets.nodes)
        stream = self._datanodes.connect(source, 2, token=token, watch=watch)
        try:
            stream.send(operation(Op.TRANSFER_BLOCK, request))
            reply = stream.message(data_transfer.BlockOpResponseProto)
        finally:
            stream.close()
        if reply.status != Status.SUCCESS:
            raise IOFault(f"{address_of(source)}: {reply.message}")
