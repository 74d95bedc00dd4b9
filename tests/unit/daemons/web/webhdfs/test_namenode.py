"""WebHDFS of a NameNode, which calls the NameNode's own RPC address; on a simulated network."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any
from urllib.parse import urlencode

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import CROSS_ORIGIN_FILTER, WebHdfsSettings
from hdfsd.base.errors import SnapshotFault
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.cross_site import CSRF_REFUSAL
from hdfsd.daemons.web.webhdfs.namenode import METHODS, WebHdfs
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.direct_calls import DirectCalls
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.security.proxy_users import proxy_users
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from simulator.ports.world import Process, SimWorld
from tests.unit.daemons.web.webhdfs import requests

ADDRESS = Address("nn1", 8020)


class Service:
    """Handlers of two calls."""

    def __init__(self) -> None:
        self.callers: list[str] = []

    def create_snapshot(self, request: Any, call: Call) -> Any:
        self.callers.append(call.caller.user)
        path = f"{request.snapshotRoot}/.snapshot/{request.snapshotName}"
        return client_namenode.CreateSnapshotResponseProto(snapshotPath=path)

    def allow_snapshot(self, request: Any, call: Call) -> Any:
        if request.snapshotRoot != "/d":
            raise SnapshotFault(f"not {request.snapshotRoot}")
        return client_namenode.AllowSnapshotResponseProto()


def impersonation() -> Impersonation:
    """From 10.0.0.1, hue may impersonate bob and members of the group staff."""
    rules = {
        "hadoop.proxyuser.hue.users": "bob",
        "hadoop.proxyuser.hue.groups": "staff",
        "hadoop.proxyuser.hue.hosts": "10.0.0.1",
    }
    conf = Configuration.parse([], rules)

    async def groups_of(user: str) -> tuple[str, ...]:
        return ("staff",) if user == "ann" else ()

    return Impersonation(lambda: proxy_users(conf, lambda host: ()), groups_of)


def request(path: str, **query: str) -> HttpRequest:
    return requests.request(f"PUT {path}?{urlencode(query)}")


Story = Callable[[WebHdfs, Service], Awaitable[None]]


def play(story: Story, *, server: bool = True, conf: Configuration | None = None) -> None:
    """Runs the story; `server` decides whether a NameNode answers."""
    world = SimWorld("webhdfs")
    machine = world.add_machine(ADDRESS.host)
    service = Service()

    async def namenode(process: Process) -> None:
        policy = CallPolicy(impersonation())
        settings = WebHdfsSettings.from_configuration(conf or Configuration.defaults())
        web = WebHdfs(policy, settings, clock=process.clock, dice=process.dice)
        if server:
            rpc = RpcServer({CLIENT_PROTOCOL: service}, clock=process.clock, policy=policy)
            policy.direct = DirectCalls(rpc, CLIENT_PROTOCOL)
        await story(web, service)

    async def everything() -> None:
        process = machine.start("namenode", namenode)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    world.run(everything())


def told(response: HttpResponse) -> Any:
    assert response.headers["Content-Type"] == "application/json"
    assert isinstance(response.body, bytes)
    return json.loads(response.body)


def test_a_call_in_the_name_of_who_asks() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = {"op": "CREATESNAPSHOT", "snapshotname": "s1"}
        first = await web.handle(request("/d", **asked, **{"user.name": "bob"}))
        assert (first.status, told(first)) == (200, {"Path": "/d/.snapshot/s1"})
        await web.handle(request("/d", **asked))
        assert service.callers == ["bob", "dr.who"]

    play(story)


def test_a_call_in_the_name_of_another() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = {"op": "CREATESNAPSHOT", "snapshotname": "s1", "user.name": "hue"}
        for user in ("bob", "ann", "hue", ""):
            response = await web.handle(request("/d", doAs=user, **asked))
            assert response.status == 200
        assert service.callers == ["bob", "ann", "hue", "hue"]
        refused = await web.handle(request("/d", doas="eve", **asked))
        assert refused.status == 403
        assert told(refused)["RemoteException"] == {
            "exception": "AuthorizationException",
            "javaClassName": "org.apache.hadoop.security.authorize.AuthorizationException",
            "message": "User: hue is not allowed to impersonate eve",
        }
        from_elsewhere = replace(request("/d", doas="bob", **asked), peer="10.0.0.2")
        assert (await web.handle(from_elsewhere)).status == 403
        assert len(service.callers) == 4

    play(story)


def test_an_empty_answer() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        response = await web.handle(request("/d", op="ALLOWSNAPSHOT"))
        assert (response.status, response.body) == (200, b"")
        assert response.headers["Content-Type"] == "application/octet-stream"

    play(story)


def test_refusals_of_the_namenode_and_of_the_request() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        refused = await web.handle(request("/e", op="ALLOWSNAPSHOT"))
        assert refused.status == 403
        assert told(refused)["RemoteException"] == {
            "exception": "SnapshotException",
            "javaClassName": "org.apache.hadoop.hdfs.protocol.SnapshotException",
            "message": "not /e",
        }
        wrong = await web.handle(request("/e", op="NOTHING"))
        assert (wrong.status, told(wrong)["RemoteException"]["exception"]) == (
            400,
            "IllegalArgumentException",
        )
        not_served = await web.handle(request("/d", op="DISALLOWSNAPSHOT"))
        assert not_served.status == 400
        assert told(not_served)["RemoteException"]["exception"] == "UnsupportedOperationException"

    play(story)


def test_a_namenode_that_starts_asks_to_try_again() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        response = await web.handle(request("/d", op="ALLOWSNAPSHOT"))
        assert response.status == 403
        found = told(response)["RemoteException"]
        assert found["exception"] == "RetriableException"
        assert found["message"] == "Namenode is in startup mode"

    play(story, server=False)


def test_requests_side_by_side() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        names = [f"s{number}" for number in range(20)]
        answers = await asyncio.gather(
            *(web.handle(request("/d", op="CREATESNAPSHOT", snapshotname=name)) for name in names)
        )
        assert [told(answer)["Path"] for answer in answers] == [
            f"/d/.snapshot/{name}" for name in names
        ]

    play(story)


def test_headers() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = requests.request("PUT /d?op=ALLOWSNAPSHOT&user.name=bob")
        headers = (await web.handle(asked)).headers
        assert headers["Cache-Control"] == headers["Pragma"] == "no-cache"
        assert headers["X-FRAME-OPTIONS"] == "SAMEORIGIN"
        assert headers["Set-Cookie"].startswith('hadoop.auth="u=bob&')
        await web.handle(replace(asked, headers={"cookie": 'hadoop.auth="u=bob&p=bob"'}))
        options = await web.handle(requests.request("OPTIONS /d"))
        assert (options.status, options.headers["Allow"]) == (200, METHODS)
        assert (await web.handle(requests.request("PATCH /d"))).status == 405

    play(story)


def test_a_client_need_not_repeat_its_name() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = requests.request("PUT /d?op=CREATESNAPSHOT")
        cookie = {"cookie": 'hadoop.auth="u=bob&p=bob&t=simple"'}
        await web.handle(replace(asked, headers=cookie))
        assert service.callers == ["bob"]
        web.any_datanode = lambda client, excluded: hdfs.DatanodeIDProto(hostName="dn1")
        sent_on = await web.handle(replace(requests.request("PUT /f?op=CREATE"), headers=cookie))
        assert "&user.name=bob&" in sent_on.headers["Location"]

    play(story)


def test_requests_of_other_web_sites() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = requests.request("PUT /d?op=CREATESNAPSHOT")
        forged = await web.handle(replace(asked, headers={"user-agent": "Mozilla/5.0"}))
        assert (forged.status, forged.body) == (400, CSRF_REFUSAL.encode())
        assert service.callers == []
        allowed = await web.handle(replace(asked, headers={"origin": "https://a"}))
        assert allowed.headers["Access-Control-Allow-Origin"] == "https://a"

    keys = {
        "dfs.webhdfs.rest-csrf.enabled": "true",
        "hadoop.http.cross-origin.enabled": "true",
        "hadoop.http.filter.initializers": CROSS_ORIGIN_FILTER,
    }
    play(story, conf=Configuration.parse([], keys))


def test_a_form_of_another_site_changes_nothing() -> None:
    async def story(web: WebHdfs, service: Service) -> None:
        asked = requests.request("POST /d?op=UNSETSTORAGEPOLICY")
        form = {"origin": "http://elsewhere", "host": "nn1:9870", "user-agent": "Mozilla/5.0"}
        refused = await web.handle(replace(asked, headers=form))
        assert (refused.status, refused.body) == (400, CSRF_REFUSAL.encode())
        program = await web.handle(replace(asked, headers={"host": "nn1:9870"}))
        assert program.status != 400 or program.body != CSRF_REFUSAL.encode()

    play(story)
