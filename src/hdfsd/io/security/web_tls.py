"""Adapter. TLS of this process's web servers and of its HTTP client.

`ssl-server.xml`, `ssl-client.xml` and the key stores are read when the first address or URL needs
them. When a store has changed, new connections use its new content; if that can't be used, the
former one stays in use and the error is logged.
"""

from __future__ import annotations

import asyncio
import logging
import os
import ssl
import threading
import time
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from hdfsd.base.errors import ConfigError
from hdfsd.config.configuration import Configuration
from hdfsd.config.web_addresses import WebServer
from hdfsd.io.site import resource

if TYPE_CHECKING:
    from hdfsd.config.protection.tls import KeyFile

log = logging.getLogger(__name__)

_OF_VARIABLES = ("ssl.server.keystore.location", "ssl.server.keystore.password")
"""The keys that HttpFS's old environment variables set in the site configuration, rather than in
ssl-server.xml."""
LOCAL_HOSTS = ("localhost", "localhost.localdomain", "::1")
Marks = Mapping[str, tuple[int, int] | None]
"""The modification time and size of each file, by path."""


class _Newest:
    """A value that is rebuilt when one of its source files changes."""

    def __init__(self, make: Callable[[], Any], files: list[KeyFile], reload_ms: int) -> None:
        """Calls `make` at once; its exceptions propagate."""
        self._make = make
        self._paths = [file.path for file in files]
        self.reload_s = reload_ms / 1000
        self._lock = threading.Lock()
        self._marks = self._look()
        self._looked = time.monotonic()
        self.value = make()

    def refresh(self) -> None:
        """Rebuilds the value if a file has changed, checking at most once per reload interval.
        Blocks."""
        with self._lock:
            now = time.monotonic()
            if not self.reload_s or now - self._looked < self.reload_s:
                return
            self._looked = now
            marks = self._look()
            if marks == self._marks:
                return
            self._marks = marks
            try:
                self.value = self._make()
                log.info("TLS uses the new content of %s", ", ".join(self._paths))
            except ConfigError as error:
                log.error("TLS keeps the former certificates: %s", error)

    def _look(self) -> Marks:
        found: dict[str, tuple[int, int] | None] = {}
        for path in self._paths:
            try:
                status = os.stat(path)
                found[path] = status.st_mtime_ns, status.st_size
            except OSError:
                found[path] = None
        return found


class CurrentContext(ssl.SSLContext):
    """A TLS context that starts each connection with the newest certificates."""

    newest: _Newest

    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        made: ssl.SSLObject = self.newest.value.wrap_bio(*arguments, **options)
        return made

    def certificate_end_ms(self) -> int:
        """Returns when the certificate in use expires, in milliseconds since 1970."""
        return int(self.newest.value.certificate_end.timestamp()) * 1000

    async def follow_stores(self) -> None:
        """Uses changed key stores for new connections, until it is cancelled."""
        while self.newest.reload_s:
            await asyncio.sleep(self.newest.reload_s)
            await asyncio.to_thread(self.newest.refresh)


def server_tls(site: Configuration, server: WebServer = WebServer.OTHER) -> CurrentContext:
    """Builds the TLS context of a web server. Raises ConfigError, which names the key and the
    file."""
    # These imports are local so that daemons without TLS start sooner.
    from hdfsd.config.protection.tls import ServerTlsSettings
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
    files = [file for file in (settings.keystore, settings.truststore) if file is not None]
    context.newest = _Newest(lambda: server_context(settings), files, settings.reload_ms)
    return context


class ClientTls:
    """The certificates that an HTTP client trusts, and its own certificate."""

    def __init__(self, site: Configuration) -> None:
        self._site = site
        self._lock = threading.Lock()
        self._contexts: _Newest | None = None

    def context(self, host: str) -> ssl.SSLContext:
        """Returns the context for a connection to this host. Blocks, and may raise ConfigError."""
        with self._lock:
            if self._contexts is None:
                self._contexts = self._open()
        self._contexts.refresh()
        is_local = host in LOCAL_HOSTS or host.startswith("127.")
        context: ssl.SSLContext = self._contexts.value[is_local]
        return context

    def _open(self) -> _Newest:
        from hdfsd.config.protection.tls import ClientTlsSettings
        from hdfsd.io.security.tls_stores import client_context

        site = self._site
        found = resource(site, str(site.value("hadoop.ssl.client.conf")))
        own = Configuration.defaults() if found is None else found
        settings = ClientTlsSettings.from_configuration(
            site, own, lambda ssl, key: _secret_of(site, ssl, key)
        )
        files = [file for file in (settings.truststore, settings.keystore) if file is not None]
        return _Newest(
            lambda: [client_context(settings, is_local=is_local) for is_local in (False, True)],
            files,
            settings.reload_ms,
        )


def _secret_of(site: Configuration, own: Configuration, key: str) -> str:
    """Returns a password of the TLS configuration. Hadoop looks for the credential provider only in
    the file that has the key; this also looks in the site files."""
    from hdfsd.io.security.credentials import PASSWORD_FILE_KEY, PROVIDERS_KEY, secret

    places = {}
    for name in (PROVIDERS_KEY, PASSWORD_FILE_KEY):
        places[name] = own.get(name) or site.get(name) or ""
    directory = {} if site.directory is None else {"HADOOP_CONF_DIR": site.directory}
    return secret(key, own.get(key) or "", places, {**os.environ, **directory})
