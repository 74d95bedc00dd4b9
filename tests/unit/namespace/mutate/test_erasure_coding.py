"""Erasure coding policies are listed, enabled and disabled, and removed from directories."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    HadoopIllegalArgument,
    IOFault,
    NoErasureCodingPolicySet,
)
from hdfsd.editlog import ops
from hdfsd.editlog.ops import XATTR_SYSTEM, XAttr
from hdfsd.namespace.apply import apply
from hdfsd.namespace.mutate import erasure_coding as changes
from hdfsd.namespace.state.retained import EC_DISABLED, EC_ENABLED

DEFAULT, OTHER = "RS-6-3-1024k", "RS-3-2-1024k"


def states(world: Any) -> dict[str, int]:
    return {policy.name: policy.state for policy in changes.policies(world.ns)}


def test_policies_by_name() -> None:
    from hdfsd.namespace.state.inode import Limits, Permission
    from hdfsd.namespace.state.tree import Namespace

    names = [p.name for p in changes.policies(Namespace(Limits(), Permission("a", "b", 0), 0))]
    assert names == ["RS-10-4-1024k", OTHER, DEFAULT, "RS-LEGACY-6-3-1024k", "XOR-2-1-1024k"]


def test_enable_and_disable(world: Any) -> None:
    assert states(world)[OTHER] == EC_DISABLED
    world.do(changes.enable, OTHER)
    assert states(world)[OTHER] == EC_ENABLED
    assert changes.enable(world.ns, world.request(), OTHER) == []
    world.do(changes.disable, OTHER)
    assert states(world)[OTHER] == EC_DISABLED
    assert changes.disable(world.ns, world.request(), OTHER) == []
    for change in (changes.enable, changes.disable):
        with pytest.raises(HadoopIllegalArgument, match="The policy name none does not exist"):
            change(world.ns, world.request(), "none")


def test_a_policy_is_not_set(world: Any) -> None:
    world.write("/d/f", 1)
    for path, name, error in (
        ("/d", OTHER, HadoopIllegalArgument),
        ("/none", DEFAULT, FileNotFound),
        ("/d/f", DEFAULT, IOFault),
    ):
        with pytest.raises(error):
            changes.set_policy(world.ns, world.request(), path, name)
    with pytest.raises(AccessControl):
        changes.set_policy(world.ns, world.request(world.bob), "/d", DEFAULT)


def test_a_policy_that_hadoop_set_is_removed(world: Any) -> None:
    world.write("/d/f", 1)
    with pytest.raises(NoErasureCodingPolicySet, match="explicitly set on /d"):
        changes.unset_policy(world.ns, world.request(), "/d")
    policy = XAttr(XATTR_SYSTEM, "hdfs.erasurecoding.policy", DEFAULT.encode())
    apply(world.ns, ops.SetXAttrOp("/d", (policy,)))
    world.do(changes.unset_policy, "/d")
    with pytest.raises(NoErasureCodingPolicySet):
        changes.unset_policy(world.ns, world.request(), "/d")
