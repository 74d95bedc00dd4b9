"""What this machine knows: addresses, directories and mounts."""

from __future__ import annotations

import subprocess
import sys
import threading
from pathlib import Path

from hdfsd.base.config.nameservices import LOCATION
from hdfsd.tools.doctor.commands.doctor_machine import _in_time, this_machine
from tests.support.fakes.described_cluster import HA, SINGLE, settings

UNKNOWN = "x" * 64
"""Too long for a host name, so no name server is asked."""
LOCAL = {
    **HA,
    "dfs.namenode.rpc-address.ns.nn1": "localhost:8020",
    "dfs.namenode.rpc-address.ns.nn2": f"{UNKNOWN}:8020",
    "dfs.namenode.shared.edits.dir": "qjournal://localhost:8485/ns",
    "ha.zookeeper.quorum": "localhost:2181",
}


def test_addresses_and_directories(tmp_path: Path) -> None:
    current = tmp_path / "name/current"
    current.mkdir(parents=True)
    (current / "VERSION").write_text("clusterID=CID-5\n")
    (current / LOCATION).write_text("local\n")
    conf = settings(
        LOCAL,
        dfs__namenode__name__dir=f"file://{tmp_path}/name,{tmp_path}/missing",
        dfs__journalnode__edits__dir=str(tmp_path),
        dfs__datanode__data__dir=f"[SSD]file://{tmp_path}/name",
    )
    machine = this_machine(conf, 20)
    assert machine.addresses["localhost"]
    assert machine.addresses[UNKNOWN] == ()
    found = {(directory.daemon, directory.path): directory for directory in machine.directories}
    formatted = found["NameNode nn1", f"{tmp_path}/name"]
    assert formatted.version == {"clusterID": "CID-5"}
    assert formatted.edits_location == "local"
    assert 0 < formatted.free <= formatted.total
    assert formatted.user_pid == 0
    assert not found["NameNode nn1", f"{tmp_path}/missing"].exists
    assert not found["JournalNode localhost:8485", f"{tmp_path}/ns"].exists
    assert found["DataNode of this machine", f"{tmp_path}/name"].exists
    assert not [daemon for daemon, _ in found if "nn2" in daemon]


def test_the_file_system_of_shared_directories(tmp_path: Path) -> None:
    conf = settings(
        SINGLE, dfs__namenode__shared__edits__dir="file:///proc/edits", hdfsd__ha__lock__dir="/lock"
    )
    mounts = this_machine(conf, 20).mounts
    assert mounts["/proc/edits"][0] == "proc"
    assert "rw" in mounts["/lock"][1].split(",")


def test_a_directory_that_another_process_uses(tmp_path: Path) -> None:
    conf = settings(LOCAL, dfs__namenode__name__dir=str(tmp_path))
    hold = (
        "import fcntl, sys; f = open(sys.argv[1], 'w'); fcntl.lockf(f, fcntl.LOCK_EX);"
        " print(flush=True); sys.stdin.read()"
    )
    with subprocess.Popen(
        [sys.executable, "-c", hold, str(tmp_path / "in_use.lock")],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        (directory,) = this_machine(conf, 20).directories
        assert directory.user_pid == holder.pid
        holder.communicate()
    (directory,) = this_machine(conf, 20).directories
    assert directory.user_pid == 0


def test_what_hangs_is_left_out() -> None:
    forever = threading.Event()
    assert _in_time({"quick": lambda: 1, "stuck": forever.wait}, 0.2) == {"quick": 1}
    forever.set()
