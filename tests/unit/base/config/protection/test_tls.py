"""ssl-server.xml and ssl-client.xml."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.tls import (
    TLS_VERSIONS,
    ClientTlsSettings,
    KeyFile,
    ServerTlsSettings,
    tls_versions,
)
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError

KEYSTORE = {"ssl.server.keystore.location": "/k.jks", "ssl.server.keystore.password": "one"}


def conf(values: dict[str, str] | None = None) -> Configuration:
    return Configuration.parse([], values or {})


def secret_of(ssl: Configuration, key: str) -> str:
    return ssl.get(key) or ""


def server(
    ssl: dict[str, str], site: dict[str, str] | None = None, which: WebServer = WebServer.OTHER
) -> ServerTlsSettings:
    return ServerTlsSettings.from_configuration(conf(site), conf(ssl), which, secret_of)


def client(ssl: dict[str, str], site: dict[str, str] | None = None) -> ClientTlsSettings:
    return ClientTlsSettings.from_configuration(conf(site), conf(ssl), secret_of)


def test_a_server_needs_a_key_store_and_its_password() -> None:
    found = server({**KEYSTORE, "ssl.server.exclude.cipher.list": "A, B"})
    assert found.keystore == KeyFile("ssl.server.keystore", "/k.jks", "one")
    assert (found.truststore, found.reload_ms) == (None, 10_000)
    assert found.excluded_ciphers == ("A", "B")
    for missing in KEYSTORE:
        others = {key: value for key, value in KEYSTORE.items() if key != missing}
        with pytest.raises(ConfigError, match=rf"^{missing} is not set: .* \(ssl-server.xml\)"):
            server(others)


@pytest.mark.parametrize(
    ("which", "key"),
    [
        (WebServer.OTHER, "dfs.client.https.need-auth"),
        (WebServer.DATANODE, "hadoop.ssl.require.client.cert"),
        (WebServer.GATEWAY, "ssl.server.need.client.auth"),
    ],
)
def test_certificates_of_clients(which: WebServer, key: str) -> None:
    trusted = {"ssl.server.truststore.location": "/t.jks"}
    assert server({**KEYSTORE, **trusted}, which=which).truststore is None
    demanded = {key: "true"}
    found = server({**KEYSTORE, **trusted, **demanded}, demanded, which)
    assert found.truststore == KeyFile("ssl.server.truststore", "/t.jks", "")
    with pytest.raises(ConfigError, match=f"{key}=true needs ssl.server.truststore.location"):
        server({**KEYSTORE, **demanded}, demanded, which)


def test_a_client_needs_no_file() -> None:
    found = client({})
    assert (found.truststore, found.keystore, found.verifier) == (None, None, "DEFAULT")
    stores = {f"ssl.client.{kind}store.location": f"/{kind}" for kind in ("key", "trust")}
    assert client(stores).truststore == KeyFile("ssl.client.truststore", "/trust", "")
    assert client(stores).keystore is None
    shown = client(stores, {"hadoop.ssl.require.client.cert": "true"})
    assert shown.keystore == KeyFile("ssl.client.keystore", "/key", "")
    verifier = "hadoop.ssl.hostname.verifier"
    assert client({}, {verifier: "allow_all"}).verifier == "ALLOW_ALL"
    with pytest.raises(ConfigError, match="one of DEFAULT, "):
        client({}, {verifier: "NONE"})


def test_versions() -> None:
    key = "hadoop.ssl.enabled.protocols"
    assert tls_versions(conf()) == TLS_VERSIONS
    assert tls_versions(conf({key: "TLSv1,SSLv2Hello,TLSv1.1,TLSv1.2"})) == ("TLSv1.2",)
    with pytest.raises(ConfigError, match="others are not secure"):
        tls_versions(conf({key: "TLSv1.1"}))
