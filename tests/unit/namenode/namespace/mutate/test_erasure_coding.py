"""Erasure coding policies of the cluster and of directories, and the striped files below them."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import (
    AccessControl,
    FileNotFound,
    HadoopIllegalArgument,
    IOFault,
    NoErasureCodingPolicySet,
    RemoteFault,
    Unsupported,
)
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import ErasureCodingPolicy
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import erasure_coding as changes
from hdfsd.namenode.namespace.mutate.requests import CREATE, SHOULD_REPLICATE
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.tables.inode import ROOT
from hdfsd.namenode.namespace.state.tables.retained import EC_DISABLED, EC_ENABLED, EC_REMOVED
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout

DEFAULT, OTHER, SMALL = "RS-6-3-1024k", "RS-3-2-1024k", "RS-3-2-1k"
SCHEMA = ErasureCodingPolicy("rs", 3, 2, 1024, ())
FIRST_GROUP = -(1 << 63) + 16
WRITER = ("c1", "host1")


@pytest.fixture
def coded(world: Any) -> Any:
    """A namespace whose directory /d has the policy SMALL."""
    world.mkdir("/d/e")
    world.do(changes.add, SCHEMA)
    world.do(changes.enable, SMALL)
    world.do(changes.set_policy, "/d", SMALL)
    return world


def states(world: Any) -> dict[str, int]:
    return {each.name: world.ns.retained.ec_state(each) for each in changes.policies(world.ns)}


def policy_at(world: Any, path: str) -> str | None:
    found = query.erasure_coding_policy(world.ns, world.hdfs, path)
    return found and found.name


def space(world: Any) -> int:
    world.check_counts()
    return usage.of_tree(world.ns, ROOT).space


def test_policies_by_name(world: Any) -> None:
    names = ["RS-10-4-1024k", OTHER, DEFAULT, "RS-LEGACY-6-3-1024k", "XOR-2-1-1024k"]
    assert states(world) == dict.fromkeys(names, EC_DISABLED) | {DEFAULT: EC_ENABLED}
    assert list(states(world)) == names


def test_enable_and_disable(world: Any) -> None:
    world.do(changes.enable, OTHER)
    assert states(world)[OTHER] == EC_ENABLED
    assert changes.enable(world.ns, world.request(), OTHER) == []
    for name in (OTHER, DEFAULT):
        world.do(changes.disable, name)
        assert states(world)[name] == EC_DISABLED
        assert changes.disable(world.ns, world.request(), name) == []
    for change in (changes.enable, changes.disable, changes.remove):
        with pytest.raises(HadoopIllegalArgument, match="The policy name none does not exist"):
            change(world.ns, world.request(), "none")


def test_user_defined_policies_have_the_ids_64_to_127(world: Any) -> None:
    for cells in range(1, 65):
        world.do(changes.add, replace(SCHEMA, cell_size=cells * 1024))
    known = world.ns.retained.ec_policies
    assert (known[SMALL].policy_id, known["RS-3-2-64k"].policy_id) == (64, 127)
    assert changes.add(world.ns, world.request(), SCHEMA) == []
    with pytest.raises(HadoopIllegalArgument, match="threshold, which is 127"):
        world.do(changes.add, replace(SCHEMA, codec="xor"))


@pytest.mark.parametrize(
    ("limits", "schema", "text"),
    [
        (Limits(), replace(SCHEMA, codec="lrc"), "Codec name lrc is not supported"),
        (Limits(), replace(SCHEMA, data_units=15), "EC group 17 should not exceed maximum 16"),
        (Limits(), replace(SCHEMA, options=(("a", "b" * 20_000),)), "options of a schema"),
        (Limits(ec_cell_bytes_max=512), SCHEMA, "Cell size 1024 should not exceed maximum 512"),
        (Limits(user_ec_policies_allowed=False), SCHEMA, "policy is disabled"),
    ],
)
def test_a_policy_is_not_added(
    new_world: Any, limits: Limits, schema: ErasureCodingPolicy, text: str
) -> None:
    with pytest.raises(HadoopIllegalArgument, match=text):
        new_world(limits).do(changes.add, schema)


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


@pytest.mark.parametrize(("policy_id", "layout"), BUILT_IN.items())
def test_files_of_each_built_in_policy(world: Any, policy_id: int, layout: Layout) -> None:
    world.do(changes.enable, layout.name)
    world.do(changes.set_policy, "/", layout.name)
    world.write("/f", layout.stripe_bytes, 1, block_size=1 << 20, replication=0)
    status = query.file_status(world.ns, None, "/f")
    assert (status.ecPolicy.id, status.block_replication) == (policy_id, 1)
    groups = world.ns.blocks.of(world.ns.lookup("/f"))
    assert [group.block_id for group in groups] == [FIRST_GROUP, FIRST_GROUP + 16]
    assert space(world) == (layout.units << 20) + 1 + layout.parity_units


def test_the_nearest_policy_applies_to_new_files_and_stays_with_them(coded: Any) -> None:
    coded.open("/d/e/striped", block_size=1024)
    coded.open("/d/e/flagged", flags=CREATE | SHOULD_REPLICATE)
    coded.open("/d/e/named", block_size=1 << 20, ec_policy=DEFAULT)
    with pytest.raises(NoErasureCodingPolicySet, match="explicitly set on /d/e"):
        coded.do(changes.unset_policy, "/d/e")
    coded.do(changes.set_policy, "/d/e", "REPLICATION")
    coded.open("/d/e/plain")
    paths = ("/d/e", "/d/e/striped", "/d/e/flagged", "/d/e/named", "/d/e/plain")
    assert [policy_at(coded, path) for path in paths] == [None, SMALL, None, DEFAULT, None]
    coded.do(changes.unset_policy, "/d/e")
    assert (policy_at(coded, "/d/e"), policy_at(coded, "/d/e/plain")) == (SMALL, None)


def test_a_removed_policy_still_serves_its_directories(coded: Any) -> None:
    coded.do(changes.remove, SMALL)
    coded.open("/d/f", block_size=1024)
    assert (states(coded)[SMALL], policy_at(coded, "/d/f")) == (EC_REMOVED, SMALL)
    with pytest.raises(HadoopIllegalArgument, match="cannot be removed"):
        coded.do(changes.remove, DEFAULT)


def test_a_stored_policy_with_too_many_units_makes_no_file(world: Any) -> None:
    world.apply([ops.AddErasureCodingPolicyOp(replace(SCHEMA, data_units=15))])
    world.do(changes.enable, "RS-15-2-1k")
    with pytest.raises(HadoopIllegalArgument, match="RS-15-2-1k has more than 16 units"):
        world.open("/f", block_size=1024, ec_policy="RS-15-2-1k")


def test_calls_that_need_a_replicated_file(coded: Any) -> None:
    coded.write("/d/f", 100, block_size=1024)
    coded.write("/d/plain", 100, flags=CREATE | SHOULD_REPLICATE)
    with pytest.raises(IOFault, match=r"block size \(1023\) is less than the cell size"):
        coded.open("/d/g", block_size=1023)
    with pytest.raises(Unsupported, match="Append on EC file without new block"):
        coded.do(mutate.append, "/d/f", WRITER, False, coded.blocks)
    with pytest.raises(Unsupported, match="Cannot truncate file with striped block /d/f"):
        coded.do(mutate.truncate, "/d/f", WRITER, 0, coded.blocks)
    with pytest.raises(HadoopIllegalArgument, match="have different erasure coding policy"):
        coded.do(mutate.concat, "/d/f", ["/d/plain"])
    assert mutate.set_replication(coded.ns, coded.request(), "/d/f", 2) is None


def test_the_space_of_groups_through_concat_append_and_a_snapshot(coded: Any) -> None:
    coded.write("/d/f", 100, block_size=1024)
    coded.write("/d/g", 1500, block_size=1024)
    coded.do(mutate.concat, "/d/f", ["/d/g"])
    stored = 3 * 100 + 1500 + 2 * 1024
    assert space(coded) == stored
    coded.apply([ops.AllowSnapshotOp("/d"), ops.CreateSnapshotOp("/d", "s", 1)])
    coded.do(mutate.append, "/d/f", WRITER, True, coded.blocks)
    assert space(coded) == stored
    last = coded.add_block("/d/f", coded.ns.blocks.last(coded.ns.lookup("/d/f")))
    assert space(coded) == stored + 5 * 1024
    coded.close("/d/f", replace(last, num_bytes=10))
    assert space(coded) == stored + 3 * 10
    coded.do(changes.unset_policy, "/d")
    coded.apply([ops.DeleteOp("/d/f", 2)])
    assert space(coded) == stored
    paths = ("/d/.snapshot/s/f", "/d/.snapshot/s/e", "/d/e")
    assert [policy_at(coded, path) for path in paths] == [SMALL, SMALL, None]


@pytest.mark.parametrize(("quota", "fits"), [(5 * 1024, True), (5 * 1024 - 1, False)])
def test_a_new_group_needs_quota_for_all_its_units(coded: Any, quota: int, fits: bool) -> None:
    coded.apply([ops.SetQuotaOp("/d", 100, quota)])
    coded.open("/d/f", block_size=1024)
    if fits:
        assert coded.add_block("/d/f").block_id == FIRST_GROUP
    else:
        with pytest.raises(RemoteFault, match="DiskSpace quota of /d is exceeded"):
            coded.add_block("/d/f")


@pytest.mark.parametrize(("policy_id", "expected"), [(12, 12), (2, 2), (5, 0), (10, 0)])
def test_only_uniform_storage_policies_apply(coded: Any, policy_id: int, expected: int) -> None:
    coded.write("/d/f", 100, block_size=1024)
    coded.apply([ops.SetStoragePolicyOp("/d", policy_id)])
    assert attributes.effective_policy(coded.ns, coded.ns.lookup("/d/f")) == expected
    coded.check_counts()
    by_type = usage.types_at(coded.ns, ROOT, usage.below(coded.ns, ROOT))
    assert sum(by_type) == (300 if expected else 0)
