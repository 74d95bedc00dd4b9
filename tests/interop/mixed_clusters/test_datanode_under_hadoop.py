"""Our DataNodes with Hadoop's NameNodes, and with clients from other projects."""

from __future__ import annotations

import os
import random
import sys
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

import google_crc32c
import pytest
from hdfs_native import Client, WriteOptions

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, Hadoop, NewHadoop
from tests.support.real.files import files_in
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

DATANODES = 4
BLOCK_BYTES = 1 << 20
STATE = "FSNamesystemState"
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


class World(MixedCluster):
    """Two Hadoop NameNodes with a shared directory and block tokens, and mixed DataNodes."""

    def __init__(self, hadoop: Hadoop) -> None:
        (hadoop.root / "shared").mkdir()
        overrides = {
            "dfs.namenode.shared.edits.dir": f"file://{hadoop.root}/shared",
            "dfs.ha.tail-edits.in-progress": "false",
            "dfs.ha.tail-edits.period": "1s",
            "dfs.ha.log-roll.period": "120s",
            "dfs.namenode.checkpoint.check.period": "1s",
            # A killed DataNode counts as dead after 12 seconds.
            "dfs.namenode.heartbeat.recheck-interval": "1000",
            # A copy ordered from a killed DataNode is ordered again soon, not after 5 minutes.
            "dfs.namenode.reconstruction.pending.timeout-sec": "10",
            "dfs.datanode.du.reserved.calculator": f"{CALCULATOR}Conservative",
            "dfs.block.access.token.enable": "true",
            "dfs.block.access.token.protobuf.enable": "true",
            "dfs.datanode.du.reserved": "1m",
            "dfs.datanode.du.reserved.pct.disk": "7",
        }
        datanodes = {f"dn{index}": HDFSD for index in range(DATANODES)}
        super().__init__(hadoop, {"nn1": HADOOP, "nn2": HADOOP} | datanodes, overrides)

    def start_datanodes(self, kind: str, *indexes: int, options: Sequence[str] = ()) -> None:
        """Starts DataNodes, and waits until they have registered with both NameNodes."""
        names = [f"dn{index}" for index in indexes]
        self.start(*names, kind=kind, options=options)
        for name in names:
            self.processes[name].wait_for("registered", partial(self._has_registered, name))

    def _has_registered(self, datanode: str) -> bool:
        actors = self.bean(datanode, "DataNodeInfo").get("BPServiceActorInfo", "")
        return bool(actors.count('"RUNNING"') == 2)

    def request_block_reports(self) -> None:
        for name in self.named("dn"):
            self.shell_of(HDFSD).must("dfsadmin", "-triggerBlockReport", self.at(name))

    def rolling_upgrade(self, action: str) -> str:
        return self.shell.must("dfsadmin", "-rollingUpgrade", action)

    # -- clients

    def dfs(self, *arguments: str) -> bytes:
        code, out, err = self.shell.ask("dfs", *arguments)
        assert code == 0, f"{arguments}: {err.decode()[-3000:]}"
        return out

    def native(self) -> Client:
        return Client(f"hdfs://{NAMESERVICE}", config_dir=str(self.conf))

    def put(self, path: str, data: bytes) -> None:
        options = WriteOptions(overwrite=True, block_size=BLOCK_BYTES)
        with self.native().create(path, options) as writer:
            writer.write(data)

    def get(self, path: str) -> bytes:
        with self.native().read(path) as reader:
            return bytes(reader.read())

    def fsck(self) -> str:
        return self.shell.ask("fsck", "/")[1].decode()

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
def world(new_hadoop: NewHadoop) -> Iterator[World]:
    with World(new_hadoop()) as made:
        made.create()
        yield made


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
    world.dfs("-put", str(head), "/java")
    world.dfs("-appendToFile", str(middle), "/java")
    world.dfs("-appendToFile", str(middle), str(head), "/java")
    whole = data + data[:1000] * 2 + data
    assert world.dfs("-cat", "/java") == whole
    assert world.dfs("-tail", "/java") == whole[-1024:]
    composite = world.dfs("-D", "dfs.checksum.combine.mode=COMPOSITE_CRC", "-checksum", "/java")
    assert composite.split()[-1].decode() == f"{google_crc32c.value(whole):08x}"
    assert b"MD5-of-0MD5-of-512CRC32C" in world.dfs("-checksum", "/java")
    world.dfs("-truncate", "-w", "300700", "/java")
    assert world.dfs("-cat", "/java") == whole[:300_700]


def test_write_goes_on_when_a_node_of_the_pipeline_dies(world: World) -> None:
    data = noise(6 << 20, seed=2)
    options = WriteOptions(overwrite=True, block_size=16 << 20)
    with world.native().create("/killed", options) as writer:
        writer.write(data[: 3 << 20])
        wait_for("a pipeline", lambda: any(world.files(i, "rbw/blk_*") for i in range(DATANODES)))
        victim = next(i for i in range(DATANODES) if world.files(i, "rbw/blk_*"))
        world.kill(f"dn{victim}")
        writer.write(data[3 << 20 :])
    assert world.get("/killed") == data
    world.wait_healthy()
    world.start_datanodes(HDFSD, victim)
    assert world.get("/killed") == data


def test_lost_replicas_are_copied_by_order_of_the_namenode(world: World) -> None:
    world.put("/copied", noise(2_500_000, seed=3))
    world.wait_healthy()
    victim = next(i for i in range(DATANODES) if world.replicas(i))
    world.kill(f"dn{victim}")
    others = [i for i in range(DATANODES) if i != victim]
    before = sum(len(world.replicas(i)) for i in others)
    wait_for(
        "copies on the other nodes", lambda: sum(len(world.replicas(i)) for i in others) > before
    )
    world.wait_healthy()
    world.start_datanodes(HDFSD, victim)


def test_abandoned_file_is_recovered(world: World) -> None:
    command, env = [sys.executable, "-c", ABANDON], {"HADOOP_CONF_DIR": str(world.conf)}
    with world.processes.start("writer", command, env=env) as writer:
        writer.wait_for_output("written\n")
        wait_for("data on its way", lambda: world.bytes_being_written() > 1 << 20)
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
    assert world.dfs("-cat", "/corrupted") == data
    try:
        return path.stat().st_size == len(data)
    except FileNotFoundError:
        return True  # The corrupt replica is deleted; its replacement has another path.


def test_either_datanode_opens_the_directory_of_the_other(world: World) -> None:
    data = noise(2_000_000, seed=5)
    world.put("/ours", data)

    def hand_to_hadoop(*indexes: int) -> None:
        for index in indexes:
            world.stop(f"dn{index}")
            assert list(world.directory(f"dn{index}").glob("current/BP-*/scanner.cursor"))
        world.start_datanodes(HADOOP, *indexes)
        world.wait_healthy()

    hand_to_hadoop(0, 1)
    _write_through_both_kinds(world)
    _compare_capacities(world)
    hand_to_hadoop(2, 3)
    for name in world.named("dn"):
        assert "failed to load block iterator" not in world.log(name), "our scanner.cursor"
    assert world.dfs("-cat", "/ours") == data
    world.put("/hadoops", data)
    world.kill(*world.named("dn"))
    world.start_datanodes(HDFSD, *range(DATANODES))
    world.wait_healthy()
    assert world.get("/hadoops") == data
    assert world.get("/ours") == data


def _write_through_both_kinds(world: World) -> None:
    """With two nodes of each implementation, every pipeline of three contains both."""
    for seed in range(6):
        data = noise(1_500_000, seed)
        world.put(f"/mixed{seed}", data)
        assert world.get(f"/mixed{seed}") == data
        assert world.dfs("-cat", f"/mixed{seed}") == data


def _compare_capacities(world: World) -> None:
    """All data directories are on one file system, of which each node reserves the same amount."""

    def capacities() -> list[str]:
        lines = world.shell.must("dfsadmin", "-report").splitlines()
        return [line for line in lines if line.startswith("Configured Capacity")][1:]

    def are_equal() -> bool:
        found = capacities()
        return len(found) == DATANODES and len(set(found)) == 1

    wait_for("every node has sent the same capacity", are_equal, details=capacities)


def test_a_failed_volume_is_counted_and_its_blocks_are_copied(world: World) -> None:
    volumes = [world.root / "data/dn0", world.root / "data/second"]
    world.stop("dn0")
    keys = {"data.dir": ",".join(map(str, volumes)), "failed.volumes.tolerated": "1"}
    world.start_datanodes(HDFSD, 0, options=[f"-Ddfs.datanode.{k}={v}" for k, v in keys.items()])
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
        return world.bean("nn1", STATE)["VolumeFailuresTotal"] == 1

    wait_for("Hadoop's NameNode counts it", is_counted)
    assert world.bean("nn1", STATE)["EstimatedCapacityLostTotal"] > 0
    world.wait_healthy()
    assert all(world.get(path) == data for path, data in files.items())
    world.stop("dn0")
    world.start_datanodes(HDFSD, 0)


def test_the_new_active_namenode_is_obeyed(world: World) -> None:
    data = noise(500_000, seed=6)
    world.put("/failover", data)
    world.activate("nn2")
    # Hadoop's standby keeps reports of outdated replicas until it becomes active. Then it forgets
    # the good replicas that have replaced them, up to the next full report.
    world.request_block_reports()
    assert world.get("/failover") == data
    world.put("/after", data)
    assert world.get("/after") == data
    before = sum(len(world.replicas(i)) for i in range(DATANODES))
    world.dfs("-rm", "-skipTrash", "/failover")
    wait_for(
        "its replicas are deleted",
        lambda: sum(len(world.replicas(i)) for i in range(DATANODES)) <= before - 3,
    )


def test_a_rolled_back_rolling_upgrade_brings_every_block_back(world: World) -> None:
    """This test is the last: it changes each DataNode's implementation and leaves one NameNode."""
    files = {f"/upgraded{seed}": noise(1_500_000, seed) for seed in range(6)}
    world.stop("dn2", "dn3")
    world.start_datanodes(HADOOP, 2, 3)
    for path, data in files.items():
        world.put(path, data)
    world.wait_healthy()

    world.rolling_upgrade("prepare")
    wait_for(
        "an image for the rollback",
        lambda: "Proceed with rolling upgrade" in world.rolling_upgrade("query"),
    )
    expected = {i: {p.name for p in world.replicas(i)} for i in range(DATANODES)}
    world.dfs("-rm", "-r", "-skipTrash", "/*")
    wait_for("deletions", lambda: not any(world.replicas(i) for i in range(DATANODES)))
    world.kill("nn1", "nn2", "dn2", "dn3")
    world.stop("dn0", "dn1")
    world.start("dn0", "dn1", kind=HADOOP, options=["-rollback"])
    world.start("dn2", "dn3", kind=HDFSD, options=["-rollback"])
    # The NameNode neither copies nor deletes replicas, so all of them come from the trash.
    world.own_settings["nn2"]["dfs.namenode.redundancy.interval.seconds"] = "3600"
    world.start("nn2", options=["-rollingUpgrade", "rollback"])
    world.activate("nn2")
    world.wait_healthy()
    # A surplus replica that was deleted during the upgrade is back too.
    for index, names in expected.items():
        wait_for(
            f"the replicas of DataNode {index}",
            lambda i=index, n=names: n <= {p.name for p in world.replicas(i)},  # type: ignore[misc]
        )
    for path, data in files.items():
        assert world.get(path) == data
