"""The address of `hdfsd init --address`, with Debian's keepalived."""

from __future__ import annotations

import re
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from pathlib import Path

import pytest

from hdfsd.failover.address import tickles
from hdfsd.testing.minicluster.site_files import site_xml
from hdfsd.tools.deploy import keepalived
from tests.interop.outages.causes import lose_power
from tests.interop.outages.init_site import (
    CLIENT,
    ETCD,
    NAMENODES,
    PATIENCE_S,
    SERVERS,
    USER,
    InitSite,
)
from tests.support.certificates import authority, issue
from tests.support.real.commands import output_of, run_hdfsd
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
def programs(
    network_namespaces: None, etcd_programs: None, need_program: Callable[[str, str], str]
) -> None:
    for program, package in (("keepalived",) * 2, ("curl",) * 2, ("nft", "nftables")):
        need_program(program, package)


@pytest.fixture(scope="module")
def site(programs: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SiteWithAddress]:
    root = tmp_path_factory.mktemp("address")
    with SiteWithAddress(root, lock=ETCD, options=("--address", ADDRESS)) as started:
        yield started


@pytest.mark.usefixtures("network_namespaces")
@pytest.mark.parametrize(
    ("route", "chosen"),
    [
        ("10.0.0.0/8", "lan"),
        ("default", "lan"),
        ("10.9.0.0/24 metric 9", "lan"),
        ("10.9.0.32/27", "vpn"),
        ("10.9.0.50", "vpn"),
    ],
)
def test_the_narrowest_route_chooses_the_interface(tmp_path: Path, route: str, chosen: str) -> None:
    conf = tmp_path / "conf"
    output_of(run_hdfsd("init", "a", "b", "c", "--address", "10.9.0.50", "--out", str(conf)))
    unit = (conf / "systemd" / keepalived.UNIT).read_text()
    commands = [
        "ip link add lan up type veth peer name vpn",
        "ip link set vpn up",
        "ip address add 10.9.0.1/24 dev lan",
        f"ip route add {route} dev vpn",
        *re.findall(r"ExecStartPre=(.*)", unit.replace(keepalived.RUN_DIR, str(tmp_path))),
    ]
    subprocess.run(["unshare", "--net", "sh", "-ec", "\n".join(commands)], check=True)
    assert (tmp_path / "interface").read_text() == f"interface {chosen}\n"


@pytest.mark.soak
@pytest.mark.timeout(900)
@pytest.mark.usefixtures("programs")
def test_the_address_outlasts_a_change_to_https_with_client_certificates(tmp_path: Path) -> None:
    with SiteWithAddress(tmp_path, lock=ETCD, options=("--address", ADDRESS)) as site:
        site.until_address_on(site.until_whole())
        for machine in NAMENODES:
            site.stop(signal.SIGKILL, machine, "namenode")
        site.processes.wait_for("no holder", lambda: not any(map(site.has_address, NAMENODES)))
        demand_client_certificates(site.conf)
        for machine in SERVERS:
            site.stop(signal.SIGKILL, machine, "journalnode")
            site.start(machine, "journalnode")
        site.start("m1", "namenode")
        site.until_address_on("m1")
        site.start("m2", "namenode")
        failover = ("haadmin", "-failover", "nn1", "nn2")
        site.processes.wait_for(
            "a failover", lambda: site.run(*failover).returncode == 0, PATIENCE_S
        )
        site.until_address_on("m2")


def demand_client_certificates(conf: Path) -> None:
    signer = authority("site")
    (conf / "truststore").write_bytes(signer.certificate_pem())
    (conf / "keystore").write_bytes(issue("node", signer).pkcs12("sesame"))
    for side in ("server", "client"):
        stores = {
            f"ssl.{side}.{name}.location": str(conf / name) for name in ("keystore", "truststore")
        }
        stores |= {f"ssl.{side}.keystore.{name}": "sesame" for name in ("password", "keypassword")}
        (conf / f"ssl-{side}.xml").write_text(site_xml(stores))
    keys = {
        "dfs.http.policy": "HTTPS_ONLY",
        "dfs.client.https.need-auth": "true",
        "hadoop.ssl.hostname.verifier": "ALLOW_ALL",
    }
    added = site_xml(keys).partition("<configuration>")[2]
    file = conf / "hdfs-site.xml"
    file.write_text(file.read_text().replace("</configuration>", added))


@pytest.mark.soak
def test_only_the_other_namenode_learns_who_is_connected(site: SiteWithAddress) -> None:
    site.process("m1", "tickler").wait_for_port(8017)
    tickler = site.machines.hosts["m1"], 8017
    with site.machines.call_on(CLIENT, lambda: socket.create_connection(tickler, 60)) as stranger:
        assert stranger.recv(1) == b""


def test_a_tickler_tells_whether_its_namenode_is_active(site: SiteWithAddress) -> None:
    active = site.until_whole()
    words = ["curl", "-s", "--noproxy", "*", "http://127.0.0.1:8017/isActive"]
    for machine in NAMENODES:
        site.process(machine, "tickler").wait_for_output("following the tickler")
        curl = site.machines.spawn("curl", machine, words)
        assert curl.wait(PATIENCE_S) == 0
        assert curl.output().strip() == (
            "I am Active!" if machine == active else "I am not Active!"
        )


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
