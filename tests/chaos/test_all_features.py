"""All features together: a client and an operator work on one cluster while faults occur.

The cluster has Kerberos, a zone, erasure coding, racks, storage types, snapshots and quotas. In the
end it restarts from its disks, and then from a backup. Both times it must equal the client's model.

The operator repeats the tasks of operator_tasks.py for 15 % of CHAOS, at least once. A task counts
only if it has done some work. `make chaos` with JOURNAL or PLANT skips this test.
"""

from __future__ import annotations

import logging
import os
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from hdfsd.client.own_names import is_upload
from hdfsd.testing import Cluster
from tests.chaos.modelled_files import AREAS, BLOCK_BYTES, STRIPED, TOP, ModelledFiles
from tests.chaos.operator_tasks import GOAL_S, KEY, ZONE, Operator
from tests.support.real.mini_cluster import FINDS_FROZEN, PATIENT
from tests.support.real.small_volumes import small_volumes

log = logging.getLogger(__name__)

SECONDS = 0.15 * int(os.environ.get("CHAOS", "60"))
"""The operator begins no further round of tasks after this time."""
SEED = int(os.environ.get("SEED", "1"))
PAUSE_S = 0.05
VOLUME_BYTES = 32 << 20
SETTINGS = {
    "dfs.blocksize": BLOCK_BYTES,
    "dfs.namenode.fs-limits.min-block-size": 0,
    "dfs.balancer.getBlocks.min-block-size": 1024,
    "dfs.namenode.checkpoint.txns": 300,
    "dfs.namenode.checkpoint.check.period": "2s",
    "dfs.namenode.reconstruction.pending.timeout-sec": 10,
}
pytestmark = [
    pytest.mark.chaos,
    pytest.mark.timeout(3 * SECONDS + 3600),
    pytest.mark.skipif(
        bool(os.environ.get("JOURNAL") or os.environ.get("PLANT")),
        reason="JOURNAL and PLANT choose another run",
    ),
]


@pytest.fixture
def excluded(tmp_path: Path) -> Path:
    (path := tmp_path / "excluded").touch()
    return path


@pytest.fixture
def cluster(tmp_path: Path, excluded: Path, kerberos: None) -> Iterator[Cluster]:
    settings = PATIENT | FINDS_FROZEN | SETTINGS | small_volumes(tmp_path, VOLUME_BYTES)
    with Cluster(
        directory=tmp_path / "cluster",
        journalnodes=5,
        datanodes=7,
        racks=3,
        storage_types=["DISK", "DISK", "ARCHIVE"],
        secure=True,
        kms=True,
        faults=True,
        settings=settings | {"dfs.hosts.exclude": excluded},
        timeout=GOAL_S,
    ) as started:
        yield started


def turn_everything_on(cluster: Cluster, operator: Operator) -> None:
    cluster.fs.makedirs(ZONE)
    operator.must("key", "create", KEY)
    operator.must("crypto", "-createZone", "-keyName", KEY, "-path", ZONE)
    for area in AREAS:
        cluster.fs.makedirs(f"{TOP}/{area}", exist_ok=True)
    for area in STRIPED:
        cluster.set_erasure_coding(f"{TOP}/{area}", "RS-3-2-4k")
    operator.must("storagepolicies", "-setStoragePolicy", "-path", f"{TOP}/cold", "-policy", "COLD")
    operator.must("dfsadmin", "-allowSnapshot", TOP)
    operator.must("dfsadmin", "-setQuota", "10000", TOP)
    for limit in ((), ("-storageType", "DISK"), ("-storageType", "ARCHIVE")):
        operator.must("dfsadmin", "-setSpaceQuota", "1g", *limit, TOP)


def check_a_backup(operator: Operator, files: ModelledFiles) -> int:
    """Takes a backup while the client works. It must have every step that was acknowledged before.
    Counts the files in it."""
    first_step = len(files.history) - 1
    backup = operator.back_up()
    last_step = len(files.history) - 1
    # A replacement that was under way has left its hidden file, which the model does not know.
    listed = operator.lengths_in(backup).items()
    lengths = {path: length for path, length in listed if not is_upload(Path(path).name)}
    # A step that has begun is in the history only after its end.
    operator.until("the client's next step", lambda: len(files.history) > last_step + 1)
    assert files.has_had(lengths, range(first_step, last_step + 1)), (backup, lengths)
    return len(lengths)


def work_under_faults(cluster: Cluster, operator: Operator, files: ModelledFiles) -> Path:
    """Returns a backup that was taken after the client's last step, but still under faults."""
    tasks: dict[str, Callable[[], int]] = {
        "replicas on decommissioned DataNodes": operator.decommission,
        "replicas that the balancer moved": operator.balance,
        "changes of JournalNodes": operator.change_journalnodes,
        "re-encrypted files": operator.reencrypt,
        "replicas that the mover moved": operator.move,
        "replicas that the disk balancer moved": operator.balance_disks,
        "files in restored backups": partial(check_a_backup, operator, files),
    }
    ends, end_s = threading.Event(), time.monotonic() + SECONDS

    def keep_writing() -> None:
        while not ends.wait(PAUSE_S):
            files.step()

    with cluster.chaos(SEED) as chaos, ThreadPoolExecutor(1) as threads:
        client = operator.client = threads.submit(keep_writing)
        try:
            while not ends.is_set():
                for work, task in tasks.items():
                    # A fault can leave a task nothing to do. Only a run that did work counts.
                    amount = operator.until(work, task)
                    log.info("%d %s, after %d faults", amount, work, len(chaos.events))
                    operator.counts[work] += amount
                if time.monotonic() > end_s:
                    ends.set()
        finally:
            ends.set()
        client.result()
        backup = operator.back_up()
    assert chaos.events
    log.info("covered: %d faults with all features on", len(chaos.events))
    return backup


def description(operator: Operator) -> list[str]:
    """Returns what the NameNode says about the files, including their usage of each quota."""
    commands = (
        ("dfs", "-ls", "-R", "-e", TOP),
        ("dfs", "-count", "-q", TOP),
        ("dfs", "-count", "-q", "-t", "DISK,ARCHIVE", TOP),
        ("lsSnapshot", TOP),
        ("crypto", "-listZones"),
    )
    return [operator.must(*words) for words in commands]


def test_nothing_is_lost_where_features_meet(
    cluster: Cluster, excluded: Path, tmp_path: Path
) -> None:
    log.info("seed %d, %s", SEED, cluster.directory)
    operator, files = Operator(cluster, excluded, tmp_path), ModelledFiles(cluster, SEED)
    turn_everything_on(cluster, operator)
    files.fill()
    backup = work_under_faults(cluster, operator, files)
    for counts in (files.counts, operator.counts):
        log.info("covered: %s", ", ".join(f"{count} {what}" for what, count in counts.items()))
    assert files.differences() == []
    before = description(operator)

    for source in ("its disks", "a backup"):
        cluster.stop()
        if source == "a backup":
            operator.restore(backup)
        cluster.start()
        cluster.wait_until_healthy()
        assert files.differences() == [], source
        assert description(operator) == before, source
        assert "is HEALTHY" in operator.must("fsck", TOP, "-includeSnapshots"), source
        log.info("covered: %d files after a start from %s", len(files.contents), source)
