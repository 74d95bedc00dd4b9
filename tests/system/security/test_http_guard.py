"""The guard of an HTTP server and our HTTP client in one process, with a real KDC."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError, ConnectFailed, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.http_guard import http_guard
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.edit_paths import mismatch
from hdfsd.protocol.security.signed_cookie import CookieSigner
from hdfsd.protocol.security.spnego import negotiate_header, negotiate_token
from hdfsd.testing.minicluster.realm import Realm
from tests.support.real.kdc import login_as

pytestmark = pytest.mark.system

PREFIX = "hadoop.http.authentication."
KEYTAB, SECRET = f"{PREFIX}kerberos.keytab", f"{PREFIX}signature.secret.file"
SIMPLE = {f"{PREFIX}type": "simple"}
UNREAD: Any = None
"""The body of requests that are made without a server; reading it would fail."""


async def echo(request: HttpRequest) -> HttpResponse:
    assert request.proof is not None
    body = b"" if request.body is UNREAD else b"".join([part async for part in request.body])
    return HttpResponse(
        int(request.query.get("status", 200)), {}, request.proof.user.encode() + body
    )


def guarded(realm: Realm, keys: Mapping[str, str] | None = None, page: Handler = echo) -> Handler:
    """Returns a page behind the guard of a NameNode."""
    usual = {
        f"{PREFIX}type": "kerberos",
        KEYTAB: str(realm.keytab("HTTP")),
        SECRET: str(realm.directory / "no-such-secret"),
        "dfs.cluster.administrators": "bob",
    }
    conf = Configuration.parse([], {**usual, **(keys or {})})
    settings = HttpAuthentication.of_daemon(conf, WebServer.OTHER, None)
    return http_guard(conf, settings, login_as(realm, "nn")).around(page)


def ticket(realm: Realm, name: str, service: str = "HTTP") -> dict[str, str]:
    """Returns a header with a bare Kerberos token, as Java sends it."""
    _, token = login_as(realm, name).initiate_now(f"{service}/localhost@")
    return {"authorization": negotiate_header(token)}


def ask(handler: Handler, line: str, headers: Mapping[str, str], **query: str) -> HttpResponse:
    method, path = line.split()
    request = HttpRequest(method, path, {"user.name": "bob", **query}, headers, UNREAD, "127.0.0.1")

    async def answer() -> HttpResponse:
        return await handler(request)

    return asyncio.run(answer())


@pytest.mark.parametrize("spnego", [False, True])
@pytest.mark.parametrize("status", ["200", "307", "404"])
def test_every_answer_to_a_ticket_proves_the_server(
    realm: Realm, spnego: bool, status: str
) -> None:
    context, token = login_as(realm, "alice").initiate_now("HTTP/localhost@", spnego=spnego)
    headers = {"authorization": negotiate_header(token)}
    answer = ask(guarded(realm), "GET /jmx", headers, status=status)
    assert (answer.status, answer.body) == (int(status), b"alice")
    context.step(negotiate_token(answer.headers["WWW-Authenticate"]) or b"")
    assert context.is_complete


def test_a_ticket_is_good_once_and_then_the_cookie_counts(realm: Realm) -> None:
    guard, headers = guarded(realm), ticket(realm, "alice")
    cookie = ask(guard, "GET /jmx", headers).headers["Set-Cookie"].partition(";")[0]
    again = ask(guard, "GET /jmx", headers)
    assert (again.status, "replay" in str(again.reason)) == (403, True)
    assert ask(guard, "GET /jmx", headers | {"cookie": cookie}).body == b"alice"
    assert ask(guard, "GET /jmx", {"cookie": cookie.replace("u=alice", "u=bob")}).status == 401
    assert ask(guarded(realm), "GET /jmx", {"cookie": cookie}).status == 401, "another secret"


@pytest.mark.parametrize(("secret", "status"), [(b"shared\n", 200), (b"hadoop httpfs secret", 401)])
def test_a_secret_file_counts_unless_everybody_knows_it(
    realm: Realm, tmp_path: Path, secret: bytes, status: int
) -> None:
    (tmp_path / "secret").write_bytes(secret)
    cookie = CookieSigner(secret, validity_ms=10**15, kind="kerberos").cookie("alice", 0)
    guard = guarded(realm, {SECRET: str(tmp_path / "secret")})
    assert ask(guard, "GET /jmx", {"cookie": cookie}).status == status


@pytest.mark.parametrize("token", ["!", "YWJj", "TlRMTVNTUAABAAAA", "YAYGBisGAQUF"])
def test_a_token_that_is_no_ticket_is_refused(realm: Realm, token: str) -> None:
    assert ask(guarded(realm), "GET /jmx", {"authorization": f"Negotiate {token}"}).status == 403


def test_only_the_http_keys_of_a_keytab_serve(realm: Realm, tmp_path: Path) -> None:
    both = tmp_path / "both.keytab"
    realm.administer(f'ktadd -norandkey -k "{both}" HTTP/localhost dn/localhost')
    guard = guarded(realm, {KEYTAB: str(both)})
    assert ask(guard, "GET /jmx", ticket(realm, "alice")).status == 200
    assert ask(guard, "GET /jmx", ticket(realm, "alice", "dn")).status == 403


def test_without_an_http_key_only_open_pages_are_served(realm: Realm) -> None:
    keys = {KEYTAB: str(realm.keytab("nn"))}
    with pytest.raises(ConfigError, match="no key for HTTP/HOST"):
        guarded(realm, keys)
    guard = guarded(realm, keys | SIMPLE)
    assert ask(guard, "GET /jmx", {}).status == 200
    assert ask(guard, "GET /fsck", ticket(realm, "alice")).status == 403


def test_the_type_simple_and_the_whitelist_open_only_status_pages(realm: Realm) -> None:
    closed = "/webhdfs/v1/f /fsck /imagetransfer /getJournal /logs/a /logLevel /lastErrors /new"
    listed = {f"{PREFIX}kerberos.endpoint.whitelist": ",".join(("/jmx", *closed.split()))}
    for keys, conf_status in ((SIMPLE, 200), (listed, 401)):
        guard = guarded(realm, keys)
        assert ask(guard, "GET /jmx", {}).status == 200
        assert ask(guard, "GET /conf", {}).status == conf_status
        assert {ask(guard, f"GET {path}", {}).status for path in closed.split()} == {401}


@pytest.mark.parametrize(
    ("line", "allowed"),
    [
        ("GET /logs/", "bob nn"),
        ("GET /usage", "bob nn"),
        ("GET /jmx", "bob nn"),
        ("GET /imagetransfer", "bob nn"),
        ("PUT /imagetransfer", "nn"),
        ("GET /getJournal", "nn jn"),
        ("GET /not-in-the-table", "nn jn"),
        ("OPTIONS /imagetransfer", "alice bob hdfs nn dn jn"),
    ],
)
def test_who_passes_each_rule(realm: Realm, line: str, allowed: str) -> None:
    guard = guarded(realm, {"hadoop.security.instrumentation.requires.admin": "true"})
    names = ("alice", "bob", "hdfs", "nn", "dn", "jn")
    statuses = {name: ask(guard, line, ticket(realm, name)).status for name in names}
    assert statuses == {name: 200 if name in allowed.split() else 403 for name in names}


def test_a_proxy_user_has_the_rights_of_the_user_it_acts_for(realm: Realm) -> None:
    rules = {
        f"hadoop.proxyuser.{n}.{part}": "*" for n in ("hdfs", "bob") for part in ("hosts", "users")
    }
    guard = guarded(realm, rules)
    for name, path, other, status in (
        ("hdfs", "/logLevel", "bob", 200),
        ("alice", "/logLevel", "bob", 403),
        ("bob", "/logLevel", "alice", 403),
        ("nn", "/getJournal", "alice", 403),
    ):
        assert ask(guard, f"GET {path}", ticket(realm, name), doAs=other).status == status


async def _upload() -> AsyncIterator[bytes]:
    yield b" image"


def exchange(client: RealHttpClient, handler: Handler, *methods: str) -> list[bytes]:
    """Sends requests to a new server, and returns the bodies of the replies."""

    async def run() -> list[bytes]:
        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        url, bodies = f"http://localhost:{listener.address.port}/imagetransfer", []
        try:
            for method in methods:
                body = _upload() if method == "PUT" else None
                reply = await client.request(
                    method, url, body=body, connect_ms=60_000, read_ms=60_000
                )
                bodies.append(b"".join([part async for part in reply.chunks()]))
                await reply.close()
            return bodies
        finally:
            await client.close()
            await listener.close()

    return asyncio.run(run())


def test_our_client_answers_one_challenge_and_never_repeats_a_body(realm: Realm) -> None:
    guard, seen = guarded(realm), []

    async def watched(request: HttpRequest) -> HttpResponse:
        seen.append([name for name in ("authorization", "cookie") if name in request.headers])
        return await guard(request)

    client = RealHttpClient(login=login_as(realm, "nn"))
    assert exchange(client, watched, "GET", "GET", "PUT") == [b"hdfs", b"hdfs", b"hdfs image"]
    assert seen == [[], ["authorization"], ["cookie"], ["authorization"]]


def test_our_client_refuses_a_server_without_the_key(realm: Realm) -> None:
    async def impostor(request: HttpRequest) -> HttpResponse:
        if "authorization" in request.headers:
            return HttpResponse(200)
        return HttpResponse(401, {"WWW-Authenticate": "Negotiate"})

    with pytest.raises(OutcomeUnknown, match="has not proved its identity"):
        exchange(RealHttpClient(login=login_as(realm, "nn")), impostor, "GET")


def test_our_client_names_a_missing_ticket(realm: Realm, tmp_path: Path) -> None:
    login = login_as(realm, "alice", keytab=None, ticket_cache=f"FILE:{tmp_path}/none")
    with pytest.raises(ConnectFailed, match="no Kerberos ticket: run kinit"):
        exchange(RealHttpClient(login=login), guarded(realm), "GET")


async def failed_transition(request: HttpRequest) -> HttpResponse:
    error = mismatch(ops.SetReplicationOp(path='/a "b" c', replication=1), "/a exists")
    return HttpResponse(200, {}, json.dumps([str(error), request.sees_private_names]).encode())


@pytest.mark.parametrize(
    ("user", "keys", "sees"),
    [
        ("", {}, False),
        ("alice", {}, False),
        ("bob", {}, True),
        ("nn", {}, True),
        ("", {"hadoop.security.instrumentation.requires.admin": "false"}, True),
    ],
)
def test_who_sees_private_names_on_an_open_page(
    realm: Realm, user: str, keys: dict[str, str], sees: bool
) -> None:
    guard = guarded(realm, SIMPLE | keys, failed_transition)
    body = ask(guard, "GET /failovers", ticket(realm, user) if user else {}).body
    assert isinstance(body, bytes)
    reason, has_seen = json.loads(body)
    assert (has_seen, "/a" in reason) == (sees, sees)
