"""Impersonation: Hadoop's NameNode and ours accept the same users and refuse with the same bytes.
Clients that impersonate no other user are accepted."""

from __future__ import annotations

import http.client
import json
import os
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.wire.framing import read_delimited
from hdfsd.protocol.wire.messages import client_namenode, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.interop.clusters import SingleCluster
from tests.interop.hadoop import FS_SHELL, HADOOP, Hadoop, NewHadoop
from tests.interop.java_shell import JavaShell

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

RULES = {
    "hadoop.proxyuser.etl.users": "joe,ann",
    "hadoop.proxyuser.etl.hosts": "localhost",
    "hadoop.proxyuser.far.users": "*",
    "hadoop.proxyuser.far.hosts": "10.0.0.0/8,192.0.2.1",
    "hadoop.proxyuser.near.users": "*",
    "hadoop.proxyuser.near.hosts": "127.0.0.0/8",
    "hadoop.proxyuser.crew.groups": "staff,ops",
    "hadoop.proxyuser.crew.hosts": "*",
    "hadoop.proxyuser.nowhere.users": "*",
    "hadoop.user.group.static.mapping.overrides": "joe=staff;ann=",
}
CALLERS = [
    ("joe", None),
    ("joe", "bob"),
    ("joe", "etl"),
    ("ann", "etl"),
    ("bob", "etl"),
    ("joe", "far"),
    ("joe", "near"),
    ("joe", "crew"),
    ("ann", "crew"),
    ("joe", "nowhere"),
    ("joe", "root"),
]
"""(effective user, real user)"""
CLIENT_ID = bytes(range(16))


@dataclass(frozen=True)
class Server:
    """An active NameNode."""

    conf: Path
    rpc: str
    http: str
    others: dict[str, str] = field(default_factory=dict)
    """RPC addresses of the other daemons."""

    def ask(self, user: str, real_user: str | None) -> object:
        """The result of getFileInfo: "let in", or the header with the reason of the refusal."""
        return ask(self.rpc, user, real_user)

    def web(self, query: str) -> tuple[int, Any]:
        """(status, JSON) of a WebHDFS request; the operation is arbitrary."""
        connection = http.client.HTTPConnection(self.http, timeout=60)
        try:
            connection.request("GET", f"/webhdfs/v1/?op=GETSNAPSHOTTABLEDIRECTORYLIST&{query}")
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read())
        finally:
            connection.close()

    def configure(self, key: str, value: str) -> None:
        """Sets the key in the site files of all daemons."""
        for path in [*self.conf.glob("hdfs-site.xml"), *self.conf.glob("*/hdfs-site.xml")]:
            text = path.read_text()
            added = f"<property><name>{key}</name><value>{value}</value></property>"
            path.write_text(text.replace("</configuration>", f"{added}</configuration>"))


def ask(address: str, user: str, real_user: str | None) -> object:
    host, _, port = address.partition(":")
    client = ClientConnection(CLIENT_ID)
    method = PROTOCOLS[CLIENT_PROTOCOL].methods["getFileInfo"]
    payload = client_namenode.GetFileInfoRequestProto(src="/").SerializeToString()
    with socket.create_connection((host, int(port)), timeout=60) as connection:
        connection.sendall(
            client.opening(CLIENT_PROTOCOL, user, real_user)
            + client.request(method, payload, call_id=1)
        )
        with connection.makefile("rb") as stream:
            answer = stream.read(int.from_bytes(stream.read(4), "big"))
            header = rpc_header.RpcResponseHeaderProto.FromString(read_delimited(answer, 0)[0])
            if header.status == header.SUCCESS:
                return "let in"
            assert header.status == header.ERROR or stream.read() == b"", "no call is answered"
    header.errorMsg = header.errorMsg.partition("\n")[0]
    header.clientId = b""
    return str(header)


@pytest.fixture(scope="module")
def servers(
    new_hadoop: NewHadoop, start_cluster: Callable[..., Any]
) -> Iterator[tuple[Server, Server]]:
    options = (f"-D{key}={value}" for key, value in RULES.items())
    ours = start_cluster("--journalnodes", "1", "--datanodes", "1", *options)
    active = ours.wait_for_active()
    others = {row["id"]: row["rpc"] for row in ours.status() if row["id"] != active["id"]}
    with SingleCluster(new_hadoop(), {"nn": HADOOP}, RULES) as theirs:
        theirs.create()
        yield (
            Server(theirs.conf_of("nn"), theirs.at("nn"), theirs.at("nn", "http")),
            Server(ours.conf_dir, active["rpc"], active["http"], others),
        )


@pytest.fixture(scope="module")
def shells(servers: tuple[Server, Server], module_hadoop: Hadoop) -> tuple[JavaShell, JavaShell]:
    """Hadoop's client for each server."""
    theirs, ours = (JavaShell(module_hadoop, each.conf, module_hadoop.root) for each in servers)
    return theirs, ours


def test_the_same_are_let_in(servers: tuple[Server, Server]) -> None:
    theirs, ours = ([server.ask(*caller) for caller in CALLERS] for server in servers)
    assert dict(zip(CALLERS, ours, strict=True)) == dict(zip(CALLERS, theirs, strict=True))
    assert ours.count("let in") == 5


def test_every_server_asks(servers: tuple[Server, Server]) -> None:
    """Daemons without this protocol check first, too, and then report the unknown protocol."""
    _, ours = servers
    assert {name.rstrip("12") for name in ours.others} == {"jn", "nn", "zkfc", "dn"}
    for name, address in ours.others.items():
        refused = str(ask(address, "joe", "bob"))
        assert "User: bob is not allowed to impersonate joe" in refused, name
        assert "impersonate" not in str(ask(address, "joe", "etl")), name


@pytest.mark.parametrize(
    "query",
    [
        "user.name=etl&doas=joe",
        "user.name=etl&doAs=bob",
        "user.name=bob&doas=joe",
        "user.name=far&doas=joe",
        "user.name=crew&doas=joe",
        "user.name=crew&doas=ann",
        "user.name=joe&doas=joe",
        "user.name=joe",
    ],
)
def test_webhdfs(servers: tuple[Server, Server], query: str) -> None:
    theirs, ours = (server.web(query) for server in servers)
    assert ours == theirs


@pytest.mark.soak
def test_java_clients_for_others(shells: tuple[JavaShell, JavaShell]) -> None:
    for user in ("joe by etl", "joe by bob", "joe"):
        theirs, ours = (shell.run("dfs", "-ls", "/none", user=user) for shell in shells)
        assert ours == theirs, user


def test_new_rules(servers: tuple[Server, Server], shells: tuple[JavaShell, JavaShell]) -> None:
    for server, shell in zip(servers, shells, strict=True):
        refused = server.ask("joe", "later")
        assert "User: later is not allowed to impersonate joe" in str(refused)
        server.configure("hadoop.proxyuser.later.groups", "*")
        server.configure("hadoop.proxyuser.later.hosts", "127.0.0.1")
        assert server.ask("joe", "later") == refused
        shell.must("dfsadmin", "-refreshSuperUserGroupsConfiguration")
        assert server.ask("joe", "later") == "let in"
        assert server.ask("joe", "etl") == "let in"


@pytest.mark.parametrize(
    "names",
    [
        {},
        {"HADOOP_USER_NAME": "alice"},
        {"HADOOP_USER_NAME": "alice", "HADOOP_PROXY_USER": "alice"},
    ],
)
@pytest.mark.soak
def test_clients_that_act_for_nobody_else(
    servers: tuple[Server, Server],
    hadoop: Hadoop,
    monkeypatch: pytest.MonkeyPatch,
    names: dict[str, str],
) -> None:
    """Hadoop's own NameNode refuses the last of them."""
    _, ours = servers
    monkeypatch.delenv("HADOOP_USER_NAME")
    java = hadoop.command(ours.conf, FS_SHELL, "-ls", "/")
    native = (
        "import sys; from hdfs_native import Client\n"
        "print(list(Client(config_dir=sys.argv[1]).list_status('/')))"
    )
    for command in (java, [sys.executable, "-c", native, str(ours.conf)]):
        done = subprocess.run(
            command, env={**os.environ, **names}, capture_output=True, timeout=120, check=False
        )
        assert done.returncode == 0, done.stderr.decode()[-2000:]
