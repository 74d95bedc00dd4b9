"""Both HTTP clients close their sockets, even if a server does not confirm the end of TLS."""

from __future__ import annotations

import asyncio
import socket
import ssl
from pathlib import Path

import pytest

from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.locks.json_servers import JsonServers
from hdfsd.io.security.web_tls import ClientTls
from hdfsd.io.site import read_configuration
from tests.support.certificates import authority, issue
from tests.support.waiting import PATIENCE_S

PATIENCE_MS = int(PATIENCE_S * 1000)


@pytest.mark.parametrize("is_watch", [True, False])
def test_a_cancelled_request_leaves_no_socket(tmp_path: Path, is_watch: bool) -> None:
    ours, serving = authority("ours"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    (tmp_path / "server.pem").write_bytes(issue("server", ours).pem())
    (tmp_path / "ca.pem").write_bytes(ours.certificate_pem())
    (tmp_path / "ssl-client.xml").write_text(
        f"""<configuration><property><name>ssl.client.truststore.location</name>
        <value>{tmp_path}/ca.pem</value></property></configuration>"""
    )
    serving.load_cert_chain(tmp_path / "server.pem")
    trust = ClientTls(read_configuration(str(tmp_path)))

    def take_request(listener: socket.socket) -> socket.socket:
        with serving.wrap_socket(listener.accept()[0], server_side=True) as secured:
            assert secured.recv(4096).startswith(b"GET /")
            return socket.socket(fileno=secured.detach())

    async def story(listener: socket.socket) -> None:
        url = f"https://127.0.0.1:{listener.getsockname()[1]}"
        if is_watch:
            client = JsonServers([url], trust.context("127.0.0.1"), PATIENCE_MS)
            request = client.watch("GET", "/", None, {}, bool)
        else:
            client = RealHttpClient(trust)
            request = client.request("GET", url, connect_ms=PATIENCE_MS, read_ms=PATIENCE_MS)
        task = asyncio.create_task(request)
        with await asyncio.to_thread(take_request, listener) as accepted:
            task.cancel()
            await asyncio.wait({task})
            await client.close()
            # The blocking read stops the event loop, so the socket must be closed already.
            accepted.settimeout(PATIENCE_S)
            with pytest.raises((EOFError, ConnectionResetError)):
                read_to_the_end(accepted)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(PATIENCE_S)
        asyncio.run(story(listener))


def read_to_the_end(connection: socket.socket) -> None:
    while connection.recv(4096):
        pass
    raise EOFError
