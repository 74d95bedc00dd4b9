"""Short-circuit reads between Hadoop's client and our DataNode, and the other way round."""

from __future__ import annotations

import random
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.native_library import library_option
from tests.support.real.socket_directory import short_circuit_settings, socket_directory
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

DATA = random.Random(1).randbytes(100_001)
SETTINGS = {
    "dfs.block.access.token.enable": "true",
    "dfs.datanode.max.locked.memory": "32768",
    "dfs.namenode.path.based.cache.refresh.interval.ms": "100",
    "dfs.namenode.redundancy.interval.seconds": "1s",
}
Java = Callable[[str], str]


class Cluster(SingleCluster):
    def dfs(self, *words: str) -> None:
        self.shell_of(HDFSD).must("dfs", *words)

    def file_with(self, data: bytes) -> str:
        (path := self.root / "upload").write_bytes(data)
        return str(path)

    def cat(self, path: str) -> bytes:
        self.dfs("-get", "-f", path, str(self.root / "download"))
        return (self.root / "download").read_bytes()

    def count(self, name: str) -> int:
        return int(self.bean("dn", "DataNodeActivity*")[name])

    def segments(self) -> int:
        maps = Path(f"/proc/{self.processes['dn'].pid}/maps").read_text()
        return maps.count("memfd:hdfsd-short-circuit")

    def java(self, name: str, *settings: str) -> Java:
        """Starts ShortCircuitReads.java, and returns a function that asks it."""
        client = self.hadoop.start(
            name,
            self.conf,
            "ShortCircuitReads",
            *settings,
            stdin=True,
            stdout=True,
            env={"JAVA_TOOL_OPTIONS": library_option(self.hadoop.lib)},
        )

        def ask(line: str) -> str:
            client.stdin.write(f"{line}\n".encode())
            return client.read_line().strip()

        return ask


def running(new_hadoop: NewHadoop, datanode: str) -> Iterator[Cluster]:
    with socket_directory() as directory:
        settings = SETTINGS | short_circuit_settings(directory)
        with Cluster(new_hadoop(), {"nn": HDFSD, "dn": datanode}, settings) as made:
            made.environments["dn"]["JAVA_TOOL_OPTIONS"] = library_option(made.hadoop.lib)
            made.create()
            yield made


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[Cluster]:
    yield from running(new_hadoop, HDFSD)


@pytest.fixture
def hadoop_datanode(new_hadoop: NewHadoop) -> Iterator[Cluster]:
    yield from running(new_hadoop, HADOOP)


def by_short_circuit(data: bytes) -> str:
    return f"{zlib.crc32(data)} {len(data)}"


def test_java_reads_by_short_circuit_and_learns_of_changes(cluster: Cluster) -> None:
    java, sent = cluster.java("reader"), cluster.count("BytesRead")
    cluster.dfs("-put", cluster.file_with(DATA), "/f")
    assert (java("read /f"), java("slots")) == (by_short_circuit(DATA), "1 0")
    cluster.dfs("-appendToFile", cluster.file_with(b"more"), "/f")
    assert java("slots") == "0 1"
    assert (java("read /f"), java("slots")) == (by_short_circuit(DATA + b"more"), "1 0")
    assert cluster.cat("/f") == DATA + b"more"
    cluster.dfs("-rm", "-skipTrash", "/f")
    wait_for("the slot is invalid", lambda: java("slots") == "0 1")
    assert (cluster.count("BytesRead"), cluster.segments()) == (sent, 1)
    cluster.processes.kill("reader")
    wait_for("the segment is freed", lambda: cluster.segments() == 0)


@pytest.mark.soak
def test_java_maps_cached_replicas_and_rereads_truncated_ones(cluster: Cluster) -> None:
    java, data = cluster.java("mapper"), DATA[:8192]
    cluster.dfs("-put", cluster.file_with(data), "/cached")
    assert "UnsupportedOperationException" in java("map /cached")
    for words in ("-addPool p", "-addDirective -path /cached -pool p"):
        cluster.shell_of(HDFSD).must("cacheadmin", *words.split())
    wait_for("the replica is anchorable", lambda: java("map /cached") == "4096")
    cluster.dfs("-truncate", "-w", "700", "/cached")
    assert (java("slots"), java("read /cached")) == ("0 1", by_short_circuit(data[:700]))
    cluster.processes.kill("mapper")


@pytest.mark.soak
def test_java_reads_over_the_socket_without_descriptors(cluster: Cluster) -> None:
    only_traffic = "dfs.client.read.shortcircuit false dfs.client.domain.socket.data.traffic true"
    java = cluster.java("traffic", *only_traffic.split())
    cluster.dfs("-put", cluster.file_with(DATA), "/traffic")
    assert java("read /traffic") == f"{zlib.crc32(DATA)} 0"
    assert java("socket /traffic") == "true"


@pytest.mark.soak
def test_the_legacy_reader_falls_back_to_tcp(cluster: Cluster) -> None:
    java = cluster.java("legacy", "dfs.client.use.legacy.blockreader.local", "true")
    cluster.dfs("-put", cluster.file_with(DATA), "/legacy")
    assert java("read /legacy") == f"{zlib.crc32(DATA)} 0"
    assert "getBlockLocalPathInfo needs the legacy local block reader" in cluster.log("legacy")


@pytest.mark.soak
def test_our_client_reads_from_hadoops_datanode(hadoop_datanode: Cluster) -> None:
    cluster = hadoop_datanode
    cluster.dfs("-put", cluster.file_with(DATA), "/f")
    assert cluster.cat("/f") == DATA
    wait_for("the count", lambda: cluster.count("BlocksGetLocalPathInfo") == 1)
    assert cluster.count("BytesRead") == 0
