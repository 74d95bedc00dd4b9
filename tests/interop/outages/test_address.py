"""The address of `hdfsd init --address`, with Debian's keepalived."""

from __future__ import annotations

import re
import socket
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from pathlib import Path

import pytest

from hdfsd.deploy import keepalived
from hdfsd.failover.address import tickles
from tests.interop.outages.causes import lose_power
from tests.interop.outages.init_site import CLIENT, ETCD, NAMENODES, PATIENCE_S, USER, InitSite
from tests.support.real.commands import output_of
from tests.system.switched_machines import SUBNET

pytestmark = pytest.mark.interop

ADDRESS = f"{SUBNET}.100"


class SiteWithAddress(InitSite):
    def roles_of(self, machine: str) -> list[str]:
        return super().roles_of(machine) + ["tickler", "keepalived"] * (machine in NAMENODES)

    def command_of(self, machine: str, role: str) -> Sequence[str | Path]:
        """Runs the commands of keepalived's unit, with a /run of its own."""
        if role != "keepalived":
            return super().command_of(machine, role)
        unit = (self.conf / "systemd" / keepalived.UNIT).read_text().replace("\\\n", "")
        before, start = re.findall(r"^ExecStart\w*=(.*)", unit, re.MULTILINE)
        run = f"mount -t tmpfs run /run && mkdir {keepalived.RUN_DIR}"
        return ["sh", "-c", f"{run} && {before} && exec {start} --log-console"]

    def has_address(self, machine: str) -> bool:
        listed = subprocess.check_output(["ip", "-n", self.machines.network(machine), "address"])
        return f" {ADDRESS}/".encode() in listed

    def until_address_on(self, machine: str) -> None:
        def has_moved() -> bool:
            return [name for name in NAMENODES if self.has_address(name)] == [machine]

        self.processes.wait_for(f"the address on {machine}", has_moved, PATIENCE_S)

    def curl(self, path: str, *options: str) -> str:
        url = f"http://{ADDRESS}:9870/webhdfs/v1{path}&user.name={USER}"
        curl = self.machines.spawn(
            "curl", CLIENT, ["curl", "-fsSL", "--noproxy", "*", url, *options]
        )
        assert curl.wait(PATIENCE_S) == 0, curl.end_of_log()
        return curl.output()

    def write_and_read(self, name: str) -> None:
        """Writes with WebHDFS and reads with RPC and WebHDFS, all only through the address."""
        self.curl(f"/{name}?op=CREATE", "-X", "PUT", "--data-binary", name)
        assert output_of(self.run("dfs", "-cat", f"hdfs://{ADDRESS}:8020/{name}")) == name
        assert self.curl(f"/{name}?op=OPEN") == name

    def waiting_connection(self, holder: str, other: str) -> socket.socket:
        """Connects to the address, and returns when the other machine has been told of that."""
        hosts, call_on = self.machines.hosts, self.machines.call_on
        self.process(other, "tickler").wait_for_output("following the tickler")
        waiting = call_on(CLIENT, lambda: socket.create_connection((ADDRESS, 8020), PATIENCE_S))
        wanted = tickles.Connection(8020, socket.inet_aton(hosts[CLIENT]), waiting.getsockname()[1])
        peer = call_on(other, lambda: socket.create_connection((hosts[holder], 8017), PATIENCE_S))
        with peer, peer.makefile("rb") as lists:
            seen = 0
            while seen < 3:
                seen += wanted in tickles.decode(lists.read(int.from_bytes(lists.read(4), "big")))
        return waiting


@pytest.fixture(scope="module")
def site(
    network_namespaces: None,
    etcd_programs: None,
    need_program: Callable[[str, str], str],
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[SiteWithAddress]:
    for program, package in (("keepalived",) * 2, ("curl",) * 2, ("nft", "nftables")):
        need_program(program, package)
    root = tmp_path_factory.mktemp("address")
    with SiteWithAddress(root, lock=ETCD, options=("--address", ADDRESS)) as started:
        yield started


def test_only_the_other_namenode_learns_who_is_connected(site: SiteWithAddress) -> None:
    site.process("m1", "tickler").wait_for_port(8017)
    tickler = site.machines.hosts["m1"], 8017
    with site.machines.call_on(CLIENT, lambda: socket.create_connection(tickler, 60)) as stranger:
        assert stranger.recv(1) == b""


@pytest.mark.timeout(900)
def test_the_address_follows_the_active_namenode_and_waiting_connections_are_reset(
    site: SiteWithAddress,
) -> None:
    old = site.until_whole()
    (new,) = set(NAMENODES) - {old}
    site.until_address_on(old)
    with closing(site.waiting_connection(old, new)) as waiting:
        site.make_active(new)
        with pytest.raises(ConnectionResetError):
            waiting.recv(1)
    site.until_address_on(new)
    site.write_and_read("after-a-graceful-failover")

    site.until_whole()
    with closing(site.waiting_connection(new, old)) as waiting:
        lose_power(site, new, lambda _: None)
        with pytest.raises(ConnectionResetError):
            waiting.recv(1)
    assert site.has_address(old)
    site.write_and_read("after-a-lost-machine")
