"""The HTTP gateway between its callers and a cluster that a test plays."""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any, cast

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.httpfs import AccessMode
from hdfsd.base.config.http.web import CROSS_ORIGIN_FILTER, CrossOriginSettings
from hdfsd.base.errors import ConnectFailed, FileNotFound, OutcomeUnknown
from hdfsd.base.ports.http import HttpResponse, StreamBody
from hdfsd.client.gateway.user_connections import UserConnections
from hdfsd.client.gateway.user_files import ReadableFile, UserFiles
from hdfsd.client.new_file import NewFile
from hdfsd.daemons.web.httpfs import contents as httpfs_contents
from hdfsd.daemons.web.httpfs.callers import HttpFsCallers
from hdfsd.daemons.web.httpfs.contents import HttpFsContents
from hdfsd.daemons.web.httpfs.gateway import HttpFs
from hdfsd.daemons.web.httpfs.pages import HttpFsPages
from hdfsd.daemons.web.httpfs.statistics import HttpFsStatistics
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules
from hdfsd.io.clock import RealClock
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.proxy_users import HTTPFS_PREFIX, proxy_users
from hdfsd.protocol.security.signed_cookie import CookieSigner
from hdfsd.protocol.wire.messages import client_namenode
from tests.unit.daemons.web.webhdfs.requests import request
from tests.unit.daemons.web.webhdfs.test_reads import page

OCTETS = {"content-type": "application/octet-stream"}


class Files:
    """The files of a user, in memory."""

    def __init__(self, cluster: Cluster, user: str) -> None:
        self._cluster, self._user = cluster, user

    async def open(self, path: str, offset: int, length: int | None) -> ReadableFile:
        if path not in self._cluster.files:
            raise FileNotFound(f"File does not exist: {path}")
        data = self._cluster.files[path][offset:][:length]

        async def pieces() -> AsyncGenerator[bytes]:
            yield data

        return ReadableFile(len(data), pieces())

    async def create(self, path: str, new: NewFile) -> Files:
        self._cluster.created.append((self._user, path, new))
        self._cluster.files[path] = b""
        self._path = path
        return self

    async def append(self, path: str) -> Files:
        self._path = path
        return self

    async def receive(self, body: AsyncIterator[bytes]) -> None:
        async for piece in body:
            self._cluster.files[self._path] += piece

    async def close(self) -> None:
        self._cluster.sessions -= 1


class Cluster:
    """One NameNode whose responses a test has prepared."""

    def __init__(self) -> None:
        self.responses: list[Any] = []
        self.calls: list[tuple[str, str]] = []
        self.lease_holders: list[str] = []
        self.files: dict[str, bytes] = {}
        self.created: list[tuple[str, str, NewFile]] = []
        self.sessions = 0

    async def call(self, user: str, method: str, message: Any) -> Any:
        self.calls.append((user, method))
        self.lease_holders.append(getattr(message, "clientName", ""))
        response = self.responses.pop(0)
        if isinstance(response, Exception):
            raise response
        return response

    def open(self, user: str) -> UserFiles:
        self.sessions += 1
        return cast(UserFiles, Files(self, user))


class Gateway:
    def __init__(
        self,
        mode: AccessMode = AccessMode.READ_WRITE,
        transfers_max: int = 9,
        site: Mapping[str, str] | None = None,
    ) -> None:
        self.cluster = Cluster()
        rules = {"httpfs.proxyuser.hue.users": "bob", "httpfs.proxyuser.hue.hosts": "10.0.0.1"}
        conf = Configuration.parse([], rules)
        impersonation = Impersonation(lambda: proxy_users(conf, lambda host: (), HTTPFS_PREFIX))
        self.statistics = HttpFsStatistics(
            RealClock(), {"HTTPFS_HTTP_PORT": "1", "HTTPFS_SSL_KEYSTORE_PASS": "x", "HOME": "/"}
        )

        async def is_administrator(user: str) -> bool:
            return user == "root"

        gateway = HttpFs(
            mode=mode,
            callers=HttpFsCallers(
                CookieSigner(b"secret", validity_ms=1000_000), impersonation, RealClock()
            ),
            namenodes=cast(UserConnections, self.cluster),
            contents=HttpFsContents(self.cluster.open, self.statistics, transfers_max),
            statistics=self.statistics,
            is_administrator=is_administrator,
            rules=ParameterRules(),
            cross_origin=CrossOriginSettings.from_configuration(
                Configuration.parse([], site or {})
            ),
            homes="/user",
            client_names=map("DFSClient_{}".format, count(1)),
        )
        self._handle = HttpFsPages(gateway, self.statistics, {"AccessMode": mode.value}).handle

    async def ask(self, line: str, *body: bytes, **headers: str) -> HttpResponse:
        async def sent() -> AsyncIterator[bytes]:
            for piece in body:
                yield piece

        found = request(line)
        query = dict(part.split("=") for part in found.query_text.split("&") if part)
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        return await self._handle(
            replace(
                found,
                path=found.raw_path,
                query=query,
                headers={"host": "gw:14000", **named},
                body=sent(),
            )
        )


def play(story: Callable[[Gateway], Awaitable[None]], **options: Any) -> None:
    async def run() -> None:
        gateway = Gateway(**options)
        await story(gateway)
        assert gateway.cluster.sessions == gateway.statistics.transfers == 0

    asyncio.run(run())


def told(response: HttpResponse) -> Any:
    assert isinstance(response.body, bytes)
    return json.loads(response.body)


async def content(response: HttpResponse) -> bytes:
    assert isinstance(response.body, StreamBody)
    data = b"".join([piece async for piece in response.body.chunks])
    await response.body.chunks.aclose()
    await response.body.chunks.aclose()
    return data


def test_a_cookie_replaces_the_user_name() -> None:
    async def story(gateway: Gateway) -> None:
        refused = await gateway.ask("GET /?op=GETHOMEDIRECTORY")
        assert (refused.status, refused.reason) == (401, "Authentication required")
        assert refused.headers["WWW-Authenticate"] == "PseudoAuth"
        first = await gateway.ask("GET /?op=GETHOMEDIRECTORY&user.name=ann")
        assert told(first) == {"Path": "/user/ann"}
        cookie = first.headers["Set-Cookie"].partition(";")[0]
        again = await gateway.ask("GET /?op=GETHOMEDIRECTORY&user.name=bob", cookie=cookie)
        assert told(again) == {"Path": "/user/ann"}
        assert "Set-Cookie" not in again.headers

    play(story)


@pytest.mark.parametrize(
    ("query", "status", "said"),
    [
        ("user.name=hue&doas=bob", 200, "/user/bob"),
        ("user.name=hue&doas=ann", 403, "User: hue is not allowed to impersonate ann"),
        ("user.name=ann&doas=ann", 403, "User: ann is not allowed to impersonate ann"),
        ("user.name=hue&doas=", 400, "doas: '' is not the name of a user"),
        ("user.name=", 400, "user.name: '' is not the name of a user"),
    ],
)
def test_callers(query: str, status: int, said: str) -> None:
    async def story(gateway: Gateway) -> None:
        response = await gateway.ask(f"GET /?op=GETHOMEDIRECTORY&{query}")
        assert response.status == status
        assert said in cast(bytes, response.body).decode()

    play(story)


def test_metadata_goes_through_the_namenode() -> None:
    async def story(gateway: Gateway) -> None:
        gateway.cluster.responses = [
            client_namenode.MkdirsResponseProto(result=True),
            client_namenode.SetOwnerResponseProto(),
            FileNotFound("no"),
            ConnectFailed("nn1:8020"),
        ]
        made = await gateway.ask("PUT /d?op=MKDIRS&user.name=ann")
        assert told(made) == {"boolean": True}
        owned = await gateway.ask("PUT /d?op=SETOWNER&owner=bob&user.name=ann")
        assert (owned.status, owned.body) == (200, b"")
        assert owned.headers["Content-Type"] == "application/json;charset=utf-8"
        assert gateway.cluster.calls == [("ann", "mkdirs"), ("ann", "setOwner")]
        missing = await gateway.ask("GET /d?op=GETFILESTATUS&user.name=ann")
        assert missing.status == 404
        silent = await gateway.ask("GET /d?op=GETFILESTATUS&user.name=ann")
        assert told(silent)["RemoteException"]["exception"] == "ConnectException"
        assert gateway.statistics.failures == {404: 1, 500: 1}

    play(story)


def test_no_two_requests_share_a_lease_holder() -> None:
    async def story(gateway: Gateway) -> None:
        gateway.cluster.responses = [client_namenode.TruncateResponseProto(result=False)] * 2
        for name in "ab":
            await gateway.ask(f"POST /{name}?op=TRUNCATE&newlength=1&user.name=ann")
        assert gateway.cluster.lease_holders == ["DFSClient_1", "DFSClient_2"]

    play(story)


def test_a_listing_can_be_filtered() -> None:
    async def story(gateway: Gateway) -> None:
        gateway.cluster.responses = [page("a.csv", "b")]
        found = told(await gateway.ask("GET /d?op=LISTSTATUS&filter=*.csv&user.name=ann"))
        assert [row["pathSuffix"] for row in found["FileStatuses"]["FileStatus"]] == ["a.csv"]
        wrong = await gateway.ask("GET /d?op=LISTSTATUS&filter=[&user.name=ann")
        assert "Unclosed character class" in told(wrong)["RemoteException"]["message"]

    play(story)


def test_an_upload_has_two_steps() -> None:
    async def story(gateway: Gateway) -> None:
        first = await gateway.ask("PUT /a%20b?op=CREATE&user.name=ann&permission=1640")
        url = "http://gw:14000/webhdfs/v1/a%20b"
        second = f"{url}?op=CREATE&data=true&user.name=ann&permission=1640"
        assert (first.status, first.headers["Location"]) == (307, second)
        shown = await gateway.ask("PUT /a%20b?op=CREATE&user.name=ann&noredirect=true")
        assert told(shown) == {"Location": f"{url}?op=CREATE&data=true&user.name=ann"}
        line = f"PUT {second.partition('/v1')[2]}"
        refused = await gateway.ask(line, b"x")
        assert "content-type set to 'application/octet-stream'" in str(told(refused))
        done = await gateway.ask(line, b"one ", b"two", **_named(OCTETS))
        assert (done.status, done.headers["Location"], told(done)) == (201, url, {"Location": url})
        assert gateway.cluster.created == [("ann", "/a b", NewFile(1, 0o640, 0o640))]
        more = await gateway.ask(
            "POST /a%20b?op=APPEND&data=true&user.name=ann", b"!", **_named(OCTETS)
        )
        assert (more.status, more.body) == (200, b"")
        assert gateway.cluster.files == {"/a b": b"one two!"}
        assert gateway.statistics.bytes_written == 8

    play(story)


def _named(headers: dict[str, str]) -> dict[str, str]:
    return {name.replace("-", "_"): value for name, value in headers.items()}


def test_reading() -> None:
    async def story(gateway: Gateway) -> None:
        gateway.cluster.files["/f"] = b"some text"
        part = await gateway.ask("GET /f?op=OPEN&user.name=ann&offset=2&length=4")
        assert part.headers["Content-Length"] == "4"
        assert await content(part) == b"me t"
        assert gateway.statistics.bytes_read == 4
        head = await gateway.ask("HEAD /f?op=OPEN&user.name=ann")
        assert head.headers["Content-Length"] == "9"
        assert (await gateway.ask("GET /none?op=OPEN&user.name=ann")).status == 404
        where = told(await gateway.ask("GET /f?op=OPEN&noredirect=true&user.name=ann"))
        assert where == {"Location": "http://gw:14000/webhdfs/v1/f?op=OPEN&user.name=ann"}

    play(story)


def test_an_upload_that_breaks_off_ends_its_session() -> None:
    async def broken() -> AsyncIterator[bytes]:
        yield b"x"
        raise OutcomeUnknown("the body was cut")

    async def story(gateway: Gateway) -> None:
        found = request("PUT /f?op=CREATE&data=true&user.name=ann")
        query = {"user.name": "ann"}
        response = await gateway._handle(
            replace(found, path=found.raw_path, query=query, headers=OCTETS, body=broken())
        )
        assert response.status == 500

    play(story)


def test_too_many_transfers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(httpfs_contents, "WAIT_S", 0.01)

    async def story(gateway: Gateway) -> None:
        gateway.cluster.files["/f"] = b"text"
        first = await gateway.ask("GET /f?op=OPEN&user.name=ann")
        second = await gateway.ask("GET /f?op=OPEN&user.name=ann")
        assert (second.status, second.headers["Retry-After"]) == (503, "1")
        await content(first)
        await content(await gateway.ask("GET /f?op=OPEN&user.name=ann"))

    play(story, transfers_max=1)


@pytest.mark.parametrize(
    ("mode", "allowed"),
    [
        (AccessMode.READ_ONLY, ["GET /?op=GETFILESTATUS", "GET /?op=GETHOMEDIRECTORY"]),
        (AccessMode.WRITE_ONLY, ["GET /?op=GETFILESTATUS", "PUT /?op=MKDIRS"]),
    ],
)
def test_access_modes(mode: AccessMode, allowed: list[str]) -> None:
    async def story(gateway: Gateway) -> None:
        lines = ["GET /?op=GETFILESTATUS", "GET /?op=GETHOMEDIRECTORY", "PUT /?op=MKDIRS"]
        gateway.cluster.responses = [FileNotFound("x")] * 3
        answers = [await gateway.ask(f"{line}&user.name=ann") for line in lines]
        assert [line for line, one in zip(lines, answers, strict=True) if one.status != 403] == (
            allowed
        )

    play(story, mode=mode)


def test_instrumentation_is_for_administrators_and_shows_no_secrets() -> None:
    async def story(gateway: Gateway) -> None:
        shown = told(await gateway.ask("GET /?op=INSTRUMENTATION&user.name=root"))
        assert shown["os-env"] == {"HTTPFS_HTTP_PORT": "1"}
        refused = await gateway.ask("GET /?op=INSTRUMENTATION&user.name=ann")
        assert told(refused)["RemoteException"]["message"] == "User not in HttpFSServer admin group"

    play(story)


def test_other_methods() -> None:
    async def story(gateway: Gateway) -> None:
        assert (await gateway.ask("OPTIONS /?op=OPEN")).status == 200
        assert (await gateway.ask("PATCH /?op=OPEN")).status == 405

    play(story)


def test_beans_and_metrics() -> None:
    async def story(gateway: Gateway) -> None:
        gateway.cluster.responses = [client_namenode.MkdirsResponseProto(result=True)]
        await gateway.ask("PUT /d?op=MKDIRS&user.name=ann")
        for path, expected in (
            ("/jmx", '"OpsMkdir" : 1'),
            ("/prom", "ops_mkdir{"),
            ("/metrics", 'hdfsd_httpfs_requests_total{operation="MKDIRS"} 1.0'),
        ):
            found = await gateway._handle(replace(request("GET /"), path=path))
            assert expected in cast(bytes, found.body).decode()

    play(story)


def test_the_documented_metrics_exist() -> None:
    guide = Path(__file__).parents[5] / "docs/operators/monitoring.md"
    documented = set(re.findall(r"\bhdfsd_httpfs_\w+", guide.read_text()))
    assert documented

    async def story(gateway: Gateway) -> None:
        found = await gateway._handle(replace(request("GET /"), path="/metrics"))
        text = cast(bytes, found.body).decode()
        assert documented <= set(re.findall(r"^# HELP (\w+)", text, re.MULTILINE))

    play(story)


def test_pages_of_other_sites() -> None:
    async def closed(gateway: Gateway) -> None:
        refused = await gateway.ask(
            "POST /f?op=TRUNCATE&newlength=0&user.name=ann", origin="http://evil.example"
        )
        assert refused.status == 400
        assert not gateway.cluster.calls

    async def opened(gateway: Gateway) -> None:
        reply = await gateway.ask(
            "GET /?op=GETHOMEDIRECTORY&user.name=ann", origin="http://good.example"
        )
        assert reply.headers["Access-Control-Allow-Origin"] == "http://good.example"

    play(closed)
    site = {
        "hadoop.http.cross-origin.enabled": "true",
        "hadoop.http.filter.initializers": CROSS_ORIGIN_FILTER,
    }
    play(opened, site=site)
