"""Adapter. The rounds of `make bench` with short-circuit reads from one DataNode."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from unittest.mock import patch

from bench.clients.java_client import JavaClient
from bench.report.figures import Figures
from bench.report.rows import SHORT_CIRCUIT_ROWS
from bench.rounds.cluster_round import Mode
from bench.rounds.turns import Side, start_and_measure
from bench.servers.clusters import EQUAL_SETTINGS, Installed
from tests.interop import hadoop
from tests.interop.clusters import SingleCluster
from tests.interop.native_library import library_option
from tests.support.real.socket_directory import short_circuit_settings, socket_directory

SETTINGS = {
    "dfs.permissions.enabled": "false",
    "dfs.client.read.shortcircuit.streams.cache.size": "16",
}


@contextmanager
def older_jars() -> Iterator[None]:
    """Chooses the jars beside libhadoop.so, which are those of Hadoop 3.4.1. Hadoop 3.5.0 can't
    initialise NativeIO with that library, and its client then crashes on shared memory."""
    lib = hadoop.jars()
    assert lib is not None
    with patch.dict(os.environ, HDFSD_HADOOP_LIB=str((lib / "native").resolve().parent)):
        yield


@contextmanager
def local_cluster(side: str, lib: Path) -> Iterator[SingleCluster]:
    """Runs a NameNode and a DataNode of Hadoop or of hdfsd."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hdfsd-bench-")))
        local = short_circuit_settings(stack.enter_context(socket_directory()))
        stack.enter_context(patch.dict(os.environ, JAVA_TOOL_OPTIONS=library_option(lib)))
        kinds = dict.fromkeys(("nn", "dn"), side.lower())
        cluster = SingleCluster(Installed(lib, directory), kinds, EQUAL_SETTINGS | SETTINGS | local)
        stack.enter_context(cluster).forks = False
        cluster.create(hadoop.HDFSD)
        yield cluster


@contextmanager
def _started(side: str, figures: Figures, mode: Mode) -> Iterator[Side]:
    lib = hadoop.jars()
    assert lib is not None
    with (
        local_cluster(side, lib) as cluster,
        closing(JavaClient(cluster.conf, cluster.root)) as client,
    ):
        daemons = [cluster.processes[name].pid for name in cluster.kind_of]
        yield Side(side, client, daemons, figures, mode)


def measure(figures: Mapping[str, Figures], mode: Mode) -> None:
    start_and_measure(_started, SHORT_CIRCUIT_ROWS, figures, mode)
