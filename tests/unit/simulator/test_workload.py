"""A client's record of which of its files exist."""

from __future__ import annotations

from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from simulator.cluster import Cluster
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.workload import Client, KnownPaths, OperationCounts
from simulator.worlds.cluster_seeds import draw


def test_doubt_takes_names_out_of_what_is_known() -> None:
    names = KnownPaths(existing={"/a": True, "/b": False}, removed={"/c": None})
    names.mark_unknown("/a", exists=False)
    names.mark_unknown("/d", exists=True)
    names.mark_unknown("", exists=True)
    assert names.existing == {"/b": False}
    assert names.removed == {"/c": None}
    assert names.unknown == {"/a": False, "/d": True}


def test_what_was_done_after_all_is_known_from_then_on() -> None:
    names = KnownPaths(unknown={"/made": True, "/removed": False})
    names.seen("/made", exists=False, is_dir=False)
    names.seen("/removed", exists=True, is_dir=True)
    assert names.unknown == {"/made": True, "/removed": False}
    names.seen("/made", exists=True, is_dir=True)
    names.seen("/removed", exists=False, is_dir=False)
    assert names == KnownPaths(existing={"/made": True}, removed={"/removed": None})


def test_what_is_missing_and_what_has_come_back() -> None:
    mix = draw(SimDice("1"))
    cluster = Cluster(SimWorld("1"), mix.options, session_ms=300, restart_ms=30)
    namespace = cluster.new_namespace()
    for path in ("/there", "/back"):
        root = RequestInfo(Principal("hdfs", frozenset(), True), 1, b"", -2)
        for op in mutate.mkdirs(namespace, root, path, 0o755, True, None):
            apply(namespace, op)
    client = Client(cluster, "c", OperationCounts(), pause_ms=1)
    client.names = KnownPaths(
        existing={"/there": True, "/lost": True}, removed={"/away": None, "/back": None}
    )
    assert client.missing(namespace) == ["/lost is lost", "/back has come back"]
