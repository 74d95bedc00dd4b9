"""The commands of the operators' pages, run as written on five machines with a real systemd."""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest

from tests.support.real.commands import DOCTOR
from tests.support.waiting import wait_for
from tests.system.booted_hosts import BootedHosts
from tests.system.packaged_hosts import AS_HDFS, booted, machines_of, package_of, procedure
from tests.system.page_commands import ROOT, Block, commands_of

pytestmark = [pytest.mark.system, pytest.mark.zookeeper, pytest.mark.timeout(1500)]

PAGE = "docs/operators/deployment.md"
NAMES = ("node1", "node2", "node3", "node4", "node5")
INSTALL_CHECKOUT = f"""
ln -s {sys.prefix} /usr/lib/hdfsd
cp {ROOT}/packaging/debian/hdfsd /usr/bin
cp -r {ROOT}/src/hdfsd/tools/deploy/share/hdfsd* /lib/systemd/system
{ROOT}/packaging/debian/postinst configure
"""
"""The effect of the package, with this environment in place of the one that takes long to build."""
SHORT_LIMITS = """
mkdir /etc/systemd/system/hdfsd@datanode.service.d
cd /etc/systemd/system/hdfsd@datanode.service.d
printf '[Service]\\nWatchdogSec=25\\nTimeoutStartSec=40\\n' >limits.conf
systemctl daemon-reload
"""
FOR_THE_SUPERUSER = (
    "haadmin -checkHealth nn1",
    "haadmin -explain --json",
    "dfsadmin -report",
    "dfsadmin -printTopology",
    "dfsadmin -refreshNodes",
    "dfsadmin -safemode enter",
    "dfsadmin -rollingUpgrade query",
    "dfsadmin -reconfig namenode node1:8020 properties",
    "dfsadmin -shutdownDatanode node4:9867",
    "fsck / -list-corruptfileblocks",
)


@pytest.fixture
def hosts(
    tmp_path: Path, network_namespaces: None, need_program: Callable[[str, str], str]
) -> Iterator[BootedHosts]:
    with booted(tmp_path, need_program, *NAMES) as made:
        yield made


def run_in_order(hosts: BootedHosts, *blocks: Block) -> list[str]:
    return [hosts.must(name, block.text) for block in blocks for name in machines_of(block)]


def run_at_once(hosts: BootedHosts, *blocks: Block) -> list[str]:
    def run_on(name: str) -> str:
        return "".join(hosts.must(name, b.text) for b in blocks if name in machines_of(b))

    with ThreadPoolExecutor(len(NAMES)) as pool:
        return list(pool.map(run_on, NAMES))


def shown(hosts: BootedHosts, name: str, daemon: str, field: str) -> str:
    return hosts.must(name, f"systemctl show --value -p {field} hdfsd@{daemon}").strip()


@pytest.mark.soak
def test_the_guide_leads_to_a_cluster_that_fails_over(hosts: BootedHosts) -> None:
    for name in NAMES:
        hosts.must(name, INSTALL_CHECKOUT)
    init, *starts, check, protection = commands_of(PAGE)
    for printed in run_at_once(hosts, init):
        assert printed.endswith("\n".join(block.text for block in starts))
    verify = (
        "systemd-analyze verify hdfsd@zkfc.service hdfsd-zookeeper@1.service hdfsd-snapshots.timer"
    )
    assert hosts.must("node1", verify) == ""
    for command in ("journalnode", "namenode -format"):
        refused = hosts.run("node1", f"hdfsd {command}")
        assert (refused.returncode, "runuser -u hdfs" in refused.stdout) == (1, True)
    assert hosts.must("node1", "ls /var/lib/hdfsd") == ""

    run_at_once(hosts, *starts)
    # The DataNodes may have become ready before the second NameNode started.
    statuses = (partial(shown, hosts, name, "datanode", "StatusText") for name in NAMES[2:])
    for status in statuses:
        wait_for("both reports", lambda status=status: status() == "reported to nn1, nn2")
    (checked,) = run_in_order(hosts, check)
    assert re.search(r"node2:8020 +active", checked)
    assert hosts.must("node1", "find /var/lib/hdfsd ! -user hdfs") == ""

    run_in_order(hosts, protection)
    assert "to trash" in hosts.must("node3", f"{AS_HDFS} dfs -touchz /a; {AS_HDFS} dfs -rm /a")
    listing = partial(hosts.must, "node3", f"{AS_HDFS} dfs -ls -C /data/.snapshot")
    for name in re.findall(r"scheduled-.*", listing()):
        hosts.must("node3", f"{AS_HDFS} dfs -renameSnapshot /data {name} own-{name}")
    hosts.must("node2", "systemctl stop hdfsd-snapshots.timer hdfsd-snapshots.service")
    hosts.must("node2", "systemctl start hdfsd-snapshots.timer")
    wait_for("the timer's snapshot", lambda: "/scheduled-" in listing())

    for command, code in (
        ("haadmin -getAllServiceState", 0),
        ("haadmin -explain", 255),
        ("haadmin -failover nn2 nn1", 255),
        (f"{DOCTOR} --timeout 20", 3),
        ("ok-to-stop --timeout 20 node3", 3),
    ):
        denied = hosts.run("node3", f"hdfsd {command}")
        assert (denied.returncode, "runuser -u hdfs" in denied.stdout) == (code, True), denied
        assert not re.search("nothing is wrong|one active NameNode", denied.stdout)

    assert hosts.must("node2", procedure("daemons")[0].text).startswith("Yes: node2")
    hosts.must("node3", f"{AS_HDFS} dfsadmin -shutdownDatanode node5:9867")
    wait_for("the end", lambda: shown(hosts, "node5", "datanode", "SubState") == "dead")
    assert shown(hosts, "node5", "datanode", "NRestarts") == "0"


@pytest.mark.soak
def test_the_package_serves_through_restarts_and_repairs(
    hosts: BootedHosts, tmp_path: Path
) -> None:
    package = package_of(tmp_path)
    for name in NAMES:
        shutil.copy(package, hosts.file(name, "/root"))
    run_at_once(hosts, *procedure("deployment", "1. Install"))
    assert hosts.must("node1", "realpath /usr/lib/hdfsd/bin/python3").startswith("/usr/lib/hdfsd/")
    assert "Native extension: present" in "".join(run_in_order(hosts, *commands_of(PAGE)))

    def assert_healthy() -> None:
        doctor = f"{AS_HDFS} {DOCTOR} --timeout 20"
        wait_for(
            "a healthy cluster",
            lambda: hosts.run("node4", doctor).returncode == 0,
            details=lambda: hosts.run("node4", doctor).stdout,
        )
        assert "cluster1" in hosts.must("node4", "hdfsd dfs -cat /hdfs-site.xml")

    # A NameNode with a single block would skip safe mode.
    hosts.must("node4", f"{AS_HDFS} dfs -put /etc/hdfsd /etc; systemctl start hdfsd@httpfs")
    as_root = {line: hosts.run("node4", f"hdfsd {line}").stdout for line in FOR_THE_SUPERUSER}
    *before, datanodes = procedure("daemons")
    run_in_order(hosts, *before)
    assert shown(hosts, "node1", "namenode", "StatusText") == "standby"  # Not in safe mode.
    run_in_order(hosts, datanodes)
    assert_healthy()

    hosts.must("node3", "systemctl stop hdfsd@journalnode; rm -r /var/lib/hdfsd/journal")
    assert "journalnode: copied" in run_in_order(hosts, *procedure("journalnodes"))[0]
    hosts.must("node1", "systemctl stop hdfsd@namenode; rm -r /var/lib/hdfsd/name")
    assert "namenode: copied" in run_in_order(hosts, *procedure("namenodes"))[0]
    hosts.must("node4", f"{AS_HDFS} dfsadmin -rollEdits")
    assert_healthy()

    hosts.power_off()
    hosts.boot()
    for name in NAMES:
        hosts.must(name, "systemctl start multi-user.target")
    assert_healthy()

    for name in reversed(NAMES):
        hosts.must(name, "systemctl stop hdfsd@datanode hdfsd@zkfc hdfsd@namenode")
    for name in ("node4", "node5"):
        hosts.must(name, SHORT_LIMITS)
    # This DataNode is not ready, and stands still for longer than both limits.
    hosts.must("node5", "systemctl start --no-block hdfsd@datanode")
    wait_for("a status", lambda: "nn1: " in shown(hosts, "node5", "datanode", "StatusText"))
    hosts.must("node5", "systemctl kill --signal STOP hdfsd@datanode")

    hosts.must("node1", "systemctl start hdfsd@namenode hdfsd@zkfc")
    assert "Safe mode" in shown(hosts, "node1", "namenode", "StatusText")
    hosts.must("node4", "systemctl start hdfsd@datanode; systemctl kill -s STOP hdfsd@datanode")
    wait_for("the watchdog", lambda: shown(hosts, "node4", "datanode", "NRestarts") == "1")
    hosts.must("node5", "systemctl kill -s CONT hdfsd@datanode; systemctl start hdfsd@datanode")
    assert shown(hosts, "node5", "datanode", "NRestarts") == "0"

    assert {command: text for command, text in as_root.items() if "denied" not in text} == {}
