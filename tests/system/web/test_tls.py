"""A cluster with `dfs.http.policy=HTTPS_ONLY` and the certificates that docs/operators/tls.md
makes."""

from __future__ import annotations

import json
import ssl
import subprocess
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from tests.support.real.commands import IGNORE_SPACE
from tests.support.real.deployments import defined
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.ports import HOST
from tests.support.waiting import wait_for
from tests.system import monitoring_files
from tests.system.tls_page import make_certificates

pytestmark = pytest.mark.system

DIRECTORIES = [f"/d{number}" for number in range(50)]


@pytest.fixture(scope="module")
def certificates(
    tmp_path_factory: pytest.TempPathFactory, need_program: Callable[[str, str], str]
) -> Path:
    need_program("openssl", "openssl")
    directory = tmp_path_factory.mktemp("certificates")
    make_certificates("openssl", directory)
    return directory


@pytest.fixture(scope="module")
def cluster(certificates: Path, start_cluster: StartCluster) -> MiniCluster:
    keys = {
        "dfs.http.policy": "HTTPS_ONLY",
        "dfs.https.server.keystore.resource": f"{certificates}/ssl-server.xml",
        "hadoop.ssl.server.conf": f"{certificates}/ssl-server.xml",
        "hadoop.ssl.client.conf": f"{certificates}/ssl-client.xml",
        "dfs.namenode.checkpoint.check.period": "1",
        "dfs.namenode.checkpoint.txns": str(len(DIRECTORIES)),
        "dfs.journalnode.sync.interval": "500",
    }
    return start_cluster(*(f"-D{key}={value}" for key, value in keys.items()))


def test_curl_reaches_every_daemon_with_tls_only(cluster: MiniCluster, certificates: Path) -> None:
    def beans(url: str) -> Any:
        trusted = str(certificates / "ca.pem")
        done = subprocess.run(
            ["curl", "-s", "--cacert", trusted, f"{url}/jmx"], capture_output=True, check=False
        )
        return json.loads(done.stdout)["beans"] if done.returncode == 0 else None

    addresses = [row["http"] for row in cluster.status() if row["http"]]
    assert len(addresses) == 10
    for address in addresses:
        assert beans(f"https://{address}")
        assert beans(f"http://{address}") is None


def test_every_daemon_shows_the_end_of_its_certificate(
    cluster: MiniCluster, certificates: Path
) -> None:
    trusted = ssl.create_default_context(cafile=certificates / "ca.pem")
    metric = "hdfsd_certificate_expiry_time_seconds"
    assert metric in " ".join(monitoring_files.alert_queries())
    for address in (row["http"] for row in cluster.status() if row["http"]):
        with closing(HTTPSConnection(address, context=trusted)) as connection:
            connection.request("GET", "/metrics")
            end_s = ssl.cert_time_to_seconds(connection.sock.getpeercert()["notAfter"])
            page = connection.getresponse().read().decode()
        assert float(page.partition(f"\n{metric} ")[2].split()[0]) == end_s


def test_the_tools_use_it(cluster: MiniCluster, tmp_path: Path) -> None:
    for words, shown in (
        (("fsck", "/"), b"is HEALTHY"),
        (("dfs", "-put", __file__, "swebhdfs://hdfsd/sent"), b""),
        (("dfs", "-cat", "swebhdfs://hdfsd/sent"), b"HTTPS_ONLY"),
        (("jmxget",), b"State="),
        (("haadmin", "-explain"), b"standby \xe2\x86\x92 active"),
        (("dfsadmin", "-fetchImage", str(tmp_path)), b""),
    ):
        done = cluster.hdfsd(*words)
        assert done.returncode == 0, done.stderr
        assert shown in done.stdout
    assert list(tmp_path.glob("fsimage_*"))
    untrusting = cluster.hdfsd("dfs", "-Dhadoop.ssl.client.conf=none", "-ls", "swebhdfs://hdfsd/")
    assert (untrusting.returncode, b"certificate verify failed" in untrusting.stderr) == (1, True)
    # On a machine with other work, a daemon may be silent for seconds.
    doctor = ("doctor", "--timeout", "20", *IGNORE_SPACE)
    wait_for("no findings", lambda: not cluster.hdfsd(*doctor).returncode)


def test_images_and_segments_are_sent_with_it(cluster: MiniCluster) -> None:
    data = cluster.directory / "data"

    def segments(journal: str) -> set[str]:
        return {path.name for path in data.glob(f"{journal}/*/current/edits_0*-0*")}

    cluster.hold("jn1")
    cluster.kill("jn1")
    active = cluster.wait_for_active()["id"]
    assert cluster.hdfsd("dfs", "-mkdir", *DIRECTORIES).returncode == 0
    wait_for(
        "an image of the standby",
        lambda: list(data.glob(f"{active}/current/fsimage_*[1-9]*.md5")),
        details=cluster.last_logs,
    )
    cluster.kill_active()
    assert cluster.hdfsd("dfs", "-test", "-d", f"swebhdfs://hdfsd{DIRECTORIES[0]}").returncode == 0
    assert cluster.hdfsd("dfs", "-test", "-d", DIRECTORIES[-1]).returncode == 0
    cluster.release("jn1")
    missing = segments("jn2") - segments("jn1")
    assert missing
    wait_for(
        "the segments of a peer", lambda: missing <= segments("jn1"), details=cluster.last_logs
    )


def test_a_daemon_without_its_certificate_does_not_start(cluster: MiniCluster) -> None:
    key = "dfs.https.server.keystore.resource"
    addresses = {f"dfs.journalnode.{kind}-address": f"{HOST}:0" for kind in ("rpc", "https")}
    done = cluster.hdfsd("journalnode", f"-D{key}=none.xml", *defined(addresses))
    assert done.returncode == 1
    assert f"{key}=none.xml: no such file in {cluster.conf_dir}" in done.stderr.decode()
