"""A MapReduce job on YARN, with its jar, its logs and the ResourceManager's state in hdfsd.

MapReduce's master and shuffle server listen on all addresses. The test therefore starts another
pytest in a network namespace that has only loopback.
"""

from __future__ import annotations

import random
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.apps.harness import PATIENCE_S, Application, Program, has_only_loopback
from tests.interop.hadoop import JVM, site_xml
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.apps, pytest.mark.timeout(3600)]

ISOLATED = (
    *("unshare", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"),
    *("sh", "-c", 'ip link set lo up && hostname localhost && exec "$@"', "-"),
)
"""The start of a command line. Containers end with the command, although they leave its group."""
SERVERS = "org.apache.hadoop.yarn.server"
LINES = [f"{number:08}" * 32 + "\n" for number in range(3000)]


@pytest.mark.usefixtures("network_namespaces", "hadoop_lib")
def test_in_a_network_of_its_own(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    options = (
        "-q",
        "-m",
        "apps",
        "-o",
        "python_functions=isolated_job",
        f"--basetemp={tmp_path}/in",
    )
    with capfd.disabled():
        subprocess.run([*ISOLATED, sys.executable, "-m", "pytest", *options, __file__], check=True)


def configure(application: Application, hadoop_lib: Path) -> None:
    directory = application.directory
    java = shutil.which("java") or ""
    class_path = f"{application.cluster.conf_dir},{hadoop_lib}/*"
    yarn = {
        "yarn.resourcemanager.hostname": "localhost",
        "yarn.resourcemanager.recovery.enabled": "true",
        "yarn.resourcemanager.fs.state-store.uri": "hdfs://hdfsd/yarn/state",
        "yarn.resourcemanager.connect.retry-interval.ms": "1000",
        "yarn.scheduler.capacity.root.queues": "default",
        "yarn.scheduler.capacity.root.default.capacity": "100",
        "yarn.nodemanager.hostname": "localhost",
        "yarn.nodemanager.aux-services": "mapreduce_shuffle",
        "yarn.nodemanager.admin-env": f"JAVA_HOME={Path(java).resolve().parents[1]}",
        "yarn.nodemanager.local-dirs": str(directory / "local"),
        "yarn.nodemanager.log-dirs": str(directory / "logs"),
        "yarn.nodemanager.remote-app-log-dir": "/yarn/logs",
        "yarn.nodemanager.disk-health-checker.enable": "false",
        "yarn.nodemanager.vmem-check-enabled": "false",
        "yarn.log-aggregation-enable": "true",
    }
    options = " ".join(("-Xmx256m", *JVM))
    mapreduce = {
        "mapreduce.framework.name": "yarn",
        "mapreduce.application.classpath": class_path,
        "mapreduce.task.io.sort.mb": "10",
        "mapreduce.map.java.opts": options,
        "mapreduce.reduce.java.opts": options,
        "yarn.app.mapreduce.am.command-opts": options,
        # A second attempt would hide a failure.
        "mapreduce.map.maxattempts": "1",
        "mapreduce.reduce.maxattempts": "1",
        "mapreduce.reduce.speculative": "false",
        "mapreduce.am.max-attempts": "1",
    }
    (directory / "yarn-site.xml").write_text(site_xml(yarn))
    (directory / "mapred-site.xml").write_text(site_xml(mapreduce))


@pytest.fixture
def isolation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lets programs listen on all addresses, after checking that loopback is the only one."""
    assert has_only_loopback()
    monkeypatch.setattr("tests.support.real.processes.exposed", lambda pid: [])


@pytest.mark.usefixtures("isolation")
def isolated_job_survives_an_outage(application: Application, hadoop_lib: Path) -> None:
    jars, directory = [hadoop_lib], application.directory

    def dfs(*words: str) -> str:
        done = application.cluster.hdfsd("dfs", *words)
        assert done.returncode == 0, done.stderr
        return str(done.stdout.decode())

    def resource_manager(name: str) -> Program:
        return application.java(name, jars, f"{SERVERS}.resourcemanager.ResourceManager")

    configure(application, hadoop_lib)
    first = resource_manager("first")
    application.java("nodemanager", jars, f"{SERVERS}.nodemanager.NodeManager")
    application.compile(Path(__file__).parent / "yarn/Sort.java", jars)
    with zipfile.ZipFile(directory / "sort.jar", "w") as jar:
        for file in directory.glob("Sort*.class"):
            jar.write(file, file.name)
    (directory / "in").write_text("".join(random.Random(1).sample(LINES, len(LINES))))
    dfs("-mkdir", "-p", "/yarn")
    dfs("-put", str(directory / "in"), "/yarn/in")
    client = application.java("client", jars, "Sort", str(directory / "sort.jar"))
    client.finish()

    with application.outage("/yarn/out"):
        first.kill()
        second = resource_manager("second")
        dfs("-touchz", "/yarn/go")
        second.process.wait_for(
            "the end of the recovered job",
            lambda: "finalStatus=" in second.log(),
            PATIENCE_S,
        )
    assert "finalStatus=SUCCEEDED" in second.log()
    assert dfs("-cat", "/yarn/out/part-r-00000") == "".join(LINES)

    def has_logs() -> bool:
        """The NodeManager renames its file to HOST_PORT when the file is complete."""
        return bool(re.search(r"/localhost_\d+$", dfs("-ls", "-R", "/yarn/logs"), re.MULTILINE))

    wait_for("the aggregated logs", has_logs, PATIENCE_S)
