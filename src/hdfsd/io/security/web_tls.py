"""Adapter. TLS of this process's web servers and of its HTTP client.

`ssl-server.xml`, `ssl-client.xml` and the key stores are read when the first address or URL needs
them. New connections use the newest content of the stores.
"""

from __future__ import annotations

import os
import ssl
import threading

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError
from hdfsd.io.security.renewed_stores import CurrentContext, RenewedStores
from hdfsd.io.site import resource

__all__ = ["ClientTls", "CurrentContext", "server_tls"]

_OF_VARIABLES = ("ssl.server.keystore.location", "ssl.server.keystore.password")
"""The keys that HttpFS's old environment variables set in the site configuration, rather than in
ssl-server.xml."""
LOCAL_HOSTS = ("localhost", "localhost.localdomain", "::1")


def server_tls(site: Configuration, server: WebServer = WebServer.OTHER) -> CurrentContext:
    """Builds the TLS context of a web server. Raises ConfigError, which names the key and the
    file."""
    # These imports are local so that daemons without TLS start sooner.
    from hdfsd.base.config.protection.tls import ServerTlsSettings
    from hdfsd.io.security.tls_stores import server_context

    key = server.file_key
    name = str(site.value(key))
    found = resource(site, name)
    given = {key: str(site.get(key)) for key in _OF_VARIABLES if site.get(key)}
    if server is WebServer.GATEWAY and given:
        found = (found or Configuration.defaults()).with_overrides(given, "HTTPFS_SSL_KEYSTORE_*")
    if found is None:
        raise ConfigError(
            f"{key}={name}: no such file in {site.directory or 'the current directory'}: web pages"
            " with TLS need it (docs/operators/tls.md)"
        )
    settings = ServerTlsSettings.from_configuration(
        site, found, server, lambda ssl, key: _secret_of(site, ssl, key)
    )
    context = CurrentContext(ssl.PROTOCOL_TLS_SERVER)
    files = (settings.keystore, settings.truststore)
    context.stores = RenewedStores(lambda: server_context(settings), files, settings.reload_ms)
    return context


class ClientTls:
    """The certificates that an HTTP client trusts, and its own certificate."""

    def __init__(self, site: Configuration) -> None:
        self._site = site
        self._lock = threading.Lock()
        self._stores: dict[bool, RenewedStores] = {}
        """The stores for connections to this machine (True) and to others."""

    def context(self, host: str) -> ssl.SSLContext:
        """Returns the context for a connection to this host. Blocks, and may raise ConfigError."""
        is_local = host in LOCAL_HOSTS or host.startswith("127.")
        with self._lock:
            if is_local not in self._stores:
                self._stores[is_local] = self._open(is_local)
        return self._stores[is_local].newest()

    def _open(self, is_local: bool) -> RenewedStores:
        from hdfsd.base.config.protection.tls import ClientTlsSettings
        from hdfsd.io.security.tls_stores import renewed_context

        site = self._site
        found = resource(site, str(site.value("hadoop.ssl.client.conf")))
        own = Configuration.defaults() if found is None else found
        settings = ClientTlsSettings.from_configuration(
            site, own, lambda ssl, key: _secret_of(site, ssl, key)
        )
        return renewed_context(settings, is_local=is_local).stores


def _secret_of(site: Configuration, own: Configuration, key: str) -> str:
    """Returns a password of the TLS configuration. Hadoop looks for the credential provider only in
    the file that has the key; this also looks in the site files."""
    from hdfsd.io.security.credentials import PASSWORD_FILE_KEY, PROVIDERS_KEY, secret

    places = {}
    for name in (PROVIDERS_KEY, PASSWORD_FILE_KEY):
        places[name] = own.get(name) or site.get(name) or ""
    directory = {} if site.directory is None else {"HADOOP_CONF_DIR": site.directory}
    return secret(key, own.get(key) or "", places, {**os.environ, **directory})
