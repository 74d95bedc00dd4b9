"""Our DataNodes with Hadoop's NameNodes, and with clients from other projects."""

from __future__ import annotations

import json
import os
import random
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import google_crc32c
import pytest
from hdfs_native import Client, WriteOptions

from tests.interop import hadoop
from tests.support.commands import run_hdfsd
from tests.support.files import files_in
from tests.support.started import wait_for_namenode
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

DATANODES = 4
BLOCK_BYTES = 1 << 20
FSCK = "org.apache.hadoop.hdfs.tools.DFSck"
CALCULATOR = (
    "org.apache.hadoop.hdfs.server.datanode.fsdataset.impl"
    ".ReservedSpaceCalculator$ReservedSpaceCalculator"
)
ABANDON = """
import sys, time
from hdfs_native import Client, WriteOptions
writer = Client("hdfs://mycluster").create("/abandoned", WriteOptions(block_size=8 << 20))
writer.write(b"m" * (3 << 20))
print("written", flush=True)
time.sleep(600)
"""


class World:
    """Two Hadoop NameNodes on a shared directory, and DataNodes of both implementations."""

    def __init__(self, root: Path, lib: Path) -> None:
        overrides = {
            "dfs.namenode.shared.edits.dir": f"file://{root}/shared",
            "dfs.ha.automatic-failover.enabled": "false",
            "dfs.ha.tail-edits.period": "1s",
            "dfs.namenode.redundancy.interval.seconds": "1s",
            "dfs.namenode.checkpoint.check.period": "1s",
            "dfs.replication": "3",
            # A copy ordered from a killed DataNode is ordered again soon, not after 5 minutes.
            "dfs.namenode.reconstruction.pending.timeout-sec": "10",
            "dfs.datanode.du.reserved.calculator": f"{CALCULATOR}Conservative",
            "dfs.datanode.du.reserved": "1m",
            "dfs.datanode.du.reserved.pct.disk": "7",
        }
        self.hadoop = hadoop.Hadoop(lib, root)
        self.cluster = hadoop.HadoopCluster(
            self.hadoop, journalnodes=0, datanodes=DATANODES, overrides=overrides
        )
        self.root = root
        self.ours: dict[int, subprocess.Popen[bytes]] = {}

    def start(self) -> None:
        (self.root / "shared").mkdir()
        first, second = (self.cluster.namenode_conf(name) for name in ("nn1", "nn2"))
        self._namenode(first, "-format", "-force", "-nonInteractive")
        self.cluster.start_namenode("nn1")
        wait_for_namenode(self.cluster.namenode_ports["nn1"]["rpc"])
        self._namenode(second, "-bootstrapStandby", "-force", "-nonInteractive")
        self.cluster.start_namenode("nn2")
        wait_for_namenode(self.cluster.namenode_ports["nn2"]["rpc"])
        self.admin("-transitionToActive", "nn1")
        for index in range(DATANODES):
            self.start_ours(index)
        self.wait_healthy()

    def _namenode(self, conf: Path, *arguments: str) -> None:
        done = self.hadoop.run(conf, hadoop.NAMENODE, *arguments)
        assert done.returncode == 0, done.stderr.decode()[-3000:]

    def admin(self, *arguments: str) -> None:
        done = self.hadoop.run(self.cluster.conf, hadoop.HA_ADMIN, *arguments)
        assert done.returncode == 0, done.stderr.decode()[-3000:]

    def start_ours(self, index: int, *options: str) -> None:
        conf = self.cluster.datanode_conf(index)
        with open(self.root / f"dn{index}.log", "ab") as log:
            self.ours[index] = subprocess.Popen(
                [
                    sys.executable,
                    "-m",
                    "hdfsd.cli.main",
                    "--config",
                    str(conf),
                    "datanode",
                    *options,
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        hadoop.wait_for_port(self.cluster.datanode_ports[index][0])

    def start_hadoops(self, index: int, *options: str) -> None:
        conf = self.cluster.datanode_conf(index)
        self.hadoop.start(f"dn{index}", conf, hadoop.DATANODE, *options)
        hadoop.wait_for_port(self.cluster.datanode_ports[index][0])

    def kill_ours(self, index: int, number: signal.Signals = signal.SIGKILL) -> None:
        process = self.ours.pop(index)
        process.send_signal(number)
        process.wait(30)

    def close(self) -> None:
        for index in list(self.ours):
            self.kill_ours(index)
        self.hadoop.close()

    def request_block_reports(self) -> None:
        for *_, port in self.cluster.datanode_ports:
            order = ("dfsadmin", "-triggerBlockReport", f"{hadoop.HOST}:{port}")
            done = run_hdfsd("--config", str(self.cluster.conf), *order)
            assert done.returncode == 0, done.stderr.decode()

    def rolling_upgrade(self, action: str) -> str:
        done = self.hadoop.run(self.cluster.conf, hadoop.DFS_ADMIN, "-rollingUpgrade", action)
        assert done.returncode == 0, done.stderr.decode()[-3000:]
        return done.stdout.decode()

    # -- clients

    def shell(self, *arguments: str) -> bytes:
        done = self.hadoop.run(self.cluster.conf, hadoop.FS_SHELL, *arguments)
        assert done.returncode == 0, f"{arguments}: {done.stderr.decode()[-3000:]}"
        return done.stdout

    def native(self) -> Client:
        return Client(f"hdfs://{hadoop.NAMESERVICE}", config_dir=str(self.cluster.conf))

    def put(self, path: str, data: bytes) -> None:
        options = WriteOptions(overwrite=True, block_size=BLOCK_BYTES)
        with self.native().create(path, options) as writer:
            writer.write(data)

    def get(self, path: str) -> bytes:
        with self.native().read(path) as reader:
            return bytes(reader.read())

    def fsck(self) -> str:
        done = self.hadoop.run(self.cluster.conf, FSCK, "/")
        return done.stdout.decode()

    def state_of(self, namenode: str) -> dict[str, Any]:
        """The NameNode's bean FSNamesystemState."""
        port = self.cluster.namenode_ports[namenode]["http"]
        query = "qry=Hadoop:service=NameNode,name=FSNamesystemState"
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/jmx?{query}", timeout=30) as answer:
            return dict(json.load(answer)["beans"][0])

    def wait_healthy(self) -> None:
        def healthy() -> bool:
            text = self.fsck()
            rows = {line.partition(":")[0].strip(): line for line in text.splitlines()}
            under = rows.get("Under-replicated blocks", ":\t0").split(":")[1].split()[0]
            return "Status: HEALTHY" in text and under == "0"

        wait_for("every block has all of its replicas", healthy, 150, self.fsck)

    # -- files on the DataNodes' disks

    def files(self, index: int, pattern: str) -> list[Path]:
        return sorted(files_in(self.root / f"data/dn{index}", f"current/BP-*/current/{pattern}"))

    def bytes_being_written(self) -> int:
        return min(
            (p.stat().st_size for i in range(DATANODES) for p in self.files(i, "rbw/blk_*[0-9]")),
            default=0,
        )

    def replicas(self, index: int) -> list[Path]:
        found = self.files(index, "finalized/**/blk_*")
        return [path for path in found if path.suffix != ".meta"]


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory, hadoop_lib: Path) -> Iterator[World]:
    world = World(tmp_path_factory.mktemp("datanodes"), hadoop_lib)
    try:
        world.start()
        yield world
    finally:
        world.close()


def noise(count: int, seed: int = 1) -> bytes:
    return random.Random(seed).randbytes(count)


@pytest.mark.parametrize(
    "size", [0, 1, 511, 512, 513, 64512, 64513, (1 << 20) - 1, 1 << 20, (1 << 20) + 1, 5_000_000]
)
def test_native_client_reads_what_it_wrote(world: World, size: int) -> None:
    data = noise(size)
    world.put(f"/native{size}", data)
    assert world.get(f"/native{size}") == data
    with world.native().read(f"/native{size}") as reader:
        for offset, count in ((0, 1), (600, 100), (511, 2), (size // 2, 3000), (size - 5, 5)):
            if offset >= 0 and offset + count <= size:
                assert bytes(reader.read_range(offset, count)) == data[offset : offset + count]


def test_java_shell_appends_checksums_and_truncates(world: World, tmp_path: Path) -> None:
    data = noise(300_000)
    head, middle = tmp_path / "head", tmp_path / "middle"
    head.write_bytes(data)
    middle.write_bytes(data[:1000])
    world.shell("-put", str(head), "/java")
    world.shell("-appendToFile", str(middle), "/java")
    world.shell("-appendToFile", str(middle), str(head), "/java")
    whole = data + data[:1000] * 2 + data
    assert world.shell("-cat", "/java") == whole
    assert world.shell("-tail", "/java") == whole[-1024:]
    composite = world.shell("-D", "dfs.checksum.combine.mode=COMPOSITE_CRC", "-checksum", "/java")
    assert composite.split()[-1].decode() == f"{google_crc32c.value(whole):08x}"
    assert b"MD5-of-0MD5-of-512CRC32C" in world.shell("-checksum", "/java")
    world.shell("-truncate", "-w", "300700", "/java")
    assert world.shell("-cat", "/java") == whole[:300_700]


def test_write_goes_on_when_a_node_of_the_pipeline_dies(world: World) -> None:
    data = noise(6 << 20, seed=2)
    options = WriteOptions(overwrite=True, block_size=16 << 20)
    with world.native().create("/killed", options) as writer:
        writer.write(data[: 3 << 20])
        wait_for("a pipeline", lambda: any(world.files(i, "rbw/blk_*") for i in range(DATANODES)))
        victim = next(i for i in range(DATANODES) if world.files(i, "rbw/blk_*"))
        world.kill_ours(victim)
        writer.write(data[3 << 20 :])
    assert world.get("/killed") == data
    world.wait_healthy()
    world.start_ours(victim)
    assert world.get("/killed") == data


def test_lost_replicas_are_copied_by_order_of_the_namenode(world: World) -> None:
    world.put("/copied", noise(2_500_000, seed=3))
    world.wait_healthy()
    victim = next(i for i in range(DATANODES) if world.replicas(i))
    world.kill_ours(victim)
    others = [i for i in range(DATANODES) if i != victim]
    before = sum(len(world.replicas(i)) for i in others)
    wait_for(
        "copies on the other nodes", lambda: sum(len(world.replicas(i)) for i in others) > before
    )
    world.wait_healthy()
    world.start_ours(victim)


def test_abandoned_file_is_recovered(world: World) -> None:
    environment = {**os.environ, "HADOOP_CONF_DIR": str(world.cluster.conf)}
    with subprocess.Popen(
        [sys.executable, "-c", ABANDON], stdout=subprocess.PIPE, env=environment
    ) as writer:
        assert writer.stdout is not None
        assert writer.stdout.readline() == b"written\n"
        wait_for("data on its way", lambda: world.bytes_being_written() > 1 << 20)
        writer.kill()
    wait_for("lease recovery", lambda: bool(world.native().recover_lease("/abandoned")))
    found = world.get("/abandoned")
    # Whole packets that had left the client are there; data that was never flushed may be missing.
    assert found == b"m" * len(found)
    assert found


def test_corrupt_replica_is_noticed_and_replaced(world: World) -> None:
    data = noise(700_000, seed=4)
    world.put("/corrupted", data)
    world.wait_healthy()
    holders = {
        i: [p for p in world.replicas(i) if p.read_bytes() == data] for i in range(DATANODES)
    }
    victim = next(i for i, found in holders.items() if found)
    path = holders[victim][0]
    os.truncate(path, 1000)
    wait_for("a read through the broken replica", lambda: _read_everywhere(world, data, path))
    assert world.get("/corrupted") == data


def _read_everywhere(world: World, data: bytes, path: Path) -> bool:
    assert world.shell("-cat", "/corrupted") == data
    try:
        return path.stat().st_size == len(data)
    except FileNotFoundError:
        return True  # The corrupt replica is deleted; its replacement has another path.


def test_either_datanode_opens_the_directory_of_the_other(world: World) -> None:
    data = noise(2_000_000, seed=5)
    world.put("/ours", data)
    for index in range(DATANODES):
        world.kill_ours(index, signal.SIGTERM)
        assert list((world.root / f"data/dn{index}").glob("current/BP-*/scanner.cursor"))
        world.start_hadoops(index)
        if index == 1:
            world.wait_healthy()
            _write_through_both_kinds(world)
            _compare_capacities(world)
    world.wait_healthy()
    for index in range(DATANODES):
        log = (world.root / f"logs/dn{index}.log").read_text()
        assert "failed to load block iterator" not in log, "our scanner.cursor"
    assert world.shell("-cat", "/ours") == data
    world.put("/hadoops", data)
    for index in range(DATANODES):
        world.hadoop.stop(f"dn{index}")
        world.start_ours(index)
    world.wait_healthy()
    assert world.get("/hadoops") == data
    assert world.get("/ours") == data


def _write_through_both_kinds(world: World) -> None:
    """With two nodes of each implementation, every pipeline of three contains both."""
    for seed in range(6):
        data = noise(1_500_000, seed)
        world.put(f"/mixed{seed}", data)
        assert world.get(f"/mixed{seed}") == data
        assert world.shell("-cat", f"/mixed{seed}") == data


def _compare_capacities(world: World) -> None:
    """All data directories are on one file system, of which each node reserves the same amount."""

    def capacities() -> list[str]:
        done = world.hadoop.run(world.cluster.conf, hadoop.DFS_ADMIN, "-report")
        lines = done.stdout.decode().splitlines()
        return [line for line in lines if line.startswith("Configured Capacity")][1:]

    def are_equal() -> bool:
        found = capacities()
        return len(found) == DATANODES and len(set(found)) == 1

    wait_for("every node has sent the same capacity", are_equal, details=capacities)


def test_a_failed_volume_is_counted_and_its_blocks_are_copied(world: World) -> None:
    volumes = [world.root / "data/dn0", world.root / "data/second"]
    world.kill_ours(0, signal.SIGTERM)
    keys = {"data.dir": ",".join(map(str, volumes)), "failed.volumes.tolerated": "1"}
    world.start_ours(0, *(w for k, v in keys.items() for w in ("-D", f"dfs.datanode.{k}={v}")))
    files: dict[str, bytes] = {}

    def is_used() -> bool:
        path = f"/spread{len(files)}"
        files[path] = noise(100_000, len(files))
        world.put(path, files[path])
        return len(files_in(volumes[1], "**/finalized/**/blk_*")) > 4

    wait_for("blocks on the second volume", is_used)
    world.wait_healthy()
    volumes[1].rename(world.root / "data/gone")
    volumes[1].write_text("not a directory")

    def is_counted() -> bool:
        assert all(world.get(path) == data for path, data in files.items())
        return world.state_of("nn1")["VolumeFailuresTotal"] == 1

    wait_for("Hadoop's NameNode counts it", is_counted)
    assert world.state_of("nn1")["EstimatedCapacityLostTotal"] > 0
    world.wait_healthy()
    assert all(world.get(path) == data for path, data in files.items())
    world.kill_ours(0, signal.SIGTERM)
    world.start_ours(0)


def test_the_new_active_namenode_is_obeyed(world: World) -> None:
    data = noise(500_000, seed=6)
    world.put("/failover", data)
    world.admin("-transitionToStandby", "nn1")
    world.admin("-transitionToActive", "nn2")
    # Hadoop's standby keeps reports of outdated replicas until it becomes active. Then it forgets
    # the good replicas that have replaced them, up to the next full report.
    world.request_block_reports()
    assert world.get("/failover") == data
    world.put("/after", data)
    assert world.get("/after") == data
    before = sum(len(world.replicas(i)) for i in range(DATANODES))
    world.shell("-rm", "-skipTrash", "/failover")
    wait_for(
        "its replicas are deleted",
        lambda: sum(len(world.replicas(i)) for i in range(DATANODES)) <= before - 3,
    )


def test_a_rolled_back_rolling_upgrade_brings_every_block_back(world: World) -> None:
    """This test is the last: it changes each DataNode's implementation and leaves one NameNode."""
    files = {f"/upgraded{seed}": noise(1_500_000, seed) for seed in range(6)}
    for index in (2, 3):
        world.kill_ours(index, signal.SIGTERM)
        world.start_hadoops(index)
    for path, data in files.items():
        world.put(path, data)
    world.wait_healthy()

    world.rolling_upgrade("prepare")
    wait_for(
        "an image for the rollback",
        lambda: "Proceed with rolling upgrade" in world.rolling_upgrade("query"),
    )
    expected = {i: {p.name for p in world.replicas(i)} for i in range(DATANODES)}
    world.shell("-rm", "-r", "-skipTrash", "/*")
    wait_for("deletions", lambda: not any(world.replicas(i) for i in range(DATANODES)))
    for name in ("nn1", "nn2"):
        world.hadoop.stop(name)
    for index in (0, 1):
        world.kill_ours(index, signal.SIGTERM)
        world.start_hadoops(index, "-rollback")
    for index in (2, 3):
        world.hadoop.stop(f"dn{index}")
        world.start_ours(index, "-rollback")
    # The NameNode neither copies nor deletes replicas, so all of them come from the trash.
    own = {"dfs.ha.namenode.id": "nn2", "dfs.namenode.redundancy.interval.seconds": "3600"}
    conf = world.cluster.conf_of("nn2", own)
    world.hadoop.start("nn2", conf, hadoop.NAMENODE, "-rollingUpgrade", "rollback")
    wait_for_namenode(world.cluster.namenode_ports["nn2"]["rpc"])
    # nn1 is gone and can't confirm that it is not active.
    world.admin("-transitionToActive", "--forceactive", "nn2")
    world.wait_healthy()
    # A surplus replica that was deleted during the upgrade is back too.
    for index, names in expected.items():
        wait_for(
            f"the replicas of DataNode {index}",
            lambda i=index, n=names: n <= {p.name for p in world.replicas(i)},  # type: ignore[misc]
        )
    for path, data in files.items():
        assert world.get(path) == data
