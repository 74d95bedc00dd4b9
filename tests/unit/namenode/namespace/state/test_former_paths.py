"""Paths of inodes that were deleted."""

from __future__ import annotations

from hdfsd.namenode.namespace.state.former_paths import last_path
from tests.support.fakes.checked_files import CheckedFiles


def test_snapshots_keep_the_path() -> None:
    files = CheckedFiles("a")
    for path in ("/d/kept/f", "/gone"):
        files.add(path)
    ns = files.rig.state.namespace
    kept, gone = (ns.ids[ns.lookup(path)] for path in ("/d/kept/f", "/gone"))
    assert last_path(ns, kept) == "/d/kept/f"
    files.snapshot("/d", "s")
    files.delete("/d/kept")
    files.delete("/gone")
    for _ in files.rig.state.free_waiting():
        pass
    assert last_path(ns, kept) == "/d/kept/f"
    assert last_path(ns, gone) is None
    assert last_path(ns, 1 << 40) is None
