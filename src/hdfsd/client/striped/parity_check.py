"""Adapter. Checks that the parity of a group belongs to its data, which no read ever does.

Source: Hadoop's DebugAdmin.VerifyECCommand.
"""

from __future__ import annotations

from contextlib import ExitStack, closing

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.client.datanodes import DataNodes, name_of
from hdfsd.client.pipeline import reason_of
from hdfsd.client.striped.unit_reader import UnitReader
from hdfsd.client.striped.units import units_of
from hdfsd.protocol.erasure.coder import encode
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.messages import hdfs

STEP_BYTES = 1 << 20


def check_parity(datanodes: DataNodes, layout: Layout, group: hdfs.LocatedBlockProto) -> None:
    """Reads every copy of every unit and encodes the data again. Raises IOFault if a unit is
    missing, unreadable or wrong."""
    units = [unit for unit in units_of(layout, group) if unit.block.b.numBytes]
    if not group.b.numBytes:
        return
    if {unit.index for unit in units} != set(layout.stored_indices(group.b.numBytes)):
        raise IOFault("Block group is under-erasure-coded.")
    with ExitStack() as connections:
        readers: dict[int, UnitReader] = {}
        for _ in range(0, layout.unit_bytes(group.b.numBytes, 0), STEP_BYTES):
            copies = []
            for at, unit in enumerate(units):
                try:
                    if at not in readers:
                        reader = UnitReader(datanodes, unit, range(unit.block.b.numBytes))
                        readers[at] = connections.enter_context(closing(reader))
                    reader = readers[at]
                    size = min(STEP_BYTES, reader.end - reader.offset)
                    copies.append((unit.index, reader.read(size) if size else b""))
                except HdfsdError as error:
                    reason = reason_of(unit.node, error)
                    raise IOFault(f"{name_of(unit.block.b)}: {reason}") from error
            by_index = dict(copies)
            data = [by_index.get(index, b"") for index in range(layout.data_units)]
            right = [*data, *encode(layout, data)]
            if any(content != right[index] for index, content in copies):
                raise IOFault("EC compute result not match.")
