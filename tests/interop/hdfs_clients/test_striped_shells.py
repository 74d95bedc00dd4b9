"""Our shell and Hadoop's read and check each other's erasure-coded files, on both kinds of cluster.

No NameNode has lost units rebuilt here. All clusters check block tokens, and Hadoop's also encrypts
its transfers.
"""

from __future__ import annotations

import random
import re
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.io.site import configuration_of
from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, ChunkChecksum
from hdfsd.protocol.wire.messages import hdfs
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, NewHadoop
from tests.support.real.units import check_stored_units, stored_units

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(900)]

CELL = 4096
SMALL = Layout("rs", 3, 2, CELL)
DATA = random.Random(5).randbytes(21 << 20)
SETTINGS = {
    "dfs.namenode.redundancy.interval.seconds": "3600s",
    "dfs.block.access.token.enable": "true",
    "ignore.secure.ports.for.testing": "true",
    "dfs.client.retry.window.base": "1",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.blocksize": str(2 * CELL),
}
POLICY = """<configuration><layoutversion>1</layoutversion>
<schemas><schema id="s"><codec>{0.codec}</codec><k>{0.data_units}</k><m>{0.parity_units}</m>
</schema></schemas>
<policies><policy><schema>s</schema><cellsize>{0.cell_bytes}</cellsize></policy></policies>
</configuration>"""
ENCRYPTED = {
    "dfs.encrypt.data.transfer": "true",
    "dfs.encrypt.data.transfer.cipher.suites": "AES/CTR/NoPadding",
}
SCHEMAS = [replace(layout, cell_bytes=CELL) for layout in BUILT_IN.values()]
MODES = ("MD5MD5CRC", "COMPOSITE_CRC")


class Striping(MixedCluster):
    def __init__(self, hadoop: Hadoop, kind: str, namenodes: int, datanodes: int) -> None:
        names = [*("nn1", "nn2")[:namenodes], *(f"dn{number}" for number in range(datanodes))]
        settings = SETTINGS | ENCRYPTED if kind == HADOOP else SETTINGS
        super().__init__(hadoop, {"jn0": HDFSD, **dict.fromkeys(names, kind)}, settings)
        self.ours = self.shell_of(HDFSD)
        self.disks = [self.directory(name) for name in self.named("dn")]

    def directory_with(self, layout: Layout) -> str:
        if layout not in BUILT_IN.values():
            (file := self.local / "policy.xml").write_text(POLICY.format(layout))
            self.shell.must("ec", "-addPolicies", "-policyFile", str(file))
        self.shell.must("ec", "-enablePolicy", "-policy", layout.name)
        self.ours.must("dfs", "-mkdir", "-p", top := f"/{layout.name}")
        self.shell.must("ec", "-setPolicy", "-path", top, "-policy", layout.name)
        return top

    def put(self, kind: str, path: str, length: int, block_bytes: int = 2 * CELL) -> None:
        (self.local / "source").write_bytes(DATA[:length])
        self.shell_of(kind).must("dfs", f"-Ddfs.blocksize={block_bytes}", "-put", "source", path)

    def must_have(self, path: str, data: bytes) -> None:
        for shell in (self.ours, self.shell):
            code, out, err = shell.ask("dfs", "-cat", path)
            assert (code, out == data) == (0, True), (path, type(shell).__name__, err)

    def same(self, *words: str) -> tuple[int, str, str]:
        """Runs a command in both shells, which must answer alike."""
        ours, theirs = self.ours.run(*words), self.shell.run(*words)
        assert ours == theirs, words
        return ours.code, ours.out, ours.err

    def checksums(self, path: str) -> list[str]:
        found = [
            self.same("dfs", f"-Ddfs.checksum.combine.mode={m}", "-checksum", path) for m in MODES
        ]
        assert [code for code, _, _ in found] == [0, 0], found
        return [out.partition("\t")[2] for _, out, _ in found]

    @contextmanager
    def filesystem(self) -> Iterator[HdfsFileSystem]:
        with closing(FileSystems(configuration_of(["-conf", *self._site_files()])[0])) as made:
            found = made.of("/")
            assert isinstance(found, HdfsFileSystem)
            yield found

    def _site_files(self) -> list[str]:
        return [str(self.conf / "core-site.xml"), "-conf", str(self.conf / "hdfs-site.xml")]

    def located(self, path: str) -> hdfs.LocatedBlocksProto:
        with self.filesystem() as filesystem:
            return filesystem._located(path)

    def wait_for_units(self, path: str) -> None:
        """Waits for the reports of all units; a file is closed after those of k."""

        def are_reported() -> bool:
            located = self.located(path)
            pairs = zip(located.blocks, stored_units(located, self.disks), strict=True)
            return all(units.keys() == set(group.blockIndices) for group, units in pairs)

        self.processes.wait_for(f"the units of {path}", are_reported)

    def unit(self, path: str, index: int, group: int = 0) -> Path:
        return list(stored_units(self.located(path), self.disks))[group][index][0]


@pytest.fixture(
    scope="module",
    params=[
        pytest.param((HDFSD, 1, 5), id="ours"),
        pytest.param((HDFSD, 2, 14), id="ours-14"),
        pytest.param((HADOOP, 2, 5), id="hadoop"),
    ],
)
def cluster(request: pytest.FixtureRequest, new_hadoop: NewHadoop) -> Iterator[Striping]:
    with Striping(new_hadoop(), *request.param) as started:
        started.create()
        yield started


def exchange(cluster: Striping, layout: Layout, length: int) -> None:
    """Has each shell write a file, and both read and check it."""
    top, sums = f"/{layout.name}", []
    for kind in (HDFSD, HADOOP):
        cluster.put(kind, path := f"{top}/{kind}-{length}", length, 2 * layout.cell_bytes)
        cluster.wait_for_units(path)
        check_stored_units(cluster.located(path), cluster.disks, DATA[:length])
        cluster.must_have(path, DATA[:length])
        code, out, _ = cluster.same("debug", "verifyEC", "-file", path)
        assert (code, out.splitlines()[-1]) == (0, "All EC block group status: OK")
        sums.append(cluster.checksums(path))
    assert sums[0] == sums[1]


def lose_units(cluster: Striping, layout: Layout, kind: str, name: str) -> None:
    """Has one shell write a file, and deletes units until one too many is missing."""
    length, path = 2 * layout.stripe_bytes - 100, f"/{layout.name}/{name}"
    cluster.put(kind, path, length, 2 * layout.cell_bytes)
    cluster.wait_for_units(path)
    order = [layout.data_units - 1, layout.data_units, 0, 2, 3][: layout.parity_units + 1]
    *spare, last = [cluster.unit(path, index) for index in order]
    for unit in spare:
        unit.unlink()
        cluster.must_have(path, DATA[:length])
    last.unlink()
    code, out, err = cluster.ours.ask("dfs", "-cat", path)
    assert (code, out) == (1, b"")
    assert f"{len(order)} missing blocks, and {layout.name} can lose".encode() in err


def prepare(cluster: Striping, layout: Layout) -> None:
    if layout.units > len(cluster.disks):
        pytest.skip("the cluster has too few DataNodes")
    cluster.directory_with(layout)


def test_a_file_that_ends_within_a_cell_of_its_second_group(cluster: Striping) -> None:
    prepare(cluster, SMALL)
    exchange(cluster, SMALL, 2 * SMALL.stripe_bytes + CELL + 2)
    lose_units(cluster, SMALL, HADOOP, "first")


@pytest.mark.parametrize("layout", SCHEMAS, ids=lambda layout: layout.name)
def test_lengths_around_each_boundary(cluster: Striping, layout: Layout) -> None:
    prepare(cluster, layout)
    edges = (CELL, layout.stripe_bytes, 2 * layout.stripe_bytes)
    for length in (1, *(edge + step for edge in edges for step in (-1, 0, 1))):
        exchange(cluster, layout, length)


@pytest.mark.parametrize("layout", SCHEMAS, ids=lambda layout: layout.name)
def test_each_number_of_missing_units(cluster: Striping, layout: Layout) -> None:
    prepare(cluster, layout)
    for kind in (HDFSD, HADOOP):
        lose_units(cluster, layout, kind, kind)


@pytest.mark.parametrize("layout", BUILT_IN.values(), ids=lambda layout: layout.name)
def test_built_in_policies(cluster: Striping, layout: Layout) -> None:
    prepare(cluster, layout)
    exchange(cluster, layout, 2 * layout.stripe_bytes + 1)
    lose_units(cluster, layout, HDFSD, "losing")


def test_commands_answer_alike(cluster: Striping) -> None:
    top = f"{cluster.directory_with(SMALL)}/commands"
    cluster.ours.must("dfs", "-mkdir", top)
    cluster.put(HDFSD, path := f"{top}/f", 30_000)
    cluster.ours.must("dfs", "-cp", path, f"{top}/copy")
    cluster.ours.must("dfs", "-touchz", f"{top}/empty")
    for shell in (cluster.ours, cluster.shell):
        shell.must("dfs", "-appendToFile", "-n", "source", path)
    cluster.must_have(path, DATA[:30_000] * 3)
    cluster.wait_for_units(path)
    cluster.checksums(path)
    for line in (
        *("-ls -e @", "-count -e -v @ @/f", "-du @", "-stat %r,%o,%b @/f", "-setrep 2 @/f"),
        *("-tail @/f", "-head @/copy", "-cat @/empty", "-checksum @/empty", "-checksum -v @/copy"),
    ):
        assert cluster.same("dfs", *line.replace("@", top).split())[0] == 0, line
    for name, shell in (("ours", cluster.ours), ("theirs", cluster.shell)):
        shell.must("dfs", "-getmerge", top, name)
        assert (cluster.local / name).read_bytes() == DATA[:30_000] * 4
    for words in (("-truncate", "5", path), ("-appendToFile", "source", path)):
        ours, theirs = cluster.ours.run("dfs", *words), cluster.shell.run("dfs", *words)
        assert (ours.code, ours.err.splitlines()[0]) == (theirs.code, theirs.err.splitlines()[0])
    assert cluster.same("debug", "verifyEC", "-file", f"{top}/empty")[0] == 0


def test_short_groups_within_a_file_and_a_snapshot_that_ends_before_them(cluster: Striping) -> None:
    top = f"{cluster.directory_with(SMALL)}/parts"
    cluster.ours.must("dfs", "-mkdir", top)
    lengths = (CELL + 1, 30_000, 7)
    for number, length in enumerate(lengths):
        cluster.put(HDFSD, f"{top}/{number}", length)
    cluster.ours.must("dfsadmin", "-allowSnapshot", top)
    cluster.ours.must("dfs", "-concat", *(f"{top}/{number}" for number in range(3)))
    cluster.ours.must("dfs", "-createSnapshot", top, "s")
    cluster.ours.must("dfs", "-appendToFile", "-n", "source", path := f"{top}/0")
    cluster.wait_for_units(path)
    data = b"".join(DATA[:length] for length in lengths)
    # Java's reader avoids a DataNode for the rest of the file once a unit is missing there. So the
    # whole file may lose only as many units as one group could.
    for group in (0, 2):
        cluster.unit(path, 0, group).unlink()
    cluster.must_have(path, data + DATA[:7])
    cluster.must_have(f"{top}/.snapshot/s/0", data)
    assert cluster.same("dfs", "-tail", path)[0] == 0


def test_a_directory_that_ends_the_inheritance(cluster: Striping) -> None:
    top = f"{cluster.directory_with(SMALL)}/replicated"
    cluster.ours.must("dfs", "-mkdir", top)
    cluster.shell.must("ec", "-setPolicy", "-path", top, "-replicate")
    cluster.put(HDFSD, f"/{SMALL.name}/original", 5000)
    cluster.ours.must("dfs", "-cp", "-p", f"/{SMALL.name}/original", f"{top}/ours")
    cluster.shell.must("dfs", "-cp", "-p", f"/{SMALL.name}/original", f"{top}/theirs")
    cluster.must_have(f"{top}/ours", DATA[:5000])
    assert cluster.same("dfs", "-ls", "-e", "-d", top)[0] == 0
    ours, theirs = cluster.same("dfs", "-stat", "%r %o", f"{top}/*")[1].splitlines()
    assert ours == theirs


def test_verify_finds_wrong_parity_with_right_checksums(cluster: Striping) -> None:
    cluster.put(HDFSD, path := f"{cluster.directory_with(SMALL)}/wrong", 60_000)
    cluster.wait_for_units(path)
    unit = cluster.unit(path, 4, group=1)
    # The last chunk stays, because Hadoop's DataNode keeps its checksum in memory.
    unit.write_bytes(wrong := bytes(CELL) + unit.read_bytes()[CELL:])
    (meta,) = unit.parent.glob(f"{unit.name}_*.meta")
    meta.write_bytes(meta.read_bytes()[:META_HEADER_BYTES] + ChunkChecksum().crcs(wrong))
    verify = ("debug", "verifyEC", "-file", path)
    code, out, err = cluster.same(*verify)
    assert (code, err) == (1, "Status: ERROR, message: EC compute result not match.\n")
    good, bad = re.findall(r"blk_-\d+", out)
    code, out, _ = cluster.same(*verify, "-skipFailureBlocks")
    assert (code, out.count("Status: OK")) == (1, 2)
    assert [cluster.same(*verify, "-blockId", name)[0] for name in (good, bad)] == [0, 1]
    assert "no block group blk_1" in cluster.ours.run(*verify, "-blockId", "blk_1").err


def test_a_corrupt_unit_is_reported(cluster: Striping) -> None:
    cluster.put(HADOOP, path := f"{cluster.directory_with(SMALL)}/corrupt", 20_000)
    cluster.wait_for_units(path)
    sums = cluster.checksums(path)
    unit = cluster.unit(path, 1)
    unit.write_bytes(bytes(unit.stat().st_size))
    assert cluster.ours.ask("dfs", "-cat", path)[:2] == (0, DATA[:20_000])
    assert sorted(cluster.located(path).blocks[0].blockIndices) == [0, 2, 3, 4]
    assert cluster.checksums(path) == sums
    assert "under-erasure-coded" in cluster.same("debug", "verifyEC", "-file", path)[2]


def test_two_datanodes_die_during_our_write(cluster: Striping) -> None:
    """A failover comes between the two, if possible. This test comes last, because its
    DataNodes stay dead."""
    path, data = f"{cluster.directory_with(SMALL)}/dying", DATA[: 6 << 20]
    new = NewFile(FLAGS["CREATE"], 0o644, 0o644, block_size=1 << 21)
    with cluster.filesystem() as filesystem, filesystem.create(path, new) as writer:
        writer.write(data[: 1 << 20])
        (group,) = cluster.located(path).blocks
        names = {cluster.ports[name]["data"]: name for name in cluster.named("dn")}
        holders = dict(zip(group.blockIndices, (names[node.id.xferPort] for node in group.locs)))
        cluster.kill(holders[1])
        writer.write(data[1 << 20 : 4 << 20])
        if "nn2" in cluster.named("nn"):
            cluster.activate("nn2")
        cluster.kill(holders[3])
        assert filesystem.length(path) == 0, "an unfinished group is not readable"
        writer.write(data[4 << 20 :])
    located = cluster.located(path)
    assert sorted(located.blocks[0].blockIndices) == [0, 2, 4]
    check_stored_units(located, cluster.disks, data, missing=2)
    cluster.must_have(path, data)
    # The NameNode has not noticed the dead DataNodes, so it offers them for the next file too.
    cluster.put(HDFSD, path := f"{path}-later", 60_000)
    check_stored_units(cluster.located(path), cluster.disks, DATA[:60_000], missing=2)
    cluster.must_have(path, DATA[:60_000])
