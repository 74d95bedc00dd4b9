"""Adapter. Finds, damages and restores the files of replicas on the volumes of DataNodes."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas import layout
from hdfsd.injection.records import FaultRecord, Kind
from hdfsd.testing.control import Control
from hdfsd.testing.errors import ClusterError
from hdfsd.wire.messages import client_namenode

WHOLE_FILE = (1 << 63) - 1


def block_of(control: Control, path: str, index: int) -> Any:
    """Returns the ExtendedBlockProto of a file's block. Raises ClusterError."""
    request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=WHOLE_FILE)
    blocks = control.call_active("getBlockLocations", request).locations.blocks
    if not -len(blocks) <= index < len(blocks):
        raise ClusterError(f"{path} has {len(blocks)} blocks, so there is no block {index}")
    return blocks[index].b


def files_of(control: Control, daemon_id: str, block: Any) -> tuple[str, ...]:
    """Returns the block file and the meta file of a DataNode's finalized replica, if it has one."""
    block_id = BlockId(block.blockId)
    names = layout.block_name(block_id), layout.meta_name(block_id, GenStamp(block.generationStamp))
    for volume in control.plan.find(daemon_id).dirs:
        pool = Path(volume, layout.CURRENT, block.poolId, layout.CURRENT)
        files = [pool / layout.FINALIZED / layout.subdirs(block_id) / name for name in names]
        if all(file.exists() for file in files):
            return tuple(map(str, files))
    return ()


def describe(control: Control, kind: Kind, daemon_id: str, path: str, index: int) -> FaultRecord:
    """Returns the record for damage to a replica. Raises ClusterError if there is no replica."""
    files = files_of(control, daemon_id, block_of(control, path, index))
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
    return control.ledger.directory / f"{record.daemon}-{os.path.basename(file)}"


def _write_first_byte(file: str, value: int) -> None:
    with open(file, "r+b") as data:
        data.write(value.to_bytes())
