"""Clients of WebHDFS that send a lot, or nothing at all."""

from __future__ import annotations

import http.client
import json
import resource
import signal
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager
from urllib.parse import urlsplit

import pytest

from tests.interop.webhdfs_address import active_http_address
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.system.vitals import Vitals

pytestmark = pytest.mark.system

CONNECTIONS = 10_000
CONNECTION_KIB_MAX = 64
PIECE, PIECES = b"0123456789abcdef" * (1 << 16), 200
TRANSFER_KIB_MAX = 64 << 10


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--datanodes", "1")


@contextmanager
def ask(
    address: str, method: str, target: str, body: Iterator[bytes] | None = None
) -> Iterator[http.client.HTTPResponse]:
    """The response, whose body is not read yet."""
    with closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        headers = {} if body is None else {"Transfer-Encoding": "chunked"}
        connection.request(method, target, body, headers, encode_chunked=body is not None)
        with connection.getresponse() as response:
            yield response


def place_of(cluster: MiniCluster, method: str, operation: str) -> tuple[str, str]:
    """The DataNode for an operation, and what to ask it for."""
    namenode = active_http_address(cluster.conf_dir)
    target = f"/webhdfs/v1/file?op={operation}&user.name=root&noredirect=true"
    with ask(namenode, method, target) as reply:
        found = urlsplit(json.loads(reply.read())["Location"])
    return found.netloc, f"{found.path}?{found.query}"


def write(cluster: MiniCluster, pieces: int) -> None:
    address, target = place_of(cluster, "PUT", "CREATE&overwrite=true")
    body = (PIECE for _ in range(pieces))
    with ask(address, "PUT", target, body) as reply:
        assert reply.status == 201


def read(cluster: MiniCluster, pieces: int) -> None:
    address, target = place_of(cluster, "GET", "OPEN")
    with ask(address, "GET", target) as reply:
        for _ in range(pieces):
            assert reply.read(len(PIECE)) == PIECE
        assert reply.read() == b""


def test_a_file_of_any_size_passes_in_constant_memory(cluster: MiniCluster) -> None:
    pid = cluster.row("dn1")["pid"]
    write(cluster, 20)
    read(cluster, 20)
    before = Vitals.of(pid).memory_kib
    write(cluster, PIECES)
    read(cluster, PIECES)
    assert Vitals.of(pid).memory_kib - before < TRANSFER_KIB_MAX


def test_an_upload_goes_on_when_the_active_namenode_dies(cluster: MiniCluster) -> None:
    # Its second block is allocated, and the file closed, by another NameNode.
    address, target = place_of(cluster, "PUT", "CREATE&overwrite=true&blocksize=67108864")

    def body() -> Iterator[bytes]:
        for number in range(PIECES):
            if number == 10:
                cluster.signal(cluster.wait_for_active()["id"], signal.SIGKILL)
            yield PIECE

    with ask(address, "PUT", target, body()) as reply:
        assert reply.status == 201
    read(cluster, PIECES)


@pytest.mark.soak
def test_idle_connections_harm_nobody(cluster: MiniCluster) -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    count = min(CONNECTIONS, hard // 2 - 500)
    pid = cluster.row("dn1")["pid"]
    before = Vitals.of(pid)
    address = place_of(cluster, "PUT", "CREATE")[0].rsplit(":", 1)
    idle = []
    try:
        for _ in range(count):
            idle.append(socket.create_connection((address[0], int(address[1])), 30))
        write(cluster, 2)
        read(cluster, 2)
        done = cluster.hdfsd("dfs", "-cat", "/file")
        assert done.returncode == 0, done.stderr
        assert Vitals.of(pid).memory_kib - before.memory_kib < count * CONNECTION_KIB_MAX
    finally:
        for connection in idle:
            connection.close()
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
