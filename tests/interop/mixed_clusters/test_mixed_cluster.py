"""Hadoop's NameNode and ours in one nameservice, on our JournalNodes and DataNodes.

Each tails the other's edits, sends checkpoints to the other, is bootstrapped from the other, and
takes over from it. Their images and edits are sent with TLS, with certificates that `keytool` made.
"""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.interop.clusters import ONE_OF_OURS, MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NAMESERVICE, NewHadoop
from tests.interop.java_shell import JavaShell
from tests.interop.namespace_work import little_work, look, prepare_local, work
from tests.support.waiting import wait_for
from tests.system.tls_page import make_certificates

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

SETTINGS = {
    "dfs.block.access.token.enable": "true",
    "dfs.http.policy": "HTTPS_ONLY",
    "dfs.datanode.hostname": "localhost",  # The name in the certificate.
    "dfs.namenode.checkpoint.txns": "40",
    "dfs.namenode.checkpoint.check.period": "1s",
}


@pytest.fixture(scope="module")
def cluster(
    new_hadoop: NewHadoop, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MixedCluster]:
    """nn1 is ours and active; nn2 is Hadoop's, bootstrapped from nn1. The last JournalNode is
    Hadoop's too."""
    certificates = tmp_path_factory.mktemp("certificates")
    make_certificates("keytool", certificates)
    kinds = ONE_OF_OURS | {"jn1": HDFSD, "jn2": HADOOP, "dn1": HDFSD}
    with MixedCluster(new_hadoop(), kinds, SETTINGS, list(certificates.glob("*.xml"))) as made:
        prepare_local(made.local)
        made.create()
        made.shell.must("dfs", "-mkdir", "/first")
        made.bootstrap("nn2", HADOOP)
        yield made


def images(current: Path) -> set[str]:
    """The images that have a digest file, which is written last."""
    found = set()
    for path in current.glob("fsimage_*.md5"):
        with suppress(FileNotFoundError):  # The image is being purged.
            found.add(path.read_text())
    return found


def assert_same_after(cluster: MixedCluster, shell: JavaShell, old: str, new: str) -> None:
    before = look(shell)
    cluster.activate(new)
    assert look(shell) == before, f"{new} took over from {old}"


def test_hadoops_client_uses_webhdfs_with_tls(cluster: MixedCluster) -> None:
    """Metadata at the active NameNode, contents at a DataNode."""
    name, content = "/by web/größe %41+&.txt", bytes(range(256)) * 5000
    web = f"swebhdfs://{NAMESERVICE}{name}"
    cluster.shell.must("dfs", "-mkdir", "/by web")
    assert cluster.shell.ask("dfs", "-put", "-", web, stdin=content)[0] == 0
    for path in (web, name):
        code, out, err = cluster.shell.ask("dfs", "-cat", path)
        assert (code, out) == (0, content), err
    assert "größe %41+&.txt" in cluster.shell.must("dfs", "-ls", f"swebhdfs://{NAMESERVICE}/by web")
    cluster.shell.must("dfs", "-rm", "-r", "-skipTrash", "/by web")


def test_back_and_forth(cluster: MixedCluster) -> None:
    shell = cluster.shell
    for turn, write in enumerate((work, little_work)):
        write(shell, f"/ours{turn}")
        assert_same_after(cluster, shell, "nn1", "nn2")
        write(shell, f"/hadoops{turn}")
        assert_same_after(cluster, shell, "nn2", "nn1")


@pytest.mark.parametrize(("active", "standby"), [("nn1", "nn2"), ("nn2", "nn1")])
def test_the_standby_checkpoints_to_the_active(
    cluster: MixedCluster, active: str, standby: str
) -> None:
    cluster.activate(active)
    before = images(cluster.current(active)) | images(cluster.current(standby))
    work(cluster.shell, f"/checkpointed-{active}")

    def both_have_a_new_one() -> bool:
        found = images(cluster.current(active)) & images(cluster.current(standby))
        return bool(found - before)

    wait_for(f"an image of {standby} on {active}", both_have_a_new_one)


def test_ours_is_bootstrapped_from_hadoops(cluster: MixedCluster) -> None:
    """nn1 loses all its files."""
    cluster.activate("nn2")
    cluster.kill("nn1")
    shutil.rmtree(cluster.current("nn1").parent)
    cluster.bootstrap("nn1", HDFSD)
    little_work(cluster.shell, "/behind-bootstrap")
    assert_same_after(cluster, cluster.shell, "nn2", "nn1")


def test_a_killed_active_is_replaced_by_the_other_kind(cluster: MixedCluster) -> None:
    cluster.activate("nn1")
    little_work(cluster.shell, "/before-the-kill")
    before = look(cluster.shell)
    cluster.kill("nn1")
    cluster.activate("nn2")
    assert look(cluster.shell) == before
    cluster.start("nn1")
    little_work(cluster.shell, "/after-the-kill")
    before = look(cluster.shell)
    cluster.kill("nn2")
    cluster.activate("nn1")
    assert look(cluster.shell) == before
