"""Data. The policy by which replicas are placed, for the NameNode, the balancer and the mover."""

from __future__ import annotations

from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import default_of, is_accepted, keyed_values, setting, unprotected
from hdfsd.base.errors import NotBuilt

CLASS_KEY = "dfs.block.replicator.classname"
EC_CLASS_KEY = "dfs.block.placement.ec.classname"
_STALE_RATIO_KEY = "dfs.namenode.write.stale.datanode.ratio"
_PACKAGE = "org.apache.hadoop.hdfs.server.blockmanagement."
CLASSES = (
    "BlockPlacementPolicyDefault",
    "BlockPlacementPolicyRackFaultTolerant",
    "BlockPlacementPolicyWithUpgradeDomain",
    "AvailableSpaceBlockPlacementPolicy",
    "AvailableSpaceRackFaultTolerantBlockPlacementPolicy",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class SpacePreference:
    """The preference of the available-space policies for the emptier of two DataNodes."""

    fraction: float = 0.6
    """The probability that the emptier DataNode is chosen."""
    tolerance: int = 5
    """The difference in percent of used space below which two DataNodes count as equal."""
    tolerance_limit: int = 100
    """The percentage of used space from which on the tolerance does not apply."""
    balances_local_node: bool = False
    """Whether the writer's DataNode competes with another one in its rack, once it is half full."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlacementPolicy:
    """The rules for placing replicas. The defaults are those of BlockPlacementPolicyDefault."""

    spreads_racks: bool = False
    """Whether a block belongs in as many racks as possible, instead of in two."""
    upgrade_domains: int = 0
    """The number of upgrade domains that a block belongs in; 0 if they do not matter."""
    space: SpacePreference | None = None
    prefers_local_node: bool = setting(
        "dfs.namenode.block-placement-policy.default.prefer-local-node"
    )
    blocks_free_min: int = setting("dfs.namenode.block-placement.min-blocks-for.write")
    """The number of blocks for which a storage must have room to get one."""
    load_by_storage_type: bool = setting("dfs.namenode.redundancy.considerLoadByStorageType")
    load_by_volume: bool = setting("dfs.namenode.redundancy.considerLoadByVolume")
    stale_ratio_max: float = default_of(_STALE_RATIO_KEY)
    """The share of stale DataNodes above which writers no longer avoid them."""
    excludes_slow_nodes: bool = setting(
        "dfs.namenode.block-placement-policy.exclude-slow-nodes.enabled"
    )
    slow_nodes_max: int = setting("dfs.namenode.max.slowpeer.collect.nodes")
    """The most DataNodes that count as slow at one time."""
    slow_nodes_interval_ms: int = setting("dfs.namenode.slowpeer.collect.interval")

    @classmethod
    def from_configuration(cls, conf: Configuration, *, striped: bool = False) -> PlacementPolicy:
        """Reads the policy for replicated blocks, or with `striped` that for block groups. Raises
        ConfigError for a value out of range, and NotBuilt for another Java class."""
        policy = cls(stale_ratio_max=_fraction(conf, _STALE_RATIO_KEY), **keyed_values(cls, conf))
        name = (
            _class_name(conf, EC_CLASS_KEY, conf.get(EC_CLASS_KEY), default=CLASSES[1])
            if striped
            else _class_name(conf, CLASS_KEY, conf.get(CLASS_KEY), default=CLASSES[0])
        )
        if "UpgradeDomain" in name:
            factor = conf.get_int("dfs.namenode.upgrade.domain.factor")
            return replace(policy, upgrade_domains=factor)
        spreads = "RackFaultTolerant" in name
        space = _space(conf, spreads=spreads) if "AvailableSpace" in name else None
        return replace(policy, spreads_racks=spreads, space=space)


def _class_name(conf: Configuration, key: str, name: str | None, *, default: str) -> str:
    if name is None or is_accepted(conf, key):
        return default
    if name not in [_PACKAGE + known for known in CLASSES]:
        why = f"is none of {_PACKAGE}{', '.join(CLASSES)}"
        consequence = "its rules for placing replicas would not be kept"
        raise NotBuilt(unprotected(conf, key, consequence, why))
    return name


def _space(conf: Configuration, *, spreads: bool) -> SpacePreference:
    if spreads:
        return SpacePreference(
            fraction=_fraction(
                conf,
                "dfs.namenode.available-space-rack-fault-tolerant-block-placement-policy"
                ".balanced-space-preference-fraction",
            ),
            tolerance=_percentage(
                conf,
                "dfs.namenode.available-space-rack-fault-tolerant-block-placement-policy"
                ".balanced-space-tolerance",
                most=20,
                default=5,
            ),
        )
    return SpacePreference(
        fraction=_fraction(
            conf,
            "dfs.namenode.available-space-block-placement-policy.balanced-space-preference-fraction",
        ),
        tolerance=_percentage(
            conf,
            "dfs.namenode.available-space-block-placement-policy.balanced-space-tolerance",
            most=20,
            default=5,
        ),
        tolerance_limit=_percentage(
            conf,
            "dfs.namenode.available-space-block-placement-policy.balanced-space-tolerance-limit",
            most=100,
            default=100,
        ),
        balances_local_node=conf.get_bool(
            "dfs.namenode.available-space-block-placement-policy.balance-local-node"
        ),
    )


def _percentage(conf: Configuration, key: str, *, most: int, default: int) -> int:
    """Reads a percentage. Hadoop documents that the default replaces a value out of range."""
    value = conf.get_int(key)
    return value if 0 <= value <= most else default


def _fraction(conf: Configuration, key: str) -> float:
    value = conf.get_float(key)
    if not 0 < value <= 1:
        raise conf.bad_value(key, "a number above 0 and at most 1")
    return value
