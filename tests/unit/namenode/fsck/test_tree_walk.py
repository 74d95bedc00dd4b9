"""What a walk visits, also when the tree changes during its breaks."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hdfsd.base.errors import AccessControl
from hdfsd.namenode.fsck.tree_walk import ENTERED, TreeWalk
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from tests.support.fakes.checked_files import SUPERUSER, CheckedFiles, c
from tests.support.sizes import SetSizes


def visited(
    files: CheckedFiles,
    path: str = "/",
    *,
    who: Principal = SUPERUSER,
    snapshots: bool = False,
    meanwhile: dict[str, Callable[[], None]] | None = None,
) -> list[str]:
    """The paths, directories with a `/` at the end; `meanwhile`: what happens after a path."""
    walk = TreeWalk(files.rig.state.namespace, who, path, with_snapshots=snapshots)
    seen = []
    for found in walk.run():
        if found.kind == ENTERED:
            continue
        seen.append(found.path + "/" * (found.kind == DIRECTORY))
        if meanwhile and found.path in meanwhile:
            meanwhile[found.path]()
            walk.took_break()
    return seen


@pytest.fixture
def files() -> CheckedFiles:
    made = CheckedFiles("a")
    for path in ("/a", "/d/b", "/d/e/f", "/d/z", "/x"):
        made.add(path)
    return made


def test_the_order_is_that_of_listings(files: CheckedFiles, set_sizes: SetSizes) -> None:
    everything = ["//", "/a", "/d/", "/d/b", "/d/e/", "/d/e/f", "/d/z", "/x"]
    assert visited(files) == everything
    assert visited(files, "/d/e") == ["/d/e/", "/d/e/f"]
    assert visited(files, "/d/z") == ["/d/z"]
    assert visited(files, "/none") == []
    set_sizes(fsck_children=1)
    assert visited(files) == everything


def test_changes_during_breaks(files: CheckedFiles) -> None:
    def change() -> None:
        files.delete("/d/e")
        files.add("/d/a")
        files.add("/d/c/g")

    assert visited(files, "/d", meanwhile={"/d/b": change}) == [
        *("/d/", "/d/b", "/d/c/", "/d/c/g", "/d/z"),
    ]


def test_a_directory_that_is_deleted_or_replaced(files: CheckedFiles) -> None:
    def replace() -> None:
        files.delete("/d")
        files.add("/d")

    assert visited(files, meanwhile={"/d/e/f": replace}) == [
        *("//", "/a", "/d/", "/d/b", "/d/e/", "/d/e/f", "/x"),
    ]


def test_snapshots_come_before_the_rest_of_their_directory(files: CheckedFiles) -> None:
    files.snapshot("/d/e", "s2")
    files.delete("/d/e/f")
    files.snapshot("/d/e", "s1")
    assert visited(files, "/d/e", snapshots=True) == [
        "/d/e/.snapshot/",
        "/d/e/.snapshot/s1/",
        "/d/e/.snapshot/s2/",
        "/d/e/.snapshot/s2/f",
        "/d/e/",
    ]
    assert visited(files, "/d/e/.snapshot/s2") == ["/d/e/.snapshot/s2/", "/d/e/.snapshot/s2/f"]


def test_directories_that_the_caller_may_not_read(files: CheckedFiles) -> None:
    files.mkdirs("/d/secret", 0o711)
    eve = Principal("eve")
    assert visited(files, "/d/e", who=eve) == ["/d/e/", "/d/e/f"]
    with pytest.raises(AccessControl, match=r"access=READ_EXECUTE, inode=./d/secret"):
        visited(files, who=eve)


def test_a_snapshot_that_changes_or_is_deleted_during_breaks(files: CheckedFiles) -> None:
    files.snapshot("/d", "s")
    inside = "/d/.snapshot/s"
    found = visited(files, inside, meanwhile={f"{inside}/b": lambda: files.delete("/d/z")})
    assert found == [f"{inside}/{name}" for name in ("", "b", "e/", "e/f", "z")]

    def delete() -> None:
        request = c.DeleteSnapshotRequestProto(snapshotRoot="/d", snapshotName="s")
        files.ask("delete_snapshot", request)

    assert visited(files, inside, meanwhile={f"{inside}/b": delete}) == found[:2]
