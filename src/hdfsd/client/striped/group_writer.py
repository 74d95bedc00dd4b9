"""Adapter. Writes one block group: encodes each stripe, and goes on without DataNodes that fail.

Source: Hadoop's DFSStripedOutputStream.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial

from hdfsd.base.errors import IOFault
from hdfsd.client.block_writer import BlockCalls, WritableFile
from hdfsd.client.datanodes import DataNodes, name_of
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.pipeline import PipelineFailed
from hdfsd.client.striped.unit_writer import UnitWriter
from hdfsd.client.striped.units import units_of
from hdfsd.client.striped.write_rules import acknowledged_bytes, refusal, warning
from hdfsd.protocol.wire.checksum import BytesLike
from hdfsd.protocol.wire.messages import hdfs

log = logging.getLogger(__name__)

NO_DATANODE = hdfs.DatanodeIDProto(
    ipAddr="null", hostName="null", datanodeUuid="null", xferPort=0, infoPort=0, ipcPort=0
)
"""The placeholder for a lost unit in updatePipeline (DatanodeID.EMPTY_DATANODE_ID)."""
UNPLACED = "the NameNode found no DataNode for it, see `hdfsd ec -verifyClusterSetup`"
Failure = tuple[UnitWriter, PipelineFailed]


class GroupWriter:
    """The writer of one block group, with the methods of a BlockWriter. A unit is the data or
    parity block that one DataNode stores. Methods raise HdfsdError if too many units are lost or
    the NameNode refuses a call."""

    def __init__(
        self, namenode: NameNode, datanodes: DataNodes, file: WritableFile, packet_bytes: int
    ) -> None:
        assert file.layout is not None
        self.offset = 0
        """The offset of the next byte in the group."""
        self._calls = BlockCalls(namenode, datanodes, file)
        self._datanodes = datanodes
        self._file = file
        self._layout = file.layout
        self._packet_bytes = packet_bytes
        self._previous: hdfs.ExtendedBlockProto | None = None
        self._group: hdfs.ExtendedBlockProto | None = None
        self._stripe = bytearray()
        self._writers: dict[int, UnitWriter] = {}
        self._lost: dict[int, str] = {}
        """The lost units by index, each with the reason for its loss."""
        self._is_broken = False

    def create(self, previous: hdfs.ExtendedBlockProto | None) -> None:
        """Begins the group after `previous`. The allocation waits for the first stripe, because a
        shorter file leaves some data units empty, and those need no replica."""
        self._previous = previous

    def send(self, data: BytesLike) -> None:
        view, stripe_bytes = memoryview(data), self._layout.stripe_bytes
        with self._ending_on_error():
            while view:
                size = min(len(view), stripe_bytes - len(self._stripe))
                self._stripe += view[:size]
                self.offset += size
                view = view[size:]
                if len(self._stripe) == stripe_bytes:
                    self._send_stripe()

    @contextmanager
    def _ending_on_error(self) -> Iterator[None]:
        """Refuses all further work after an error. Some units may then lack a part of a stripe, and
        later data would be written at the wrong offset."""
        if self._is_broken:
            raise IOFault(f"{self._file.path}: an earlier write has failed")
        self._is_broken = True
        yield
        self._is_broken = False

    def _send_stripe(self) -> None:
        from hdfsd.protocol.erasure.coder import (
            encode,  # Other commands start faster without the coder.
        )

        layout, size = self._layout, self._layout.cell_bytes
        # Packets refer to the buffer until they are acknowledged, so each stripe gets a new one.
        stripe, self._stripe = memoryview(self._stripe), bytearray()
        cells = [stripe[at : at + size] for at in range(0, layout.stripe_bytes, size)]
        cells += map(memoryview, encode(layout, cells))
        if self._group is None:
            self._allocate()
        for at in range(0, len(cells[0]), self._packet_bytes):
            for index, cell in enumerate(cells):
                if at < len(cell) and index in self._writers:
                    self._writers[index].send(cell[at : at + self._packet_bytes])

    def finish(self) -> hdfs.ExtendedBlockProto:
        """Completes the group on all remaining DataNodes, and disconnects."""
        with self._ending_on_error():
            return self._finish()

    def _finish(self) -> hdfs.ExtendedBlockProto:
        if self._stripe:
            self._send_stripe()
        for index in list(self._writers):
            if index in self._writers:
                self._writers[index].flush(sync=False)
        # A DataNode that fails from here on already has all its bytes, so the group needs no new
        # generation stamp.
        for step in (UnitWriter.send_last, UnitWriter.wait_for_last):
            for writer, failure in _failures(list(self._writers.values()), step):
                self._lose(writer, failure)
        self.disconnect()
        self._require_enough()
        assert self._group is not None
        if self._lost:
            path, name = self._file.path, name_of(self._group)
            log.warning("%s: Block group %s %s", path, name, warning(self._layout, self._lost))
        self._group.numBytes = self.offset
        return self._group

    def keep_alive(self) -> None:
        """Sends the heartbeats that are due. Another thread calls this."""
        for writer in self._writers.copy().values():
            writer.keep_alive()

    def disconnect(self) -> None:
        # The unit writers refer back to this object. Without breaking that cycle, their packets
        # would stay in memory until a garbage collection.
        writers, self._writers = self._writers, {}
        for writer in writers.values():
            writer.give_up()

    # -- start of the group

    def _allocate(self) -> None:
        """Allocates the group and creates its replicas. If DataNodes fail at that, it asks for
        another group without them, because spare DataNodes may provide all units."""
        attempts = self._datanodes.settings.recoveries_max
        renewals_s = iter(self._datanodes.renewal_delays_s)
        group = self._add_group()
        # A DataNode that has failed in an earlier file must not cost this one a unit.
        if self._unplaced(group) and self._datanodes.readmit_answering(group):
            self._calls.abandon(group.b)
            group = self._add_group()
        failures = self._begin(group)
        while failures:
            self._calls.reasons += (str(failure) for _, failure in failures)
            refused = [writer for writer, failure in failures if failure.is_refusal]
            if refused and (pause_s := next(renewals_s, None)) is not None:
                time.sleep(pause_s)
            elif attempts > 0:
                attempts, refused = attempts - 1, []
                for writer, _ in failures:
                    self._datanodes.exclude(writer.unit.node)
            else:
                break
            # Hadoop's NameNode ignores the abandonment of a group and returns the same group with
            # new tokens. The connections therefore stay open until the reply has arrived.
            self._calls.abandon(group.b)
            if (new := self._add_group()).b.blockId != group.b.blockId:
                failures = self._begin(group := new)
            elif refused:
                failures = [failed for failed in failures if failed[0] not in refused]
                failures += _failures(refused, partial(UnitWriter.create, group=new))
            else:
                break
        for writer, failure in failures:
            self._lose(writer, failure)
        if failures:
            self._renew_stamp()

    def _add_group(self) -> hdfs.LocatedBlockProto:
        """Returns a group that has enough DataNodes."""
        tolerated = self._datanodes.settings.lost_units_max
        while True:
            group = self._calls.add(self._previous)
            if (error := refusal(self._layout, tolerated, self._unplaced(group))) is None:
                return group
            self._calls.abandon(group.b)
            if not self._calls.forget_failures():
                raise self._calls.with_reasons(error)

    def _unplaced(self, group: hdfs.LocatedBlockProto) -> dict[int, str]:
        stored = self._layout.stored_indices(self.offset)
        return {index: UNPLACED for index in stored if index not in group.blockIndices}

    def _begin(self, group: hdfs.LocatedBlockProto) -> list[Failure]:
        """Creates the replicas of a new group."""
        self.disconnect()
        self._group, self._lost = group.b, self._unplaced(group)
        stored = self._layout.stored_indices(self.offset)
        self._writers = {
            unit.index: UnitWriter(self._datanodes, self._file, unit, self._recover, self._spares)
            for unit in units_of(self._layout, group)
            if unit.index in stored
        }
        return list(_failures(self._writers.values(), partial(UnitWriter.create, group=group)))

    # -- failures

    def _spares(self) -> list[hdfs.DatanodeInfoProto]:
        """Returns the DataNodes whose answers allow giving up a silent DataNode early. The list is
        empty if the group can't afford to lose another unit."""
        if refusal(self._layout, self._datanodes.settings.lost_units_max, {**self._lost, -1: ""}):
            return []
        return [writer.unit.node for writer in self._writers.copy().values()]

    def _recover(self, writer: UnitWriter, failure: PipelineFailed) -> None:
        self._renew_stamp((writer, failure))

    def _renew_stamp(self, failed: Failure | None = None) -> None:
        """Gives the remaining units a new generation stamp, so that the lost units count as
        outdated."""
        while True:
            suspect = None
            if failed is not None:
                suspect, failure = failed
                log.info("%s: %s", name_of(suspect.unit.block.b), failure)
                if not suspect.awaits_retry(failure):
                    self._lose(suspect, failure)
            self._require_enough()
            if (failed := self._try_stamp(suspect)) is None:
                return

    def _try_stamp(self, suspect: UnitWriter | None) -> Failure | None:
        assert self._group is not None
        new = self._calls.new_stamp(self._group)
        stamp = new.b.generationStamp
        # The writer that has just failed goes first: if it fails again, all others need yet another
        # stamp.
        writers = sorted(self._writers.values(), key=lambda writer: writer is not suspect)
        for failed in _failures(writers, partial(UnitWriter.reopen, group=new)):
            return failed
        lengths = [writer.acknowledged_bytes for writer in writers]
        sent = self.offset - len(self._stripe)
        self._group.numBytes = acknowledged_bytes(self._layout, sent, lengths)
        nodes, storage_ids = [NO_DATANODE] * self._layout.units, [""] * self._layout.units
        for index, writer in self._writers.items():
            nodes[index] = writer.unit.node.id
            storage_ids[index] = "".join(writer.unit.block.storageIDs)
        self._calls.update_pipeline(self._group, stamp, nodes, storage_ids)
        return next(_failures(writers, partial(UnitWriter.resume, stamp=stamp)), None)

    def _lose(self, writer: UnitWriter, failure: PipelineFailed) -> None:
        writer.give_up()
        del self._writers[writer.unit.index]
        self._lost[writer.unit.index] = str(failure)
        self._datanodes.exclude(writer.unit.node)

    def _require_enough(self) -> None:
        if error := refusal(self._layout, self._datanodes.settings.lost_units_max, self._lost):
            raise error


def _failures(
    writers: Iterable[UnitWriter], step: Callable[[UnitWriter], None]
) -> Iterator[Failure]:
    for writer in writers:
        try:
            step(writer)
        except PipelineFailed as failure:
            yield writer, failure
