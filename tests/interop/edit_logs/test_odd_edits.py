"""hdfsd replays the paths that Hadoop logs as they were spelled, and skips what Hadoop skips."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path

import pytest

from hdfsd.journal.editlog import ops
from hdfsd.protocol.wire.messages import hdfs
from tests.interop.clusters import Cluster, MixedCluster, SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, UNATTENDED, Hadoop, all_of
from tests.interop.image_trees import loaded, made_name_dir, shown, shown_by
from tests.interop.snapshot_side import Marks, Side
from tests.support.odd_edits import SKIPPED_BY_HADOOP, TREE, logged_in
from tests.support.real.commands import output_of, run_hdfsd

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.slow, pytest.mark.timeout(600)]

SPELLINGS = (
    "/{top}//",
    "/.reserved/raw{top}",
    "/.reserved/.inodes/{id}",
    "/.reserved/.inodes/{child}/..",
    "//.reserved/.inodes/+16385{top}/",
)
TOPS = [f"/d{number}" for number in range(len(SPELLINGS))]
SETTINGS = {"dfs.storage.policy.satisfier.mode": "external"}
KEEP = 2**63 - 1


async def call_with_spellings(cluster: Cluster) -> None:
    """Makes the calls by RPC, because shells and file systems tidy their paths."""
    side = Side("Hadoop", cluster.conf, "", Marks())
    try:
        for top, spelling in zip(TOPS, SPELLINGS, strict=True):
            own, child = [await side.call("getFileInfo", src=one) for one in (top, f"{top}/f")]
            path = spelling.format(top=top, id=own.fs.fileId, child=child.fs.fileId)
            await side.call("concat", trg=f"/{top}/f/", srcs=[f"{top}//g"])
            await side.call("setQuota", path=path, namespaceQuota=50, storagespaceQuota=1 << 40)
            by_type = {"storagespaceQuota": 1 << 30, "storageType": hdfs.SSD}
            await side.call("setQuota", path=path, namespaceQuota=KEEP, **by_type)
            await side.call("satisfyStoragePolicy", src=path)
            await side.call("setOwner", src=path, username="bob")
            for method in ("allowSnapshot", "disallowSnapshot", "allowSnapshot"):
                await side.call(method, snapshotRoot=f"/{top}/")
            for name in ("s", "S"):
                await side.call("createSnapshot", snapshotRoot=path, snapshotName=name)
            names = {"snapshotOldName": "S", "snapshotNewName": "t"}
            await side.call("renameSnapshot", snapshotRoot=path, **names)
            await side.call("deleteSnapshot", snapshotRoot=path, snapshotName="s")
    finally:
        await side.close()


def spell(cluster: Cluster) -> None:
    shell = cluster.shell_of(HDFSD)
    shell.must("dfs", "-mkdir", *TOPS)
    for path in (f"{top}/{name}" for top in TOPS for name in "fg"):
        shell.must("dfs", "-put", "-", path, stdin=b"bytes")
    asyncio.run(call_with_spellings(cluster))


def tree_of(cluster: Cluster) -> list[str]:
    async def dump() -> list[str]:
        side = Side("any", cluster.conf, "", Marks())
        try:
            return await shown_by(side)
        finally:
            await side.close()

    return asyncio.run(dump())


def state_of(cluster: Cluster) -> list[str]:
    commands = ("-count -q", "-count -q -t SSD", "-getfattr -d")
    shell = cluster.shell_of(HDFSD)
    found = [shell.must("dfs", *words.split(), top) for words in commands for top in TOPS]
    return tree_of(cluster) + found


@pytest.mark.parametrize("role", ["Standby", "Observer"])
def test_our_namenode_follows_hadoops(hadoop: Hadoop, role: str) -> None:
    with MixedCluster(hadoop, all_of(HDFSD) | {"nn1": HADOOP}, SETTINGS) as cluster:
        cluster.create()
        cluster.shell.must("haadmin", f"-transitionTo{role}", "nn2")
        spell(cluster)
        expected, edits = state_of(cluster), logged_in(cluster.current("nn1"))
        roots = {op.snapshot_root for op in edits if isinstance(op, ops.CreateSnapshotOp)}
        assert len(roots - set(TOPS)) == len(SPELLINGS)

        def has_followed() -> bool:
            return cluster.bean("nn2", "FSNamesystem")["Snapshots"] == len(TOPS)

        cluster.processes["nn2"].wait_for("the snapshots", has_followed)
        cluster.kill("nn1")
        cluster.shell.must("haadmin", "-transitionToStandby", "nn2")
        cluster.activate("nn2")
        assert state_of(cluster) == expected


def test_other_readers_of_edits(hadoop: Hadoop, tmp_path: Path) -> None:
    kinds = {"nn": HADOOP, "dn": HDFSD, "secondary": HDFSD}
    with SingleCluster(hadoop, kinds, SETTINGS) as cluster:
        cluster.create()
        spell(cluster)
        for verb in ("create", "verify"):
            output_of(run_hdfsd("--config", str(cluster.conf), "backup", verb, f"{tmp_path}/b"))
        cluster.prepare("secondary", "-checkpoint", "force")
        assert shown(loaded(cluster.newest_image("secondary"))[0]) == tree_of(cluster)
        edits, xml = min(cluster.current("nn").glob("edits_0*")), tmp_path / "edits.xml"
        output_of(run_hdfsd("oev", "-i", str(edits), "-o", str(xml)))
        assert "/.reserved/raw/d1" in xml.read_text()
        assert xml.read_text() == cluster.shell.xml_of("oev", edits)


def test_both_skip_the_same_edits(hadoop: Hadoop, tmp_path: Path) -> None:
    with SingleCluster(hadoop, {"nn": HDFSD}) as cluster:
        cluster.prepare("nn", "-format", *UNATTENDED)
        image, directory = cluster.newest_image("nn").read_bytes(), cluster.directory("nn")
        formatted, trees = shutil.copytree(directory, tmp_path / "formatted"), []
        for kind in (HADOOP, HDFSD):
            cluster.kill("nn")
            shutil.rmtree(directory)
            made_name_dir(directory, formatted, image, 0, (*TREE, *SKIPPED_BY_HADOOP))
            cluster.start("nn", kind=kind)
            trees.append(tree_of(cluster))
        assert trees[0] == trees[1]
        cluster.processes["nn"].wait_for_output("skipped an edit OP_DELETE_SNAPSHOT")
