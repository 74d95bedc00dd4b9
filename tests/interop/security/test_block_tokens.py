"""Our block keys and tokens in both encodings, with Hadoop's DataNode and with other clients."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from hdfs_native import Client, WriteOptions

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, NewHadoop
from tests.support.real.files import files_in
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

KINDS = {"jn0": HDFSD, "nn1": HDFSD, "nn2": HDFSD, "dn0": HADOOP, "dn1": HDFSD}
DATA = bytes(range(256)) * 20


def holders(cluster: MixedCluster, content: bytes) -> list[str]:
    """Returns the DataNodes that have a finished replica with this content."""
    pattern = "current/BP-*/current/finalized/**/blk_*[0-9]"
    return [
        name
        for name in cluster.named("dn")
        if any(
            path.read_bytes() == content for path in files_in(cluster.root / "data" / name, pattern)
        )
    ]


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    """nn1 signs in the legacy encoding and nn2 in protobuf. Their keys change every 3 seconds."""
    settings = {
        "dfs.block.access.token.enable": "true",
        "dfs.block.access.token.protobuf.enable": "false",
        "dfs.block.access.key.update.interval": "3s",
        "dfs.client.block.write.replace-datanode-on-failure.policy": "NEVER",
    }
    with MixedCluster(new_hadoop(), KINDS, settings) as made:
        made.own_settings["nn2"]["dfs.block.access.token.protobuf.enable"] = "true"
        made.create()
        yield made


@pytest.mark.parametrize("namenode", ["nn1", "nn2"])
def test_every_client_writes_to_both_datanodes_and_reads(
    cluster: MixedCluster, namenode: str
) -> None:
    cluster.activate(namenode)
    native = Client(f"hdfs://{NAMESERVICE}", config_dir=str(cluster.conf))
    path, data = f"/{namenode}", namenode.encode() + DATA
    with native.create(path, WriteOptions(replication=2)) as writer:
        writer.write(data)
    for kind in (HADOOP, HDFSD):
        (cluster.local / "more").write_bytes(kind.encode())
        cluster.shell_of(kind).must("dfs", "-appendToFile", "more", path)
        data += kind.encode()
        assert cluster.shell_of(kind).ask("dfs", "-cat", path)[:2] == (0, data)
    assert holders(cluster, data) == ["dn0", "dn1"]
    with native.read(path) as reader:
        assert bytes(reader.read()) == data
    checksums = {cluster.shell_of(kind).must("dfs", "-checksum", path) for kind in (HADOOP, HDFSD)}
    assert len(checksums) == 1


def test_each_datanode_accepts_the_tokens_of_the_other(cluster: MixedCluster) -> None:
    """A DataNode signs the token for a copy itself, with a key that is newer than its start."""
    native = Client(f"hdfs://{NAMESERVICE}", config_dir=str(cluster.conf))
    first_copies: dict[str, bytes] = {}

    def has_one_on_each() -> bool:
        data = b"%d" % next(numbers) + DATA
        with native.create(f"/single/{data[:3].hex()}", WriteOptions(replication=1)) as writer:
            writer.write(data)
        first_copies.update(dict.fromkeys(holders(cluster, data), data))
        return len(first_copies) == 2

    numbers = iter(range(1000))
    wait_for("a block on each DataNode", has_one_on_each)
    cluster.shell_of(HDFSD).must("dfs", "-setrep", "2", "/single")
    wait_for(
        "a copy in each direction",
        lambda: all(len(holders(cluster, data)) == 2 for data in first_copies.values()),
    )
