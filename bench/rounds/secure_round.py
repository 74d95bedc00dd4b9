"""Adapter. The rounds of `make bench` on a cluster with Kerberos, privacy and AES."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from unittest.mock import patch

from bench.clients.java_client import THREADS, JavaClient
from bench.report.figures import Figures
from bench.report.rows import SECURE_ROWS
from bench.rounds.cluster_round import Mode
from bench.rounds.turns import Side, start_and_measure
from bench.servers.clusters import EQUAL_SETTINGS, Installed
from tests.interop import hadoop
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables
from tests.support.real.kdc import running_realm

SUPERUSER = "hdfs"


@contextmanager
def secure_cluster(side: str) -> Iterator[SecureCluster]:
    """Runs two NameNodes, three JournalNodes and three DataNodes of Hadoop or of hdfsd. Both kinds
    get the same site files and keytabs."""
    lib = hadoop.jars()
    assert lib is not None
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hdfsd-bench-")))
        realm = stack.enter_context(running_realm(directory))
        stack.enter_context(patch.dict(os.environ, superuser_variables(realm)))
        # With this key, each of the client's file systems has its own login and connection.
        tickets = {"hadoop.security.kerberos.ticket.cache.path": str(realm.ticket_cache(SUPERUSER))}
        kinds = hadoop.all_of(side.lower(), journalnodes=3, datanodes=3)
        cluster = SecureCluster(Installed(lib, directory), kinds, realm, EQUAL_SETTINGS | tickets)
        stack.enter_context(cluster).forks = False
        cluster.launch_all(hadoop.HDFSD)
        cluster.wait_until_serving(*kinds)
        cluster.shell_of(hadoop.HDFSD).must("haadmin", "-transitionToActive", "nn1")
        cluster.wait_until_writable("nn1")
        yield cluster


@contextmanager
def _started(side: str, figures: Figures, mode: Mode) -> Iterator[Side]:
    with (
        secure_cluster(side) as cluster,
        closing(JavaClient(cluster.conf, cluster.root, THREADS, SUPERUSER)) as client,
    ):
        daemons = [cluster.processes[name].pid for name in cluster.kind_of]
        yield Side(side, client, daemons, figures, mode)


def measure(figures: Mapping[str, Figures], mode: Mode) -> None:
    start_and_measure(_started, SECURE_ROWS, figures, mode)
