"""Adapter. The pytest plugin, which pytest finds by entry point and loads in every run.

It imports the rest of hdfsd only when a test asks for a fixture.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Generator, Iterator
from itertools import count
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Any

import pytest

from hdfsd.testing.logs import last_warnings, log_sizes
from hdfsd.testing.running import NAMES, RUNNING

if TYPE_CHECKING:
    from hdfsd.testing.cluster import Cluster

_LOG_SIZES = pytest.StashKey[dict[Path, dict[str, int]]]()
_numbers = count()

# pytest would parse and rewrite every module of a package that has a plugin, which takes seconds in
# each run that can't store the result. It has no public way to exempt a package.
for _finder in sys.meta_path:
    getattr(_finder, "_must_rewrite", set()).discard("hdfsd")


@pytest.fixture(scope="session")
def hdfs_cluster_options() -> dict[str, Any]:
    """The arguments of hdfsd.testing.Cluster for hdfs_cluster. Override this in conftest.py."""
    return {}


@pytest.fixture(scope="session")
def hdfs_cluster(hdfs_cluster_options: dict[str, Any]) -> Iterator[Cluster]:
    """An HDFS cluster that the tests of this process share. Faults are healed after each test."""
    from hdfsd.testing.cluster import Cluster

    with Cluster(**{"faults": True, **hdfs_cluster_options}) as cluster:
        yield cluster


@pytest.fixture
def hdfs_tmp_path(hdfs_cluster: Cluster, request: pytest.FixtureRequest) -> PurePosixPath:
    """A new, empty directory in hdfs_cluster for this test, in which every user may write."""
    name = re.sub(r"\W", "_", request.node.name, flags=re.ASCII)[:60]
    path = PurePosixPath(f"/tmp/{name}-{next(_numbers)}")
    while hdfs_cluster.fs.exists(str(path)):  # A kept cluster has the directories of earlier runs.
        path = path.with_name(f"{name}-{next(_numbers)}")
    hdfs_cluster.fs.makedirs(str(path))
    hdfs_cluster.fs.chmod(str(path), 0o777)
    return path


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    NAMES.begin_test(getattr(item, "funcargs", {}))
    if RUNNING:
        item.stash[_LOG_SIZES] = {path: log_sizes(path) for path in list(RUNNING.values())}


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    for name in NAMES.repeated():
        message = (
            f"several clusters of this test are named {name}, so a copy between their URLs would"
            ' land in its source: give one of them options=["--name=other"]'
        )
        item.warn(pytest.PytestWarning(message))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, Any]:
    report = (yield).get_result()
    if report.failed:
        for directory in dict.fromkeys(RUNNING.values()):
            since = item.stash.get(_LOG_SIZES, {}).get(directory)
            if warnings := last_warnings(directory, since):
                report.sections.append(("Captured hdfsd warnings", warnings))
    cluster = getattr(item, "funcargs", {}).get("hdfs_cluster")
    if call.when == "setup" and cluster is not None and cluster in list(RUNNING):
        # The last finalizer runs first, so the test's own fixtures end with a healthy cluster.
        item.addfinalizer(cluster.heal)
