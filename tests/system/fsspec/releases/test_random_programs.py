"""Random programs behave alike with the file system of the last sound release and with today's.

`HDFSD_FSSPEC_SEEDS=1000-1499` replaces the gate's seeds, and a single number repeats one seed.
"""

from __future__ import annotations

import errno
import os
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import cache
from pprint import pformat

import pytest

from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of
from tests.conftest import ROOT
from tests.soak.seeds import SEED
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.processes import Process
from tests.support.real.releases import release_environment
from tests.system.fsspec.releases.comparison import Difference, differences, evaluate
from tests.system.fsspec.releases.programs import MIB, draw
from tests.system.fsspec.releases.workspace import Workspace

pytestmark = pytest.mark.system

SOUND_RELEASE, FAULTY_RELEASE, TODAY = "3f9602a6", "8b43bf26", "today"
SEEDS = os.environ.get("HDFSD_FSSPEC_SEEDS", "0-11").split("-")
SOAK_SEEDS = 500
Compare = Callable[[int, str], list[Difference]]


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    keys = {
        "dfs.replication": 1,
        "dfs.blocksize": 2 * MIB,
        # A client looks again soon if the NameNode does not know the replicas of a block yet.
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": 5,
        "dfs.client.block.write.locateFollowingBlock.retries": 14,
    }
    return start_cluster(*SMALL, keys=keys)


@pytest.fixture(scope="module")
def space(cluster: MiniCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workspace]:
    conf, _ = configuration_of(["--config", str(cluster.conf_dir)])
    with closing(FileSystems(conf)) as filesystems:
        yield Workspace(filesystems.of("/"), tmp_path_factory.mktemp("local"))


@pytest.fixture(scope="module")
def compare(
    cluster: MiniCluster, space: Workspace, tmp_path_factory: pytest.TempPathFactory
) -> Compare:
    """Compares a release with the sound one for a seed. All seeds share one worker per release."""

    @cache
    def source_of(release: str) -> str:
        if release == TODAY:
            return str(ROOT / "src")
        return release_environment(release, tmp_path_factory.mktemp("release"))["PYTHONPATH"]

    @cache
    def worker_of(release: str) -> Process:
        env = {
            "PYTHONPATH": f"{source_of(release)}:{ROOT}",
            "PYTHONHASHSEED": "0",
            "PYTHONUTF8": "1",
            "HADOOP_CONF_DIR": str(cluster.conf_dir),
        }
        command = [sys.executable, "-m", "tests.system.fsspec.releases.worker"]
        worker = cluster.processes.start(
            release, command, env=env, cwd=space.local, stdin=True, stdout=True
        )
        imported = evaluate(worker, "sys.modules['hdfsd.fsspec'].__file__")["result"]
        assert imported.startswith(source_of(release))
        return worker

    def run(seed: int, release: str) -> list[Difference]:
        workers = worker_of(SOUND_RELEASE), worker_of(release)
        try:
            return list(differences(draw(seed), space, *workers, is_today=release == TODAY))
        except BaseException as error:
            # A worker may be in the middle of a step, so the next seed gets new workers.
            worker_of.cache_clear()
            error.add_note(f"HDFSD_FSSPEC_SEEDS={seed}")
            raise

    return run


def assert_alike(compare: Compare, seed: int) -> None:
    if found := compare(seed, TODAY):
        parts = [f"HDFSD_FSSPEC_SEEDS={seed}", *map(str, found), pformat(draw(seed), width=1000)]
        pytest.fail("\n\n".join(parts), pytrace=False)


@pytest.mark.parametrize("seed", range(int(SEEDS[0]), int(SEEDS[-1]) + 1))
def test_a_program_behaves_as_in_the_sound_release(compare: Compare, seed: int) -> None:
    assert_alike(compare, seed)


@pytest.mark.soak
@pytest.mark.timeout(3000)
def test_fresh_programs_behave_as_in_the_sound_release(compare: Compare) -> None:
    first = random.Random(os.environ.get(SEED)).randrange(1 << 32)
    for seed in range(first, first + SOAK_SEEDS):
        assert_alike(compare, seed)


def shared_reader_returns_other_bytes(found: Difference) -> bool:
    results = found.old["result"], found.new["result"]
    return found.step.startswith("share(") and "raises" not in str(results)


def writes_exceed_a_sufficient_quota(found: Difference) -> bool:
    return found.old["result"] is None and f"[Errno {errno.EDQUOT}]" in str(found.new["result"])


def writes_continue_after_an_error(found: Difference) -> bool:
    old, new = ({file.split()[0] for file in one["files"]} for one in (found.old, found.new))
    has_failed = str(found.old["result"]).startswith("raises PermissionError")
    return found.step.startswith(("fs.put", "fs.pipe")) and has_failed and old < new


def files_are_created_out_of_order(found: Difference) -> bool:
    old, new = found.old["files"], found.new["files"]
    return old != new and sorted(old) == sorted(new)


def callbacks_run_in_other_threads(found: Difference) -> bool:
    events = found.new["events"]
    return any(one.startswith("progress") and one.endswith("another thread") for one in events)


@pytest.mark.soak
@pytest.mark.timeout(3000)
def test_the_faults_of_a_release_are_found(compare: Compare) -> None:
    """The faults are races, so the search goes on until each of them has occurred."""
    unseen = {
        shared_reader_returns_other_bytes,
        writes_exceed_a_sufficient_quota,
        writes_continue_after_an_error,
        files_are_created_out_of_order,
        callbacks_run_in_other_threads,
    }
    for seed in range(SOAK_SEEDS):
        found = compare(seed, FAULTY_RELEASE)
        unseen = {fault for fault in unseen if not any(map(fault, found))}
        if not unseen:
            return
    pytest.fail(f"no seed has found {sorted(fault.__name__ for fault in unseen)}")
