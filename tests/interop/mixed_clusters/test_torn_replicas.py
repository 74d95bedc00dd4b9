"""Recoveries of torn and damaged replicas, with Hadoop's DataNode as the primary and as a peer."""

from __future__ import annotations

import random
import sys
import time
from functools import partial
from pathlib import Path

import pytest
from hdfs_native import Client

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.support.real.files import files_in
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

DATANODES = {"dn0": HDFSD, "dn1": HDFSD, "dn2": HADOOP}
FILES = 12
"""The NameNode chooses the primary, so with this many files each kind is likely to lead."""
KEPT_CHUNKS = 100
WRITER = f"""
import random, sys
from hdfs_native import Client
writers = [Client(sys.argv[1]).create(f"/{{number}}") for number in range({FILES})]
for writer in writers:
    writer.write(random.Random(1).randbytes(300_000))
sys.stdin.read()
"""


def test_every_primary_keeps_the_verified_bytes(new_hadoop: NewHadoop) -> None:
    # The first DataNode to report the open files would otherwise count as too busy for the next.
    settings = {"dfs.replication": "3", "dfs.namenode.redundancy.considerLoad": "false"}
    with SingleCluster(new_hadoop(), {"nn": HDFSD} | DATANODES, settings) as cluster:
        cluster.create()
        url = f"hdfs://{cluster.at('nn')}"

        def files(pattern: str, *names: str) -> list[Path]:
            below = f"current/BP-*/current/{pattern}"
            return [path for name in names for path in files_in(cluster.directory(name), below)]

        def written() -> int:
            return sum(path.stat().st_size > 2000 for path in files("rbw/*.meta", *DATANODES))

        with cluster.processes.start("writer", [sys.executable, "-c", WRITER, url], stdin=True):
            wait_for("all replicas", lambda: written() == 3 * FILES)
        cluster.kill(*DATANODES)
        for path in files("rbw/*.meta", "dn0", "dn2"):
            path.write_bytes(path.read_bytes()[: 7 + 4 * KEPT_CHUNKS] + bytes(1000))
        for path in files("rbw/blk_*[0-9]", "dn1"):
            data = path.read_bytes()
            path.write_bytes(bytes([data[0] ^ 1]) + data[1:])
        cluster.start(*DATANODES)
        for name in DATANODES:
            wait_for(name, lambda name=name: "RUNNING" in str(cluster.bean(name, "DataNodeInfo")))
        client, expected = Client(url), random.Random(1).randbytes(KEPT_CHUNKS * 512)
        for number in range(FILES):
            time.sleep(number / FILES)  # The DataNode with the latest heartbeat leads.
            wait_for("the recovery", partial(client.recover_lease, f"/{number}"))
            with client.read(f"/{number}") as reader:
                assert bytes(reader.read()) == expected
        wait_for("the repairs", lambda: len(files("finalized/**/*.meta", "dn1")) == FILES)
