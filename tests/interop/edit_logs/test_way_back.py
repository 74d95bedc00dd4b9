"""The printed steps lead back to Hadoop from a history whose edits Hadoop can't replay."""

from __future__ import annotations

import json

import pytest

from hdfsd.journal.editlog import ops
from tests.interop.clusters import COMMON, Cluster, MixedCluster, SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, all_of, controllers_of
from tests.interop.printed_steps import DaemonExited, Json, Operator
from tests.support.odd_edits import logged_in

pytestmark = [pytest.mark.interop, pytest.mark.slow, pytest.mark.timeout(900)]

RENAMES = (
    "-mkdir -p @/w/z",
    "-put - @/w/file",
    "-createSnapshot @ kept",
    "-mv @/w/z @/x",
    "-mkdir @/x/new",
    "-createSnapshot @ dropped",
    "-mv @/w @/x/x",
    "-mv @/x/x/file @/x/file",
    "-deleteSnapshot @ dropped",
)
"""A directory moves into its former child. Hadoop fails to delete `x` after these commands."""
FAILURE = "Illegal Capacity: -"


def rename(cluster: Cluster, top: str) -> None:
    shell = cluster.shell_of(HDFSD)
    shell.must("dfs", "-mkdir", top)
    shell.must("dfsadmin", "-allowSnapshot", top)
    for line in RENAMES:
        shell.must("dfs", *line.replace("@", top).split(), stdin=b"bytes")


def rename_and_delete(cluster: Cluster, top: str) -> None:
    rename(cluster, top)
    cluster.shell_of(HDFSD).must("dfs", "-rm", "-r", f"{top}/x")


def steps_out(operator: Operator) -> list[Json]:
    code, said = operator.hdfsd("migrate", "check", "--json")
    assert code in (0, 1), said
    return list(json.JSONDecoder().raw_decode(said)[0]["stepsOut"])


def index_of(steps: list[Json], title: str) -> int:
    return next(at for at, step in enumerate(steps) if step["title"].startswith(title))


def assert_hadoop_serves(cluster: Cluster, *tops: str) -> None:
    assert all(
        cluster.is_running(name) and kind == HADOOP for name, kind in cluster.kind_of.items()
    )
    shell = cluster.shell_of(HDFSD)
    for top in tops:
        assert shell.must("dfs", "-ls", top) == ""
        assert shell.must("dfs", "-cat", f"{top}/.snapshot/kept/w/file") == "bytes"
        shell.must("dfs", "-deleteSnapshot", top, "kept")


def changes(cluster: Cluster) -> list[tuple[object, ...]]:
    """Returns the kinds and paths of the logged edits, except those that allocate ids, and the
    record of hdfsd's settings for snapshots."""
    names = ("path", "src", "dst", "snapshot_root", "snapshot_name")
    edits = logged_in(cluster.current("nn"))
    found = [(op.NAME, *(getattr(op, one) for one in names if hasattr(op, one))) for op in edits]
    return [change for change in found if change[1:] not in ((), ("/",))]


@pytest.mark.soak
def test_hadoop_fails_the_call_whose_edit_it_cannot_replay(hadoop: Hadoop) -> None:
    with SingleCluster(hadoop, {"nn": HADOOP, "dn": HDFSD}) as cluster:
        cluster.create()
        rename(cluster, "/a")
        assert FAILURE in cluster.shell_of(HDFSD).run("dfs", "-rm", "-r", "/a/x").err
        cluster.stop("nn")
        theirs = changes(cluster)
        cluster.start("nn", kind=HDFSD)
        cluster.wait_until_writable("nn")
        cluster.shell_of(HDFSD).must("dfs", "-deleteSnapshot", "/a", "kept")
        cluster.shell_of(HDFSD).must("dfs", "-rm", "-r", "/a")
        cluster.shell_of(HDFSD).must("dfsadmin", "-saveNamespace")
        rename_and_delete(cluster, "/a")
        cluster.stop("nn")
        assert changes(cluster)[-len(theirs) - 1 :] == [*theirs, (ops.DeleteOp.NAME, "/a/x")]
        assert FAILURE in cluster.run("nn", kind=HADOOP).stderr.decode()


@pytest.mark.soak
def test_without_ha(hadoop: Hadoop) -> None:
    with SingleCluster(hadoop, dict.fromkeys(("nn", "dn"), HDFSD)) as cluster:
        cluster.create()
        operator = Operator(cluster)
        rename_and_delete(cluster, "/a")
        operator.follow(steps_out(operator))
        assert_hadoop_serves(cluster, "/a")


@pytest.mark.soak
@pytest.mark.parametrize(
    "has_controllers", [False, pytest.param(True, marks=pytest.mark.zookeeper)]
)
def test_with_ha_and_an_edit_that_stops_hadoops_standby(
    hadoop: Hadoop, has_controllers: bool
) -> None:
    """The standbys read the journal so rarely that Hadoop's meets the edit during the failover."""
    kinds = all_of(HDFSD, journalnodes=3) | (controllers_of(HDFSD) if has_controllers else {})
    with MixedCluster(hadoop, kinds, {"dfs.ha.tail-edits.period": "1h"}, tuning=COMMON) as cluster:
        if not has_controllers:
            del cluster.core_site["ha.zookeeper.quorum"]
        cluster.create()
        operator = Operator(cluster)
        steps = steps_out(operator)
        save, failover = index_of(steps, "Save an image"), index_of(steps, "Make nn1")
        operator.follow(steps[:save])
        rename_and_delete(cluster, "/before")
        operator.follow(steps[save:failover])
        rename_and_delete(cluster, "/meanwhile")
        with pytest.raises(DaemonExited):
            operator.follow(steps[failover:])
        assert FAILURE in cluster.log("nn1")
        assert "/meanwhile/x" in cluster.log("nn1")
        assert cluster.active() == "nn2"

        cluster.start("nn1", kind=HDFSD)
        replaced = "Replace the failover controller of nn1"
        operator.follow([step for step in steps[save:] if step["title"] != replaced])
        assert_hadoop_serves(cluster, "/before", "/meanwhile")
