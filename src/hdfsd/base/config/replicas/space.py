"""Data. How much of a DataNode's disks stays free of blocks.

Source: Hadoop's ReservedSpaceCalculator and its volume choosing policies.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting

_CALCULATOR = "dfs.datanode.du.reserved.calculator"
_POLICY = "dfs.datanode.fsdataset.volume.choosing.policy"
_ROUND_ROBIN = "org.apache.hadoop.hdfs.server.datanode.fsdataset.RoundRobinVolumeChoosingPolicy"
_BY_SPACE = "org.apache.hadoop.hdfs.server.datanode.fsdataset.AvailableSpaceVolumeChoosingPolicy"


class ReserveRule(Enum):
    """The values of dfs.datanode.du.reserved.calculator: the last parts of Hadoop's class names."""

    ABSOLUTE = "ReservedSpaceCalculatorAbsolute"
    PERCENTAGE = "ReservedSpaceCalculatorPercentage"
    CONSERVATIVE = "ReservedSpaceCalculatorConservative"
    AGGRESSIVE = "ReservedSpaceCalculatorAggressive"


@dataclass(frozen=True, slots=True)
class Reserve:
    """The space that one data directory leaves to other users of its file system."""

    size_bytes: int = 0
    percent: int = 0
    rule: ReserveRule = ReserveRule.ABSOLUTE

    def of(self, total_bytes: int) -> int:
        """Returns the bytes to keep free on a file system of this size."""
        share = total_bytes * self.percent // 100
        if self.rule is ReserveRule.ABSOLUTE:
            return self.size_bytes
        if self.rule is ReserveRule.PERCENTAGE:
            return share
        if self.rule is ReserveRule.CONSERVATIVE:
            return max(self.size_bytes, share)
        return min(self.size_bytes, share)

    @classmethod
    def from_configuration(cls, conf: Configuration, path: str, storage_type: str) -> Reserve:
        """Reads the reserve of a data directory. Raises ConfigError."""
        size_key = _most_specific(conf, "dfs.datanode.du.reserved", path, storage_type)
        percent_key = _most_specific(conf, "dfs.datanode.du.reserved.pct", path, storage_type)
        size_bytes, percent = conf.get_size(size_key), conf.get_int(percent_key)
        if percent > 100:
            raise conf.bad_value(percent_key, "a percentage from 0 to 100")
        return cls(size_bytes, percent, _rule(conf))


NO_RESERVE = Reserve()


@dataclass(frozen=True, slots=True)
class SpacePreference:
    """The parameters of the policy that prefers volumes with more free space."""

    threshold_bytes: int
    """The difference in free space up to which volumes count as equal."""
    fraction: float
    """The weight of a volume with more space; each other volume has 1 minus this."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacementSettings:
    """The free space that a volume needs to get another replica."""

    spare_bytes: int = setting(
        "dfs.datanode.round-robin-volume-choosing-policy.additional-available-space"
    )
    """The space that is needed in addition to the replica."""
    block_bytes: int = setting("dfs.blocksize")
    """The size that is assumed for a replica whose writer does not say how large it may get."""
    preference: SpacePreference | None = None
    """The preference for emptier volumes, or None if all get their replicas in turn."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> PlacementSettings:
        return cls(preference=_preference(conf), **keyed_values(cls, conf))


def _preference(conf: Configuration) -> SpacePreference | None:
    policy = conf.get(_POLICY) or _ROUND_ROBIN
    if policy == _ROUND_ROBIN:
        return None
    if policy != _BY_SPACE:
        raise conf.bad_value(_POLICY, f"{_ROUND_ROBIN} or {_BY_SPACE}")
    size_key = "dfs.datanode.available-space-volume-choosing-policy.balanced-space-threshold"
    key = "dfs.datanode.available-space-volume-choosing-policy.balanced-space-preference-fraction"
    if not 0 <= conf.value(key) <= 1:
        raise conf.bad_value(key, "a number from 0 to 1")
    return SpacePreference(conf.value(size_key), conf.value(key))


def _most_specific(conf: Configuration, key: str, path: str, storage_type: str) -> str:
    """Returns the most specific key that is set for a directory: the one for its path and type, for
    its path, for its type, or the plain key."""
    kind = storage_type.lower()
    candidates = (f"{key}.{path}.{kind}", f"{key}.{path}", f"{key}.{kind}")
    return next((one for one in candidates if conf.get(one) is not None), key)


def _rule(conf: Configuration) -> ReserveRule:
    name = (conf.get(_CALCULATOR) or "").rpartition("$")[2]
    for rule in ReserveRule:
        if rule.value == name:
            return rule
    names = ", ".join(rule.value for rule in ReserveRule)
    raise conf.bad_value(_CALCULATOR, f"Hadoop's ReservedSpaceCalculator$NAME with one of {names}")
