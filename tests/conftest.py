"""Adapter. What tests share: clusters, a ZooKeeper, Hadoop's jars; and what CI insists on."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import hypothesis
import pytest

from hdfsd.base import native
from hdfsd.base.config.sizes import OFF
from hdfsd.io.process import code_copy
from hdfsd.testing import Cluster
from hdfsd.testing.minicluster.realm import PACKAGES as KERBEROS_PACKAGES
from hdfsd.testing.minicluster.realm import Realm
from tests.support.real.directory import Directory, running_directory
from tests.support.real.kdc import running_realm
from tests.support.real.lease_servers import KUBERNETES_BIN
from tests.support.real.loop_disks import LoopDisks
from tests.support.real.mini_cluster import PATIENT, MiniCluster, StartCluster, clusters
from tests.support.real.processes import Processes
from tests.support.real.zookeeper import ZooKeeper
from tests.support.sizes import SetSizes, default_sizes
from tests.support.waiting import PATIENCE_S

ROOT = Path(__file__).resolve().parent.parent
ZOOKEEPER_ENV = Path("/usr/share/zookeeper/bin/zkEnv.sh")
NETTY_CODEC = "/usr/share/java/netty-codec.jar"
"""What Debian's ZooKeeper needs for TLS and does not name."""
ZOOKEEPER_MAIN = "org.apache.zookeeper.server.ZooKeeperServerMain"

JDK = Path("/usr/lib/jvm/default-java")
"""Debian's JDK, which `make` chooses too. Hadoop 3.4 fails from Java 23 on."""
if JDK.exists() and os.environ.get("JAVA_HOME") != str(JDK):
    os.environ |= {"JAVA_HOME": str(JDK), "PATH": f"{JDK}/bin:{os.environ['PATH']}"}

# The same examples every time, and no deadline on a machine that is shared.
hypothesis.settings.register_profile("hdfsd", derandomize=True, deadline=None, max_examples=60)
hypothesis.settings.load_profile("hdfsd")

if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    # A shell without job control starts background jobs like this. The commands that tests
    # interrupt would inherit it.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGQUIT, signal.SIG_DFL)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Unit tests run last. Their files are short, so all workers then end at about one time."""
    items.sort(key=lambda item: item.path.is_relative_to(ROOT / "tests/unit"))


def pytest_make_parametrize_id(val: object, argname: str) -> str | None:
    """Binary parameters stay out of the names of tests: compressed data contains the time, and then
    the workers of pytest-xdist would collect different tests."""
    is_binary = isinstance(val, bytes) and not (val.isascii() and val.decode().isprintable())
    return argname if is_binary else None


@pytest.fixture(scope="module", params=[1, OFF], ids=["columns", "one by one"])
def both_ways_to_load(request: pytest.FixtureRequest) -> Iterator[None]:
    """Images are loaded and saved as large ones are, then as small ones."""
    with default_sizes(columns_from=request.param):
        yield


@pytest.fixture
def set_sizes() -> Iterator[SetSizes]:
    """Changes the default sizes (config.sizes) until the test ends."""
    with ExitStack() as stack:
        yield lambda **sizes: stack.enter_context(default_sizes(**sizes))


@pytest.fixture(params=[pytest.param("planted", marks=pytest.mark.planted), "unplanted"])
def find_bug(request: pytest.FixtureRequest) -> Callable[..., None]:
    """Runs a test twice: a seed must find the planted bug, and must hold without that bug."""
    from tests.sim import bug_search

    return bug_search.find_planted if request.param == "planted" else bug_search.hold_unplanted


def missing(what: str) -> None:
    """Skips a test whose program is missing. With CI=true, tests.support.skips fails it."""
    pytest.skip(what)


@pytest.fixture(scope="session")
def extension() -> None:
    """Requires the native extension."""
    if os.environ.get("HDFSD_NATIVE") == "0":
        pytest.skip("this run is without the extension")
    if not native.AVAILABLE:
        missing(f"no extension: {native.WHY_MISSING}")


@pytest.fixture(params=["Rust", "Python"])
def both_twins(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """The test runs with the extension, then without it."""
    if request.param == "Rust":
        request.getfixturevalue("extension")
    else:
        monkeypatch.setattr(native, "AVAILABLE", False)


@pytest.fixture(scope="session")
def need_program() -> Callable[[str, str], str]:
    """The path of a program that a Debian package brings."""

    def need(command: str, package: str) -> str:
        found = shutil.which(command, path=f"{os.environ['PATH']}:/usr/sbin:/sbin")
        if found is None:
            missing(f"no {command}: apt-get install {package}")
        assert found is not None
        return found

    return need


@pytest.fixture(scope="session")
def network_namespaces(need_program: Callable[[str, str], str]) -> None:
    """Machines of a test may be made (tests/system/machines)."""
    need_program("ip", "iproute2")
    name = f"hdfsd{os.getpid()}probe"
    if subprocess.run(["ip", "netns", "add", name], check=False, capture_output=True).returncode:
        missing("no network namespaces: who runs this may not make them")
    subprocess.run(["ip", "netns", "del", name], check=True)


@pytest.fixture(scope="session")
def loop_devices(need_program: Callable[[str, str], str]) -> None:
    """Requires what tests.support.real.loop_disks needs."""
    need_program("mkfs.ext4", "e2fsprogs")
    if os.geteuid() or not os.access("/dev/loop-control", os.W_OK):
        missing("no loop devices: they need root and /dev/loop-control")


@pytest.fixture
def loop_disks(loop_devices: None, processes: Processes, tmp_path: Path) -> Iterator[LoopDisks]:
    """The real disks of one test. They are thawed before its `processes` are killed."""
    with LoopDisks(tmp_path / "images") as disks:
        yield disks


@pytest.fixture(scope="session")
def hadoop_lib() -> Path:
    """The directory of Apache Hadoop's jars."""
    from tests.interop import hadoop

    found = hadoop.jars()
    if found is None:
        missing("no Hadoop jars or no Java: make interop installs both")
    assert found is not None
    return found


@pytest.fixture
def processes(tmp_path: Path) -> Iterator[Processes]:
    """The real processes of one test, which are killed at its end."""
    with Processes(tmp_path) as started:
        yield started


@pytest.fixture(scope="session")
def zookeeper_command() -> list[str]:
    """What starts a server; it wants a configuration file, or port, directory and tick time."""
    class_path = _zookeeper_class_path()
    if class_path is None or shutil.which("java") is None:
        missing("no ZooKeeper server: apt-get install zookeeper")
    command = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
    return [
        *command,
        "-Dzookeeper.admin.enableServer=false",
        "-cp",
        f"{class_path}",
        ZOOKEEPER_MAIN,
    ]


@pytest.fixture(scope="module")
def zookeeper(
    tmp_path_factory: pytest.TempPathFactory, zookeeper_command: list[str]
) -> Iterator[ZooKeeper]:
    """Debian's ZooKeeper on a free port, empty."""
    with ZooKeeper(zookeeper_command, tmp_path_factory.mktemp("zookeeper")) as server:
        server.wait_until_serving()
        yield server


@pytest.fixture(scope="session")
def site_programs(
    network_namespaces: None,
    hadoop_lib: Path,
    zookeeper_command: list[str],
    need_program: Callable[[str, str], str],
) -> None:
    """Requires what a site of `hdfsd init` needs (tests/interop/outages)."""
    need_program("nft", "nftables")


@pytest.fixture(scope="session")
def etcd_programs(need_program: Callable[[str, str], str]) -> None:
    need_program("etcd", "etcd-server")
    need_program("etcdctl", "etcd-client")


@pytest.fixture(scope="session")
def kubernetes_programs(etcd_programs: None) -> None:
    if not (KUBERNETES_BIN / "kube-apiserver").exists():
        missing(f"no kube-apiserver in {KUBERNETES_BIN}: make test-packages, with micromamba")


@pytest.fixture(scope="session")
def kerberos(need_program: Callable[[str, str], str]) -> None:
    """Requires the programs of MIT Kerberos."""
    for program, package in KERBEROS_PACKAGES.items():
        need_program(program, package)


@pytest.fixture(scope="module")
def realm(kerberos: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Realm]:
    """A KDC for the tests of a module."""
    with running_realm(tmp_path_factory.mktemp("kdc")) as running:
        yield running


@pytest.fixture(scope="module")
def ldap(
    need_program: Callable[[str, str], str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Directory]:
    """An LDAP directory for the tests of a module."""
    with running_directory(
        need_program("slapd", "slapd"), tmp_path_factory.mktemp("ldap")
    ) as found:
        yield found


def _zookeeper_class_path() -> str | None:
    """What Debian's own start script would use; else the jars of Hadoop, which bring it too."""
    if ZOOKEEPER_ENV.exists():
        script = f'ZOOCFGDIR=/etc/zookeeper/conf; . {ZOOKEEPER_ENV}; echo "$CLASSPATH"'
        done = subprocess.run(["bash", "-c", script], capture_output=True, text=True, check=False)
        if done.stdout.strip():
            return f"{done.stdout.strip()}:{NETTY_CODEC}"
    from tests.interop import hadoop

    lib = hadoop.jars()
    return None if lib is None else f"{lib}/*"


@pytest.fixture(scope="module")
def start_cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[StartCluster]:
    """Starts clusters that end with the module. Their time limits are PATIENT, except in tests of
    other projects' software, which gets the cluster that users get."""
    is_foreign = any(map(request.node.get_closest_marker, ("interop", "apps")))
    keys = {} if is_foreign else PATIENT
    with clusters(lambda: tmp_path_factory.mktemp("cluster"), keys) as start:
        yield start


@pytest.fixture
def start_own_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StartCluster]:
    """Starts clusters that end with the test."""
    with clusters(lambda: tmp_path_factory.mktemp("cluster"), PATIENT) as start:
        yield start


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    """One ordinary cluster for the tests of a module."""
    return start_cluster()


@pytest.fixture(scope="module")
def hdfs_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """The plugin's fixture, but for one module, because no process may outlast a module. The
    module's HDFS_CLUSTER has further arguments."""
    options = {"faults": True, **getattr(request.module, "HDFS_CLUSTER", {})}
    options["settings"] = PATIENT | options.get("settings", {})
    with Cluster(timeout=PATIENCE_S, **options) as started:
        yield started


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    """Chromium (tests.support.real.browser)."""
    from tests.support.real.browser import SETTING, chromium, program

    found = program()
    if found is None:
        missing(f"no Chromium on PATH or in {SETTING}: apt-get install chromium")
    assert found is not None
    with chromium(found) as started:
        yield started


@pytest.fixture
def page(browser: Any) -> Iterator[Any]:
    """An empty page; errors of its scripts fail the test."""
    from playwright.sync_api import expect

    context = browser.new_context()
    opened = context.new_page()
    opened.set_default_timeout(30_000)
    expect.set_options(timeout=30_000)
    complaints: list[str] = []
    opened.on("pageerror", lambda error: complaints.append(str(error)))
    opened.on("dialog", lambda dialog: complaints.append(f"a script ran: {dialog.message}"))
    yield opened
    context.close()
    assert complaints == []


@pytest.fixture(scope="session")
def fuse(need_program: Callable[[str, str], str]) -> None:
    """Requires FUSE, and root, who may mount for other users too."""
    need_program("fusermount3", "fuse3")
    if os.geteuid() or not os.path.exists("/dev/fuse"):
        missing("the tests of mounts need root and /dev/fuse")


@pytest.fixture(autouse=True, scope="session")
def code_of_the_checkout() -> None:
    """Keeps daemons that run inside pytest from moving its imports to a copy of the code."""
    code_copy._copy = str(ROOT / "src")
