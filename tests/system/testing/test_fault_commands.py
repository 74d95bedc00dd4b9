"""The faults as subcommands of `hdfsd cluster`, each in a process of its own."""

from __future__ import annotations

import json
from pathlib import PurePosixPath

import pytest

from hdfsd.cli.cluster_faults import SUBCOMMANDS
from hdfsd.testing import Cluster
from hdfsd.testing.injection.records import Kind
from tests.support.real.commands import output_of, run_hdfsd

pytestmark = pytest.mark.system

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 2}


def command(cluster: Cluster, *words: object) -> str:
    return output_of(run_hdfsd("cluster", *map(str, words), "--dir", str(cluster.directory)))


def test_every_kind_of_fault_has_a_subcommand() -> None:
    assert set(Kind) <= set(SUBCOMMANDS)


def test_faults_last_beyond_their_commands_until_another_one_heals_them(
    hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath
) -> None:
    cluster, closed, opened = hdfs_cluster, hdfs_tmp_path / "closed", hdfs_tmp_path / "open"
    cluster.fs.pipe_file(closed, b"hello")
    file = cluster.fs.open(opened, "wb")
    new = command(cluster, "failover").strip()
    assert command(cluster, "wait", "--healthy").strip() == new
    lines = [
        f"expire-lease {opened}",
        f"corrupt-replica dn1 {closed}",
        f"lose-replica dn2 {closed} --block 0",
        "fail-calls active mkdirs --exception IOException --message no --count 2",
        "drop-replies active concat",
        "delay dn1 0.01",
        "fill-volume dn1 --volume 0",
        "fail-volume dn2",
        "partition dn1",
        "safe-mode",
        "freeze dn1",
        "stop zkfc" + cluster.standby.id[-1],
        "kill standby",
    ]
    for line in lines:
        assert command(cluster, *line.split()).startswith(line.split()[0])
    refused = run_hdfsd("dfs", "-mkdir", "/d", env=cluster.env)
    assert (refused.returncode, refused.stderr) == (1, b"mkdir: no\n")
    listed = json.loads(command(cluster, "faults", "--json"))
    assert [fault["kind"] for fault in listed] == [line.split()[0] for line in lines]
    assert (listed[3]["daemon"], listed[3]["hits"]) == (new, 1)

    command(cluster, "thaw", "dn1")
    command(cluster, "start", listed[-1]["daemon"])
    assert len(cluster.faults) == len(lines) - 2
    command(cluster, "heal")
    assert command(cluster, "faults") == "There are no faults.\n"
    assert cluster.fs.cat_file(closed) == b"hello"
    file.write(b"too late")
    with pytest.raises(OSError, match=r"(?i)lease|not open"):
        file.close()


def test_chaos_prints_its_faults(hdfs_cluster: Cluster) -> None:
    options = "--seed 3 --rounds 2 --seconds 0 --kinds delay,safe-mode"
    lines = command(hdfs_cluster, "chaos", *options.split()).splitlines()
    assert [line.split()[1:3] for line in lines] == [["round", "1:"], ["round", "2:"]]
    assert {line.split()[3] for line in lines} <= {"delay", "safe-mode"}


@pytest.mark.parametrize(
    ("line", "reason"),
    [("kill nn9", "no daemon 'nn9'"), ("fill-volume nn1", "no DataNode 'nn1': there are dn1, dn2")],
)
def test_a_mistake_is_one_line(hdfs_cluster: Cluster, line: str, reason: str) -> None:
    done = run_hdfsd("cluster", *line.split(), "--dir", str(hdfs_cluster.directory))
    assert done.returncode == 1
    assert done.stderr.decode().startswith(f"hdfsd cluster: {reason}")
    assert done.stderr.count(b"\n") == 1
