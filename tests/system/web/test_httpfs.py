"""The HTTP gateway with a real cluster: two of them, curl, a failover, and what breaks off."""

from __future__ import annotations

import hashlib
import json
import signal
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import read_configuration
from tests.interop.our_shell import OurShell
from tests.interop.shell_schemes import VIEWFS, WEBHDFS, transcript_at
from tests.interop.shell_transcripts import expected, local_files
from tests.support.real.gateway import CLUSTER_KEYS, USER, Gateway
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.ports import HOST
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

OCTETS = "application/octet-stream"
MB = 1 << 20
PIECES = [hashlib.sha256(str(n).encode()).digest() * (MB // 32) for n in range(24)]
MEMORY_MB = 60
"""What transfers may add to the memory of a gateway; the file is larger."""


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    options = [word for key, value in CLUSTER_KEYS.items() for word in ("-D", f"{key}={value}")]
    return start_cluster("--journalnodes", "1", "--datanodes", "1", *options)


@pytest.fixture(scope="module")
def gateways(
    cluster: MiniCluster, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[list[Gateway]]:
    keys = {"hdfsd.httpfs.shutdown.timeout": "60s"}
    made = [Gateway(cluster.conf_dir, tmp_path_factory.mktemp("gateway"), keys) for _ in range(2)]
    yield made
    for gateway in made:
        gateway.stop()


def curl(*words: str) -> bytes:
    command = ["curl", "--silent", "--show-error", "--fail", "--location", *words]
    return subprocess.run(command, capture_output=True, check=True, timeout=120).stdout


def test_curl_sends_a_file_to_one_gateway_and_reads_it_from_another(
    gateways: list[Gateway], tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    need_program("curl", "curl")
    first, second = gateways
    before = [gateway.highest_memory_mb() for gateway in gateways]
    content = b"".join(PIECES) * 4
    (tmp_path / "local").write_bytes(content)
    url = first.url("/curl/a%20%C3%B6%25", "op=CREATE")
    curl("--header", f"Content-Type: {OCTETS}", "--upload-file", str(tmp_path / "local"), url)
    found = curl(second.url("/curl/a%20%C3%B6%25", "op=OPEN"))
    assert hashlib.sha256(found).digest() == hashlib.sha256(content).digest()
    after = [gateway.highest_memory_mb() for gateway in gateways]
    assert [a - b for a, b in zip(after, before, strict=True) if a - b > MEMORY_MB] == []


def test_a_cookie_is_valid_at_every_gateway(gateways: list[Gateway]) -> None:
    first, second = gateways
    _, headers, _ = first.ask("GET", "/?op=GETHOMEDIRECTORY&user.name=ann")
    cookie = headers["Set-Cookie"].partition(";")[0]
    status, _, body = second.ask("GET", "/?op=GETHOMEDIRECTORY", Cookie=cookie)
    assert (status, json.loads(body)) == (200, {"Path": "/user/ann"})


@pytest.mark.parametrize("default", ["webhdfs://hdfsd", "gateway", "viewfs://v/"])
@pytest.mark.soak
def test_the_shell_prints_what_hadoops_does(
    default: str, cluster: MiniCluster, gateways: list[Gateway], tmp_path: Path
) -> None:
    if default == "gateway":
        default = f"webhdfs://{HOST}:{gateways[0].port}"
    local = local_files(tmp_path / "local")
    found = transcript_at(default, "hdfsd", OurShell(cluster.conf_dir, local), local)
    assert found == expected(VIEWFS if default.startswith("viewfs") else WEBHDFS)


def test_the_shell_reads_the_flushed_end_of_an_open_file(
    cluster: MiniCluster, tmp_path: Path
) -> None:
    shell = OurShell(cluster.conf_dir, tmp_path)
    uri = "webhdfs://hdfsd/open"
    assert shell.ask("dfs", "-put", "-", uri, stdin=b"closed ")[0] == 0

    def chunks() -> Iterator[bytes]:
        yield b"x" * 100_000 + b"y" * 100_000
        wait_for("the new bytes", lambda: shell.ask("dfs", "-tail", uri)[1] == b"y" * 1024)

    filesystems = FileSystems(read_configuration(str(cluster.conf_dir)))
    try:
        filesystems.of("/").append("/open", chunks(), False)
    finally:
        filesystems.close()


def upload(gateway: Gateway, path: str, size: int) -> socket.socket:
    """Begins to send a file."""
    sending = socket.create_connection((HOST, gateway.port), timeout=120)
    sending.sendall(
        f"PUT /webhdfs/v1{path}?op=CREATE&data=true&blocksize={4 * MB}&{USER} HTTP/1.1\r\n"
        f"Host: {HOST}\r\nContent-Type: {OCTETS}\r\nContent-Length: {size}\r\n\r\n".encode()
    )
    return sending


def test_an_upload_survives_a_failover(cluster: MiniCluster, gateways: list[Gateway]) -> None:
    with upload(gateways[0], "/failover", sum(map(len, PIECES))) as sending:
        for piece in PIECES[:8]:
            sending.sendall(piece)
        cluster.signal(cluster.wait_for_active()["id"], signal.SIGKILL)
        for piece in PIECES[8:]:
            sending.sendall(piece)
        assert sending.recv(1 << 16).startswith(b"HTTP/1.1 201 ")
    status, _, body = gateways[1].ask("GET", f"/failover?op=OPEN&{USER}")
    assert status == 200
    assert body == b"".join(PIECES)


def test_an_upload_that_breaks_off_leaves_no_file(gateways: list[Gateway]) -> None:
    def status() -> int:
        return gateways[1].ask("GET", f"/broken?op=GETFILESTATUS&{USER}")[0]

    with upload(gateways[0], "/broken", 100 * MB) as sending:
        for piece in PIECES[:6]:
            sending.sendall(piece)
        wait_for("the file", lambda: status() == 200)
    wait_for("no file", lambda: status() == 404)


def test_a_gateway_that_stops_completes_a_download(gateways: list[Gateway]) -> None:
    gateway = gateways[0]
    content = b"".join(PIECES)
    gateways[1].ask("PUT", f"/last?op=CREATE&data=true&{USER}", content, Content_Type=OCTETS)
    with socket.create_connection((HOST, gateway.port), timeout=120) as reading:
        reading.sendall(f"GET /webhdfs/v1/last?op=OPEN&{USER} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        found = reading.recv(1 << 16)
        codes: list[int] = []
        stopping = threading.Thread(target=lambda: codes.append(gateway.stop()))
        stopping.start()
        wait_for("the end of listening", lambda: _is_refused(gateway.port))
        while data := reading.recv(1 << 20):
            found += data
    stopping.join()
    assert codes == [0]
    assert found.partition(b"\r\n\r\n")[2] == content


def _is_refused(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) != 0
