"""The libraries that the manual names read and write large tables while a DataNode is slow."""

from __future__ import annotations

import sys
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.processes import Processes
from tests.support.real.releases import release_environment

pytestmark = pytest.mark.system

HDFS_CLUSTER = {
    "journalnodes": 1,
    "datanodes": 2,
    "settings": {
        # With one replica of each block, readers can't avoid the slow DataNode.
        "dfs.replication": 1,
        "dfs.blocksize": 256 << 10,
        # A client looks again soon if the NameNode does not know the replicas of a block yet.
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": 5,
        "dfs.client.block.write.locateFollowingBlock.retries": 14,
    },
}
PROGRAM = Path(__file__).with_name("data_frames.py")
PROGRAM_LIMIT_S = 280


@pytest.fixture(scope="module")
def env(hdfs_cluster: Cluster) -> Iterator[dict[str, str]]:
    """The environment of a client. One DataNode is slow, so requests overtake each other."""
    with hdfs_cluster["dn1"].delay(0.02):
        yield hdfs_cluster.env


def use(libraries: list[str], processes: Processes, env: dict[str, str]) -> tuple[int, str]:
    """Returns the exit code and the output of the program."""
    python = [sys.executable, "-P", "-Walways::ResourceWarning"]
    command = [*python, PROGRAM, f"hdfsd:///{uuid.uuid4().hex}", *libraries]
    program = processes.start("program", command, env=env)
    return program.wait(PROGRAM_LIMIT_S), program.output()


@pytest.mark.parametrize(
    "libraries",
    [["pandas", "pyarrow", "polars", "duckdb", "pyiceberg"], ["zarr", "xarray"]],
    ids=["tables", "arrays"],
)
def test_libraries_work_with_eight_threads(
    libraries: list[str], processes: Processes, env: dict[str, str]
) -> None:
    code, output = use(libraries, processes, env)
    assert (code, output.split()) == (0, libraries), output


@pytest.mark.soak
def test_duckdb_fails_with_a_release_whose_readers_cannot_be_shared(
    processes: Processes, env: dict[str, str], tmp_path_factory: pytest.TempPathFactory
) -> None:
    faulty = release_environment("8b43bf26", tmp_path_factory.mktemp("release"))
    # The fault is a race, so a single run might miss it.
    runs = (use(["duckdb"], processes, env | faulty) for _ in range(5))
    output = next((output for code, output in runs if code), None)
    assert output is not None, "DuckDB has read the right rows"
    assert "database." in output, f"the program has failed outside of a query: {output}"
