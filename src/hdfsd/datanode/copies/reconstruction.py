"""Adapter. Rebuilds lost units of block groups, and sends them to the targets that a NameNode
chose.

A target keeps and reports a unit only after its last packet, which is sent once every step has been
verified. Source: Hadoop's ErasureCodingWorker and StripedBlockReconstructor.
"""

from __future__ import annotations

import functools
import logging
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import ExitStack, closing

from hdfsd.base.errors import HdfsdError, IOFault, LinkError
from hdfsd.datanode.copies.block_copy import BlockCopy
from hdfsd.datanode.copies.unit_reader import Source, UnitDecoder
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.replicas.dataset import Reconstructor
from hdfsd.datanode.replicas.repair_pace import BLOCK_COST_BYTES
from hdfsd.datanode.transfer.peers import OPERATION_ERRORS, Peers
from hdfsd.datanode.transfer.port_pools import PortPool
from hdfsd.datanode.transfer.read_packets import PACKET_BYTES
from hdfsd.datanode.transfer.sender import SEND_BUFFER_BYTES
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.erasure.coder import UnitsDisagree
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.erasure.reconstruction import plan, xmits
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.transfer.threads import start_thread
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import erasure_coding
from hdfsd.protocol.wire.packets import Op, Stage, operation, packet_header

log = logging.getLogger(__name__)
Command = erasure_coding.BlockECReconstructionInfoProto


class Reconstructions(Reconstructor):
    """The queue of a DataNode's reconstructions. Its threads exist only while there is work."""

    def __init__(self, store: Store, peers: Peers) -> None:
        self._store = store
        self._peers = peers
        self._lock = threading.Lock()
        self._waiting: deque[_Task] = deque()
        self._threads = self._xmits = 0
        self._is_stopped = False

    @property
    def xmits(self) -> int:
        return self._xmits

    def submit(self, command: Command, pool: PortPool | None = None) -> None:
        """Queues a reconstruction in `pool`, by default in the queue's first pool."""
        store, peers = pool or (self._store, self._peers)
        try:
            task = _Task(store, peers, command)
        except HdfsdError as error:
            log.warning("can't reconstruct %s: %s", extended_block_of(command.block), error)
            self._peers.activity.add(EcReconstructionTasks=1, EcFailedReconstructionTasks=1)
            return
        with self._lock:
            if self._threads < self._peers.settings.erasure.threads:
                try:
                    start_thread("reconstruction", self._work)
                except RuntimeError as error:
                    log.error("can't reconstruct %s: %s", task.group, error)
                    return
                self._threads += 1
            self._waiting.append(task)
            self._xmits += task.xmits
            self._peers.limits.repairs.begin(task.group.num_bytes)

    def stop(self) -> None:
        """Drops the waiting reconstructions, and ends the others at their next step."""
        self._is_stopped = True

    def _check_running(self) -> None:
        if self._is_stopped:
            raise LinkError("the DataNode is stopping")

    def _work(self) -> None:
        while (task := self._next()) is not None:
            failed, invalid = True, False
            try:
                task.run(self._check_running)
                failed = False
            except UnitsDisagree as error:
                log.error("refusing to reconstruct %s: %s", task.group, error)
                invalid = True
            except OPERATION_ERRORS as error:
                log.warning("can't reconstruct %s: %s", task.group, error)
            except Exception:
                log.exception("unexpected error in the reconstruction of %s", task.group)
            self._peers.activity.add(
                EcReconstructionTasks=1,
                EcFailedReconstructionTasks=failed,
                EcInvalidReconstructionTasks=invalid,
            )
            with self._lock:
                self._xmits -= task.xmits
                self._peers.limits.repairs.end(task.group.num_bytes)

    def _next(self) -> _Task | None:
        with self._lock:
            if self._waiting and not self._is_stopped:
                return self._waiting.popleft()
            self._threads -= 1
            return None


class _Task:
    """The reconstruction of some units of one group."""

    def __init__(self, store: Store, peers: Peers, command: Command) -> None:
        """Raises HdfsdError for a command that can't be carried out."""
        self._store = store
        self._peers = peers
        self._layout = layout = layout_of(command.ecPolicy)
        self.group = group = extended_block_of(command.block)
        live, holders = list(command.liveBlockIndices), command.sourceDnInfos.datanodes
        if len(live) != len(holders):
            raise IOFault(f"the indices {live} don't fit the {len(holders)} sources")
        nodes, excluded = command.targetDnInfos.datanodes, command.excludeReconstructedIndices
        planned = plan(layout, group.num_bytes, live, list(excluded), len(nodes))
        self._sources = []
        for position, index in planned.sources:
            unit = layout.unit(group, index)
            token = functools.partial(peers.token, unit, AccessMode.READ)
            self._sources.append(
                Source(index, unit, command.block.poolId, holders[position], token)
            )
        types, ids = (
            command.targetStorageTypes.storageTypes,
            command.targetStorageUuids.storageUuids,
        )
        self._copies = {
            index: BlockCopy(
                layout.unit(group, index), [nodes[at]], types[at : at + 1], ids[at : at + 1]
            )
            for at, index in enumerate(planned.targets)
        }
        self.xmits = xmits(layout, group.num_bytes, len(nodes), peers.settings.erasure.xmits_weight)
        self._writers: dict[int, _UnitWriter] = {}

    def run(self, check: Callable[[], None]) -> None:
        """Rebuilds the units. `check` is called regularly, and ends the work by raising an error.
        Raises HdfsdError, unless at least one target has got its unit."""
        sources = self._layout.used_data_units(self.group.num_bytes)
        self._peers.limits.repairs.pace(sources * BLOCK_COST_BYTES, check)
        length = max(copy.block.num_bytes for copy in self._copies.values())
        decoder = UnitDecoder(self._peers, self._layout, self.group, self._sources, length)
        with ExitStack() as cleanup:
            cleanup.callback(self._record, decoder)
            checksum = cleanup.enter_context(closing(decoder)).checksum()

            def connect(index: int) -> None:
                writer = _UnitWriter(self._store, self._peers, self._copies[index], checksum)
                self._writers[index] = cleanup.enter_context(closing(writer))
                writer.begin()

            self._for_targets(self._copies, connect)
            self._transfer(decoder, checksum, check)
            self._for_targets(self._writers, lambda index: self._writers[index].finish())
        log.info("reconstructed the units %s of %s", list(self._writers), self.group)

    def _transfer(
        self, decoder: UnitDecoder, checksum: ChunkChecksum, check: Callable[[], None]
    ) -> None:
        limits, counts, wanted = self._peers.limits, decoder.counts, list(self._writers)
        reads, writes = limits.reconstruction_reads, limits.reconstruction_writes
        usual = self._peers.settings.erasure.step_bytes
        step_bytes = min(usual, reads.packet_bytes(usual), writes.packet_bytes(usual))
        paced_bytes = 0
        step: dict[int, bytearray] = {}
        for decoded in decoder.steps(wanted, checksum.whole_chunks(step_bytes)):
            reads.pace(counts["bytes"] - paced_bytes, check)
            paced_bytes, began_ns = counts["bytes"], time.monotonic_ns()
            step.update(zip(wanted, decoded))
            size = sum(len(step[index]) for index in self._writers)
            writes.pace(size, check)
            self._for_targets(self._writers, lambda index: self._writers[index].write(step[index]))
            counts.update(written_bytes=size, write_ns=time.monotonic_ns() - began_ns)

    def _for_targets(self, indices: Iterable[int], action: Callable[[int], None]) -> None:
        """Calls `action` for each index, and gives up the targets for which it fails."""
        for index in list(indices):
            try:
                action(index)
            except HdfsdError as error:
                log.warning("can't send %s: %s", self._copies[index].block, error)
                self._writers.pop(index, None)
        if not self._writers:
            raise IOFault("all targets have failed")

    def _record(self, decoder: UnitDecoder) -> None:
        counts = decoder.counts
        self._peers.activity.add(
            EcDecodingTimeNanos=counts["decode_ns"],
            EcReconstructionBytesRead=counts["bytes"],
            EcReconstructionRemoteBytesRead=counts["remote_bytes"],
            EcReconstructionBytesWritten=counts["written_bytes"],
            EcReconstructionReadTimeMillis=round(counts["read_ns"] / 1e6),
            EcReconstructionDecodingTimeMillis=round(counts["decode_ns"] / 1e6),
            EcReconstructionValidateTimeMillis=round(counts["verify_ns"] / 1e6),
            EcReconstructionWriteTimeMillis=round(counts["write_ns"] / 1e6),
        )


class _UnitWriter:
    """The connection to one target, which takes the unit like any copy. Methods raise
    HdfsdError."""

    def __init__(
        self, store: Store, peers: Peers, copy: BlockCopy, checksum: ChunkChecksum
    ) -> None:
        self._checksum = checksum
        self._request = copy.request(store, peers, checksum, Stage.PIPELINE_SETUP_CREATE, "")
        self._stream = peers.connect(
            copy.targets[0], 1, token=self._request.header.baseHeader.token
        )
        self._at = self._seqno = 0

    def begin(self) -> None:
        self._stream.send(operation(Op.WRITE_BLOCK, self._request))

    def write(self, data: bytearray) -> None:
        checksum = self._checksum
        packet_bytes = checksum.whole_chunks(PACKET_BYTES)
        crcs, batch = checksum.crcs(data), list[bytes | memoryview]()
        for start in range(0, len(data), packet_bytes):
            end = min(start + packet_bytes, len(data))
            own = crcs[checksum.crcs_bytes(start) : checksum.crcs_bytes(end)]
            batch += self._header(end - start, len(own)), own, memoryview(data)[start:end]
            if end == len(data) or end // SEND_BUFFER_BYTES > start // SEND_BUFFER_BYTES:
                self._stream.send(b"".join(batch))
                batch.clear()

    def finish(self) -> None:
        """Sends the last packet, and waits until the target has handled it."""
        self._stream.send(self._header(0, 0))
        self._stream.discard_until_closed()

    def _header(self, data_bytes: int, crcs_bytes: int) -> bytes:
        header = packet_header(
            offset=self._at,
            seqno=self._seqno,
            data_bytes=data_bytes,
            crcs_bytes=crcs_bytes,
            last=not data_bytes,
        )
        self._at += data_bytes
        self._seqno += 1
        return header

    def close(self) -> None:
        self._stream.close()
