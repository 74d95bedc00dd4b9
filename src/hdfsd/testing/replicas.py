"""Adapter. Finds, damages and restores the files of replicas on the volumes of DataNodes."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable
from contextlib import suppress
from copy import copy
from itertools import product
from pathlib import Path
from typing import Any

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas import layout
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.testing.control import Control
from hdfsd.testing.errors import ClusterError
from hdfsd.testing.injection.records import FaultRecord, Kind

WHOLE_FILE = (1 << 63) - 1


def _located(control: Control, path: str, index: int) -> tuple[Any, Layout | None]:
    nameservice, inner = control.plan.resolve(path)
    request = client_namenode.GetBlockLocationsRequestProto(src=inner, offset=0, length=WHOLE_FILE)
    located = control.call_active("getBlockLocations", request, nameservice).locations
    blocks = located.blocks
    if not -len(blocks) <= index < len(blocks):
        raise ClusterError(f"{path} has {len(blocks)} blocks, so there is no block {index}")
    return blocks[index].b, layout_of(located.ecPolicy) if located.HasField("ecPolicy") else None


def _unit(group: Any, index: int) -> Any:
    unit = copy(group)
    unit.blockId += index
    return unit


def units_of(control: Control, path: str, index: int, unit: int | None = None) -> list[Any]:
    """Returns the ExtendedBlockProto of a file's block, or those of all units of its block group,
    or that of one `unit`. Raises ClusterError."""
    block, coding = _located(control, path, index)
    if coding is None:
        if unit is not None:
            raise ClusterError(f"{path} is not erasure-coded, so it has no units")
        return [block]
    if unit is not None and not 0 <= unit < coding.units:
        raise ClusterError(f"{path} has the units 0 to {coding.units - 1}, not {unit}")
    return [_unit(block, each) for each in range(coding.units) if unit in (None, each)]


def files_of(control: Control, daemon_id: str, units: Iterable[Any]) -> tuple[str, ...]:
    """Returns the block file and the meta file of the first of these blocks of which a DataNode has
    a finalized replica, if there is one."""
    for block, volume in product(units, control.plan.find(daemon_id).dirs):
        block_id, stamp = BlockId(int64(block.blockId)), GenStamp(block.generationStamp)
        names = layout.block_name(block_id), layout.meta_name(block_id, stamp)
        pool = Path(volume, layout.CURRENT, block.poolId, layout.CURRENT)
        files = [pool / layout.FINALIZED / layout.subdirs(block_id) / name for name in names]
        if all(file.exists() for file in files):
            return tuple(map(str, files))
    return ()


def can_lose_one(control: Control, path: str) -> bool:
    """Returns whether a file's first block stays readable without any one replica or unit."""
    block, coding = _located(control, path, 0)
    nodes = [node.id for node in control.plan.of_role("datanode")]
    if coding is None:
        return sum(bool(files_of(control, node, [block])) for node in nodes) > 1
    units = [_unit(block, index) for index in coding.stored_indices(block.numBytes)]
    stored = sum(any(files_of(control, node, [unit]) for node in nodes) for unit in units)
    return stored > coding.used_data_units(int(block.numBytes))


def describe(control: Control, kind: Kind, daemon_id: str, path: str, index: int) -> FaultRecord:
    """Returns the record for damage to a replica. Raises ClusterError if there is no replica."""
    files = files_of(control, daemon_id, units_of(control, path, index))
    if not files:
        raise ClusterError(f"{daemon_id} has no finalized replica of block {index} of {path}")
    if any(record.local_paths == files for record in control.ledger.read().values()):
        raise ClusterError(f"{daemon_id}'s replica of block {index} of {path} is damaged already")
    with open(files[0], "rb") as data:
        first_byte = int.from_bytes(data.read(1))
    return FaultRecord(kind, daemon_id, path=path, local_paths=files, first_byte=first_byte)


def damage(control: Control, record: FaultRecord) -> None:
    if record.kind is Kind.CORRUPT_REPLICA:
        _write_first_byte(record.local_paths[0], record.first_byte ^ 0xFF)
        return
    for file in record.local_paths:
        shutil.move(file, _hiding_place(control, record, file))


def restore(control: Control, record: FaultRecord) -> None:
    """Undoes the damage, unless the cluster has replaced or deleted the replica. The DataNode must
    not be running."""
    data = record.local_paths[0]
    if record.kind is Kind.CORRUPT_REPLICA:
        with suppress(FileNotFoundError):
            _write_first_byte(data, record.first_byte)
        return
    is_replaced = os.path.exists(data)
    for file in record.local_paths:
        hidden = _hiding_place(control, record, file)
        if is_replaced:
            hidden.unlink(missing_ok=True)
        elif hidden.exists():
            os.makedirs(os.path.dirname(file), exist_ok=True)
            shutil.move(hidden, file)


def _hiding_place(control: Control, record: FaultRecord, file: str) -> Path:
    # The blocks of two nameservices may have the same name.
    nameservice = control.plan.resolve(record.path)[0]
    pool = f"{nameservice}-" if control.plan.options.nameservices > 1 else ""
    return control.ledger.directory / f"{record.daemon}-{pool}{os.path.basename(file)}"


def _write_first_byte(file: str, value: int) -> None:
    with open(file, "r+b") as data:
        data.write(value.to_bytes())
