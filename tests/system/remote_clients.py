"""Adapter. A local cluster in a network namespace, and the ways in which a client reaches it."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.support.real.commands import output_of
from tests.support.real.deployments import defined
from tests.support.real.mini_cluster import PATIENT
from tests.system.machines import NETWORK, Machines

PUBLISHED = (8020, 8030, 9870, 9880, 9864, 9866, 9867, 9874, 9876, 9877)
"""The standard ports of two NameNodes and two DataNodes."""
GATEWAY = f"{NETWORK}.2.1"
"""The address at which the machine `client` sees the router, which is the container's host."""


@contextmanager
def container_and_client(root: Path) -> Iterator[Machines]:
    machines = Machines(root, "container", "client")
    try:
        machines.make()
        yield machines
    finally:
        machines.stop()


def start_cluster(machines: Machines, directory: Path, advertised: str) -> None:
    up = machines.processes.hdfsd(
        *("up", "cluster", "up", "--foreground", "--dir", directory, "--standard-ports"),
        *("--bind", "0.0.0.0", "--advertise", advertised, "--journalnodes", "1"),
        *("--datanodes", "2", *defined(PATIENT)),
        network=machines.network("container"),
    )
    up.wait_for_output("export HADOOP_CONF_DIR=")


def publish_by_nat(machines: Machines, ports: Sequence[int]) -> None:
    """Leaves the client no route but that to the router, which forwards the ports. The container
    can't reach its own published ports."""
    machines.run_in(machines.network("client"), ["ip", "route", "del", "default"])
    rule = (
        f"iif o2 tcp dport {{ {', '.join(map(str, ports))} }} dnat to {machines.hosts['container']}"
    )
    chain = f"chain published {{ type nat hook prerouting priority -100; {rule}; }}"
    machines.run_in(machines.network(None), ["nft", f"table ip nat {{ {chain}; }}"])


def publish_on_loopback(machines: Machines, name: str, ports: Sequence[int]) -> None:
    """Forwards ports from the router's loopback address to a machine, as Docker's proxy does."""
    for port in ports:
        listen = f"TCP4-LISTEN:{port},bind=127.0.0.1,fork,reuseaddr"
        command = ["socat", listen, f"TCP4:{machines.hosts[name]}:{port}"]
        machines.spawn(f"forward-{port}", None, command).wait_for_port(port)


def output_on(machines: Machines, name: str | None, *command: str, stdin: bytes = b"") -> str:
    words = machines.on(name, list(command))
    return output_of(subprocess.run(words, input=stdin, capture_output=True, check=False))


def native_round_trip(url: str, path: str, conf_dir: Path | None = None) -> list[str]:
    """Returns a command that writes and reads a file with hdfs-native, and prints `native`."""
    program = """
import sys
from hdfs_native import Client
client = Client(sys.argv[1], config_dir=sys.argv[3] or None)
with client.create(sys.argv[2]) as file:
    file.write(b"native")
print(client.read(sys.argv[2]).read().decode(), end="")
"""
    return [sys.executable, "-c", program, url, path, str(conf_dir or "")]


def curl_round_trip(address: str, path: str, user: str) -> list[str]:
    """Returns a command that writes and reads a file with WebHDFS, and prints `curl`."""
    url = f"http://{address}/webhdfs/v1{path}?user.name={user}"
    curl = "curl -fsSL --noproxy '*'"
    return ["sh", "-c", f'{curl} -X PUT -d curl "$0&op=CREATE" && {curl} "$0&op=OPEN"', url]
