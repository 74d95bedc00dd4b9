"""Real packages under systemd, from an earlier release to the purge, by the manual's commands.

Three machines stand in for the manual's five: node1 and node2 have the DataNodes of the last two.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from hdfsd import __version__
from tests.support.real.commands import DOCTOR
from tests.support.real.releases import LAST_RELEASE, LAST_VERSION
from tests.support.waiting import wait_for
from tests.system.booted_hosts import BootedHosts
from tests.system.packaged_hosts import AS_HDFS, booted, machines_of, package_of, procedure
from tests.system.page_commands import Block, commands_of

pytestmark = [
    pytest.mark.system,
    pytest.mark.zookeeper,
    pytest.mark.soak,
    pytest.mark.timeout(3000),
]

NAMES = ("node1", "node2", "node3")
STAND_INS = {"node4": "node1", "node5": "node2"}
FILES = 20_000
PYTHON = "/usr/lib/hdfsd/bin/python"
DATA, DISK_UNIT = "/var/lib/hdfsd/data", "var-lib-hdfsd-data.mount"
FILL = f"""
mkdir /srv/many; cd /srv/many
seq {FILES} | xargs touch
for number in $(seq 50); do echo $number >$number; done
{AS_HDFS} dfs -put -d -t 16 /srv/many /many
"""
WRITER = """
import os, time
from hdfsd.fsspec import HdfsdFileSystem

# The manual asks for this setting where there are no more DataNodes than replicas.
os.environ["HDFS-SITE.XML_dfs.client.write.exclude.nodes.cache.expiry.interval.millis"] = "1000"
with HdfsdFileSystem() as fs, fs.open("/written/log", "wb") as log:
    number = 0
    while not os.path.exists("/srv/stop"):
        number += 1
        fs.pipe_file(f"/written/{number:06}", b"%d\\n" % number)
        log.write(b"%d\\n" % number)
        log.flush()
        print(number, flush=True)
        time.sleep(0.5)
"""
"""A client that keeps one file open, creates others, and ends at its first error."""
LATE_DISK = f"""
systemctl stop hdfsd@datanode
mv {DATA} /srv/disk
install -d -o hdfs -g hdfs {DATA}
cd /etc/systemd/system
cat >spin-up.service <<END
[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'until test -e /run/spinning; do sleep 0.2; done'
END
cat >{DISK_UNIT} <<END
[Unit]
DefaultDependencies=no
Requires=spin-up.service
After=spin-up.service
[Mount]
What=/srv/disk
Where={DATA}
Options=bind
[Install]
WantedBy=multi-user.target
END
systemctl enable {DISK_UNIT}
"""
"""Moves a DataNode's blocks to a disk that is mounted only when /run/spinning exists."""
FURTHER_UNITS = """
printf 'SOURCE=hdfs://cluster1/written\\nTARGET=hdfs://cluster1/copy\\n' >/etc/hdfsd/mirror-data.env
systemctl enable --now hdfsd-mirror@data hdfsd-snapshots.timer
address=$(getent hosts node1 | sed 's/[0-9]* .*/200/')
hdfsd init --force --address $address node1 node2 node3 >steps
grep -E '^(cp|systemctl) .*hdfsd-keepalived' steps | sh -e
for unit in hdfsd-mirror@data hdfsd@tickler hdfsd-keepalived; do systemctl is-active $unit; done
"""


def follow(hosts: BootedHosts, *blocks: Block, stand_ins: bool = True) -> str:
    printed = ""
    for block in blocks:
        text = block.text.replace(" node4 node5", "").replace("node5", STAND_INS["node5"])
        named = [name for name in machines_of(block) if stand_ins or name in NAMES]
        for name in dict.fromkeys(STAND_INS.get(name, name) for name in named):
            printed += hosts.must(name, text)
    return printed


def until(hosts: BootedHosts, name: str, script: str) -> None:
    wait_for(
        script,
        lambda: hosts.run(name, script).returncode == 0,
        details=lambda: hosts.run(name, script).stdout,
    )


def hand_out(hosts: BootedHosts, package: Path) -> None:
    for name in NAMES:
        hosts.must(name, "rm -f hdfsd_*.deb")
        shutil.copy(package, hosts.file(name, "/root"))


def assert_healthy(hosts: BootedHosts) -> None:
    until(hosts, "node3", f"{AS_HDFS} {DOCTOR} --timeout 20")
    assert hosts.must("node3", "hdfsd dfs -count /many").split()[1] == str(FILES)
    assert hosts.must("node3", "hdfsd dfs -cat /many/{1..50}") == hosts.must("node3", "seq 50")


def install(hosts: BootedHosts) -> None:
    *steps, _protection, _purge = procedure("deployment")  # The old release has no policies.
    follow(hosts, *steps)
    hosts.must("node3", FILL)


@contextmanager
def writer(hosts: BootedHosts) -> Iterator[None]:
    """Runs a client of the installed release, from files that the upgrade does not replace."""
    hosts.file("node3", "/srv/writer.py").write_text(WRITER)
    hosts.must(
        "node3",
        "cp -a /usr/lib/hdfsd /srv/client; chmod 644 /srv/writer.py\n"
        "systemd-run -u writer --remain-after-exit --uid hdfs -E HADOOP_CONF_DIR=/etc/hdfsd"
        " -p StandardOutput=file:/srv/acknowledged -p StandardError=journal"
        " /srv/client/bin/python /srv/writer.py",
    )
    until(hosts, "node3", "test -s /srv/acknowledged")
    yield
    hosts.must("node3", "touch /srv/stop")
    until(hosts, "node3", "systemctl show -p MainPID writer | grep =0")
    hosts.must("node3", "journalctl -u writer; systemctl is-active writer")
    acknowledged = hosts.must("node3", "cat /srv/acknowledged")
    for path in ("/written/log", "/written/0*"):
        assert hosts.must("node3", f"hdfsd dfs -cat '{path}'") == acknowledged


def upgrade(hosts: BootedHosts) -> None:
    with writer(hosts):
        printed = follow(hosts, *procedure("upgrades"), stand_ins=False)
    assert "Rolling upgrade is finalized" in printed
    for name in NAMES:
        assert __version__ in hosts.must(name, "hdfsd version")


def use_extras(hosts: BootedHosts) -> None:
    """Saves an image and turns it into Parquet, and loads the client for S3."""
    for block in commands_of("docs/operators/usage.md"):
        if "-saveNamespace" in block.text or "Parquet" in block.text:
            hosts.must("node3", "cd /var/lib/hdfsd\n" + block.text.replace("hdfsd", AS_HDFS))
    count = "import s3fs, sys, pyarrow.parquet as p; print(p.read_metadata(sys.argv[1]).num_rows)"
    assert int(hosts.must("node3", f"{PYTHON} -c '{count}' /var/lib/hdfsd/inodes.parquet")) > FILES


def boot_with_a_late_disk(hosts: BootedHosts) -> None:
    hosts.must("node3", LATE_DISK)
    hosts.power_off()
    hosts.boot()
    for name in NAMES[:2]:
        hosts.must(name, "systemctl start multi-user.target")
    until(hosts, "node3", f"systemctl show -p StatusText hdfsd@datanode | grep 'mount of {DATA}'")
    assert hosts.must("node3", f"ls -A {DATA}") == ""
    hosts.must("node3", "touch /run/spinning")
    until(hosts, "node3", "systemctl is-active hdfsd@datanode")
    assert hosts.must("node3", "systemctl show --value -p NRestarts hdfsd@datanode") == "0\n"


def back_up_and_restore(hosts: BootedHosts) -> None:
    steps = {block.title: block.text for block in commands_of("docs/operators/backup.md")}
    printed = hosts.must("node3", steps["once"] + steps["regularly"])
    assert (printed.count("is intact"), "warning" in printed) == (2, False), printed
    hosts.must("node3", f"{AS_HDFS} dfs -mv /many /renamed")
    for name in NAMES[:2]:
        for copy, path in ((shutil.copytree, "/backups"), (shutil.copy, "/etc/hdfsd-passphrase")):
            copy(hosts.file("node3", path), hosts.file(name, path))
        hosts.must(name, steps["on each machine with a copy"])
    assert "Nothing was written" in hosts.must("node1", steps["first"])
    for name in NAMES:
        hosts.must(name, "systemctl stop 'hdfsd@*'")
    for role, directory, names in (
        ("namenode", "name", NAMES[:2]),
        ("journalnode", "journal", NAMES),
    ):
        for name in names:
            hosts.must(name, f"mkdir {directory}; mv /var/lib/hdfsd/{directory}/* {directory}")
            hosts.must(name, steps[f"on each {role}"])
    for name in NAMES:
        hosts.must(name, "systemctl start --no-block multi-user.target")


def decommission(hosts: BootedHosts) -> None:
    hosts.must("node3", f"{AS_HDFS} dfs -setrep 2 /hdfs-site.xml /written /many/{{1..50}}")
    until(hosts, "node3", f"{AS_HDFS} fsck / | grep -E 'Over-replicated blocks:\\s+0 '")
    follow(hosts, *procedure("datanodes"))
    assert hosts.run(STAND_INS["node5"], "systemctl is-active hdfsd@datanode").returncode
    # Each of the two remaining DataNodes must now have every block.
    blocks = f"find {DATA} -name 'blk_*.meta' -printf '%f\\n' | sort"
    wait_for("equal blocks", lambda: hosts.must("node1", blocks) == hosts.must("node3", blocks))
    assert hosts.must("node3", "hdfsd dfs -cat /many/{1..50}") == hosts.must("node3", "seq 50")


def purge(hosts: BootedHosts) -> None:
    hosts.must("node1", FURTHER_UNITS)
    follow(hosts, *procedure("deployment", "Remove the package"))
    for name in NAMES:
        assert hosts.run(name, "ps h -u hdfs,zookeeper -C keepalived").stdout == ""
        assert hosts.must(name, "systemctl list-units --no-legend 'hdfsd*'") == ""
        assert hosts.must(name, "find /etc/systemd/system -type l -name 'hdfsd*'") == ""
        assert hosts.must(name, "find /usr/lib /var/cache -maxdepth 1 -name 'hdfsd*'") == ""
        hosts.must(name, f"test -d {DATA}/current; test -f /etc/hdfsd/hdfs-site.xml")


@pytest.mark.usefixtures("network_namespaces")
def test_the_package_works_through_its_whole_life(
    tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    need_program("/usr/sbin/keepalived", "keepalived")
    old, new = package_of(tmp_path, LAST_VERSION, LAST_RELEASE), package_of(tmp_path)
    with booted(tmp_path, need_program, *NAMES) as hosts:
        hand_out(hosts, old)
        install(hosts)
        hand_out(hosts, new)
        for step in (upgrade, use_extras, boot_with_a_late_disk, back_up_and_restore):
            step(hosts)
            assert_healthy(hosts)
        decommission(hosts)
        purge(hosts)
