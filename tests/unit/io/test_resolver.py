"""The resolver over a name service that answers, fails, denies or hangs."""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed, HostUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ip_literals import is_ip
from hdfsd.io import renewals, resolver, site
from hdfsd.io.network import TcpNetwork
from hdfsd.protocol.transfer.hosts import HOSTS
from tests.support.waiting import PATIENCE_S, wait_for

DOWN = socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
UNKNOWN = socket.gaierror(socket.EAI_NONAME, "Name or service not known")


class NameService:
    """The system's resolver, and the time."""

    def __init__(self) -> None:
        self.now_ms = 0
        self.names: dict[str, list[str] | OSError] = {"one": ["::1", "127.0.0.1"]}
        self.hanging: set[str] = set()
        self.asked: list[str] = []
        self.released = threading.Event()
        self._real = socket.getaddrinfo

    def change(self, name: str, answer: list[str] | OSError) -> None:
        """Changes an answer, and lets the earlier one become stale."""
        self.names[name] = answer
        self.now_ms += 2 * resolver.FRESH_MS

    def getaddrinfo(self, host: str, port: Any, *more: Any, **options: Any) -> list[Any]:
        if is_ip(host):
            return self._real(host, port, *more, **options)
        self.asked.append(host)
        if host in self.hanging:
            self.released.wait(PATIENCE_S)
        if isinstance(ips := self.names.get(host, UNKNOWN), OSError):
            raise ips
        return [(0, 0, 0, f"{host}.canonical", (ip, 0)) for ip in ips]

    def gethostbyaddr(self, ip: str) -> tuple[str, list[str], list[str]]:
        self.asked.append(ip)
        if isinstance(names := self.names.get(ip, socket.herror(1, "Unknown host")), OSError):
            raise names
        return names[0], names[1:], [ip]


@pytest.fixture
def dns(monkeypatch: pytest.MonkeyPatch) -> Iterator[NameService]:
    service = NameService()
    monkeypatch.setattr(socket, "getaddrinfo", service.getaddrinfo)
    monkeypatch.setattr(socket, "gethostbyaddr", service.gethostbyaddr)
    for module in (resolver, renewals):
        monkeypatch.setattr(module, "_now_ms", lambda: service.now_ms)
    monkeypatch.setattr(resolver, "_answers", answers := resolver._Answers())
    monkeypatch.setattr(resolver, "_kept", {})
    monkeypatch.setattr(resolver, "GRACE_MS", 1000 * PATIENCE_S)
    monkeypatch.setattr(resolver._Answer, "is_confirmed", property(lambda one: one.error is None))
    with HOSTS.using(resolver.addresses, resolver.refuse):
        yield service
    service.released.set()
    wait_for("the end of all look-ups", lambda: not answers._running)
    answers._troubles.clear()


def test_a_working_service_is_asked_once_a_second_and_followed_at_once(dns: NameService) -> None:
    assert resolver.addresses("one") == resolver.addresses("one") == ["127.0.0.1", "::1"]
    assert resolver.addresses("10.0.0.1") == ["10.0.0.1"]
    assert dns.asked == ["one"]
    dns.change("one", ["10.0.0.2"])
    assert asyncio.run(resolver.locate("one")) == (["10.0.0.2"], True)
    dns.names["one"] = ["10.0.0.3"]
    assert resolver.addresses("one", anew=True) == ["10.0.0.3"]


def test_an_outage_leaves_the_last_good_addresses_and_is_reported(dns: NameService) -> None:
    resolver.addresses("one")
    dns.change("never", DOWN)
    with pytest.raises(socket.gaierror, match="Temporary failure"):
        resolver.addresses("never")
    assert not resolver._answers.health().reason, "that name may never have had a server"
    dns.change("one", DOWN)
    assert asyncio.run(resolver.locate("one", strict=True)) == (["127.0.0.1", "::1"], False)
    dns.change("local", ["127.0.0.1"])
    resolver.addresses("local")
    health = renewals.health_of_services()["DNS"]
    assert (health.failing_ms, health.reason) == (2000, f"the look-up of one failed: {DOWN}")
    dns.change("one", ["10.0.0.2"])
    wait_for("the new address", lambda: resolver.addresses("one") == ["10.0.0.2"])
    assert not resolver._answers.health().reason


def test_a_withdrawn_name_grants_nothing(dns: NameService) -> None:
    resolver.addresses("one")
    dns.change("one", UNKNOWN)
    assert asyncio.run(resolver.locate("one")) == (["127.0.0.1", "::1"], False)
    with pytest.raises(socket.gaierror, match="not known"):
        resolver.addresses("one", strict=True)
    with pytest.raises(HostUnknown):
        asyncio.run(TcpNetwork().connect(Address("one", 1), asyncio.Protocol, deadline_ms=60_000))


def test_a_long_list_of_hosts_is_resolved_whole(
    dns: NameService, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resolver, "NEW_NAMES_MAX", 40)
    dns.hanging = {f"worker{number}" for number in range(50)}
    dns.names.update({name: ["10.0.0.1"] for name in dns.hanging})

    async def scenario() -> dict[str, set[str]]:
        finding = asyncio.ensure_future(site.look_up_hosts(dns.hanging))
        await asyncio.to_thread(wait_for, "the first look-up", lambda: bool(dns.asked))
        dns.released.set()
        return await finding

    assert set(asyncio.run(scenario())) == dns.hanging


def test_a_moved_host_is_recognised_through_a_slow_service(
    dns: NameService, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolver.addresses("one")
    monkeypatch.setattr(resolver, "GRACE_MS", 1)
    monkeypatch.setattr(resolver, "SLOW_MS", 1000 * PATIENCE_S)
    dns.change("one", ["10.0.0.2"])
    dns.hanging = {"one"}

    async def scenario() -> dict[str, set[str]]:
        asyncio.get_running_loop().call_later(0.1, dns.released.set)
        return await site.look_up_hosts(["one"])

    assert asyncio.run(scenario()) == {"one": {"10.0.0.2"}}


def test_hanging_look_ups_hold_up_nobody(dns: NameService, monkeypatch: pytest.MonkeyPatch) -> None:
    resolver.addresses("one")
    monkeypatch.setattr(resolver, "GRACE_MS", 1)
    monkeypatch.setattr(resolver, "NEW_NAMES_MAX", 20)
    dns.change("one", ["10.0.0.2"])
    dns.names["two"] = ["10.0.0.3"]
    strangers = [f"stranger{number}" for number in range(19)]
    dns.hanging = {"one", *strangers}

    async def scenario() -> None:
        waiting = [asyncio.ensure_future(resolver.locate(name)) for name in strangers]
        assert (await resolver.locate("two")).ips == ["10.0.0.3"]
        assert (await resolver.locate("one")).ips == ["127.0.0.1", "::1"]
        with pytest.raises(socket.gaierror, match="too many"):
            await resolver.locate("another")
        assert not any(task.done() for task in waiting)
        dns.released.set()
        await asyncio.gather(*waiting, return_exceptions=True)

    asyncio.run(scenario())


def test_a_process_without_threads_still_resolves(
    dns: NameService, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(_: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    assert resolver.addresses("one") == asyncio.run(resolver.locate("one")).ips


def test_kept_hosts_are_known_before_an_outage(dns: NameService) -> None:
    dns.names |= {"one": ["10.0.0.1"], "10.0.0.1": ["short", "One.example."]}
    resolver.keep(["one", "unknown"], with_names=True)

    async def scenario() -> None:
        renewing = asyncio.ensure_future(resolver.renew_kept())
        await asyncio.to_thread(wait_for, "the names", lambda: "10.0.0.1" in dns.asked)
        await asyncio.to_thread(wait_for, "the answers", lambda: not resolver._answers._running)
        renewing.cancel()
        with suppress(asyncio.CancelledError):
            await renewing

    asyncio.run(scenario())
    dns.change("one", DOWN)
    dns.change("10.0.0.1", socket.herror(2, "Host name lookup failure"))
    assert resolver.full_name("one") == "One.example"
    assert resolver.all_names("one") == {"one", "one.canonical", "short", "one.example"}
    assert resolver.full_name("unknown") == resolver.canonical_name("unknown") == "unknown"


def test_a_daemon_calls_in_the_version_of_ip_at_which_it_listens(
    dns: NameService, caplog: pytest.LogCaptureFixture
) -> None:
    async def scenario() -> None:
        network = TcpNetwork(family=socket.AF_INET6)
        listener = await network.listen(Address("127.0.0.1", 0), asyncio.Protocol)
        with pytest.raises(ConnectFailed):
            await answer_of(network, Address("one", listener.address.port))
        assert not caplog.text
        await answer_of(network, listener.address)
        assert "will announce a wrong address" in caplog.text
        await listener.close()

    async def answer_of(network: TcpNetwork, address: Address) -> None:
        await network.connect(address, Closer, deadline_ms=60_000)

    class Closer(asyncio.Protocol):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            transport.close()

    asyncio.run(scenario())


def test_a_connection_to_an_old_address_ends_when_the_service_returns(dns: NameService) -> None:
    class Peer(asyncio.Protocol):
        def __init__(self) -> None:
            self.lost = asyncio.Event()

        def connection_lost(self, exc: Exception | None) -> None:
            self.lost.set()

    async def scenario() -> None:
        network = TcpNetwork(renews_links=True)
        dns.names["one"] = ["127.0.0.1"]
        listener = await network.listen(Address("one", 0), asyncio.Protocol)
        dns.change("one", DOWN)
        assert not await network.look_up("one")
        peer = await network.connect(listener.address, Peer, deadline_ms=60_000)
        dns.change("one", ["127.0.0.2"])
        await asyncio.wait_for(peer.lost.wait(), PATIENCE_S)
        await listener.close()

    asyncio.run(scenario())
