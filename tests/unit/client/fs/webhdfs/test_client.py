"""The shell with a WebHDFS server that fails in chosen ways."""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConnectFailed
from hdfsd.client.fs.webhdfs.blocking_http import HttpConnections
from hdfsd.client.fs.webhdfs.server_watch import Evidence
from hdfsd.io.security.web_tls import ClientTls
from tests.interop.our_shell import OurShell

HOST = "127.0.0.1"


def reply(status: int, body: Any = b"", *, missing: int = 0, location: str = "") -> bytes:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    head = f"HTTP/1.0 {status} X\r\nContent-Length: {len(data) + missing}\r\nLocation: {location}"
    return f"{head}\r\n\r\n".encode() + data


def fault(java_class: str, message: str) -> bytes:
    return reply(403, {"RemoteException": {"javaClassName": java_class, "message": message}})


NUMBERS = ("modificationTime", "accessTime", "replication", "blockSize")
ROW = {"type": "FILE", "length": 6, "permission": "644", "owner": "u", "group": "g"}
FILE = reply(200, {"FileStatus": ROW | dict.fromkeys(NUMBERS, 1)})


class Server(HTTPServer):
    """Sends its replies in order, and records the requests."""

    def __init__(self) -> None:
        super().__init__((HOST, 0), Handler)
        self.replies: list[bytes] = []
        self.requests: list[Handler] = []
        self.address = f"{HOST}:{self.server_port}"


class Handler(BaseHTTPRequestHandler):
    server: Server

    def answer(self) -> None:
        self.body = b""
        if self.headers["Transfer-Encoding"]:
            while size := int(self.rfile.readline(), 16):
                self.body += self.rfile.read(size + 2)[:-2]
            self.rfile.readline()
        self.server.requests.append(self)
        self.wfile.write(self.server.replies.pop(0))

    do_GET = do_PUT = do_POST = answer


@pytest.fixture
def server() -> Iterator[Server]:
    with Server() as made:
        thread = threading.Thread(target=made.serve_forever, args=(0.01,))
        thread.start()
        yield made
        made.shutdown()
        thread.join()
    assert made.replies == []


@pytest.fixture
def dead() -> Iterator[str]:
    """An address that refuses connections."""
    with socket.socket() as bound:
        bound.bind((HOST, 0))
        yield f"{HOST}:{bound.getsockname()[1]}"


def dfs(directory: Path, *words: str) -> tuple[int, str, str]:
    answer = OurShell(directory, directory).run(
        "dfs", "-Ddfs.http.client.failover.sleep.base.millis=0", *words
    )
    return answer.code, answer.out, answer.err


def test_a_nameservice_needs_only_web_addresses(server: Server, dead: str, tmp_path: Path) -> None:
    keys = (
        "-Ddfs.nameservices=ns",
        "-Ddfs.ha.namenodes.ns=a,b",
        f"-Ddfs.namenode.http-address.ns.a={dead}",
        f"-Ddfs.namenode.http-address.ns.b={server.address}",
    )
    server.replies += [fault("org.apache.hadoop.ipc.StandbyException", "standby"), b"", FILE]
    assert dfs(tmp_path, *keys, "-stat", "%b", "webhdfs://ns/f") == (0, "6\n", "")
    assert "rpc-address.ns.a is not set" in dfs(tmp_path, *keys, "-ls", "hdfs://ns/f")[2]


def test_a_change_is_repeated_only_if_it_has_had_no_effect(
    server: Server, dead: str, tmp_path: Path
) -> None:
    keys = (
        "-Ddfs.nameservices=ns",
        "-Ddfs.ha.namenodes.ns=a,b",
        f"-Ddfs.namenode.http-address.ns.a={dead}",
        f"-Ddfs.namenode.http-address.ns.b={server.address}",
    )
    server.replies += [FILE, fault("org.apache.hadoop.ipc.StandbyException", "standby"), b""]
    code, _, err = dfs(tmp_path, *keys, "-chmod", "666", "webhdfs://ns/f")
    assert (code, "SETPERMISSION may have taken effect" in err) == (1, True), err


def test_a_download_continues_where_it_broke_off(server: Server, dead: str, tmp_path: Path) -> None:
    server.replies += [
        FILE,
        reply(307, location=f"http://{dead}/f"),
        fault("java.io.IOException", "No active nodes contain this block"),
        reply(200, b"abcdef", missing=3),
        FILE,
        reply(200, b"fghi"),
    ]
    keys = (
        "-Ddfs.http.client.retry.policy.spec=0,1",
        "-Ddfs.http.client.retry.policy.enabled=true",
    )
    assert dfs(tmp_path, *keys, "-cat", f"webhdfs://{server.address}/f") == (0, "abcdefghi", "")
    assert f"excludedatanodes={HOST}" in server.requests[2].path
    assert server.requests[-1].path.endswith("op=OPEN&user.name=root&offset=5")


def test_a_short_download_is_an_error(server: Server, tmp_path: Path) -> None:
    server.replies += [FILE, reply(200, b"abc", missing=3)]
    assert dfs(tmp_path, "-get", f"webhdfs://{server.address}/f", "got") == (
        1,
        "",
        f"get: {server.address}: the reply ends 3 bytes early\n",
    )
    assert list(tmp_path.iterdir()) == []


def test_an_upload_goes_to_another_datanode(server: Server, dead: str, tmp_path: Path) -> None:
    (tmp_path / "first").write_text("data")
    server.replies += [
        FILE,
        reply(307, location=f"http://{dead}/f"),
        reply(307, location=f"http://{server.address}/é?op=APPEND"),
        reply(200),
    ]
    csrf = "-Ddfs.webhdfs.rest-csrf.enabled=true"
    code, _, err = dfs(
        tmp_path, csrf, "-appendToFile", "first", "none", f"webhdfs://{server.address}/f"
    )
    assert (code, err) == (1, f"appendToFile: {tmp_path}/none: No such file or directory\n")
    sent = server.requests[-1]
    assert (sent.path, sent.body) == ("/%C3%A9?op=APPEND", b"data")
    assert ["X-XSRF-HEADER" in one.headers for one in server.requests] == [False, True, True, True]


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        (reply(200, b"<html>"), "the reply to GETFILESTATUS is not that of WebHDFS"),
        (reply(404, b"<html>"), "Unexpected HTTP response: code=404, op=GETFILESTATUS"),
        (b"\0\0\0 hrpc\n", "the reply is not HTTP"),
        (reply(307, location="file:///f"), "it must begin with http or https"),
    ],
    ids=["page", "missing page", "RPC", "redirect"],
)
def test_a_server_of_another_kind(
    answer: bytes, message: str, server: Server, tmp_path: Path
) -> None:
    server.replies.append(answer)
    code, _, err = dfs(tmp_path, "-ls", f"webhdfs://{server.address}/f")
    assert code == 1
    assert message in err


@pytest.fixture
def frozen() -> Iterator[str]:
    """An address at which only the kernel answers."""
    with socket.create_server((HOST, 0)) as listener:
        yield f"{HOST}:{listener.getsockname()[1]}"


def test_a_tls_handshake_with_a_silent_server_is_given_up(frozen: str) -> None:
    address = TlsAddress(HOST, int(frozen.rpartition(":")[2]))
    connections = HttpConnections(ClientTls(Configuration.defaults()), 0, 0, silence_ms=100)
    with (
        closing(connections),
        pytest.raises(ConnectFailed, match="process is silent"),
        connections.exchange(address, Evidence.MACHINE),
    ):
        pass
    assert connections.is_lost(address)


def test_a_read_leaves_silent_servers(server: Server, frozen: str, tmp_path: Path) -> None:
    keys = (
        "-Ddfs.nameservices=ns",
        "-Ddfs.ha.namenodes.ns=a,b",
        f"-Ddfs.namenode.http-address.ns.a={frozen}",
        f"-Ddfs.namenode.http-address.ns.b={server.address}",
        "-Ddfs.webhdfs.socket.read-timeout=0",
        "-Dhdfsd.client.silence.timeout=2s",
    )
    server.replies = [FILE, reply(307, location=f"http://{frozen}/f"), reply(200, b"abcdef")]
    assert dfs(tmp_path, *keys, "-cat", "webhdfs://ns/f") == (0, "abcdef", "")
    assert f"excludedatanodes={HOST}" in server.requests[-1].path
