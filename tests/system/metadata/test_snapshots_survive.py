"""Snapshots survive their NameNode: kills, checkpoints by the standby and restarts (P1).

All checks use the command line, as an administrator would.
"""

from __future__ import annotations

import os
import re
from contextlib import ExitStack
from itertools import product
from pathlib import Path

import pytest
from hdfs_native import Client

from tests.support.real.dead_appender import append_and_die
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import bean

pytestmark = [pytest.mark.soak, pytest.mark.system, pytest.mark.timeout(400)]

SETTINGS = (
    "dfs.namenode.checkpoint.txns=20",
    "dfs.namenode.checkpoint.check.period=1s",
    "dfs.ha.log-roll.period=1s",
    "dfs.replication=1",
)
IMAGE = re.compile(r"fsimage_(\d{19})$")
LOOKS = (
    ("dfs", "-ls", "-R", "/d"),
    ("dfs", "-ls", "/d/.snapshot"),
    ("dfs", "-ls", "-R", "/d/.snapshot/s1"),
    ("dfs", "-ls", "-R", "/d/.snapshot/s2"),
    ("dfs", "-cat", "/d/.snapshot/s1/f"),
    ("dfs", "-cat", "/d/.snapshot/s2/moved"),
    ("dfs", "-cat", "/d/.snapshot/s1/x/inner"),
    ("dfs", "-count", "-v", "/d", "/d/.snapshot/s1", "/d/.snapshot/s2"),
    ("dfs", "-du", "-s", "/d"),
    ("lsSnapshottableDir",),
    ("lsSnapshot", "/d"),
    ("snapshotDiff", "/d", "s1", "s2"),
    ("snapshotDiff", "/d", "s2", "."),
    ("dfs", "-rm", "-r", "-skipTrash", "/d"),
    ("dfs", "-rm", "-skipTrash", "/d/.snapshot/s1/f"),
)

Look = tuple[tuple[str, ...], int, bytes, bytes]
"""A command, its exit code, its standard output and its standard error."""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    words = [word for setting in SETTINGS for word in ("-D", setting)]
    return start_cluster("--datanodes", "1", *words)


def put(cluster: MiniCluster, path: str, content: str) -> None:
    cluster.must("dfs", "-put", "-f", "-", path, stdin=content.encode())


def look(cluster: MiniCluster) -> list[Look]:
    """The output of every command that shows snapshots, and of two that snapshots make fail."""
    answers = [(words, cluster.hdfsd(*words)) for words in LOOKS]
    return [(words, done.returncode, done.stdout, done.stderr) for words, done in answers]


def assert_same(now: list[Look], before: list[Look]) -> None:
    """On failure, shows the differences by command."""
    different = [f"{b}\n  now {n}" for n, b in zip(now, before, strict=True) if n != b]
    assert not different, "\n".join(different)


def make_history(cluster: MiniCluster) -> None:
    cluster.must("dfs", "-mkdir", "-p", "/d/x", "/elsewhere")
    put(cluster, "/d/f", "first\n")
    put(cluster, "/d/x/inner", "inner\n")
    cluster.must("dfsadmin", "-allowSnapshot", "/d")
    cluster.must("dfs", "-createSnapshot", "/d", "s1")
    cluster.must("dfs", "-mv", "/d/f", "/d/moved")
    cluster.must("dfs", "-mv", "/d/x", "/elsewhere/x")
    put(cluster, "/d/f", "second\n")
    cluster.must("dfs", "-createSnapshot", "/d", "s2")
    cluster.must("dfs", "-rm", "-skipTrash", "/d/moved", "/d/f")
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/elsewhere")


def newest_image(cluster: MiniCluster, namenode: str) -> int:
    """The last transaction of a NameNode's newest image."""
    current = Path(cluster.daemon(namenode).dirs[0], "current")
    found = (IMAGE.search(path.name) for path in current.iterdir())
    return max((int(match[1]) for match in found if match), default=0)


def corrupt_blocks(cluster: MiniCluster) -> int:
    """The number of corrupt blocks that the active NameNode reports."""
    active = cluster.wait_for_active()["id"]
    return int(bean(cluster, active, "Hadoop:service=NameNode,name=FSNamesystem")["CorruptBlocks"])


def checkpoint_and_restart(cluster: MiniCluster) -> None:
    """Afterwards the NameNodes have loaded everything from an image that a standby saved."""
    standby = cluster.wait_for_standby()["id"]
    reached = newest_image(cluster, standby)
    cluster.must("dfs", "-mkdir", "-p", *(f"/later{reached}/{number}" for number in range(25)))
    wait_for("a checkpoint", lambda: newest_image(cluster, standby) > reached)
    cluster.down()
    cluster.up()
    cluster.wait_for_active()


def test_snapshots_are_the_same_from_edits_from_images_and_after_restarts(
    cluster: MiniCluster,
) -> None:
    make_history(cluster)
    before = look(cluster)
    assert [code for _, code, _, _ in before] == [0] * (len(LOOKS) - 2) + [1, 1]
    assert before[4][2] == b"first\n"
    assert before[6][2] == b"inner\n"

    # The standby's state comes only from the journals.
    cluster.kill_active()
    assert_same(look(cluster), before)

    # This time the state comes from an image with snapshots that a standby saved.
    checkpoint_and_restart(cluster)
    wait_for("the blocks are reported", lambda: cluster.hdfsd(*LOOKS[6]).returncode == 0)
    assert_same(look(cluster), before)

    # A snapshot that is deleted through one NameNode is gone on the other.
    cluster.must("dfs", "-deleteSnapshot", "/d", "s1")
    cluster.must("dfs", "-renameSnapshot", "/d", "s2", "last")
    cluster.kill_active()
    assert cluster.must("dfs", "-ls", "-C", "/d/.snapshot") == "/d/.snapshot/last\n"
    assert cluster.must("dfs", "-cat", "/d/.snapshot/last/moved") == "first\n"
    cluster.must("dfs", "-deleteSnapshot", "/d", "last")
    cluster.must("dfsadmin", "-disallowSnapshot", "/d")
    cluster.must("dfs", "-rm", "-r", "-skipTrash", "/d")
    assert cluster.must("lsSnapshottableDir") == "\n"


def test_a_file_that_grew_and_went_is_read_as_it_was(cluster: MiniCluster) -> None:
    """On the DataNodes the file's block is longer and newer than in the snapshot."""
    cluster.must("dfs", "-mkdir", "/g")
    put(cluster, "/g/f", "before\n")
    cluster.must("dfsadmin", "-allowSnapshot", "/g")
    cluster.must("dfs", "-createSnapshot", "/g", "s")
    with Client(config_dir=str(cluster.conf_dir)).append("/g/f") as writer:
        writer.write(b"after\n")
    assert cluster.must("dfs", "-cat", "/g/f") == "before\nafter\n"
    cluster.must("dfs", "-rm", "-skipTrash", "/g/f")
    checkpoint_and_restart(cluster)
    read = ("dfs", "-cat", "/g/.snapshot/s/f")
    wait_for("the block is reported", lambda: cluster.hdfsd(*read).returncode == 0)
    assert cluster.must(*read) == "before\n"
    assert corrupt_blocks(cluster) == 0


def test_a_log_that_is_rotated_or_deleted_while_open_keeps_its_flushed_bytes(
    cluster: MiniCluster,
) -> None:
    """A flush does not tell the NameNode the length of the block."""
    fs, content = cluster.api.fs, os.urandom(100_000)
    fs.mkdir("/logs")
    with ExitStack() as stack:
        logs = [stack.enter_context(fs.open(f"/logs/{name}", "wb")) for name in ("old", "gone")]
        for log, part in product(logs, (content[:100], content[100:])):
            log.write(part)
            log.flush()
        cluster.must("dfsadmin", "-allowSnapshot", "/logs")
        cluster.must("dfs", "-createSnapshot", "/logs", "s")
        cluster.must("dfs", "-mv", "/logs/old", "/logs/rotated")
        cluster.must("dfs", "-rm", "-skipTrash", "/logs/gone")
        with pytest.raises(FileNotFoundError):
            logs[1].close()
    paths = ["/logs/.snapshot/s/old", "/logs/.snapshot/s/gone"]
    wait_for("the recovery", lambda: fs.sizes(paths) == [len(content)] * 2)
    checkpoint_and_restart(cluster)
    for path in paths:
        wait_for("the block is reported", lambda p=path: cluster.api.holders(p))
        assert cluster.hdfsd("dfs", "-cat", path).stdout == content


def test_a_file_that_was_deleted_during_an_append_lets_a_decommission_end(
    start_own_cluster: StartCluster, tmp_path: Path
) -> None:
    """The only replica is unfinished, so it can be copied only after a recovery (S4)."""
    (excluded := tmp_path / "excluded").touch()
    cluster = start_own_cluster(
        *("--datanodes", "2", "--journalnodes", "1"),
        keys={
            "dfs.replication": 1,
            "dfs.hosts.exclude": excluded,
            "dfs.namenode.decommission.interval": "1s",
        },
    )
    cluster.must("dfs", "-mkdir", "/d")
    put(cluster, "/d/f", "before\n")
    (holder,) = cluster.api.holders("/d/f")
    cluster.must("dfsadmin", "-allowSnapshot", "/d")
    cluster.must("dfs", "-createSnapshot", "/d", "s")
    append_and_die(cluster.processes, cluster.conf_dir, {"/d/f": "after\n"})
    excluded.write_text(f"127.0.0.1:{cluster.daemon(holder.id).ports['data']}")
    cluster.must("dfsadmin", "-refreshNodes")
    report = ("dfsadmin", "-report", "-live")
    assert "Decommission in progress" in cluster.must(*report)

    cluster.must("dfs", "-rm", "-skipTrash", "/d/f")
    cluster.wait_for("the decommission", lambda: ": Decommissioned" in cluster.must(*report))
    holder.kill()
    assert cluster.must("dfs", "-cat", "/d/.snapshot/s/f") == "before\n"
