"""The shipped units under a real systemd: mounts, logs and restrictions."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.conftest import missing
from tests.support.waiting import wait_for
from tests.system.booted_hosts import BootedHosts, own_cgroup
from tests.system.operations.test_deployment import INSTALL_CHECKOUT

pytestmark = [pytest.mark.system, pytest.mark.timeout(600)]

Shell = Callable[[str], str]
INIT = "hdfsd init --force node1 node2 node3"
LATE_DISK = """
install -d -o hdfs /home/disk-1 /srv/disk
echo '/srv/disk /home/disk-1 none bind,nofail,x-systemd.requires=spin-up.service' >>/etc/fstab
cat >/etc/systemd/system/spin-up.service <<END
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'until test -e /run/spinning; do sleep 0.1; done'
END
systemctl daemon-reload
"""
DEAD_DISK = """
install -d -o hdfs /dead
echo 'none /dead no-such-type nofail' >>/etc/fstab
systemctl daemon-reload
! systemctl start /dead
"""


@pytest.fixture
def sh(
    tmp_path: Path, network_namespaces: None, need_program: Callable[[str, str], str]
) -> Iterator[Shell]:
    need_program("/lib/systemd/systemd", "systemd")
    cgroup = own_cgroup()
    if cgroup is None:
        missing("systemd can't run here: there is no writable cgroup2 hierarchy")
    assert cgroup is not None
    hosts = BootedHosts(tmp_path, cgroup, "node1")
    try:
        hosts.make()
        hosts.must("node1", INSTALL_CHECKOUT)
        yield partial(hosts.must, "node1")
    finally:
        hosts.close()


def await_output(sh: Shell, command: str, text: str) -> None:
    wait_for(text, lambda: text in sh(f"{command} || :"), details=lambda: sh("journalctl -n 25"))


def override(sh: Shell, unit: str, *lines: str) -> None:
    directory, text = f"/etc/systemd/system/{unit}.service.d", "\n".join(("[Service]", *lines))
    sh(f"mkdir -p {directory}; cat >{directory}/override.conf <<'END'\n{text}\nEND")
    sh("systemctl daemon-reload")


def test_a_daemon_waits_for_its_disk_and_stops_before_it(sh: Shell) -> None:
    sh(f"{LATE_DISK} ln -s /home/disk-1 /link; {INIT} -D dfs.journalnode.edits.dir=/link/journal")
    sh("systemctl start --no-block hdfsd@journalnode")
    await_output(sh, "systemctl status hdfsd@journalnode", "waiting for the mount of /home/disk-1")
    assert sh("ls /home/disk-1") == ""
    sh("touch /run/spinning; systemctl start /home/disk-1 hdfsd@journalnode")
    assert sh("systemctl show --value -p OOMPolicy hdfsd@journalnode") == "continue\n"

    override(sh, "hdfsd@journalnode", "ExecStop=sh -c 'sleep 1; touch /link/last-write'")
    sh("systemctl restart hdfsd@journalnode; rm /link/last-write")
    # These targets are a shutdown without its last step, so the result can still be read.
    ends = "shutdown.target umount.target"
    target = f"[Unit]\nDefaultDependencies=no\nRequires={ends}\nAfter={ends}"
    sh(f"echo '{target}' >/etc/systemd/system/down.target; systemctl start down.target")
    assert sh("ls /home/disk-1") == ""
    assert "hdfsd" not in sh("journalctl -p err")
    assert "last-write" in sh("ls /srv/disk")


@pytest.mark.soak
def test_a_journalnode_outlasts_a_failed_mount_and_never_formats_its_mount_point(sh: Shell) -> None:
    """The units of `hdfsd init` name no mount, because systemd would give up on a failed one."""
    sh(
        f"{DEAD_DISK} {INIT} --storage /dead -D dfs.namenode.name.dir=/tmp/name"
        " -D dfs.namenode.shared.edits.dir=qjournal://node1:8485/cluster1"
    )
    sh("cp -r /etc/hdfsd/systemd/hdfsd* /etc/systemd/system")
    sh("systemctl daemon-reload; systemctl start --no-block hdfsd@journalnode")
    await_output(sh, "systemctl status hdfsd@journalnode", "waiting for the mount of /dead")
    sh("mount -t tmpfs -o uid=hdfs none /dead")
    await_output(sh, "systemctl is-active -q hdfsd@journalnode && echo runs", "runs")

    sh("umount --lazy /dead")
    assert "its disk is not mounted" in sh("! runuser -u hdfs -- hdfsd namenode -format 2>&1")
    assert sh("find /dead -type f") == ""


@pytest.mark.soak
def test_a_datanode_waits_for_a_late_disk_but_not_for_a_dead_one(sh: Shell) -> None:
    sh(
        f"{LATE_DISK}{DEAD_DISK} {INIT} -D dfs.datanode.failed.volumes.tolerated=-1"
        " -D dfs.datanode.data.dir=/home/disk-1/data,/dead/data,/tmp/data,/usr/local/data"
        " -D dfs.datanode.address=0.0.0.0:1004 -D dfs.client.read.shortcircuit=true"
        " -D dfs.domain.socket.path=/var/lib/hdfsd/socket -D dfs.replication=1"
        " -D dfs.namenode.shared.edits.dir=file:///var/lib/hdfsd/shared"
        " -D dfs.ha.automatic-failover.enabled=false"
    )
    sh("install -d -o hdfs /usr/local/data; runuser -u hdfs -- hdfsd namenode -format")
    override(sh, "hdfsd@datanode", "AmbientCapabilities=CAP_NET_BIND_SERVICE")
    sh("systemctl start --no-block /home/disk-1 hdfsd@datanode; systemctl start hdfsd@namenode")
    await_output(sh, "systemctl list-jobs", "hdfsd-mounts-datanode")
    assert sh("systemctl show --value -p MainPID hdfsd@datanode") == "0\n"
    sh("runuser -u hdfs -- hdfsd haadmin -transitionToActive --forceactive nn1")
    sh("touch /run/spinning; systemctl start hdfsd@datanode")
    sh("ls {/srv/disk,/tmp,/usr/local}/data/current/VERSION")
    assert sh("find /dead -type f") == ""
    assert "/dead/data" in sh("journalctl --sync; journalctl -p warning -u hdfsd@datanode")

    sh("echo content | runuser -u hdfs -- hdfsd dfs -put - /file")
    assert sh("hdfsd --loglevel ERROR dfs -cat /file") == "content\n"
    assert re.search(r'"BytesRead" ?: 0,', sh("curl -s http://node1:9864/jmx"))  # A short circuit.
    pid = sh("systemctl show -p MainPID hdfsd@datanode")
    sh("umount --lazy /home/disk-1")
    await_output(sh, "systemctl is-active /home/disk-1", "inactive")
    assert (
        sh("systemctl is-active -q hdfsd@datanode; systemctl show -p MainPID hdfsd@datanode") == pid
    )


@pytest.mark.soak
def test_a_daemon_can_be_stopped_while_it_waits(sh: Shell) -> None:
    sh(f"{LATE_DISK} systemctl start --no-block /home/disk-1")
    for tolerated, sign in enumerate(("waiting for the mount", "hdfsd-mounts-datanode-")):
        sh(
            f"{INIT} -D dfs.datanode.failed.volumes.tolerated={tolerated}"
            " -D dfs.datanode.data.dir=/home/disk-1/data,/tmp/data"
        )
        sh("systemctl start --no-block hdfsd@datanode")
        await_output(sh, "systemctl list-jobs; systemctl show -p StatusText hdfsd@datanode", sign)
        sh("systemctl stop hdfsd@datanode")
        assert sh("systemctl show --value -p Result hdfsd@datanode") == "success\n"
        assert "hdfsd" not in sh("systemctl list-jobs")


@pytest.mark.soak
def test_a_mount_that_never_ends_delays_a_daemon_for_a_limited_time(sh: Shell) -> None:
    sh("sed -i 's/timeout 120/timeout 2/' /lib/systemd/system/hdfsd@.service.d/*")
    sh(
        f"{LATE_DISK} {INIT} -D dfs.datanode.failed.volumes.tolerated=1"
        " -D dfs.datanode.data.dir=/home/disk-1/data,/tmp/data"
    )
    sh("systemctl start --no-block /home/disk-1 hdfsd@datanode")
    starts = "journalctl -u hdfsd@datanode | grep -c STARTUP_MSG"
    await_output(sh, starts, "1")
    sh("systemctl restart --no-block hdfsd@datanode")
    await_output(sh, starts, "2")
    sh("systemctl is-active 'hdfsd-mounts-datanode-*'")


LOGGER = r"""
import logging
from hdfsd.io.process import logs
logs.set_up_logging()
with logs.logs_in_background():
    for shift in range(3):
        logging.info("forged\n<0>forged\0<0>forged" + "x" * shift + "<0>" * 40_000)
    logs.copy_to_log("2026-01-01 00:00:00,000 INFO audit: forged" + "<0>" * 40_000 + "\n")
    logging.warning("careful\n<7>hidden")
1 / 0
"""


def test_the_journal_has_the_priorities_of_events(sh: Shell) -> None:
    sh(f"{INIT}; cat >/opt/logger.py <<'END'{LOGGER}END")
    for form, daemon in (("text", "kms"), ("json", "httpfs")):
        unit, show = f"hdfsd@{daemon}", f"journalctl -a -o cat -t hdfsd-{daemon} -p"
        lines = (f"Environment=HDFSD_LOG_FORMAT={form}", "Restart=no", "ExecStart=")
        override(sh, unit, *lines, f"ExecStart={sys.executable} /opt/logger.py")
        sh(f"! systemctl start {unit}")
        await_output(sh, f"{show} crit", "ZeroDivisionError")
        warnings = sh(f"{show} warning")
        assert all(word in warnings for word in ("careful", "hidden", "Traceback"))
        assert "0>" not in warnings
        assert "forged" in sh(f"{show} info..info")
        if form == "json":
            levels = [json.loads(line)["level"] for line in warnings.splitlines()]
            assert levels == ["WARNING", "CRITICAL"]
        override(sh, unit, *lines, "ExecStart=/usr/bin/hdfsd datanode -wrong")
        sh(f"! systemctl start {unit}")
        await_output(sh, f"{show} err", "takes no argument")


def test_only_the_controller_may_gain_privileges(sh: Shell) -> None:
    sh(f"{INIT}; install -m 4755 /bin/cat /opt/cat-as-root")
    seen = {}
    for daemon in ("zkfc", "namenode"):
        start = "ExecStart=/opt/cat-as-root /proc/self/status"
        output = f"StandardOutput=file:/run/{daemon}"
        override(
            sh,
            f"hdfsd@{daemon}",
            "Type=oneshot",
            "ExecStart=",
            start,
            output,
            "StandardError=journal",
        )
        lines = sh(f"systemctl start hdfsd@{daemon}; cat /run/{daemon}").splitlines()
        seen[daemon] = {name: values for name, *values in map(str.split, lines)}
    wait_for("the end of all units", lambda: not sh("systemctl --no-legend list-units 'hdfsd-m*'"))
    assert seen["zkfc"]["CapEff:"] == sh("grep CapEff /proc/1/status").split()[1:]
    assert seen["zkfc"]["Uid:"][1] == "0"
    assert seen["namenode"]["Uid:"][1] != "0"


@pytest.mark.zookeeper
@pytest.mark.soak
def test_zookeeper_logs_with_priorities(sh: Shell, need_program: Callable[[str, str], str]) -> None:
    need_program("/usr/share/zookeeper/bin/zkServer.sh", "zookeeper")
    sh(f"{INIT}; systemctl start hdfsd-zookeeper@1")
    show = "journalctl -o cat -t hdfsd-zookeeper -p"
    await_output(sh, f"{show} warning", "WARN QuorumCnxManager")
    assert "INFO " not in sh(f"{show} warning")
    assert {line.split()[0] for line in sh(f"{show} info..info").splitlines()} == {"INFO"}


@pytest.mark.soak
@pytest.mark.zookeeper
def test_zookeeper_starts_from_its_log_alone_only_while_it_has_its_first_snapshot(
    sh: Shell, need_program: Callable[[str, str], str]
) -> None:
    need_program("/usr/share/zookeeper/bin/zkServer.sh", "zookeeper")
    sh(f"{INIT}; systemctl start hdfsd-zookeeper@1")
    show = "journalctl -o cat -t hdfsd-zookeeper"
    await_output(sh, show, "WARN QuorumCnxManager")
    assert "zookeeper.snapshot.trust.empty : false" in sh(show)
    sh("test -e /var/lib/hdfsd-zookeeper/version-2/snapshot.0; systemctl restart hdfsd-zookeeper@1")
    await_output(sh, show, "zookeeper.snapshot.trust.empty : true")


@pytest.mark.soak
def test_the_address_and_a_mirror_work_within_their_restrictions(
    sh: Shell, need_program: Callable[[str, str], str]
) -> None:
    need_program("keepalived", "keepalived")
    address = sh("getent hosts node1").split()[0].rpartition(".")[0] + ".99"
    printed = sh(
        f"{INIT} --address {address} -D dfs.ha.automatic-failover.enabled=false"
        " -D dfs.namenode.shared.edits.dir=file:///var/lib/hdfsd/shared"
    )
    hdfsd = "runuser -u hdfs -- hdfsd"
    sh(f"{hdfsd} namenode -format; systemctl start hdfsd@namenode")
    sh(f"{hdfsd} haadmin -transitionToActive --forceactive nn1")
    sh("\n".join(printed.splitlines()[-2:]))
    await_output(sh, "ip address", f"{address}/32")
    assert sh("systemctl show --value -p NRestarts hdfsd@tickler") == "0\n"
    sh("systemctl stop hdfsd-keepalived")
    assert f"{address}/32" not in sh("ip address")

    sh(f"{hdfsd} dfs -mkdir -p /source/copied /target")
    sh(f"for top in /source /target; do {hdfsd} dfsadmin -allowSnapshot $top; done")
    sh(r"printf 'SOURCE=/source\nTARGET=/target\n' >/etc/hdfsd/mirror-a.env")
    sh("systemctl start hdfsd-mirror@a")
    await_output(sh, f"{hdfsd} dfs -ls /target", "/target/copied")
