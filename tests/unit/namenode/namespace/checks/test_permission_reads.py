"""Permissions of reads, above all in snapshots. tests/interop/namespace has Hadoop's."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl, AclFault, FileNotFound, IOFault
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query import snapshot_diff
from hdfsd.namenode.namespace.query import status as query
from tests.support.steps import finished


def snapshots_with_modes(world: Any, path: str, first: int, second: int) -> None:
    """Takes `/d/.snapshot/one` and `two`, in which the path has these modes."""
    world.write("/d/s/f")
    world.do(mutate_snapshots.allow, "/d")
    for name, mode in ("one", first), ("two", second):
        world.do(mutate.set_permission, path, mode)
        world.do(mutate_snapshots.create, "/d", name)


@pytest.mark.parametrize(
    ("path", "mode", "refusal"),
    [
        ("/d/s", 0o711, 'access=READ, inode="/d/s"'),
        ("/d", 0o711, 'access=READ, inode="/d/.snapshot/one"'),
        ("/d", 0o744, 'access=EXECUTE, inode="/d"'),
    ],
)
def test_differences_need_the_permissions_of_both_snapshots(
    world: Any, path: str, mode: int, refusal: str
) -> None:
    snapshots_with_modes(world, path, mode, 0o755)
    start = snapshot_diff.Cursor(b"", -1)
    for work in (
        snapshot_diff.report(world.ns, world.bob, "/d", "one", "two"),
        snapshot_diff.listing(world.ns, world.bob, "/d", ("", "one"), start),
    ):
        with pytest.raises(AccessControl, match=refusal):
            finished(work)
    finished(snapshot_diff.report(world.ns, world.bob, "/d", "two", ""))


def test_differences_of_snapshots_ignore_later_permissions(world: Any) -> None:
    snapshots_with_modes(world, "/d/s", 0o755, 0o757)
    world.do(mutate.set_permission, "/d/s", 0o700)
    report = finished(snapshot_diff.report(world.ns, world.bob, "/d", "one", "two"))
    assert [entry.fullpath for entry in report.diffReportEntries] == [b"s"]


def test_blocks_in_a_snapshot_need_the_permissions_of_that_time(world: Any) -> None:
    snapshots_with_modes(world, "/d", 0o700, 0o755)
    with pytest.raises(AccessControl, match="access=EXECUTE"):
        query.located_file(world.ns, world.bob, "/d/.snapshot/one/s/f", 0)
    assert query.located_file(world.ns, world.bob, "/d/.snapshot/two/s/f", 0).length == 0


def test_the_directory_of_snapshots(world: Any) -> None:
    snapshots_with_modes(world, "/d", 0o755, 0o755)
    status = query.acl_status(world.ns, world.bob, "/d/.snapshot")
    assert (status.owner, status.group, list(status.entries)) == ("", "", [])
    assert not status.HasField("permission")
    with pytest.raises(FileNotFound):
        query.acl_status(world.ns, world.bob, "/d/s/.snapshot")
    query.erasure_coding_policy(world.ns, world.bob, "/d/.snapshot")
    with pytest.raises(IOFault, match="is not a symbolic link"):
        query.link_target(world.ns, world.bob, "/d/.snapshot")


def test_acls_are_not_shown_while_they_are_disabled(new_world: Any) -> None:
    world = new_world(Limits(acls_enabled=False))
    with pytest.raises(AclFault, match="Support for ACLs has been disabled"):
        query.acl_status(world.ns, world.hdfs, "/")


def test_a_writer_without_a_file_id_must_reach_its_file(world: Any) -> None:
    inode_id = world.open("/d/f")
    world.do(mutate.set_permission, "/d", 0o700)
    assert "access=EXECUTE" in world.refusal(mutate.fsync, "/d/f", "c1", 0, None, who=world.bob)[1]
    world.do(mutate.fsync, "/d/f", "c1", 0, inode_id, who=world.bob)
