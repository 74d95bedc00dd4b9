"""Core. The racks, volumes and erasure coding that the options of a local cluster ask for."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hdfsd.base.errors import ConfigError
from hdfsd.namenode.blocks.topology.racks import rack_of, require_one_depth
from hdfsd.protocol.erasure.layout import UNITS_MAX, Layout, parse_layout
from hdfsd.protocol.erasure.policies import CODERS

VOLUME_TYPES = ("DISK", "SSD", "ARCHIVE", "RAM_DISK", "NVDIMM")


def racks_of(option: str | None, datanodes: int) -> list[str]:
    """Returns the rack of each DataNode, or nothing for a cluster without racks. A number of racks
    gets the DataNodes in turn. Raises ConfigError."""
    if option is None:
        return []
    if re.fullmatch(r"[0-9]{1,9}", option.strip()):
        if (count := int(option)) > datanodes:
            raise ConfigError(f"--racks {option}: there are only {datanodes} DataNodes")
        return [f"/rack{index % count + 1}" for index in range(datanodes if count else 0)]
    try:
        racks = [rack_of(part.strip()) for part in option.split(",")]
        require_one_depth({f"dn{number}": rack for number, rack in enumerate(racks, 1)})
    except ValueError as error:
        raise ConfigError(f"--racks {option}: {error}") from None
    if len(racks) != datanodes:
        raise ConfigError(
            f"--racks {option}: write a number, or a rack for each of {datanodes} DataNodes"
        )
    return racks


def volume_types_of(options: Sequence[str], datanodes: int, volumes: int) -> list[tuple[str, ...]]:
    """Returns the types of each DataNode's volumes. Raises ConfigError."""
    if len(options) not in (0, 1, datanodes):
        raise ConfigError(
            f"--storage-types: give it once, or once for each of {datanodes} DataNodes"
        )
    found = []
    for option in options:
        types = tuple(part.strip().upper() for part in option.split(","))
        if not set(types) <= set(VOLUME_TYPES):
            raise ConfigError(
                f"--storage-types {option}: write any of {', '.join(VOLUME_TYPES)}, with commas"
            )
        if volumes not in (1, len(types)):
            raise ConfigError(f"--storage-types {option}: --volumes asks for {volumes} types")
        found.append(types)
    found = found or [("DISK",) * volumes]
    return found * (datanodes // len(found))


def layout_named(policy: str) -> Layout:
    """Returns the layout of an erasure coding policy such as `RS-6-3-1024k`. The size of a cell may
    be left out. Raises ConfigError."""
    layout = parse_layout(policy)
    if layout is None or layout.codec not in CODERS:
        raise ConfigError(
            f"{policy!r} is not an erasure coding policy: write RS, RS-LEGACY or XOR, the numbers"
            " of data and parity units, and the size of a cell, as in RS-6-3-1024k"
        )
    if not (layout.stripe_bytes and layout.parity_units and layout.units <= UNITS_MAX):
        raise ConfigError(
            f"{policy}: no number of a policy may be 0, and it has at most {UNITS_MAX} units"
        )
    if layout.codec == "xor" and layout.parity_units > 1:
        raise ConfigError(f"{policy}: XOR has only one parity unit")
    return layout
