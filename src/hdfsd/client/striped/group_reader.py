"""Adapter. Reads erasure-coded files, and decodes the data of missing, corrupt and slow units.

A unit is one data or parity block of a group. A reader holds one stripe in memory and needs no
threads. Each copy of a unit has a "doubt", a number that rises when it is slow or fails, and the
copies with the least doubt are read. Source: Hadoop's DFSStripedInputStream and StripeReader.
"""

from __future__ import annotations

import logging
import time
from bisect import bisect_right
from collections.abc import Iterator, Mapping

from hdfsd.base.errors import HdfsdError, IOFault, LinkError, PeerError, RemoteFault, SaslFailed
from hdfsd.client.datanodes import DataNodes, located_again, name_of, report_corrupt
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.pipeline import reason_of
from hdfsd.client.striped.read_plan import (
    FAILED,
    Reads,
    patience_ms,
    reads_for,
    request_end,
    wanted_ranges,
)
from hdfsd.client.striped.unit_reader import SlowUnit, UnitReader
from hdfsd.client.striped.units import Unit, units_of
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.transfer.handshake import STALE_CREDENTIALS
from hdfsd.protocol.transfer.replica_reads import BadReplica
from hdfsd.protocol.wire.messages import hdfs

log = logging.getLogger(__name__)

UNIT_ERRORS = (BadReplica, LinkError, PeerError, RemoteFault, SlowUnit)


class StripedFile:
    """An erasure-coded file, except for a group that is still being written. Several threads may
    read any ranges of it."""

    def __init__(self, path: str, located: hdfs.LocatedBlocksProto) -> None:
        self.length: int = located.fileLength
        self._path = path
        self._layout = layout_of(located.ecPolicy)
        self._groups = list(located.blocks)

    def read(
        self, namenode: NameNode, datanodes: DataNodes, start: int, end: int, *, verify: bool = True
    ) -> Iterator[bytes]:
        """Yields the bytes from `start` up to `end` or the end of the file. Raises IOFault if a
        stripe has too few units."""
        end = min(end, self.length)
        while start < end:
            at = bisect_right(self._groups, start, key=lambda group: group.offset) - 1
            if at < 0 or start >= (group := self._groups[at]).offset + group.b.numBytes:
                raise IOFault(f"Could not find target position {start} in {self._path}")
            stop = min(end, group.offset + group.b.numBytes)
            reader = GroupReader(namenode, datanodes, self._path, self._layout, group)
            yield from reader.read(start - group.offset, stop - group.offset, verify=verify)
            self._groups[at], start = reader.group, stop


class GroupReader:
    """One read of one group."""

    def __init__(
        self,
        namenode: NameNode,
        datanodes: DataNodes,
        path: str,
        layout: Layout,
        group: hdfs.LocatedBlockProto,
    ) -> None:
        self.group = group
        """The group with its newest known locations and tokens."""
        self._namenode = namenode
        self._datanodes = datanodes
        self._path = path
        self._layout = layout
        self._end, self._verify = 0, True
        self._has_spare = False
        """Whether another unit could replace one of those chosen for the current stripe."""
        self._units = units_of(layout, group)
        self._readers: dict[int, UnitReader] = {}
        self._doubts: dict[tuple[int, str], int] = {}
        self._errors: dict[tuple[int, str], tuple[Unit, HdfsdError]] = {}
        """The copies that have failed in the current attempt to read a stripe. Later stripes may
        use them as a last resort, because the damage may be limited to this stripe."""
        self._reasons: dict[int, str] = {}
        self._reported: set[tuple[int, str]] = set()

    def read(self, start: int, end: int, *, verify: bool = True) -> Iterator[bytes]:
        """Yields the bytes between two offsets of the group. Raises IOFault."""
        self._end, self._verify = end, verify
        stripe_bytes = self._layout.stripe_bytes
        try:
            while start < end:
                stop = min(end, start - start % stripe_bytes + stripe_bytes)
                yield from self._stripe(wanted_ranges(self._layout, start, stop))
                start = stop
        finally:
            self._close_all_but({})

    def _stripe(self, wanted: Mapping[int, range]) -> list[bytes]:
        settings = self._datanodes.settings
        pauses_s = iter([settings.read_pause_ms / 1000] * (settings.read_rounds_max - 1))
        renewals_s = iter(self._datanodes.renewal_delays_s)
        while (cells := self._round(wanted)) is None:
            errors = [error for _, error in self._errors.values()]
            is_refused = any(isinstance(error, STALE_CREDENTIALS) for error in errors)
            # Retrying does not help if the SASL settings of client and DataNodes differ.
            is_hopeless = errors and all(isinstance(error, SaslFailed) for error in errors)
            pause_s = next(renewals_s if is_refused else pauses_s, None)
            if pause_s is None or is_hopeless:
                raise self._missing()
            self._close_all_but({})
            time.sleep(pause_s)
            self.group = located_again(self._namenode, self._path, self.group)
            self._units = units_of(self._layout, self.group)
        return cells

    def _round(self, wanted: Mapping[int, range]) -> list[bytes] | None:
        """Tries the known copies until it has the wanted cells. Returns None if too few work."""
        self._errors.clear()
        cells: dict[tuple[int, range], bytes] = {}
        while True:
            usable = [unit for unit in self._units if unit.key not in self._errors]
            best: dict[int, Unit] = {}
            for unit in sorted(usable, key=self._doubt_of):
                best.setdefault(unit.index, unit)
            doubts = {index: self._doubt_of(unit) for index, unit in best.items()}
            reads = reads_for(self._layout, self.group.b.numBytes, wanted, doubts)
            if reads is None:
                return None
            has_spare = reads.has_spare or len(usable) > len(best)
            if self._fetch(reads, best, cells, has_spare=has_spare):
                found = {index: cells[index, part] for index, part in reads.ranges.items()}
                return _wanted_cells(self._layout, wanted, reads, found)

    def _doubt_of(self, unit: Unit) -> int:
        if (doubt := self._doubts.get(unit.key)) is None:
            doubt = self._doubts[unit.key] = int(self._datanodes.is_doubtful(unit.node))
        return doubt

    def _fetch(
        self,
        reads: Reads,
        best: Mapping[int, Unit],
        cells: dict[tuple[int, range], bytes],
        *,
        has_spare: bool,
    ) -> bool:
        """Adds the missing ranges to `cells`. Returns False after the first unit that fails."""
        self._close_all_but(reads.ranges)
        self._has_spare = has_spare
        slow_ms = self._datanodes.settings.slow_unit_ms if has_spare else 0
        timeout_ms = self._datanodes.timeout_ms(1)
        missing = [
            (best[index], part, patience_ms(self._doubt_of(best[index]), slow_ms, timeout_ms))
            for index, part in reads.ranges.items()
            if (index, part) not in cells
        ]
        try:
            # All requests go out first, so that the DataNodes work at the same time.
            for unit, _, limit_ms in missing:
                self._request(unit, reads, limit_ms)
            for unit, part, limit_ms in missing:
                cells[unit.index, part] = self._readers[unit.index].read(len(part), limit_ms)
        except UNIT_ERRORS as error:
            self._failed(unit, error)
            return False
        return True

    def _request(self, unit: Unit, reads: Reads, limit_ms: int | None) -> None:
        part = reads.ranges[unit.index]
        if (old := self._readers.get(unit.index)) is not None:
            if old.unit is unit and old.offset == part.start and old.end >= part.stop:
                return
            self._readers.pop(unit.index).close()
        end = request_end(self._layout, self.group.b.numBytes, self._end, reads, unit.index)
        self._readers[unit.index] = UnitReader(
            self._datanodes,
            unit,
            range(part.start, end),
            verify=self._verify,
            patience_ms=limit_ms,
            watch=self._datanodes.watch((unit.node,), self._spares),
        )

    def _spares(self) -> list[hdfs.DatanodeInfoProto]:
        return [unit.node for unit in self._units] if self._has_spare else []

    def _failed(self, unit: Unit, error: HdfsdError) -> None:
        log.info("%s: %s", name_of(unit.block.b), error)
        if (reader := self._readers.pop(unit.index, None)) is not None:
            reader.close()
            if reader.has_delivered and type(error) is LinkError:
                return  # A DataNode closes the connection of a reader that pauses for long.
        if not isinstance(error, STALE_CREDENTIALS):
            self._doubts[unit.key] += 1 if isinstance(error, SlowUnit) else FAILED
            self._datanodes.doubt(unit.node)
        if not isinstance(error, SlowUnit):
            self._errors[unit.key] = unit, error
            self._reasons[unit.index] = reason_of(unit.node, error)
        if isinstance(error, BadReplica) and unit.key not in self._reported:
            self._reported.add(unit.key)
            report_corrupt(self._namenode, unit.block, unit.node)

    def _close_all_but(self, kept: Mapping[int, range]) -> None:
        for index in sorted(self._readers.keys() - kept.keys()):
            self._readers.pop(index).close()

    def _missing(self) -> IOFault:
        layout = self._layout
        usable = {unit.index for unit in self._units if unit.key not in self._errors}
        lost = [i for i in layout.stored_indices(self.group.b.numBytes) if i not in usable]
        reasons = (f"unit {i}: {self._reasons.get(i, 'no live DataNode has it')}" for i in lost)
        # The message has the words of Hadoop's BlockMissingException and StripeReader.
        return IOFault(
            f"Could not obtain block: {name_of(self.group.b)} file={self._path} ({len(lost)}"
            f" missing blocks, and {layout.name} can lose {layout.parity_units};"
            f" {'; '.join(reasons)})"
        )


def _wanted_cells(
    layout: Layout, wanted: Mapping[int, range], reads: Reads, found: Mapping[int, bytes]
) -> list[bytes]:
    """Returns the wanted cells in the order of the file, and decodes those that were not read."""
    if (column := reads.column) is None:
        return [found[index] for index in wanted]
    from hdfsd.protocol.erasure.coder import decode  # Other reads start faster without the coder.

    lost = [index for index in wanted if index not in found]
    decoded = decode(layout, {**dict.fromkeys(reads.empty, b""), **found}, lost)
    cells: dict[int, bytes | bytearray] = {**found, **dict(zip(lost, decoded, strict=True))}
    return [
        bytes(memoryview(cells[index])[part.start - column.start : part.stop - column.start])
        for index, part in wanted.items()
    ]
