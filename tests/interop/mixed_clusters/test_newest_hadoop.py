"""Clusters with daemons of hdfsd and of Hadoop 3.5.0, with the features that this release adds."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.config.protection.token_signing import ALGORITHM_KEY, LENGTH_KEY
from hdfsd.namenode.image.sections import INODE, ImageReader
from hdfsd.testing.minicluster.realm import Realm
from tests.conftest import missing
from tests.interop.admin_tools.bean_comparison import beans_at
from tests.interop.clusters import BOTH_KINDS, MixedCluster, other_than
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables
from tests.support.real.commands import run_hdfsd
from tests.support.real.files import files_in

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(1200)]

KINDS = BOTH_KINDS | {"jn1": HADOOP, "jn2": HDFSD}
"""nn1 and dn0 are Hadoop's, nn2 and dn1 ours."""
SIGNING = {ALGORITHM_KEY: "HmacSHA256", LENGTH_KEY: "256"}
FINE_LOCKS = "org.apache.hadoop.hdfs.server.namenode.fgl.FineGrainedFSNamesystemLock"
OF_HADOOPS_NAMENODE = {
    "dfs.namenode.lock.model.provider.class": FINE_LOCKS,
    "dfs.image.compress": "true",
    "dfs.image.parallel.load": "true",
    "dfs.image.parallel.inode.threshold": "1",
    "dfs.image.parallel.target.sections": "4",
}
SETTINGS = {
    "dfs.block.access.token.enable": "true",
    "dfs.namenode.checkpoint.txns": "20",
    "dfs.namenode.checkpoint.check.period": "1",
    "dfs.client.block.write.replace-datanode-on-failure.policy": "NEVER",
}
DATA = bytes(range(256)) * 20


@pytest.fixture(scope="module")
def newest_lib(hadoop_lib: Path) -> Path:
    found = hadoop_lib.with_name("newest")
    if not (found / ".complete").exists():
        missing("no jars of the newest Hadoop: make soak-setup downloads them")
    return found


@pytest.fixture(scope="class")
def newest(newest_lib: Path, hadoop_lib: Path, tmp_path_factory: pytest.TempPathFactory) -> Hadoop:
    return Hadoop(newest_lib, tmp_path_factory.mktemp("newest"), compiles_with=hadoop_lib)


def write_and_read(cluster: MixedCluster, path: str) -> None:
    """Writes a file with each client. Both DataNodes must accept the block, and both clients read
    it."""
    for writer in (HADOOP, HDFSD):
        name, data = f"{path}-{writer}", f"{path} {writer}".encode() + DATA
        (cluster.local / "data").write_bytes(data)
        cluster.shell_of(writer).must("dfs", "-put", "data", name)
        for reader in (HADOOP, HDFSD):
            assert cluster.shell_of(reader).ask("dfs", "-cat", name)[:2] == (0, data)
        for datanode in cluster.named("dn"):
            blocks = files_in(cluster.current(datanode), "BP-*/current/finalized/**/blk_*[0-9]")
            assert data in map(Path.read_bytes, blocks), datanode


def make_directories(cluster: MixedCluster, parent: str) -> None:
    """Makes enough edits for a checkpoint."""
    cluster.shell_of(HDFSD).must("dfs", "-mkdir", "-p", *(f"{parent}/{n}/d" for n in range(15)))


class TestWithBlockTokens:
    @pytest.fixture(scope="class")
    @staticmethod
    def cluster(newest: Hadoop) -> Iterator[MixedCluster]:
        with MixedCluster(newest, KINDS, SETTINGS) as made:
            made.core_site |= SIGNING
            made.own_settings["nn1"] |= OF_HADOOPS_NAMENODE
            made.create()
            yield made

    @pytest.mark.parametrize("active", ["nn1", "nn2"])
    def test_each_namenode_serves_and_the_other_takes_over(
        self, cluster: MixedCluster, active: str
    ) -> None:
        cluster.activate(active)
        write_and_read(cluster, f"/{active}")
        cluster.kill(active)
        cluster.activate(other_than(active))
        assert cluster.shell.ask("dfs", "-cat", f"/{active}-{HDFSD}")[1].endswith(DATA)
        cluster.start(active)

    def test_dfsadmin_gets_the_new_fields(self, cluster: MixedCluster) -> None:
        cluster.activate("nn2")
        report = cluster.shell.must("dfsadmin", *cluster.only("nn2"), "-report")
        assert report.count("Badly Distributed Blocks: 0") == 2
        assert report.count("with highest priority to recover: ") == 2
        versions = cluster.shell_of(HDFSD).must("dfsadmin", "-report", "-live", "--json")
        assert '"softwareVersion": "3.5.0"' in versions
        words = ("dfsadmin", *cluster.only("nn2"), "-reconfig", "datanode", "decomnodes", "start")
        assert cluster.shell_of(HDFSD).run(*words) == cluster.shell.run(*words)

    def test_our_namenode_starts_from_a_checkpoint_with_sub_sections(
        self, cluster: MixedCluster
    ) -> None:
        cluster.activate("nn2")
        before = max(cluster.images("nn2") | cluster.images("nn1"))
        make_directories(cluster, "/parallel")

        def received_txid() -> int | None:
            bean = beans_at(cluster.ports["nn2"]["http"])["hdfsd:service=NameNode,name=Checkpoints"]
            txid: int = (bean["LastReceived"] or {"TxId": 0})["TxId"]
            return txid if txid > before else None

        txid = cluster.processes.wait_for("an image from Hadoop's standby", received_txid)
        image = cluster.images("nn2")[txid].read_bytes()
        start, length = ImageReader(image, "image").sections[INODE]
        assert image[start : start + length].count(b"\x78\x9c") > 1, "several zlib streams"
        listed = cluster.shell.must("dfs", "-ls", "-R", "-C", "/")
        cluster.kill("nn2")
        cluster.start("nn2")
        cluster.activate("nn2")
        (loaded,) = re.findall(r"loaded \S+fsimage_(\d+):", cluster.log("nn2"))
        assert int(loaded) >= txid
        assert cluster.shell.must("dfs", "-ls", "-R", "-C", "/") == listed

    def test_doctor_reports_checkpoints_that_are_dropped(self, cluster: MixedCluster) -> None:
        codec = "org.apache.hadoop.io.compress.BZip2Codec"
        cluster.activate("nn2")
        cluster.kill("nn1")
        cluster.own_settings["nn1"]["dfs.image.compression.codec"] = codec
        cluster.start("nn1")
        make_directories(cluster, "/dropped")
        cluster.processes["nn2"].wait_for("a refusal", lambda: codec in cluster.log("nn2"))
        found = run_hdfsd("--config", str(cluster.conf), "doctor").stdout.decode()
        assert re.search(rf"has deleted the new image .*{codec}", " ".join(found.split())), found


class TestInSecureMode:
    @pytest.fixture(scope="class")
    @staticmethod
    def cluster(newest: Hadoop, realm: Realm) -> Iterator[SecureCluster]:
        with pytest.MonkeyPatch.context() as patched:
            for name, value in superuser_variables(realm).items():
                patched.setenv(name, value)
            with SecureCluster(newest, BOTH_KINDS, realm, {}) as made:
                made.core_site |= SIGNING
                made.conf_of("client")
                made.create()
                yield made

    @pytest.mark.parametrize("issuer", ["nn1", "nn2"])
    def test_each_namenode_accepts_the_delegation_tokens_of_the_other(
        self, cluster: SecureCluster, issuer: str
    ) -> None:
        cluster.activate(issuer)
        write_and_read(cluster, f"/{issuer}")
        token = cluster.root / f"{issuer}.token"
        cluster.shell_of(HDFSD).must("fetchdt", str(token))
        cluster.activate(other_than(issuer))
        for kind in (HADOOP, HDFSD):
            code, said = cluster.run_as(kind, token, "dfs", "-checksum", f"/{issuer}-{kind}")
            assert code == 0, said
        assert cluster.refusals_of_datanodes() == []
