"""The HTTP servers of a secure cluster and its gateway: every route and operation, and tokens."""

from __future__ import annotations

import json
import re
import ssl
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import replace
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import pytest

from hdfsd.daemons.web.httpfs.operations import OPERATIONS as GATEWAY_OPERATIONS
from hdfsd.daemons.web.server.access_rules import RULES, Access
from hdfsd.daemons.web.webhdfs.operations import NAMES
from hdfsd.io.http.negotiation import Negotiation
from hdfsd.protocol.security.tokens.encoding import from_url_string, to_url_string
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.kdc import login_as
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.system

KEYS = {
    "hadoop.security.authorization": "false",
    "hadoop.http.filter.initializers": "org.apache.hadoop.security.AuthenticationFilterInitializer",
    "hadoop.proxyuser.bob.hosts": "*",
    "hadoop.proxyuser.bob.users": "alice",
    "httpfs.proxyuser.bob.hosts": "*",
    "httpfs.proxyuser.bob.users": "alice",
}
CLAIM = {"Cookie": 'hadoop.auth="u=hdfs&p=hdfs&t=simple&e=253402300799000&s="'}
OPERATIONS = sorted({(v, name) for v in NAMES for name in NAMES[v]} | set(GATEWAY_OPERATIONS))
FOR_SUPERUSERS = (
    "PUT ALLOWSNAPSHOT",
    "PUT DISALLOWSNAPSHOT",
    "PUT SETOWNER&owner=bob",
    "PUT SETQUOTA&namespacequota=9",
    "PUT SETQUOTABYSTORAGETYPE&storagetype=DISK&storagespacequota=9",
)


class Reply(NamedTuple):
    status: int
    headers: Any
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)

    @property
    def exception(self) -> tuple[int, str]:
        return self.status, self.json["RemoteException"]["exception"]


class Web:
    """A client of the HTTP servers of one cluster."""

    def __init__(self, cluster: MiniCluster, gateway_port: int) -> None:
        self.cluster = cluster
        self.ports = {
            **{name: cluster.address(name, "http").port for name in ("nn1", "nn2", "jn1", "dn1")},
            "zkfc1": urlsplit(cluster["zkfc1"].http_url).port,
            "httpfs": gateway_port,
        }
        tls = ssl.create_default_context(cafile=cluster.api.ca_file)
        self.connections = {
            name: HTTPSConnection("localhost", port, context=tls, timeout=PATIENCE_S)
            for name, port in self.ports.items()
        }
        self._cookies: dict[tuple[str, str], dict[str, str]] = {}

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()

    def send(self, server: str, method: str, target: str, headers: Mapping[str, str]) -> Reply:
        self.connections[server].request(method, target, headers=dict(headers))
        reply = self.connections[server].getresponse()
        return Reply(reply.status, reply.headers, reply.read())

    def cookie(self, server: str, user: str) -> dict[str, str]:
        if (server, user) not in self._cookies:
            ticket = Negotiation(login_as(self.cluster.realm, user)).ticket_for("localhost")
            found = self.send(server, "OPTIONS", "/jmx", ticket.headers).headers["Set-Cookie"]
            self._cookies[server, user] = {"Cookie": found.partition(";")[0]}
        return self._cookies[server, user]

    def ask(self, server: str, user: str | None, line: str, path: str = "/") -> Reply:
        """Sends an operation of WebHDFS with a user's cookie, or with none."""
        method, query = line.split()
        headers = {} if user is None else self.cookie(server, user)
        return self.send(server, method, f"/webhdfs/v1{path}?op={query}", headers)

    @property
    def active(self) -> str:
        return str(self.cluster.wait_for_active()["id"])

    def server(self, kind: str) -> str:
        return self.active if kind == "namenode" else kind


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> tuple[MiniCluster, int]:
    cluster, (port,) = start_cluster("--secure", *SMALL, keys=KEYS), free_ports(1)
    cluster.spawn("httpfs", "httpfs", "-D", f"httpfs.http.port={port}").wait_for_port(port)
    return cluster, port


@pytest.fixture
def web(secure: tuple[MiniCluster, int]) -> Iterator[Web]:
    with closing(Web(*secure)) as client:
        yield client


@pytest.mark.parametrize("server", ["nn1", "jn1", "dn1", "zkfc1", "httpfs"])
def test_every_route_refuses_strangers_and_keeps_its_rule(web: Web, server: str) -> None:
    for pattern, access in {**RULES, "/not-in-the-table": Access.DAEMON}.items():
        target = f"{pattern.replace('*', '')}?user.name=hdfs&ugi=hdfs&op=OPEN"
        takes_tokens = access is Access.USER_OR_TOKEN
        for method in ("GET",) if takes_tokens else ("GET", "PUT"):
            stranger = web.send(server, method, target, CLAIM).status
            assert stranger == (403 if takes_tokens and server == "dn1" else 401), pattern
            if not takes_tokens:
                assert web.send(server, method, f"{target}&delegation=x", {}).status == 401, pattern
                status = web.send(server, method, target, web.cookie(server, "alice")).status
                is_restricted = access in (Access.ADMINISTRATOR, Access.IMAGE, Access.DAEMON)
                assert (status == 403) is is_restricted, pattern
                assert status != 401, pattern


@pytest.mark.parametrize("kind", ["namenode", "dn1", "httpfs"])
def test_every_operation_refuses_strangers_and_forged_tokens(web: Web, kind: str) -> None:
    issuer = web.server("namenode" if kind == "dn1" else kind)
    token = web.ask(issuer, "hdfs", "GET GETDELEGATIONTOKEN").json["Token"]["urlString"]
    forged, server = _with_another_password(token), web.server(kind)
    for method, name in OPERATIONS:
        line = f"{method} {name}&user.name=hdfs&namenoderpcaddress=hdfsd"
        stranger = web.ask(server, None, line, "/user")
        forger = web.ask(server, None, f"{line}&delegation={forged}", "/user")
        if kind != "dn1":
            assert (stranger.status, forger.exception) == (401, (403, "InvalidToken")), name
        elif name in ("OPEN", "CREATE", "APPEND", "GETFILECHECKSUM"):
            assert stranger.exception == (403, "AccessControlException"), name
            assert forger.exception == (403, "SaslException"), name
        else:
            assert (stranger.status, forger.status) == (400, 400), name
        assert forged.encode() not in forger.body


def _with_another_password(text: str) -> str:
    token = from_url_string(text)
    return to_url_string(replace(token, password=bytes(len(token.password))))


def test_an_ordinary_user_can_not_use_the_superusers_operations(web: Web) -> None:
    active = web.active
    for line in FOR_SUPERUSERS:
        reply = web.ask(active, "alice", f"{line}&user.name=hdfs", "/user/alice")
        assert reply.exception == (403, "AccessControlException"), line
    for line in (*FOR_SUPERUSERS[:3], "GET INSTRUMENTATION"):
        reply = web.ask("httpfs", "alice", f"{line}&user.name=hdfs")
        assert reply.exception[1] == "AccessControlException", line


@pytest.mark.parametrize("kind", ["namenode", "httpfs"])
def test_the_life_of_a_token_that_a_proxy_user_has_fetched(web: Web, kind: str) -> None:
    server = web.server(kind)
    refused = web.ask(server, "alice", "GET GETDELEGATIONTOKEN&doas=bob")
    assert refused.exception == (403, "AuthorizationException")
    issued = web.ask(server, "bob", "GET GETDELEGATIONTOKEN&doas=alice&renewer=hdfs")
    token = issued.json["Token"]["urlString"]
    assert from_url_string(token).kind == "SWEBHDFS delegation"
    home = f"GET GETHOMEDIRECTORY&user.name=hdfs&delegation={token}"
    assert web.ask(server, None, home).json == {"Path": "/user/alice"}
    assert "Set-Cookie" not in web.ask(server, None, home).headers
    assert web.ask(server, None, f"{home}&doas=hdfs").status == 403
    assert web.ask(server, None, f"GET GETDELEGATIONTOKEN&delegation={token}").status in (400, 403)
    renew, cancel = (f"PUT {verb}DELEGATIONTOKEN&token={token}" for verb in ("RENEW", "CANCEL"))
    assert web.ask(server, "bob", renew).exception == (403, "AccessControlException")
    assert web.ask(server, None, f"{renew}&delegation={token}").status == 403
    assert web.ask(server, "hdfs", renew).json["long"] > 0
    assert web.ask(server, "bob", cancel).status == 403
    assert web.ask(server, "alice", cancel).status == 200
    assert web.ask(server, None, home).exception == (403, "InvalidToken")


@pytest.mark.parametrize("kind", ["namenode", "httpfs"])
def test_the_shell_with_a_ticket_and_with_a_token_alone(
    web: Web, kind: str, tmp_path: Path
) -> None:
    uri = "swebhdfs://hdfsd" if kind == "namenode" else f"swebhdfs://localhost:{web.ports[kind]}"
    alice, file = web.cluster.acting_as("alice"), f"{uri}/user/alice/{kind}"
    alice.must("dfs", "-put", "-", file, stdin=b"one ")
    alice.must("fetchdt", "--webservice", uri, str(tmp_path / "token"))
    stranger = web.cluster.env("alice") | {"KRB5CCNAME": f"FILE:{tmp_path}/none"}
    holder = stranger | {"HADOOP_TOKEN_FILE_LOCATION": str(tmp_path / "token")}
    output_of(run_hdfsd("dfs", "-appendToFile", "-", file, stdin=b"two", env=holder))
    assert output_of(run_hdfsd("dfs", "-cat", file, env=holder)) == "one two"
    assert b"no Kerberos ticket: run kinit" in run_hdfsd("dfs", "-cat", file, env=stranger).stderr


def test_commands_act_for_the_user_in_hadoop_proxy_user(web: Web) -> None:
    bob = web.cluster.env("bob") | {"HADOOP_PROXY_USER": "alice"}
    output_of(run_hdfsd("dfs", "-mkdir", "swebhdfs://hdfsd/user/alice/by-bob", env=bob))
    status = web.ask(web.active, "bob", "GET GETFILESTATUS", "/user/alice/by-bob").json
    assert status["FileStatus"]["owner"] == "alice"
    assert "by alice (auth:PROXY) via bob" in output_of(run_hdfsd("fsck", "/user/alice", env=bob))


def test_the_commands_that_read_pages(web: Web, tmp_path: Path) -> None:
    cluster, alice = web.cluster, web.cluster.acting_as("alice")
    assert "FSCK started by alice (auth:KERBEROS)" in alice.must("fsck", "/user/alice")
    assert "SecurityEnabled=true" in cluster.must("jmxget", "-service", "NameNode")
    level = (
        "daemonlog",
        "-getlevel",
        f"localhost:{web.ports['dn1']}",
        "root",
        "-protocol",
        "https",
    )
    for words in (level, ("dfsadmin", "-fetchImage", str(tmp_path))):
        cluster.must(*words)
        assert "see dfs.cluster.administrators" in alice.run(*words).stderr
    assert len(list(tmp_path.glob("fsimage_*"))) == 1


def test_curl_and_a_token_work_through_a_failover(web: Web, need_program: Any) -> None:
    curl, cluster, old = need_program("curl", "curl"), web.cluster, web.active

    def run(server: str, operation: str, *options: str) -> str:
        url = f"https://localhost:{web.ports[server]}/webhdfs/v1/user/alice/{operation}"
        command = [curl, "-sSL", "--negotiate", "-u", ":", *options, url]
        return subprocess.check_output(command, env=cluster.env("alice"), text=True)

    upload = ("-X", "PUT", "-H", "Content-Type: application/octet-stream", "--data-binary")
    run(old, "direct?op=CREATE", *upload, "one")
    run("httpfs", "gateway?op=CREATE", *upload, "two")
    token = json.loads(run(old, "?op=GETDELEGATIONTOKEN"))["Token"]["urlString"]
    cluster.make_active(new := "nn2" if old == "nn1" else "nn1")
    for user, proof in (("alice", ""), (None, f"&delegation={token}")):
        assert web.ask(old, user, f"GET LISTSTATUS{proof}").exception == (403, "StandbyException")
    assert run(new, f"gateway?op=OPEN&delegation={token}") == "two"
    assert run(new, "gateway?op=OPEN") + run("httpfs", "direct?op=OPEN") == "twoone"


def test_no_log_has_a_token_a_ticket_or_a_cookie(web: Web) -> None:
    token = web.ask(web.active, "alice", "GET GETDELEGATIONTOKEN").json["Token"]["urlString"]
    for server in web.ports:
        web.ask(server, None, f"GET OPEN&namenoderpcaddress=hdfsd&delegation={token}", "/missing")
    logs = "".join(file.read_text() for file in web.cluster.directory.rglob("*.log"))
    assert token not in logs
    assert re.findall(r"delegation=\w|Negotiate \w|&s=\w", logs) == []
