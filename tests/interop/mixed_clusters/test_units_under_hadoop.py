"""DataNodes rebuild, recover and sum block groups for either NameNode and Java's client.

The tests also run with Hadoop's DataNodes alone, which proves that the expected values are theirs.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import google_crc32c
import pytest

from hdfsd.protocol.erasure.layout import Layout
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables
from tests.support.real.units import encode

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

LAYOUTS = {
    layout.codec: layout
    for layout in (
        Layout("rs", 3, 2, 4096),
        Layout("rs-legacy", 3, 2, 4096),
        Layout("xor", 2, 1, 4096),
    )
}
DATANODES = {
    "ours": [HDFSD] * 7,
    "our-namenode": [HDFSD] * 7,
    "hadoops": [HADOOP] * 7,
    "secure": [HDFSD] * 5 + [HADOOP] * 2,
}
SETTINGS = {
    "dfs.block.access.token.enable": "true",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.reconstruction.pending.timeout-sec": "10",
    "dfs.namenode.replication.max-streams": "20",
    "dfs.namenode.replication.max-streams-hard-limit": "20",
    "dfs.namenode.replication.work.multiplier.per.iteration": "20",
}
BLOCK_BYTES = 1 << 18
DATA = random.Random(30).randbytes(3 * BLOCK_BYTES + 30_000)
MD5_CHECKSUMS = {
    100: (0, "b2c267c69104a68df7a9a551bab2cb9d"),
    4097: (0, "fa0b6b51d41a1f63014bcdf286a33616"),
    20_000: (0, "35c5e305279c5b2ddb623de8ac6a3440"),
    len(DATA) - 1000: (512, "bd7566571b355a36a12e679064c58e14"),
    len(DATA): (512, "6099c6c429b3c28c1935a81ad2b07bd8"),
}
"""Hadoop's CRCs per block and MD5 for prefixes of DATA with RS-3-2-4k."""


class World:
    """A cluster with a directory for each codec, and java/StripedFiles.java as its client."""

    def __init__(self, name: str, cluster: MixedCluster) -> None:
        self.cluster = cluster
        self.has_hadoops_datanodes = HADOOP in DATANODES[name]
        cluster.create()
        (cluster.root / "content").write_bytes(DATA)
        self._client = cluster.hadoop.start(
            "client", cluster.conf, "StripedFiles", "content", stdin=True, stdout=True
        )
        for codec, layout in LAYOUTS.items():
            made = self.ask("policy", f"/{codec}", codec, layout.data_units, layout.parity_units)
            assert made == layout.name

    def ask(self, *words: object) -> str:
        self._client.stdin.write((" ".join(map(str, words)) + "\n").encode())
        answer = self._client.read_line().strip()
        assert not answer.startswith(("error", "wrong")), f"{words}: {answer}"
        return answer

    def write(self, path: str, length: int = len(DATA), command: str = "write") -> list[int]:
        """Writes the first bytes of DATA, and returns the ids of the file's groups."""
        self.ask(command, path, length, BLOCK_BYTES)
        return list(map(int, self.ask("groups", path).split()))

    def files(self, unit_id: int, state: str = "finalized/*/*") -> list[Path]:
        return list(
            (self.cluster.root / "data").glob(f"dn*/current/BP-*/current/{state}/blk_{unit_id}")
        )

    def copies(self, unit_id: int) -> dict[Path, tuple[bytes, bytes]]:
        """Returns the bytes and the checksums of each finalized copy of a unit."""
        found = {}
        for path in self.files(unit_id):
            with suppress(FileNotFoundError, StopIteration):  # The copy is being deleted.
                found[path] = (
                    path.read_bytes(),
                    next(path.parent.glob(f"{path.name}_*")).read_bytes(),
                )
        return found

    def wait_for_copy(self, unit_id: int, old: Path | None = None) -> tuple[bytes, bytes]:
        def other() -> list[tuple[bytes, bytes]]:
            return [copy for path, copy in self.copies(unit_id).items() if path != old]

        return self.cluster.processes.wait_for(f"a new copy of {unit_id}", other)[0]


@pytest.fixture(
    scope="module",
    params=[
        "ours",
        *(
            pytest.param(name, marks=pytest.mark.soak)
            for name in ("our-namenode", "hadoops", "secure")
        ),
    ],
)
def world(request: pytest.FixtureRequest, new_hadoop: NewHadoop) -> Iterator[World]:
    name = request.param
    kinds = {"jn0": HDFSD, "nn1": HDFSD if name == "our-namenode" else HADOOP} | {
        f"dn{n}": kind for n, kind in enumerate(DATANODES[name])
    }
    with pytest.MonkeyPatch.context() as patched, new_hadoop() as hadoop:
        if name == "secure":
            realm = request.getfixturevalue("realm")
            for variable, value in superuser_variables(realm).items():
                patched.setenv(variable, value)
            yield World(name, SecureCluster(hadoop, kinds, realm, SETTINGS))
        else:
            yield World(name, MixedCluster(hadoop, kinds, SETTINGS))


def test_rebuilt_units_and_their_checksums_equal_those_that_java_wrote(world: World) -> None:
    cases = {"/rs/a": (2, 3), "/rs/b": (1,), "/rs-legacy/a": (0, 4), "/xor/a": (1,), "/xor/b": (2,)}
    groups = {path: world.write(path) for path in cases}
    lost = [group + index for path in cases for group in groups[path] for index in cases[path]]
    corrupt = groups["/rs/b"][0]
    before = {unit: world.copies(unit).popitem() for unit in (*lost, corrupt)}
    # Only the DataNode that rebuilds unit 1 can find and report this damage.
    file, (data, _) = before[corrupt]
    file.write_bytes(data[:-1] + bytes([data[-1] ^ 1]))
    if world.has_hadoops_datanodes:  # Hadoop's DataNode may not need that unit.
        file.write_bytes(data)
        del before[corrupt]
    for path, indices in cases.items():
        world.ask("lose", path, *indices)
    for unit, (old, copy) in before.items():
        is_equal = world.wait_for_copy(unit, old) == copy
        assert is_equal, f"blk_{unit}"


def test_file_checksums_are_hadoops_also_with_missing_units(world: World) -> None:
    for lost in ((), (0,), (1, 2)):
        path = f"/rs/sum{len(lost)}"
        for group in world.write(path):
            for index in lost:
                world.files(group + index)[0].unlink()
        for length, (crcs, md5) in MD5_CHECKSUMS.items():
            crc = f"COMPOSITE-CRC32C:{google_crc32c.value(DATA[:length]):08x}"
            md5_of_md5 = f"MD5-of-{crcs}MD5-of-512CRC32C:{512:08x}{crcs:016x}{md5}00000000"
            assert world.ask("checksums", path, length) == f"{md5_of_md5} {crc}", (lost, length)


def test_recovery_gives_hadoops_lengths(world: World) -> None:
    """Java's client has sent only whole packets of 64,512 bytes when it abandons a file."""
    stripe = LAYOUTS["rs"].stripe_bytes
    cases = {
        400_000: ([2, 2, 2, 2, 2], 31 * stripe),
        31 * stripe + 8292: ([2, 2, 1, 1, 1], 15 * stripe),
        31 * stripe + 11_192: ([2, 2, 2, 1, 1], 31 * stripe),
    }
    if not world.has_hadoops_datanodes:  # Hadoop's DataNode never closes this file (HDFS-17358).
        cases[15 * stripe + 9216] = ([1, 1], 0)
    groups = {}
    for written, (packets, _) in cases.items():
        (groups[written],) = world.write(f"/rs/open{written}", written, "abandon")
        for unit, count in enumerate(packets, groups[written]):
            world.cluster.processes.wait_for(
                f"the packets of {unit}",
                lambda unit=unit, size=count * 64_512: (  # type: ignore[misc]
                    [file.stat().st_size for file in world.files(unit, "rbw")] == [size]
                ),
            )
        world.ask("recover", f"/rs/open{written}")
    for written, (_, length) in cases.items():
        path = f"/rs/open{written}"
        closed = world.cluster.processes.wait_for(path, lambda path=path: world.ask("closed", path))  # type: ignore[misc]
        assert int(closed) == length
        world.ask("read", path, length)
        for unit, expected in enumerate(encode(LAYOUTS["rs"], DATA[:length]), groups[written]):
            is_equal = not expected or world.wait_for_copy(unit)[0] == expected
            assert is_equal, f"{path}: blk_{unit}"
