"""Hadoop replays the receipts in our edits without any effect, and inotify shows none of them."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.journal.editlog.codec import iter_ops
from hdfsd.journal.editlog.receipts import Outcome, receipt_in
from hdfsd.journal.editlog.segment import HEADER_BYTES
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.hdfs_clients.test_lost_answers import JavaClient
from tests.interop.mixed_clusters.test_newest_hadoop import newest, newest_lib

__all__ = ["newest", "newest_lib"]

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

KINDS = {"jn0": HDFSD, "nn1": HDFSD, "nn2": HADOOP, "dn0": HDFSD}
CALLS = (
    (("mkdirs", "/d/e"), "true", ["CREATE", "CREATE"]),
    (("mkdirs", "/d/e"), "true", []),
    (("put", "/d/f", 1_000), "done", ["CREATE", "CLOSE"]),
    (("setPermission", "/d/f", 600), "done", ["METADATA"]),
    (("setPermission", "/d/f", 600), "done", []),
    (("setOwner", "/d/e", "ann"), "done", ["METADATA"]),
    (("truncate", "/d/f", 0), "true", ["TRUNCATE"]),
    (("delete", "/missing"), "false", []),
    (("allowSnapshot", "/d"), "done", []),
)
"""Each call with its result and its events."""


@pytest.mark.parametrize("release", ["hadoop", "newest"])
def test_hadoop_takes_over(release: str, request: pytest.FixtureRequest) -> None:
    hadoop: Hadoop = request.getfixturevalue(release)
    with MixedCluster(hadoop, KINDS) as cluster:
        cluster.create()
        java = JavaClient(hadoop, cluster.conf)
        for words, result, _ in CALLS:
            assert java.do(*words) == result
        ours = cluster.shell_of(HDFSD)
        events, listing = java.do("events", "/"), ours.must("dfs", "-ls", "-R", "/")
        kinds = [one.partition(":")[2] for one in events.strip("[]").split(", ")]
        assert kinds == [kind for _, _, expected in CALLS for kind in expected]

        cluster.activate("nn2")
        assert (java.do("events", "/"), ours.must("dfs", "-ls", "-R", "/")) == (events, listing)
        cluster.stop("nn2")
        cluster.start("nn2")
        cluster.activate("nn2")
        assert ours.must("dfs", "-ls", "-R", "/") == listing
        check_viewer(cluster, sorted(cluster.current("nn1").glob("edits_0*")))


def check_viewer(cluster: MixedCluster, segments: list[Path]) -> None:
    """Checks that Hadoop's viewer turns segments with receipts into XML, and back into the same."""
    outcomes = set()
    for segment in segments:
        edits = list(iter_ops(segment.read_bytes(), offset=HEADER_BYTES))
        if found := {receipt.outcome for op, _ in edits if (receipt := receipt_in(op))}:
            outcomes |= found
            xml, back = (cluster.local / f"{segment.name}.{kind}" for kind in ("xml", "edits"))
            cluster.shell.must("oev", "-i", str(segment), "-o", str(xml))
            cluster.shell.must("oev", "-p", "binary", "-i", str(xml), "-o", str(back))
            assert list(iter_ops(back.read_bytes(), offset=HEADER_BYTES)) == edits
    assert outcomes == {Outcome.CHANGED, Outcome.UNCHANGED}
