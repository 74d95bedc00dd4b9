"""Checkpoints by the standby, and the durability of writes when all processes are killed (P1)."""

from __future__ import annotations

import os
import re
import shutil
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path

import pytest

from tests.support.real.files import files_in
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import (
    assert_all_there,
    assert_journals_agree,
    client_of,
    digest,
    read_whole,
    replica_files,
    replica_sizes,
    wait_for_replicas,
    writing,
)

pytestmark = pytest.mark.system

IMAGE = re.compile(r"fsimage_(\d{19})$")
SAVED = [[f"/saved/{batch}/{number}" for number in range(60)] for batch in range(4)]
"""Batches of directories. Each batch is long enough to cause a checkpoint."""
SETTINGS = (
    "dfs.namenode.checkpoint.txns=40",
    "dfs.namenode.checkpoint.check.period=1s",
    "dfs.namenode.num.extra.edits.retained=10",
    "dfs.ha.log-roll.period=1s",
)


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(*(word for setting in SETTINGS for word in ("-D", setting)))


def images(cluster: MiniCluster, namenode: str) -> dict[int, Path]:
    """Returns the images of one NameNode that have their checksum file, by last transaction."""
    current = Path(cluster.daemon(namenode).dirs[0], "current")
    found = ((IMAGE.search(path.name), path) for path in current.iterdir())
    return {int(match[1]): path for match, path in found if match and Path(f"{path}.md5").exists()}


def newest_on_both(cluster: MiniCluster, above: int) -> int:
    """Last transaction of the newest image that both NameNodes have; 0 unless above `above`."""
    shared = images(cluster, "nn1").keys() & images(cluster, "nn2").keys()
    newest = max(shared, default=0)
    return newest if newest > above else 0


def first_txid(directory: Path) -> int:
    """The first transaction of the oldest segment that was kept."""
    names = (
        re.search(r"edits_(?:inprogress_)?(\d{19})", path.name)
        for path in files_in(directory, "**")
    )
    return min(int(match[1]) for match in names if match)


def page_faults_of_children(pid: int) -> int:
    """Returns a counter that grows whenever a child of the process has ended."""
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[8])


def test_checkpoints_of_the_standby_are_uploaded_to_the_active_namenode(
    cluster: MiniCluster,
) -> None:
    client, last = client_of(cluster), 0
    active = cluster.wait_for_active()["pid"]
    faults_before = page_faults_of_children(active)
    for batch in SAVED:
        for path in batch:
            client.mkdirs(path, 0o755, True)
        last = wait_for("an image on both sides", lambda last=last: newest_on_both(cluster, last))
        one, two = (images(cluster, namenode)[last] for namenode in ("nn1", "nn2"))
        assert digest(one.read_bytes()) == digest(two.read_bytes())
        sums = [path.with_name(f"{path.name}.md5").read_text() for path in (one, two)]
        assert sums[0] == sums[1]
    # Two images are kept (dfs.namenode.num.checkpoints.retained), with the edits since the older.
    wait_for("old images purged", lambda: len(images(cluster, "nn1")) <= 2)
    journal = Path(cluster.daemon("jn1").dirs[0])
    wait_for("old edits purged from the journals", lambda: first_txid(journal) > 1)
    assert first_txid(journal) <= min(images(cluster, "nn1")) + 1
    assert page_faults_of_children(active) == faults_before, "only the standby forks for a check"
    cluster.down()
    cluster.up()
    assert_saved(cluster)


def assert_saved(cluster: MiniCluster) -> None:
    found = client_of(cluster).list_status("/saved", True)
    assert set(chain(*SAVED)) <= {row.path for row in found}


@pytest.mark.soak
def test_acknowledged_writes_survive_sigkill_of_all_processes(cluster: MiniCluster) -> None:
    client = client_of(cluster)
    for path in chain(*SAVED):
        client.mkdirs(path, 0o755, True)
    for seed in (11, 12):
        saved = newest_on_both(cluster, 0)
        with writing(cluster, seed=seed) as work:
            wait_for("a new image on both sides", partial(newest_on_both, cluster, saved))
            work.wait_for_more(10)
        cluster.kill_everything()
        cluster.up()
        cluster.wait_for_active()
        assert_all_there(cluster, work.writers)
        assert_saved(cluster)
    assert_journals_agree(cluster)


def test_a_namenode_falls_back_to_its_older_image(cluster: MiniCluster) -> None:
    # A SIGKILL just after a checkpoint leaves a third image, until the next checkpoint purges it.
    wait_for("two images", lambda: len(images(cluster, "nn1")) >= 2)
    cluster.down()
    newest = images(cluster, "nn1")[max(images(cluster, "nn1"))]
    bad = bytearray(newest.read_bytes())
    bad[len(bad) // 2] ^= 1
    newest.write_bytes(bad)
    cluster.up()
    log_text = (cluster.directory / "logs/nn1.log").read_text()
    assert re.search(f"{newest}.*(?i:md5)", log_text)

    def is_replaced() -> bool:
        with suppress(FileNotFoundError):
            return newest.read_bytes() != bad
        return True

    wait_for("the repair", is_replaced)
    assert_saved(cluster)


def test_a_replica_is_restored_after_its_disk_was_wiped(cluster: MiniCluster) -> None:
    client, data = client_of(cluster), os.urandom(300_000)
    with client.create("/spread") as target:
        target.write(data)
    block_id = wait_for_replicas(cluster, "/spread", 3)[0].b.blockId
    cluster.down()
    shutil.rmtree(Path(cluster.daemon("dn2").dirs[0]))
    assert len(replica_files(cluster, block_id)) == 2
    cluster.up()
    wait_for(
        "a third replica on the empty disk",
        lambda: list(replica_sizes(cluster, block_id).values()) == [len(data)] * 3,
    )
    wait_for_replicas(cluster, "/spread", 3)
    assert read_whole(client_of(cluster), "/spread") == data
