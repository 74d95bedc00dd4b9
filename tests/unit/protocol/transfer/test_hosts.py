"""Listening at a name with several addresses, and a program's own resolver."""

from __future__ import annotations

import asyncio
import socket
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.transfer.hosts import connect_to, is_redirected, listening_sockets
from hdfsd.protocol.transfer.stream import Stream
from tests.support.real.ports import cluster_ports
from tests.support.waiting import PATIENCE_S

ELSEWHERE = "192.0.2.1"


def test_all_addresses_of_this_machine_get_the_same_port() -> None:
    with ExitStack() as stack:
        sockets = listening_sockets([ELSEWHERE, "127.0.0.1", "127.0.0.2"], 0, 1)
        (first, port), second = (stack.enter_context(one).getsockname() for one in sockets)
    assert (first, second) == ("127.0.0.1", ("127.0.0.2", port))


def test_a_link_local_address_without_an_interface_is_left_out() -> None:
    (listening,) = listening_sockets(["127.0.0.1", "fe80::1"], cluster_ports(1)[0], 1)
    with listening:
        assert listening.getsockname()[0] == "127.0.0.1"


def test_a_name_without_an_address_here_is_refused() -> None:
    with pytest.raises(OSError, match=r"Cannot assign requested address$"):
        listening_sockets([ELSEWHERE], 0, 1)


def test_a_port_that_is_in_use_at_one_address_is_refused() -> None:
    with socket.create_server(("127.0.0.2", 0)) as other:
        with pytest.raises(OSError, match=r"Address already in use$"):
            listening_sockets(["127.0.0.1", "127.0.0.2"], other.getsockname()[1], 1)


def test_the_wildcard_of_ipv6_admits_ipv4_only_on_request() -> None:
    setting = Path("/proc/sys/net/ipv6/bindv6only")
    if not setting.exists():
        pytest.skip("this machine has no IPv6")
    for may_be_dual, expected in ((False, 1), (True, int(setting.read_text()))):
        (listening,) = listening_sockets(["::"], 0, 1, may_be_dual=may_be_dual)
        with listening:
            assert listening.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY) == expected


def test_a_program_may_lead_a_name_and_its_port_elsewhere(monkeypatch: pytest.MonkeyPatch) -> None:
    real, limit_ms = socket.getaddrinfo, int(1000 * PATIENCE_S)
    assert not is_redirected("far.test")

    async def answer(request: HttpRequest) -> HttpResponse:
        return HttpResponse(200)

    class Closer(asyncio.Protocol):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            transport.close()

    async def scenario() -> None:
        server = await RealHttpServer().serve(Address("127.0.0.1", 0), answer)
        tunnels = {("far.test", 8020): ("127.0.0.1", server.address.port)}

        def tunnel(host: str, port: int, *more: Any, **options: Any) -> Any:
            return real(*tunnels[host, port], *more, **options)

        monkeypatch.setattr(socket, "getaddrinfo", tunnel)
        network, client, far = TcpNetwork(), RealHttpClient(), Address("far.test", 8020)
        assert await network.look_up(far.host)
        await network.connect(far, Closer, deadline_ms=limit_ms)
        Stream.connect(far, timeout_ms=limit_ms).close()
        connect_to((far.host, far.port), PATIENCE_S).close()
        reply = await client.request("GET", f"http://{far}/", connect_ms=limit_ms, read_ms=limit_ms)
        assert reply.status == 200
        await reply.close()
        await client.close()
        await server.close()

    asyncio.run(scenario())
