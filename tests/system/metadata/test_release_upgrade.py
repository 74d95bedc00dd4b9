"""A cluster goes from the last release to today's and back, one daemon after the other, while
clients write. Nothing is lost and no write fails. Older releases upgrade with a stop."""

from __future__ import annotations

import hashlib
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

import pytest

from hdfsd import __version__
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.testing.minicluster.processes import is_listening
from tests.support.real.mini_cluster import PATIENT, MiniCluster, clusters
from tests.support.real.releases import LAST_RELEASE, release_environment
from tests.support.waiting import wait_for
from tests.system.witnesses import Watch, ask_active

pytestmark = pytest.mark.system

FIRST_RELEASE, RELEASE_BEFORE_LAST = "7ccf253", "8b43bf26"
DATANODES = 3
BLOCK_BYTES = 1 << 20
PACKETS = 8
"""How many packets of 64 KiB the client takes before the first of them is written."""
JOURNALNODES = ("jn1", "jn2", "jn3")


@pytest.fixture
def old_release(commit: str, tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, str]:
    """The environment in which `hdfsd` is that of a commit."""
    return release_environment(commit, tmp_path_factory.mktemp("release"))


@pytest.fixture
def cluster(
    old_release: Mapping[str, str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MiniCluster]:
    """A cluster of the old release, whose launcher also starts its daemons again. The first
    release has no --owner."""
    with clusters(lambda: tmp_path_factory.mktemp("cluster"), PATIENT, has_owner=False) as start:
        with pytest.MonkeyPatch.context() as patched:
            for name, value in old_release.items():
                patched.setenv(name, value)
            made = start("--datanodes", str(DATANODES))
        yield made


class Client:
    """Writes small files, one after the other, and one large file for as long as it runs."""

    def __init__(self, cluster: MiniCluster, directory: str = "") -> None:
        self._directory = directory
        options = [
            f"dfs.blocksize={BLOCK_BYTES}",
            f"dfs.client.write.max-packets-in-flight={PACKETS}",
            # Otherwise the client would avoid a restarted DataNode for ten minutes.
            "dfs.client.write.exclude.nodes.cache.expiry.interval.millis=500",
        ]
        defined = [word for option in options for word in ("-D", option)]
        self._conf, _ = configuration_of(["--config", str(cluster.conf_dir), *defined])
        self._stop = threading.Event()
        self._large_bytes = 0
        self.digests: dict[str, str] = {}
        self.failures: list[str] = []

    def _write(self, path: str, chunks: Iterator[bytes], filesystems: FileSystems) -> None:
        digest = hashlib.sha256()

        def seen() -> Iterator[bytes]:
            for chunk in chunks:
                digest.update(chunk)
                yield chunk

        try:
            filesystems.of("/").write(path, seen(), overwrite=False)
            self.digests[path] = digest.hexdigest()
        except Exception as error:  # noqa: BLE001 - any failure is one too many
            self.failures.append(f"{path}: {type(error).__name__}: {error}")

    def _small(self, filesystems: FileSystems) -> None:
        number = 0
        while not self._stop.wait(0.02):
            number += 1
            data = os.urandom(100_000)
            self._write(f"{self._directory}/small/{number}", iter([data]), filesystems)

    def _large(self, filesystems: FileSystems) -> None:
        def chunks() -> Iterator[bytes]:
            while not self._stop.wait(0.02):
                self._large_bytes += 50_000
                yield os.urandom(50_000)

        self._write(f"{self._directory}/large", chunks(), filesystems)

    @contextmanager
    def writing(self) -> Iterator[None]:
        def work(write: Callable[[FileSystems], None]) -> None:
            filesystems = FileSystems(self._conf)
            try:
                write(filesystems)
            finally:
                filesystems.close()

        threads = [threading.Thread(target=work, args=(w,)) for w in (self._small, self._large)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._stop.set()
            for thread in threads:
                thread.join()

    def wait_for_more(self) -> None:
        """Returns when another file that was begun after this call is complete."""
        goal = len(self.digests) + 2
        wait_for("more files", lambda: len(self.digests) >= goal, details=lambda: self.failures)

    def wait_for_new_block(self) -> None:
        """Returns when the large file has another block, with DataNodes that were chosen since."""
        goal = self._large_bytes + 2 * BLOCK_BYTES
        wait_for("a new block", lambda: self._large_bytes >= goal, details=lambda: self.failures)

    def assert_all_there(self) -> None:
        filesystems = FileSystems(self._conf)
        for path, digest in self.digests.items():
            found = hashlib.sha256()
            for chunk in filesystems.of("/").read(path):
                found.update(chunk)
            assert found.hexdigest() == digest, path
        filesystems.close()


class Exchange:
    """Replaces single daemons by those of today's code, and back."""

    def __init__(self, cluster: MiniCluster, watch: Watch, client: Client) -> None:
        self._cluster = cluster
        self._watch = watch
        self._client = client

    def upgrade(self, name: str) -> None:
        cluster = self._cluster
        cluster.hold(name)
        cluster.kill(name, signal.SIGTERM)
        cluster.processes.hdfsd(
            name, "--config", cluster.conf_dir / name, cluster.daemon(name).role
        )
        self._wait_until_ready(name)

    def downgrade(self, name: str) -> None:
        self._cluster.processes[name].stop()
        self._cluster.release(name)
        self._wait_until_ready(name)

    def _wait_until_ready(self, name: str) -> None:
        daemon = self._cluster.daemon(name)
        wait_for(f"{name} listens", lambda: is_listening(daemon.ports["rpc"]))
        if daemon.role == "namenode":
            self._watch.wait_for_states("ACTIVE", "STANDBY")
        if daemon.role == "datanode":
            wait_for("all DataNodes live", self._all_live)
            self._client.wait_for_new_block()
        self._client.wait_for_more()

    def _all_live(self) -> bool:
        request = client_namenode.GetDatanodeReportRequestProto(type="LIVE")
        found = ask_active(self._cluster, "getDatanodeReport", request)
        return len(found.di) == DATANODES

    def all(self, exchange: Callable[[str], None]) -> None:
        """In the order of the page on operations."""
        for name in JOURNALNODES:
            exchange(name)
        for _ in range(2):
            active = self._watch.wait_for_active()
            standby = "nn1" if active == "nn2" else "nn2"
            exchange(standby)
            exchange(standby.replace("nn", "zkfc"))
            self._cluster.make_active(standby)
        for index in range(DATANODES):
            exchange(f"dn{index + 1}")


@pytest.mark.parametrize("commit", [LAST_RELEASE])
@pytest.mark.parametrize("goes_back", [False, pytest.param(True, marks=pytest.mark.soak)])
def test_an_upgrade_under_a_writer(
    cluster: MiniCluster, old_release: Mapping[str, str], goes_back: bool
) -> None:
    client = Client(cluster)
    old = [sys.executable, "-c", "import hdfsd; print(hdfsd.__version__)"]
    released = subprocess.check_output(old, env={**os.environ, **old_release}, text=True).strip()
    assert released != __version__, "set the next version after a release"
    with Watch(cluster) as watch:
        exchange = Exchange(cluster, watch, client)
        with client.writing():
            client.wait_for_more()
            assert f"hdfsd {__version__}," not in cluster.log("nn1")
            exchange.all(exchange.upgrade)
            if goes_back:
                exchange.all(exchange.downgrade)
        assert client.failures == []
        assert "/large" in client.digests
        client.assert_all_there()
        watch.assert_never_two_active()


@pytest.mark.soak
@pytest.mark.parametrize("commit", [FIRST_RELEASE, RELEASE_BEFORE_LAST])
def test_an_older_release_upgrades_with_a_stop(cluster: MiniCluster) -> None:
    before, after = Client(cluster), Client(cluster, "/after")
    with before.writing():
        before.wait_for_more()
    cluster.down()
    cluster.up()
    assert f"hdfsd {__version__}," in cluster.log("nn1")
    with after.writing():
        after.wait_for_more()
    for client in (before, after):
        assert client.failures == []
        client.assert_all_there()
