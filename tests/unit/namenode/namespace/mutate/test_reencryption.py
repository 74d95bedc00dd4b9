"""The walk of a re-encryption, while the tree changes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import FileNotFound, IOFault
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.namenode.namespace.mutate import reencryption
from hdfsd.namenode.namespace.mutate.reencryption import OldKey, Walk, next_zone
from tests.support.fakes.zones import REQUEST, Tree

FILES = ["/z/a", "/z/d/e/f", "/z/d/e/g", "/z/d/h", "/z/x", "/z/y/ü"]


def started() -> tuple[Tree, Walk]:
    tree = Tree()
    tree.create(*FILES, "/z/nested/skipped", "/.reserved/raw/z/no-key")
    tree.commit(reencryption.start(tree.ns, REQUEST, "/z", "k@1"))
    return tree, Walk(tree.ns, next_zone(tree.ns))


def paths(old: list[OldKey]) -> list[str]:
    return [file.key.material.decode() for file in old]


def renewed(old: list[OldKey]) -> list[EncryptedKey]:
    return [replace(file.key, version_name="k@1") for file in old]


@pytest.mark.parametrize("done", range(1, len(FILES) + 1))
@pytest.mark.parametrize("deletes_last", [False, True])
def test_another_namenode_continues_after_the_last_file(done: int, deletes_last: bool) -> None:
    tree, walk = started()
    old = walk.advance(100)
    assert (paths(old), walk.is_at_end) == (FILES, True)
    # Failed files keep their version, so only the recorded position can skip them.
    tree.commit(walk.replace(old[:done], None))
    if deletes_last:
        tree.delete(FILES[done - 1])
    assert paths(Walk(tree.ns, next_zone(tree.ns)).advance(100)) == FILES[done:]


def test_a_renamed_zone_is_walked_again_from_its_start() -> None:
    tree, walk = started()
    old = walk.advance(100)
    tree.commit(walk.replace(old[2:4], renewed(old[2:4])))
    tree.rename("/z", "/moved")
    assert walk.is_wanted
    assert paths(Walk(tree.ns, next_zone(tree.ns)).advance(100)) == FILES[:2] + FILES[4:]


def test_files_that_went_or_were_replaced_are_left_alone() -> None:
    tree, walk = started()
    old = walk.advance(4)
    tree.delete("/z/d")
    old += walk.advance(100)
    tree.delete("/z/x")
    tree.create("/z/x")
    tree.commit(walk.replace(old, renewed(old)))
    tree.commit(walk.finish(7))
    progress = tree.ns.zones[tree.ns.lookup("/z")].reencryptionProto
    assert (progress.numReencrypted, progress.completionTime, progress.lastFile) == (2, 7, "")
    assert tree.status("/z/x").fileEncryptionInfo.ezKeyVersionName == "k@0"
    assert next_zone(tree.ns) < 0


def test_a_walk_ends_with_a_cancellation_or_its_zone() -> None:
    tree, walk = started()
    tree.commit(reencryption.cancel(tree.ns, REQUEST, "/z"))
    assert not walk.is_wanted
    tree, walk = started()
    tree.delete("/z")
    assert not walk.is_wanted


def test_refusals() -> None:
    ns = started()[0].ns
    with pytest.raises(IOFault, match="Zone /z is already submitted for re-encryption"):
        reencryption.start(ns, REQUEST, "/z", "k@1")
    with pytest.raises(IOFault, match="Zone /other is not under re-encryption"):
        reencryption.cancel(ns, REQUEST, "/other")
    with pytest.raises(IOFault, match="Path /z/d is not the root of an encryption zone"):
        reencryption.start(ns, REQUEST, "/z/d", "k@1")
    with pytest.raises(FileNotFound, match="/none does not exist"):
        reencryption.cancel(ns, REQUEST, "/none")
