"""Which zone a path is in, and which renames zones allow."""

from __future__ import annotations

import re

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks import zones
from hdfsd.namenode.namespace.mutate import reencryption
from tests.support.fakes.zones import REQUEST, Tree


@pytest.mark.parametrize(
    ("source", "target", "why"),
    [
        ("/z/f", "/plain/g", "from an encryption zone."),
        ("/z/nested", "/plain/g", "from an encryption zone."),
        ("/plain/f", "/z/g", "into an encryption zone."),
        ("/other", "/z/g", "into an encryption zone."),
        ("/z/f", "/other/g", "from encryption zone /z to encryption zone /other."),
        ("/z/f", "/z/nested/g", "from encryption zone /z to encryption zone /z/nested."),
    ],
)
def test_nothing_moves_across_the_border_of_a_zone(source: str, target: str, why: str) -> None:
    tree = Tree()
    tree.create("/z/f", "/plain/f")
    message = re.escape(f"{source} can't be moved {why}")
    with pytest.raises(IOFault, match=message):
        tree.rename(source, target)
    with pytest.raises(IOFault, match=message):
        mutate.rename_old(tree.ns, REQUEST, f"/.reserved/raw{source}", target)


def test_files_move_within_a_zone_and_roots_move_with_their_files() -> None:
    tree = Tree()
    tree.create("/z/f", "/z/d/x", "/z/nested/n")
    tree.rename("/z/f", "/z/d/f")
    tree.rename("/z/nested", "/z/d/nested")
    tree.rename("/z", "/plain/z")
    assert tree.status("/plain/z/d/f").fileEncryptionInfo.key == b"/z/f"
    assert tree.status("/plain/z/d/nested/n").fileEncryptionInfo.keyName == "n"


def test_nothing_moves_during_a_reencryption() -> None:
    tree = Tree()
    tree.create("/z/f")
    tree.commit(reencryption.start(tree.ns, REQUEST, "/z", "k@1"))
    with pytest.raises(IOFault, match="because encryption zone /z is currently under re-encr"):
        tree.rename("/z/f", "/z/g")
    tree.commit(reencryption.cancel(tree.ns, REQUEST, "/z"))
    tree.rename("/z/f", "/z/g")


def test_deleted_zones_and_snapshot_copies_do_not_count() -> None:
    tree = Tree()
    tree.commit([ops.AllowSnapshotOp("/"), ops.CreateSnapshotOp("/", "s", 5)])
    tree.create("/other/f")
    tree.delete("/z")
    assert [tree.ns.path_of_row(row) for row in zones.current_zones(tree.ns)] == ["/other"]


def test_a_deep_directory_notices_that_an_ancestor_became_a_zone() -> None:
    tree, deep = Tree(), "/plain" + "/d" * 40
    tree.mkdirs(deep)
    row = tree.ns.lookup(deep)
    assert zones.zone_above(tree.ns, row) < 0
    tree.commit([ops.SetXAttrOp("/plain", tree.ns.xattrs[tree.ns.lookup("/z")])])
    assert zones.zone_above(tree.ns, row) == tree.ns.lookup("/plain")
