"""Adapter. Asks this machine's NameNode whether it is active, on behalf of keepalived.

keepalived runs curl as `nobody` with a fixed URL, so it can neither use the site's key stores nor
follow a change of dfs.http.policy. The tickler can do both, and serves this check on loopback.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import closing
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPSConnection

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import namenodes
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.io.http.server_and_client import RealHttpServer
from hdfsd.io.security.web_tls import ClientTls

log = logging.getLogger(__name__)

LOOPBACK = "127.0.0.1"
TIMEOUT_S = 5.0
ANSWERS = {200: "I am Active!", 405: "I am not Active!"}


class ActiveCheck:
    def __init__(
        self, read_conf: Callable[[], Configuration], nameservice: str, node_id: str
    ) -> None:
        """`read_conf` is called again after each failure, because the NameNode may have restarted
        with other settings."""
        self._read_conf, self._nameservice, self._node_id = read_conf, nameservice, node_id
        self._connect: Callable[[], HTTPConnection] | None = None
        self._problem = ""

    async def serve(self, port: int) -> None:
        """Serves until it is cancelled. A port in use is only logged, because most sites do not
        need this check."""
        try:
            listener = await RealHttpServer().serve(Address(LOOPBACK, port), self._answer)
        except ConfigError as error:
            log.warning("keepalived can't ask the NameNode through this tickler: %s", error)
            return
        try:
            await asyncio.Event().wait()
        finally:
            await listener.close()

    async def _answer(self, _: HttpRequest) -> HttpResponse:
        try:
            status = await asyncio.to_thread(self._ask)
        except (OSError, HTTPException, ConfigError) as error:
            if str(error) != self._problem:
                log.warning("can't ask this machine's NameNode whether it is active: %s", error)
            self._connect, self._problem = None, str(error)
            return text(503, "The NameNode can't be asked: see the tickler's log")
        self._problem = ""
        return text(status, ANSWERS[status])

    def _ask(self) -> int:
        connect = self._connect = self._connect or self._connector()
        with closing(connect()) as connection:
            connection.request("GET", "/isActive")
            with connection.getresponse() as reply:
                reply.read()
        if reply.status not in ANSWERS:
            raise HTTPException(f"/isActive answers {reply.status} {reply.reason}")
        return reply.status

    def _connector(self) -> Callable[[], HTTPConnection]:
        conf = self._read_conf()
        addresses = {node.node_id: node.http for node in namenodes(conf, self._nameservice)}
        if (web := addresses.get(self._node_id)) is None:
            raise ConfigError(f"the NameNode {self._node_id} is no longer configured")
        if not isinstance(web, TlsAddress):
            return partial(HTTPConnection, LOOPBACK, web.port, timeout=TIMEOUT_S)
        # The certificate does not name 127.0.0.1. Skipping that check is safe on loopback.
        tls = ClientTls(conf.with_overrides({"hadoop.ssl.hostname.verifier": "ALLOW_ALL"}))
        return lambda: HTTPSConnection(
            LOOPBACK, web.port, timeout=TIMEOUT_S, context=tls.context(LOOPBACK)
        )
