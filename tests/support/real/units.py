"""Adapter. Reads the units of a striped file from the DataNodes' directories, encodes the data
again and compares all parity, at which no reader of an intact file looks.

The arithmetic here is slow and simple, and shares no code with hdfsd's coder.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path

import numpy as np

from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.testing import Cluster
from hdfsd.testing.replicas import WHOLE_FILE

Units = dict[int, list[Path]]
"""The block files of a group's finalized units, by index. A unit may have several copies."""


def _times(a: int, b: int) -> int:
    product = 0
    for bit in range(8):
        product ^= a if b >> bit & 1 else 0
        a = a << 1 ^ (0x11D if a & 0x80 else 0)
    return product


@cache
def _multiples(factor: int) -> bytes:
    return bytes(_times(factor, value) for value in range(256))


def _matrix(layout: Layout) -> list[list[int]]:
    k, m = layout.data_units, layout.parity_units
    if layout.codec == "xor":
        return [[1] * k]
    if layout.codec == "rs":
        return [[_multiples((k + p) ^ j).index(1) for j in range(k)] for p in range(m)]
    generator, root = [1], 1
    for _ in range(m):
        generator = [_times(a, root) ^ b for a, b in zip([*generator, 0], [0, *generator])]
        root = _times(root, 2)
    columns = [generator[:m]]
    while len(columns) < k:
        *lower, top = columns[-1]
        columns.append([a ^ _times(top, b) for a, b in zip([0, *lower], generator)])
    return [list(row) for row in zip(*columns)]


def encode(layout: Layout, group: bytes) -> list[bytes]:
    """Returns all units of a group with this data; some data units may be empty."""
    cells = [group[at : at + layout.cell_bytes] for at in range(0, len(group), layout.cell_bytes)]
    units = [b"".join(cells[index :: layout.data_units]) for index in range(layout.data_units)]
    for row in _matrix(layout):
        parity = np.zeros(len(units[0]), np.uint8)
        for factor, unit in zip(row, units):
            parity[: len(unit)] ^= np.frombuffer(unit.translate(_multiples(factor)), np.uint8)
        units.append(parity.tobytes())
    return units


def located_blocks(cluster: Cluster, path: str | os.PathLike[str]) -> hdfs.LocatedBlocksProto:
    request = client_namenode.GetBlockLocationsRequestProto(
        src=os.fspath(path), offset=0, length=WHOLE_FILE
    )
    reply = cluster._control.call_active("getBlockLocations", request)
    found: hdfs.LocatedBlocksProto = reply.locations
    return found


def stored_units(
    located: hdfs.LocatedBlocksProto, directories: Iterable[str | Path]
) -> Iterator[Units]:
    """Yields the units of each group that are anywhere below the directories and have the group's
    generation stamp. The DataNodes may be Hadoop's."""
    metas = defaultdict(list)
    for directory in directories:
        for parent, _, names in os.walk(directory):
            for name in names if "finalized" in Path(parent).parts else ():
                metas[name].append(Path(parent))
    for group in located.blocks:
        units = {}
        for index in range(layout_of(located.ecPolicy).units):
            name = f"blk_{int64(group.b.blockId) + index}"
            if parents := metas[f"{name}_{group.b.generationStamp}.meta"]:
                units[index] = [parent / name for parent in parents]
        yield units


def check_stored_units(
    located: hdfs.LocatedBlocksProto,
    directories: Iterable[str | Path],
    data: bytes,
    *,
    missing: int = 0,
) -> None:
    """Asserts that every copy of every unit is what `data` encodes to, and that no group lacks more
    than `missing` units."""
    assert located.HasField("ecPolicy"), "the file is not striped"
    assert sum(group.b.numBytes for group in located.blocks) == len(data)
    layout = layout_of(located.ecPolicy)
    for group, units in zip(located.blocks, stored_units(located, directories), strict=True):
        expected = encode(layout, data[group.offset : group.offset + group.b.numBytes])
        absent = [index for index, unit in enumerate(expected) if unit and index not in units]
        assert len(absent) <= missing, f"the group at {group.offset} lacks the units {absent}"
        for index, files in units.items():
            wrong = [str(file) for file in files if file.read_bytes() != expected[index]]
            assert not wrong, f"unit {index} of the group at {group.offset} is wrong: {wrong}"


def check_units(
    cluster: Cluster, path: str | os.PathLike[str], data: bytes, *, missing: int = 0
) -> None:
    """Does `check_stored_units` for a file, with the directories of the DataNodes that run."""
    running = [node for node in cluster.datanodes if node.pid is not None]
    directories = [directory for node in running for directory in node.dirs]
    check_stored_units(located_blocks(cluster, path), directories, data, missing=missing)
