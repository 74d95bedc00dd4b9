"""Data. The racks and storage types of a simulated cluster with DataNodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from simulator.ports.randomness import SimDice

DATANODES = 4
_RACKS = ("1122", "1112", "1123")
_POLICIES = {
    "DISK": ("HOT",),
    "SSD": ("HOT", "ONE_SSD", "ALL_SSD"),
    "ARCHIVE": ("HOT", "WARM", "COLD"),
}


@dataclass(frozen=True, slots=True)
class Hardware:
    racks: Mapping[str, str]
    """The rack of each DataNode, by the name of its machine."""
    second_type: str
    """The type of every DataNode's second volume. The first is a DISK."""
    policy: str
    """The storage policy of all files."""

    def describe(self) -> str:
        return f"racks {' '.join(self.racks.values())}, DISK and {self.second_type}, {self.policy}"


def draw_hardware(dice: SimDice, datanodes: int = DATANODES) -> Hardware:
    digits = dice.pick(_RACKS) + "".join(dice.pick("1234") for _ in range(datanodes - DATANODES))
    racks = {f"dn{number}": f"/r{rack}" for number, rack in enumerate(digits, 1)}
    second_type = dice.pick(list(_POLICIES))
    return Hardware(racks, second_type, dice.pick(_POLICIES[second_type]))
