"""What /jmx and /metrics say of the calls to an RPC server."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator

from hdfsd.base.errors import FileNotFound
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.randomness import RealDice
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.rpc.frames import success_frame
from hdfsd.protocol.rpc.policy import CallPolicy, Stages
from hdfsd.protocol.rpc.runs import NONE_ANSWERED, Answered, Run
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.messages import client_namenode, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


class Namespace:
    def get_file_info(
        self, request: client_namenode.GetFileInfoRequestProto, call: Call
    ) -> client_namenode.GetFileInfoResponseProto:
        if request.src == "/missing":
            raise FileNotFound(request.src)
        return client_namenode.GetFileInfoResponseProto()


def answer_only_a(run: Run) -> Answered:
    request = run.events[run.start]
    assert isinstance(request, Request)
    if not request.parameter.endswith(b"/a"):
        return NONE_ANSWERED
    tail = rpc_header.RpcResponseHeaderProto(status=0, clientId=request.client_id)
    return 1, success_frame(request.call_id, tail.SerializePartialToString(), b"")


async def _nothing() -> AsyncIterator[bytes]:
    return
    yield b""


async def pages_after_calls() -> tuple[dict[str, str], int]:
    """The pages after two good calls and a bad one, and the port of the server."""
    policy = CallPolicy(stages=Stages(runs={(CLIENT_PROTOCOL, "getFileInfo"): answer_only_a}))
    network, clock = TcpNetwork(), RealClock()
    routes = monitoring_routes(
        collectors=[], common=CommonBeans("NameNode", this_process(), policy.servers, clock)
    )
    server = RpcServer({CLIENT_PROTOCOL: Namespace()}, clock=clock, policy=policy)
    await server.start(network, Address("127.0.0.1", 0))
    client = RpcClient(network, server.address, CLIENT_PROTOCOL, user="alice", dice=RealDice())
    for path in ("/a", "/b", "/missing"):
        request = client_namenode.GetFileInfoRequestProto(src=path)
        try:
            await client.call("getFileInfo", request, deadline_ms=30_000)
        except FileNotFound:
            assert path == "/missing"
    pages = {}
    for path, route in routes.items():
        body = (await route.handler(HttpRequest("GET", path, {}, {}, _nothing()))).body
        assert isinstance(body, bytes)
        pages[path] = body.decode()
    port = server.address.port
    await client.close()
    await server.stop()
    assert policy.servers == []
    return pages, port


def test_calls_are_counted() -> None:
    pages, port = asyncio.run(pages_after_calls())
    beans = {bean["name"]: bean for bean in json.loads(pages["/jmx"])["beans"]}
    activity = beans[f"Hadoop:service=NameNode,name=RpcActivityForPort{port}"]
    assert (activity["TotalRequests"], activity["RpcCallSuccesses"]) == (3, 2)
    assert activity["RpcProcessingTimeAvgTime"] > 0
    assert activity["ReceivedBytes"] > 0 < activity["SentBytes"]
    assert activity["tag.NumOpenConnectionsPerUser"] == '{"alice":1}'
    detailed = beans[f"Hadoop:service=NameNode,name=RpcDetailedActivityForPort{port}"]
    assert (detailed["GetFileInfoNumOps"], detailed["MkdirsNumOps"]) == (3, 0)
    labels = f'method="getFileInfo",port="{port}"'
    assert f"hdfsd_rpc_calls_total{{{labels}}} 3.0" in pages["/metrics"]
    assert f"hdfsd_rpc_failed_calls_total{{{labels}}} 1.0" in pages["/metrics"]
    assert (detailed["GetFileInfoNativeAnswered"], detailed["GetFileInfoNativeDeclined"]) == (1, 2)
    for outcome, count in (("answered", 1.0), ("declined", 2.0)):
        labels = f'method="getFileInfo",outcome="{outcome}",port="{port}"'
        assert f"hdfsd_rpc_native_calls_total{{{labels}}} {count}" in pages["/metrics"]
    assert "rpcdetailed_get_file_info_native_declined{" in pages["/prom"]
    host = this_process().figures().host_name
    expected = f'rpcdetailed_get_file_info_num_ops{{port="{port}",context="rpcdetailed"'
    assert f'{expected},hostname="{host}"}} 3' in pages["/prom"]
