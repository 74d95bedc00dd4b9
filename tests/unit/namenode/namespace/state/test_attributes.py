"""attributes: storage policies are inherited, quotas and xattrs set and removed."""

from __future__ import annotations

from typing import Any

from hdfsd.base.config.replicas.storage_policies import PolicySettings
from hdfsd.base.config.settings.namespace import Limits
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state import attributes, snapshot_history
from hdfsd.namenode.namespace.state.tables.inode import NO_QUOTAS, ROOT
from hdfsd.namenode.namespace.state.tables.storage_policy import with_policy


def test_a_storage_policy_is_inherited_from_the_nearest_ancestor(world: Any) -> None:
    world.write("/d/sub/f")
    ns = world.ns
    directory, sub, file = (ns.lookup(path) for path in ("/d", "/d/sub", "/d/sub/f"))
    assert [attributes.effective_policy(ns, row) for row in (ROOT, file)] == [0, 0]
    world.do(mutate.set_storage_policy, "/d", "COLD")
    assert [attributes.effective_policy(ns, row) for row in (directory, sub, file)] == [2, 2, 2]
    assert [attributes.own_policy(ns, row) for row in (directory, sub, file)] == [2, 0, 0]
    world.do(mutate.set_storage_policy, "/d/sub/f", "HOT")
    assert attributes.effective_policy(ns, file) == attributes.own_policy(ns, file) == 7


def test_the_policy_of_a_directory_is_one_of_its_xattrs(world: Any) -> None:
    world.mkdir("/d")
    ns, row = world.ns, world.ns.lookup("/d")
    attributes.set_xattrs(ns, row, with_policy((), 2))
    assert attributes.own_policy(ns, row) == 2
    attributes.set_xattrs(ns, row, ())
    assert (attributes.own_policy(ns, row), ns.xattrs) == (0, {})


def test_only_the_root_and_directories_with_quotas_have_a_record(world: Any) -> None:
    world.mkdir("/d")
    ns, row = world.ns, world.ns.lookup("/d")
    attributes.set_quotas(ns, row, NO_QUOTAS._replace(space=5))
    assert attributes.quotas_of(ns, row).space == 5
    for each in (ROOT, row):
        attributes.set_quotas(ns, each, NO_QUOTAS)
        assert attributes.quotas_of(ns, each) == NO_QUOTAS
    assert set(ns.quotas) == {ROOT}


def test_snapshots_show_and_obey_the_latest_policy(world: Any) -> None:
    names = ("plain", "changed", "moved", "deleted", "gone/sub/f")
    ids = [world.write(f"/s/{name}", 1) for name in names]
    world.mkdir("/other")
    before = {"/s": "WARM", "/s/gone": "ONE_SSD", "/s/deleted": "HOT", "/other": "ALL_NVDIMM"}
    for path, policy in before.items():
        world.do(mutate.set_storage_policy, path, policy)
    world.apply([ops.AllowSnapshotOp("/s"), ops.CreateSnapshotOp("/s", "one", 1)])
    world.do(mutate.set_storage_policy, "/s", "COLD")
    world.do(mutate.set_storage_policy, "/s/changed", "ALL_SSD")
    world.do(mutate.rename, "/s/moved", "/other/moved", overwrite=False)
    world.do(mutate.delete, "/s/deleted", False)
    world.do(mutate.delete, "/s/gone", True)

    ns, top = world.ns, "/s/.snapshot/one"
    placed = [attributes.placement_policy(ns, inode_id) for inode_id in ids]
    assert [policy.name for policy in placed] == ["COLD", "ALL_SSD", "ALL_NVDIMM", "HOT", "ONE_SSD"]
    shown = [status.storage_policy(ns, None, f"{top}/{name}") for name in names]
    assert shown == [policy.policy_id for policy in placed]
    # The root of a snapshot keeps its policy, and a listing passes that on to the entries.
    listing = status.listing(ns, None, top, b"")
    assert listing is not None
    listed = {entry.path: entry.storagePolicy for entry in listing.statuses}
    assert listed == {b"changed": 12, b"deleted": 7, b"gone": 10, b"moved": 5, b"plain": 5}
    assert status.listed_rows(ns, None, top, b"") is None


def test_the_default_policy_applies_where_none_is_set(world: Any) -> None:
    inode_id = world.write("/f", 1)
    world.ns.limits = Limits(block_size_min=1, policies=PolicySettings(default_policy="COLD"))
    assert attributes.placement_policy(world.ns, inode_id).name == "COLD"
    world.ns.limits = Limits(
        block_size_min=1, policies=PolicySettings(default_policy="LAZY_PERSIST")
    )
    assert attributes.latest_own_policy(world.ns, world.write("/lazy", 1)) == 15


def test_a_deleted_snapshot_gives_no_policy_while_its_cleanup_waits(world: Any) -> None:
    world.mkdir("/s/gone")
    ns, inode_id = world.ns, world.ns.ids[world.ns.lookup("/s/gone")]
    world.do(mutate_snapshots.allow, "/s")
    world.do(mutate_snapshots.create, "/s", "kept")
    world.apply([ops.SetStoragePolicyOp("/s/gone", 5)])
    world.do(mutate_snapshots.create, "/s", "deleted")
    world.do(mutate.delete, "/s/gone", True)
    assert attributes.latest_own_policy(ns, inode_id) == 5
    record = ns.snapshots.directories[ns.lookup("/s")]
    snapshot_history.delete_snapshot(ns, record, record.named("deleted"))
    assert attributes.latest_own_policy(ns, inode_id) == 0
