"""The shared directory on a real NFS server, with a Linux kernel as each NameNode's client.

A client writes through failovers, power failures, a cut from the server and its restarts. Both
NameNodes must then have every acknowledged write, and the server's files must be one whole log.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hdfsd.tools.journals.inspect import verify
from hdfsd.tools.journals.journal_sources import read_directory
from tests.system.nfs.nfs_site import MOUNT_POINT, NfsSite
from tests.system.site_writer import Writer, writer_of

log = logging.getLogger(__name__)
pytestmark = [
    pytest.mark.system,
    pytest.mark.soak,
    pytest.mark.zookeeper,
    pytest.mark.timeout(2400),
]

OTHER = {"nn1": "nn2", "nn2": "nn1"}
HAS_ENDED = "Shutting down NameNode"
"""The sign that a NameNode has ended. Its ssh client stays as long as the helper process hangs."""
PROGRAMS = {
    "cc": "gcc",
    "ganesha.nfsd": "nfs-ganesha nfs-ganesha-vfs",
    "linux.uml": "user-mode-linux",
    "mount.nfs": "nfs-common",
    "modprobe": "kmod",
    "socat": "socat",
    "sshd": "openssh-server",
    "fuser": "psmisc",
    "nc": "netcat-openbsd",
}


@pytest.fixture(params=["4.2", "4.0"])
def site(
    request: pytest.FixtureRequest,
    tmp_path: Path,
    zookeeper_command: list[str],
    network_namespaces: None,
    need_program: Callable[[str, str], str],
) -> Iterator[NfsSite]:
    if os.uname().machine != "x86_64":
        pytest.skip("User-Mode Linux runs only on x86")
    for program, package in PROGRAMS.items():
        need_program(program, package)
    with NfsSite(tmp_path, zookeeper_command, f"vers={request.param},hard") as started:
        for guest in started.guests.values():
            options = guest.run(["findmnt", "-n", "-o", "FSTYPE,OPTIONS", MOUNT_POINT])
            log.info("%s has mounted %s", guest.name, options)
            assert options.startswith("nfs4")
            assert f"vers={request.param}," in options
        yield started


def fail_over_by_command(site: NfsSite, writer: Writer, active: str) -> None:
    site.must(None, "haadmin", "-failover", active, OTHER[active])
    writer.until_acknowledged_by(OTHER[active])


def kill_the_namenode(site: NfsSite, writer: Writer, active: str) -> None:
    site.guests[active].run(["fuser", "-k", "8020/tcp"])
    writer.until_acknowledged_by(OTHER[active])
    site.spawn(active, "namenode")


def cut_the_power(site: NfsSite, writer: Writer, active: str) -> None:
    """Loses the guest's unwritten pages, and leaves its files open on the server."""
    site.guests[active].kernel.kill()
    writer.until_acknowledged_by(OTHER[active])
    start_again(site, active)


def freeze_the_machine(site: NfsSite, writer: Writer, active: str) -> None:
    """Makes ssh fail, so that the other controller must switch the guest off."""
    kernel = site.guests[active].kernel
    kernel.freeze()
    writer.until_acknowledged_by(OTHER[active])
    assert kernel.poll() is not None
    start_again(site, active)


def cut_from_the_server(site: NfsSite, writer: Writer, active: str) -> None:
    """Ends the NameNode while its kernel has a request, which it repeats after the takeover."""
    cut = site.machines.cut(active, "nas")
    namenode = site.machines.processes[f"namenode-{active}"]
    namenode.wait_for_output(HAS_ENDED)
    writer.until_acknowledged_by(OTHER[active])
    site.machines.mend(cut)
    assert namenode.wait() != 0
    site.guests[active].run(["sync"])
    site.spawn(active, "namenode")


def restart_the_server(site: NfsSite, writer: Writer, active: str) -> None:
    """Makes both clients reclaim their state, while the active NameNode waits and stays."""
    site.machines.processes["ganesha"].kill()
    site.start_server()
    writer.catch_up()
    writer.until_acknowledged_by(active)
    site.machines.processes[f"namenode-{active}"].assert_running()


def stop_the_server_for_long(site: NfsSite, writer: Writer, active: str) -> None:
    site.machines.processes["ganesha"].kill()
    namenode = site.machines.processes[f"namenode-{active}"]
    namenode.wait_for_output(HAS_ENDED)
    site.start_server()
    writer.until_acknowledged_by(OTHER[active])
    assert namenode.wait() != 0
    site.spawn(active, "namenode")


def start_again(site: NfsSite, name: str) -> None:
    site.boot(name)
    for role in ("namenode", "zkfc"):
        site.spawn(name, role)


FAULTS = (
    fail_over_by_command,
    kill_the_namenode,
    restart_the_server,
    cut_the_power,
    cut_from_the_server,
    freeze_the_machine,
    stop_the_server_for_long,
)


def test_no_acknowledged_write_is_lost(site: NfsSite) -> None:
    writer = writer_of(site)
    for fault in FAULTS:
        active = site.until_whole()
        writer.catch_up()
        writer.until_acknowledged_by(active)
        log.info("%s, while %s is active", fault.__name__, active)
        fault(site, writer, active)
    active = site.until_whole()
    writer.catch_up()
    writer.stop()

    assert writer.paths <= paths_in(site)
    site.must(None, "haadmin", "-failover", active, OTHER[active])
    assert writer.paths <= paths_in(site)
    for guest in site.guests.values():
        guest.kernel.kill()
    found = verify([read_directory(str(site.export / "edits"))])
    assert [finding.text for finding in found.problems] == []
    log.info("%d acknowledged writes are on both NameNodes", len(writer.paths))


def paths_in(site: NfsSite) -> set[str]:
    return set(site.must(None, "dfs", "-ls", "-C", "/w*").split())
