"""Hadoop goes on with images and edits in which we have made snapshots."""

from __future__ import annotations

import asyncio
import random
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.ops import DeleteSnapshotOp
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from tests.interop.histories.checks import check, snapshots_in, started
from tests.interop.histories.dumps import Dump, is_in_snapshot
from tests.interop.histories.our_side import OurNameNode
from tests.interop.histories.recording import History, Oracle
from tests.interop.histories.rules import differences
from tests.interop.image_trees import (
    hadoop_on,
    loaded,
    made_name_dir,
    newest_image,
    shown,
    shown_by,
)
from tests.interop.java_shell import JavaShell
from tests.interop.snapshot_side import Marks, Side
from tests.support.random_snapshots import Walk

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.slow, pytest.mark.timeout(900)]

TXID = TxId(1000)
SCRIPT = """
    mkdirs /a/d/e; mkdirs /b; mkdirs /c; create /a/d/f 1500000; create /a/d/e/g 100;
    create /a/h 2500000; create /a/moved 1048576; setXAttr /a/h user.x v;
    modifyAcl /a/d user:bob:rw-; setQuota /a/d/e 30 -1; allowSnapshot /a; allowSnapshot /b;
    createSnapshot /a s1; append /a/d/f 700000; truncate /a/h 1048576; setXAttr /a/h user.x w;
    setReplication /a/h 3; chown /a/d bob staff; removeAcl /a/d; setQuota /a/d/e 8 1073741824;
    rename /a/moved /b/moved; createSnapshot /b t1; append /b/moved 100; createSnapshot /a s2;
    rename /b/moved /c/moved; rename /a/d /b/d; create /b/d/new 1; delete /b/d/e; save;
    createSnapshot /b t2; rename /b/d /b/twice; delete /c/moved; create /a/d 100;
    createSnapshot /a s3; renameOver /a/d /a/h; createSnapshot /a s4; deleteSnapshot /a s2;
    delete /b/twice; renameSnapshot /a s3 later
"""
"""Every kind of change to files and directories, with renames out of and into snapshots."""


def differing(ours: Dump, theirs: Dump) -> list[str]:
    return list(map(str, differences(ours, theirs)))


def image_of(walk: Walk, oracle: Oracle) -> bytes:
    namespace_id = loaded(newest_image(oracle.formatted))[1].namespace_id
    return b"".join(save(walk.ns, ImageHeader(namespace_id, TXID)))


def dump_after(walk: Walk, oracle: Oracle) -> Dump:
    return OurNameNode(image_of(walk, oracle), {}, is_strict=True).dump()


def test_hadoops_daemon_shows_our_image(hadoop_lib: Path, oracle: Oracle, tmp_path: Path) -> None:
    """Whole statuses are compared here, with their flags and their numbers of children."""

    async def listed(conf: Path) -> list[str]:
        side = Side("Hadoop", conf, "", Marks())
        try:
            return await shown_by(side)
        finally:
            await side.close()

    def comparable(lines: list[str]) -> list[str]:
        # In a listing of `.snapshot`, Hadoop counts the present children.
        return [re.sub(r"(/\.snapshot/\w+: .*)childrenNum: \d+", r"\1", line) for line in lines]

    ours = started(oracle.record(tmp_path / "own", 0, map(str.strip, SCRIPT.split(";"))), "edits")
    made_name_dir(tmp_path / "name", oracle.formatted, ours.image(), ours.state.applied_txid)
    with hadoop_on(hadoop_lib, tmp_path) as namenode:
        theirs = asyncio.run(listed(namenode.conf))
        assert comparable(theirs) == comparable(shown(ours.state.namespace))
        assert namenode.complaints() == []


@pytest.mark.parametrize("seed", range(5))
def test_hadoop_deletes_the_snapshots_of_our_image(
    oracle: Oracle, tmp_path: Path, seed: int
) -> None:
    history = oracle.record(tmp_path / "name", seed, map(str.strip, SCRIPT.split(";")))
    assert not any(history.results)
    assert not history.unloadable
    assert check(history, oracle).faults == []
    ours = started(history, "edits")
    image, txid, order = ours.image(), ours.state.applied_txid, snapshots_in(ours.dump())
    random.Random(seed).shuffle(order)
    edits = []
    for root, name in (snapshot.split("/.snapshot/") for snapshot in order):
        ours.delete_snapshot(root, name, 1)
        edits.append(DeleteSnapshotOp(root, name, 1))
        assert differing(ours.dump(), oracle.shown_in(history, image, txid, edits)) == []


@pytest.mark.parametrize("seed", range(20))
def test_hadoop_loads_our_image_and_edits(oracle: Oracle, seed: int) -> None:
    walk, history = Walk(seed), History(oracle.formatted, seed=1)
    for _ in range(120):
        walk.step()
    image, before = image_of(walk, oracle), len(walk.ops)
    assert differing(dump_after(walk, oracle), oracle.shown_in(history, image, TXID)) == []
    for _ in range(60):
        walk.step()
    ours, theirs = (
        dump_after(walk, oracle),
        oracle.shown_in(history, image, TXID, walk.ops[before:]),
    )
    for found in differences(ours, theirs):
        # Hadoop's replay changes times and loses blocks in snapshots, also with its own edits.
        assert is_in_snapshot(found.path), str(found)
        is_time_of_directory = found.field == "mtime" and "length" not in ours[found.path]
        assert is_time_of_directory or found.field == "error", str(found)


def test_hadoops_viewer_reads_our_image(
    offline_shell: JavaShell, oracle: Oracle, tmp_path: Path
) -> None:
    walk = Walk(3)
    for _ in range(150):
        walk.step()
    image = tmp_path / "fsimage"
    image.write_bytes(image_of(walk, oracle))
    xml = offline_shell.xml_of("oiv", image)
    snapshots = walk.ns.snapshots
    root = ElementTree.fromstring(xml)
    assert len(root.findall("SnapshotSection/snapshot")) == snapshots.count
    references = root.findall("INodeReferenceSection/ref")
    assert len(references) == len(snapshots.renamed_from) + len(
        [row for row in snapshots.renamed_from if row not in snapshots.renamed_to]
    )
    assert root.findall("SnapshotDiffSection/dirDiffEntry/dirDiff")
    assert root.findall("SnapshotDiffSection/fileDiffEntry/fileDiff")
