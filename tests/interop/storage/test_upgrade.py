"""One NameNode upgrades the files, and the other implementation rolls them back or finalizes them.

JournalNodes and DataNodes of both take part.
"""

from __future__ import annotations

import shutil

import pytest

from tests.interop.clusters import ONE_OF_OURS, MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, UNATTENDED, Hadoop
from tests.interop.namespace_work import little_work, look, prepare_local
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

KINDS = {"jn0": HADOOP, "jn1": HDFSD, "nn1": HDFSD, "dn0": HADOOP, "dn1": HDFSD}


def start(cluster: MixedCluster, kind: str, *option: str, rollback: bool = False) -> None:
    """Starts nn1 and all DataNodes. With -upgrade, nn1 becomes active by itself."""
    cluster.start("nn1", kind=kind, options=option)
    cluster.start("dn0", "dn1", options=["-rollback"] if rollback else [])
    if option:
        wait_for("nn1 active", lambda: "active" in cluster.shell.run(*STATE).out)
    cluster.activate("nn1")


STATE = ("haadmin", "-getServiceState", "nn1")


def roll_back(cluster: MixedCluster, kind: str) -> None:
    for name in ("nn1", "dn0", "dn1"):
        cluster.kill(name)
    cluster.prepare("nn1", "-rollback", typed="Y\n", kind=kind)
    # Hadoop's JournalNode uses the state from before the rollback until it is restarted.
    cluster.kill("jn0")
    cluster.start("jn0")


def previous(cluster: MixedCluster) -> list[str]:
    """The directories that have an old state."""
    data = cluster.root / "data"
    return sorted(path.relative_to(data).parts[0] for path in data.rglob("previous"))


def test_there_and_back(hadoop: Hadoop) -> None:
    cluster = MixedCluster(hadoop, KINDS, {"dfs.blockreport.intervalMsec": "1000"})
    prepare_local(cluster.local)
    shell = cluster.shell
    cluster.create()
    little_work(shell, "/before")
    before = look(shell)
    for name in ("nn1", "dn0", "dn1"):
        cluster.kill(name)
    start(cluster, HDFSD, "-upgrade")
    for upgraded, other in ((HDFSD, HADOOP), (HADOOP, HDFSD)):
        cluster.prepare("nn2", "-bootstrapStandby", *UNATTENDED, kind=other)
        assert previous(cluster) == ["dn0", "dn1", "jn0", "jn1", "nn1", "nn2"]
        shutil.rmtree(cluster.current("nn2").parent)
        assert "Upgrade not finalized" in shell.run("dfsadmin", "-upgrade", "query").out
        shell.must("dfs", "-appendToFile", "small", "/before/big")
        shell.must("dfs", "-rm", "-r", "-skipTrash", "/before/ü")
        roll_back(cluster, other)
        # The DataNodes return to the old state, and then follow the next upgrade.
        start(cluster, other, "-upgrade", rollback=True)
        assert look(shell) == before, f"{other} rolled back what {upgraded} upgraded"
    # nn2 does not run.
    assert "Finalize upgrade successful" in shell.run("dfsadmin", "-finalizeUpgrade").out
    wait_for("no old state", lambda: previous(cluster) == [])


def test_shared_directory(hadoop: Hadoop) -> None:
    """Only the commands run, and no daemon."""
    shared = {"dfs.namenode.shared.edits.dir": f"file://{hadoop.root}/data/shared"}
    cluster = MixedCluster(hadoop, ONE_OF_OURS, shared)
    cluster.prepare("nn1", "-format", *UNATTENDED, kind=HDFSD)
    before = files(cluster)
    for upgrading, other in ((HDFSD, HADOOP), (HADOOP, HDFSD)):
        cluster.prepare("nn1", "-upgradeOnly", kind=upgrading)
        assert previous(cluster) == ["nn1", "shared"], upgrading
        cluster.prepare("nn1", "-rollback", typed="Y\n", kind=other)
        if other == HDFSD:
            (cluster.directory("nn1") / "hdfsd-went-back").unlink()  # This mark skips ids.
        assert files(cluster) == before, f"{other} rolled back what {upgrading} upgraded"


def files(cluster: MixedCluster) -> dict[str, bytes]:
    """The content of the directories, without the note of the last writer."""
    data = cluster.root / "data"
    return {
        str(path.relative_to(data)): path.read_bytes()
        for path in sorted(data.rglob("*"))
        if path.is_file() and path.name not in ("in_use.lock", "hdfsd-writer", "committed-txid")
    }
