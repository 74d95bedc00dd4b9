"""Certificates of web servers and clients, as the files of a configuration directory name them."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import TlsAddress, url_of
from hdfsd.base.errors import ConfigError, ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.io.http import server_and_client as http
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer
from hdfsd.io.security.web_tls import ClientTls, server_tls
from hdfsd.io.site import read_configuration
from tests.support.certificates import Identity, authority, issue
from tests.support.waiting import until

LIMIT_MS = 10_000
WELCOME = "welcome"
STORES = Path(__file__).parents[3] / "golden/data"


def write(path: Path, **values: str) -> None:
    properties = "".join(
        f"<property><name>{name.replace('__', '.')}</name><value>{value}</value></property>"
        for name, value in values.items()
    )
    path.write_text(f"<configuration>{properties}</configuration>")


class Machine:
    """A configuration directory, and certificates from an authority of its own."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.authority = authority("ours")
        self.trust(self.authority)
        self.use(issue("first", self.authority))
        self.server()

    def server(self, **more: str) -> None:
        write(
            self.directory / "ssl-server.xml",
            ssl__server__keystore__location=f"{self.directory}/server.pem",
            ssl__server__keystore__password="unused",
            ssl__server__stores__reload__interval="20",
            **more,
        )

    def trust(self, *authorities: Identity) -> None:
        path = self.directory / "trust.pem"
        path.write_bytes(b"".join(known.certificate_pem() for known in authorities))
        write(
            self.directory / "ssl-client.xml",
            ssl__client__truststore__location=str(path),
            ssl__client__stores__reload__interval="1",
        )

    def use(self, identity: Identity) -> None:
        """Replaces the server's certificate."""
        path = self.directory / "server.pem"
        path.with_suffix(".new").write_bytes(identity.pem())
        os.replace(path.with_suffix(".new"), path)

    def conf(self, **more: str) -> Configuration:
        overrides = {name.replace("__", "."): value for name, value in more.items()}
        return read_configuration(str(self.directory), overrides=overrides)


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


async def answer(request: HttpRequest) -> HttpResponse:
    return HttpResponse(200, {}, WELCOME.encode())


async def ask(client: RealHttpClient, address: Address) -> str:
    """The answer, or why there is none."""
    try:
        reply = await client.request("GET", url_of(address), connect_ms=LIMIT_MS, read_ms=LIMIT_MS)
    except ConnectFailed as error:
        return str(error)
    try:
        return b"".join([chunk async for chunk in reply.chunks()]).decode()
    finally:
        await reply.close()


def test_changed_stores_are_used_without_a_restart(
    machine: Machine, caplog: pytest.LogCaptureFixture
) -> None:
    other = authority("others")

    async def story() -> None:
        server = RealHttpServer(server_tls(machine.conf()))
        listener = await server.serve(TlsAddress("127.0.0.1", 0), answer)
        client = RealHttpClient(ClientTls(machine.conf()))
        try:
            assert await ask(client, listener.address) == WELCOME
            (machine.directory / "server.pem").write_bytes(b"broken")
            await until(lambda: "TLS keeps the former certificates: ssl.server" in caplog.text)
            assert await ask(client, listener.address) == WELCOME
            machine.use(issue("second", other))
            async with asyncio.timeout(60):
                while (refusal := await ask(client, listener.address)) == WELCOME:
                    pass
                assert "its certificate is not accepted" in refusal
                assert "ssl.client.truststore.location" in refusal
                machine.trust(other)
                while await ask(client, listener.address) != WELCOME:
                    pass
        finally:
            await client.close()
            await listener.close()

    asyncio.run(story())


def test_a_client_that_says_nothing_is_cut(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(http, "HANDSHAKE_S", 0.1)

    async def story() -> None:
        server = RealHttpServer(server_tls(machine.conf()))
        listener = await server.serve(TlsAddress("127.0.0.1", 0), answer)
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", listener.address.port)
            assert await asyncio.wait_for(reader.read(), 60) == b""
            writer.close()
        finally:
            await listener.close()

    asyncio.run(story())


def test_a_certificate_that_expires_soon(
    machine: Machine, caplog: pytest.LogCaptureFixture
) -> None:
    """The certificates of the tests are valid for one day."""
    server_tls(machine.conf())
    assert "server.pem: its certificate expires on 20" in caplog.text


def test_host_names(machine: Machine) -> None:
    """The certificate is for another address of this machine."""
    machine.use(issue("elsewhere", machine.authority, host="127.0.0.2"))
    key = "hadoop__ssl__hostname__verifier"

    async def story() -> None:
        server = RealHttpServer(server_tls(machine.conf()))
        listener = await server.serve(TlsAddress("127.0.0.1", 0), answer)
        try:
            for verifier, accepts in (
                ("DEFAULT", False),
                ("STRICT", False),
                ("DEFAULT_AND_LOCALHOST", True),
                ("ALLOW_ALL", True),
            ):
                client = RealHttpClient(ClientTls(machine.conf(**{key: verifier})))
                answered = await ask(client, listener.address)
                await client.close()
                assert (answered == WELCOME) is accepts, (verifier, answered)
        finally:
            await listener.close()

    asyncio.run(story())


def test_passwords_in_a_credential_provider(machine: Machine) -> None:
    """The file of the server or the site files name the provider."""
    store = STORES / "credentials/web.jceks"
    provider = {"hadoop__security__credential__provider__path": f"localjceks://file{store}"}
    keys = {"ssl__server__keystore__location": str(STORES / "keystores/server.p12")}
    write(machine.directory / "ssl-server.xml", **keys)
    with pytest.raises(ConfigError, match=r"^ssl.server.keystore.password is not set"):
        server_tls(machine.conf())
    server_tls(machine.conf(**provider))
    write(machine.directory / "ssl-server.xml", **keys, **provider)
    server_tls(machine.conf())


def test_files_that_are_missing(machine: Machine) -> None:
    (machine.directory / "ssl-server.xml").unlink()
    with pytest.raises(
        ConfigError, match=r"^dfs.https.server.keystore.resource=ssl-server.xml: no such file in /"
    ):
        server_tls(machine.conf())
    (machine.directory / "trust.pem").unlink()
    with pytest.raises(ConfigError, match=r"^ssl.client.truststore.location=.*: can't be read"):
        ClientTls(machine.conf()).context("nn1")
    (machine.directory / "ssl-client.xml").unlink()
    assert ClientTls(machine.conf()).context("nn1").check_hostname


def test_a_client_that_can_not_read_its_trust_store_does_not_connect(machine: Machine) -> None:
    (machine.directory / "trust.pem").unlink()

    async def story() -> None:
        client = RealHttpClient(ClientTls(machine.conf()))
        answered = await ask(client, TlsAddress("127.0.0.1", 1))
        await client.close()
        assert "ssl.client.truststore.location=" in answered
        assert "can't be read" in answered

    asyncio.run(story())
