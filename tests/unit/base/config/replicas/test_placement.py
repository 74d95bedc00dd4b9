"""The placement policy of a configuration."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import ACCEPTED_KEY
from hdfsd.base.config.replicas.placement import (
    CLASS_KEY,
    EC_CLASS_KEY,
    PlacementPolicy,
    SpacePreference,
)
from hdfsd.base.errors import ConfigError, NotBuilt

PACKAGE = "org.apache.hadoop.hdfs.server.blockmanagement."
KEYS = {
    "dfs.replication": "2",
    "dfs.namenode.available-space-block-placement-policy.balance-local-node": "true",
    "dfs.namenode.available-space-block-placement-policy.balanced-space-tolerance": "21",
    "dfs.namenode.available-space-block-placement-policy.balanced-space-tolerance-limit": "90",
    "dfs.namenode.available-space-rack-fault-tolerant-block-placement-policy"
    ".balanced-space-preference-fraction": "0.9f",
}


def read(keys):
    return PlacementPolicy.from_configuration(Configuration.parse([], keys))


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("BlockPlacementPolicyDefault", {}),
        ("BlockPlacementPolicyRackFaultTolerant", {"spreads_racks": True}),
        ("BlockPlacementPolicyWithUpgradeDomain", {"upgrade_domains": 2}),
        (
            "AvailableSpaceBlockPlacementPolicy",
            {"space": SpacePreference(tolerance_limit=90, balances_local_node=True)},
        ),
        (
            "AvailableSpaceRackFaultTolerantBlockPlacementPolicy",
            {"spreads_racks": True, "space": SpacePreference(fraction=0.9)},
        ),
    ],
)
def test_hadoops_classes_select_a_policy(name, expected):
    assert read({**KEYS, CLASS_KEY: PACKAGE + name}) == PlacementPolicy(**expected)


def test_block_groups_have_a_class_of_their_own():
    def striped(keys):
        return PlacementPolicy.from_configuration(Configuration.parse([], keys), striped=True)

    default = PACKAGE + "BlockPlacementPolicyDefault"
    assert striped({CLASS_KEY: default}) == PlacementPolicy(spreads_racks=True)
    assert striped({EC_CLASS_KEY: default}) == PlacementPolicy()
    with pytest.raises(NotBuilt, match=rf"{EC_CLASS_KEY}=org\.example\.Own"):
        striped({EC_CLASS_KEY: "org.example.Own"})
    assert striped({EC_CLASS_KEY: "org.example.Own", ACCEPTED_KEY: EC_CLASS_KEY}).spreads_racks


def test_another_class_is_refused_unless_its_absence_is_accepted():
    with pytest.raises(NotBuilt, match=r"org\.example\.Own .* is none of .*RackFaultTolerant"):
        read({CLASS_KEY: "org.example.Own"})
    spread = PACKAGE + "BlockPlacementPolicyRackFaultTolerant"
    for name in ("org.example.Own", spread):
        assert read({CLASS_KEY: name, ACCEPTED_KEY: CLASS_KEY}) == PlacementPolicy()


@pytest.mark.parametrize(
    ("key", "value"),
    [("write.stale.datanode.ratio", "0"), ("block-placement.min-blocks-for.write", "-1")],
)
def test_values_out_of_range_are_refused(key, value):
    with pytest.raises(ConfigError, match=key):
        read({f"dfs.namenode.{key}": value})
