"""Java's client and hdfs-native write striped files, and read them while units disappear."""

from __future__ import annotations

import random
import re
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import product
from pathlib import Path

import pytest
from hdfs_native import Client, WriteOptions

from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.testing import Cluster
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, Hadoop
from tests.support.real.files import files_in
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.units import check_units, located_blocks, stored_units
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(900)]

SMALL = Layout("rs", 3, 2, 4096)
STRIPES = 2
"""The number of stripes in a block group."""
SETTINGS = PATIENT | {
    "dfs.namenode.redundancy.interval.seconds": "1h",  # No lost unit is rebuilt.
    "dfs.client.retry.window.base": 1,
}


class JavaClient:
    """Its methods return `ok`, `wrong`, or `error` with a message."""

    def __init__(self, hadoop: Hadoop, conf: Path, data: bytes) -> None:
        (hadoop.root / "content").write_bytes(data)
        self._process = hadoop.start(
            "client", conf, "StripedFiles", "content", stdin=True, stdout=True
        )

    def _ask(self, *words: object) -> str:
        self._process.stdin.write(f"{' '.join(map(str, words))}\n".encode())
        return str(self._process.read_line()).strip()

    def write(self, path: str, length: int, block_bytes: int) -> str:
        return self._ask("write", path, length, block_bytes)

    def read(self, path: str, length: int) -> str:
        return self._ask("read", path, length)

    def read_range(self, path: str, start: int, end: int) -> str:
        return self._ask("pread", path, start, end)


class NativeClient:
    """A client that writes and reads the test files with hdfs-native."""

    def __init__(self, url: str, conf: Path, data: bytes) -> None:
        self._client, self._data = Client(url, config_dir=str(conf)), data

    def write(self, path: str, length: int, block_bytes: int) -> str:
        try:
            with self._client.create(path, WriteOptions(block_size=block_bytes)) as file:
                file.write(self._data[:length])
        except (OSError, RuntimeError, NotImplementedError) as error:
            return f"error {error}"
        return "ok"

    def read(self, path: str, length: int) -> str:
        return self._compare(path, 0, length, whole=True)

    def read_range(self, path: str, start: int, end: int) -> str:
        return self._compare(path, start, end, whole=False)

    def _compare(self, path: str, start: int, end: int, *, whole: bool) -> str:
        try:
            with self._client.read(path) as file:
                found = file.read() if whole else file.read_range(start, end - start)
        except (OSError, RuntimeError, NotImplementedError) as error:
            return f"error {error}"
        return "ok" if found == self._data[start:end] else "wrong"


def lengths_of(layout: Layout) -> list[int]:
    """Returns lengths around the boundaries of cells, up to the first cell of the second group. Of
    large cells, only those count that are first or last in a stripe or group."""
    k = layout.data_units
    cells = range(STRIPES * k + 2) if layout == SMALL else {0, 1, k - 1, k, STRIPES * k}
    lengths = {cell * layout.cell_bytes + step for cell in cells for step in (-1, 0, 1)}
    return sorted(lengths - {-1})


@contextmanager
def cluster_for(layout: Layout) -> Iterator[Cluster]:
    options = {"journalnodes": 1, "settings": SETTINGS, "timeout": PATIENCE_S}
    with Cluster(erasure_coding=layout.name, **options) as cluster:
        yield cluster


def losses_of(cluster: Cluster, path: str, layout: Layout) -> Iterator[list[Path]]:
    """Yields a file's units on one DataNode after another. Each of these has a unit of the first
    group, and the first has data, so that readers must decode."""
    located, directories = located_blocks(cluster, path), [n.dirs[0] for n in cluster.datanodes]
    groups = list(stored_units(located, directories))
    dice = random.Random(path)
    first = dice.randrange(layout.used_data_units(located.blocks[0].b.numBytes))
    others = sorted(groups[0].keys() - {first})
    for index in (first, *dice.sample(others, layout.parity_units)):
        directory = next(d for d in directories if groups[0][index][0].is_relative_to(d))
        files = (file for units in groups for copies in units.values() for file in copies)
        yield [file for file in files if file.is_relative_to(directory)]


def clients_for(layout: Layout) -> list[str]:
    return ["java", "native"] if layout.codec == "rs" else ["java"]


@pytest.mark.parametrize(
    "layout",
    [SMALL, *(pytest.param(layout, marks=pytest.mark.soak) for layout in BUILT_IN.values())],
    ids=lambda layout: layout.name,
)
@pytest.mark.soak
def test_every_length_with_every_number_of_missing_units(hadoop: Hadoop, layout: Layout) -> None:
    lengths = lengths_of(layout)
    data = random.Random(1).randbytes(lengths[-1])
    with cluster_for(layout) as cluster:
        java = JavaClient(hadoop, cluster.conf_dir, data)
        native = NativeClient(cluster.url, cluster.conf_dir, data)
        clients = {"java": java, "native": native}
        files = {}
        for name, length in product(clients_for(layout), lengths):
            path = f"/{name}-{length}"
            assert clients[name].write(path, length, STRIPES * layout.cell_bytes) == "ok", path
            check_units(cluster, path, data[:length])
            files[path] = length
        for path, length in files.items():
            assert (java.read(path, length), native.read(path, length)) == ("ok", "ok"), path

        # Both writers have stored the same units, so the files of one are enough for the losses.
        losing = [f"/java-{length}" for length in lengths if length]
        losses = {path: losses_of(cluster, path, layout) for path in losing}
        for missing, path in product(range(1, layout.parity_units + 2), losses):
            for file in next(losses[path]):
                file.unlink()
            length = files[path]
            for name in clients_for(layout):
                whole = clients[name].read(path, length)
                part = clients[name].read_range(path, length // 3, length)
                case = f"{name} reads {path} without {missing} units: {whole}; {part}"
                if missing <= layout.parity_units:
                    assert whole == part == "ok", case
                else:
                    assert whole.startswith("error"), case
                    assert name != "java" or "missing blocks" in whole, case
                    assert part != "wrong", case


@pytest.mark.soak
def test_no_client_waits_for_a_suspected_datanode(hadoop: Hadoop) -> None:
    data = random.Random(3).randbytes(STRIPES * SMALL.stripe_bytes)
    # A client that turned to the frozen DataNode would outlast the test.
    keys = SETTINGS | {"hdfsd.datanode.suspect.timeout": "4s", "dfs.client.socket-timeout": 3600000}
    options = {"journalnodes": 1, "settings": keys, "timeout": PATIENCE_S}
    with Cluster(erasure_coding=SMALL.name, **options) as cluster:
        java = JavaClient(hadoop, cluster.conf_dir, data)
        native = NativeClient(cluster.url, cluster.conf_dir, data)
        assert java.write("/before", len(data), STRIPES * SMALL.cell_bytes) == "ok"
        cluster.holders("/before", unit=0)[0].freeze()
        wait_for(
            "the suspicion",
            lambda: 0 not in located_blocks(cluster, "/before").blocks[0].blockIndices,
        )
        assert java.write("/after", len(data), STRIPES * SMALL.cell_bytes) == "ok"
        for client, path in product((java, native), ("/before", "/after")):
            assert client.read(path, len(data)) == "ok"


def test_dead_datanodes_and_too_few_of_them(hadoop: Hadoop) -> None:
    data = random.Random(2).randbytes(5 * SMALL.stripe_bytes + 1)
    with cluster_for(SMALL) as cluster:
        java = JavaClient(hadoop, cluster.conf_dir, data)
        native = NativeClient(cluster.url, cluster.conf_dir, data)
        cluster.fs.mkdir("/wide")
        cluster.set_erasure_coding("/wide", "RS-6-3-1024k")
        for name, client in (("java", java), ("native", native)):
            assert (
                f"File /wide/{name} could only be written to 5 of the 6 required nodes for"
                " RS-6-3-1024k. There are 5 datanode(s) running"
            ) in client.write(f"/wide/{name}", 1, 1 << 20)

        assert java.write("/before", len(data), STRIPES * SMALL.cell_bytes) == "ok"
        first, second, third = (cluster.holders("/before", unit=i)[0] for i in range(3))
        first.kill()
        second.kill()
        assert java.write("/after", len(data), STRIPES * SMALL.cell_bytes) == "ok"
        check_units(cluster, "/after", data, missing=2)
        for client, path in product((java, native), ("/before", "/after")):
            assert client.read(path, len(data)) == "ok"
        third.kill()
        for client in (java, native):
            assert client.read("/before", len(data)).startswith("error")


@pytest.mark.soak
@pytest.mark.parametrize("kind", [HADOOP, HDFSD])
def test_hdfs_native_has_only_the_codec_rs(hadoop: Hadoop, kind: str) -> None:
    """The manual warns of this: hdfs-native writes Reed-Solomon parity under any policy, and no
    NameNode or DataNode can tell."""
    layout, data = BUILT_IN[4], random.Random(3).randbytes(2 << 20)
    kinds = dict.fromkeys(("jn0", "nn1", "dn0", "dn1", "dn2"), kind)
    with MixedCluster(hadoop, kinds, {key: str(v) for key, v in SETTINGS.items()}) as cluster:
        cluster.create()
        cluster.shell.must("ec", "-enablePolicy", "-policy", layout.name)
        cluster.shell.must("ec", "-setPolicy", "-path", "/", "-policy", layout.name)
        java = JavaClient(hadoop, cluster.conf, data)
        native = NativeClient(f"hdfs://{NAMESERVICE}", cluster.conf, data)
        for path, writer, exit_code in (("/java", java, 0), ("/native", native, 1)):
            assert writer.write(path, len(data), layout.cell_bytes) == "ok"
            assert native.read(path, len(data)) == "ok"
            verdict = cluster.shell_of(HDFSD).run("debug", "verifyEC", "-file", path)
            assert verdict.code == exit_code, verdict
        text = cluster.shell.must("fsck", "/java", "-files", "-blocks", "-racks")
        first = re.findall(r"(blk_-\d+):", text)[0]
        for file in files_in(cluster.root / "data", f"dn*/**/{first}"):
            file.unlink()
        assert "UnsupportedErasureCodingPolicy" in native.read("/java", len(data))
