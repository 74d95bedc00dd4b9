"""Adapter. `hdfsd tickler`: resets waiting connections when the NameNodes' address moves here.

The ticklers of a nameservice send each other their machines' connections to the address.
`failover.address.tickles` decides which ones to reset.

A tickler can miss a connection that is younger than 0.2 s.

A tickler connects to the other NameNodes' hosts and only reads. Five times a second it receives a
length of 4 bytes, then the server's port, the client's IPv4 address and the client's port of each
connection, all big-endian. Each list replaces the last. On the same port of 127.0.0.1, a tickler
answers `GET /isActive` over plain HTTP with the status that its NameNode gives (200 or 405), or
with 503 if it can't ask the NameNode.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import sys
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from ipaddress import IPv4Address

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import local_namenode, namenodes
from hdfsd.base.config.settings.floating_address import (
    ADDRESS_KEY,
    TICKLER_PORT_KEY,
    floating_address,
    tickler_port,
)
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.command_lines import SITE
from hdfsd.daemons.readiness import Readiness
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import service_manager
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.failover.address import tickles
from hdfsd.failover.address.tickles import Connection, Tickles
from hdfsd.io import resolver
from hdfsd.io.clock import RealClock
from hdfsd.io.http.server_and_client import RealHttpServer
from hdfsd.io.security.web_tls import ClientTls
from hdfsd.io.site import configuration_of, is_local_host, look_up_hosts

log = logging.getLogger(__name__)

USAGE = f"""\
Usage: hdfsd tickler {SITE}
Runs beside each NameNode. When {ADDRESS_KEY} moves to this machine, it resets the
connections that clients still have to the former one."""
PERIOD_S = 0.2
SILENCE_S = 3.0
"""The time after which a connection to a silent peer is opened again."""
LIST_BYTES_MAX = 1 << 23
TABLES = ("/proc/net/tcp", "/proc/net/tcp6")


def main(arguments: Sequence[str]) -> int:
    conf, rest = configuration_of(arguments, anywhere=True)
    if rest:
        print(f"{USAGE}\n\nBad argument: {' '.join(rest)}", file=sys.stderr)
        return 1
    nameservice, node_id = local_namenode(conf, is_local_host)
    hosts = {node.node_id: node.rpc.host for node in namenodes(conf, nameservice)}
    conf = conf.scoped(nameservice, node_id)
    own = hosts.pop(node_id)
    check = ActiveCheck(lambda: configuration_of(arguments, anywhere=True)[0], nameservice, node_id)
    tickler = Tickler(floating_address(conf), own, tuple(hosts.values()), tickler_port(conf), check)
    try:
        _raw_socket().close()
    except PermissionError:
        raise ConfigError(
            "the tickler may not send raw packets: give it the capability CAP_NET_RAW, as the unit"
            " of `hdfsd init --address` does"
        ) from None
    return run_daemon(tickler.run, "Tickler")


def _raw_socket() -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)


class Tickler:
    def __init__(
        self,
        ip: IPv4Address,
        host: str,
        peers: Sequence[str],
        port: int,
        check: ActiveCheck | None = None,
    ) -> None:
        self._ip, self._host, self._peers, self._port = ip, host, peers, port
        self._check = check
        self._tickles = Tickles()
        self._own: frozenset[Connection] = frozenset()
        self._is_holder = False

    async def run(self) -> None:
        """Runs until it is cancelled. Raises ConfigError if it can't listen."""
        try:
            server = await asyncio.start_server(
                self._report, self._host, self._port, family=socket.AF_INET
            )
        except OSError as error:
            raise ConfigError(
                f"can't listen at {self._host}:{self._port} ({error}): check {TICKLER_PORT_KEY}"
            ) from error
        log.info("watching %s, together with %s", self._ip, ", ".join(self._peers))
        service_manager().probe = self._readiness
        checks = [self._check.serve(self._port)] if self._check else []
        with closing(server):
            await asyncio.gather(self._watch(), *map(self._follow, self._peers), *checks)

    async def _readiness(self) -> Readiness:
        return Readiness(True, f"{self._ip} is {'' if self._is_holder else 'not '}on this machine")

    async def _watch(self) -> None:
        clock = RealClock()
        while True:
            if (is_holder := self._has_address()) != self._is_holder:
                log.info("%s has %s this machine", self._ip, "come to" if is_holder else "left")
                self._is_holder = is_holder
            if is_holder or self._own:
                self._own = self._connections()
            if not is_holder:
                self._tickles.address_lost()
            elif due := self._tickles.due(self._own, clock.now_ms()):
                await asyncio.to_thread(self._send, due)
            await asyncio.sleep(PERIOD_S)

    def _has_address(self) -> bool:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe, suppress(OSError):
            probe.bind((str(self._ip), 0))
            return True
        return False

    def _connections(self) -> frozenset[Connection]:
        found: set[Connection] = set()
        for path in TABLES:
            with suppress(FileNotFoundError), open(path, encoding="ascii") as table:
                found.update(tickles.connections_to(self._ip, table))
        return frozenset(found)

    def _send(self, connections: Sequence[Connection]) -> None:
        """Sends tickles. The socket is short-lived, because it gets a copy of every segment."""
        log.info("tickling %d connections of the former holder", len(connections))
        # The address may have left again, and a client may be unreachable.
        with suppress(OSError), _raw_socket() as raw:
            raw.bind((str(self._ip), 0))
            for connection in connections:
                client = socket.inet_ntoa(connection.client_ip)
                with suppress(OSError):
                    raw.sendto(tickles.tickle(self._ip, connection), (client, 0))

    async def _report(self, _: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Sends this machine's connections to a peer again and again."""
        with closing(writer), suppress(OSError):
            if not await self._is_peer(writer.get_extra_info("peername", ("",))[0]):
                return
            while not writer.is_closing():
                data = tickles.encode(self._own)
                writer.write(len(data).to_bytes(4, "big") + data)
                async with asyncio.timeout(SILENCE_S):
                    await writer.drain()
                await asyncio.sleep(PERIOD_S)

    async def _is_peer(self, ip: str) -> bool:
        return any(ip in ips for ips in (await look_up_hosts(self._peers)).values())

    async def _follow(self, peer: str) -> None:
        """Receives the connections of a peer, and logs when that begins and ends."""
        is_known_down = False
        while True:
            try:
                ip = (await resolver.locate(peer)).ips[0]
                async with asyncio.timeout(SILENCE_S):
                    reader, writer = await asyncio.open_connection(
                        ip, self._port, family=socket.AF_INET, local_addr=(self._host, 0)
                    )
                with closing(writer):
                    self._tickles.reported(peer, await _next_list(reader))
                    log.info("following the tickler on %s", peer)
                    is_known_down = False
                    while True:
                        self._tickles.reported(peer, await _next_list(reader))
            except (OSError, EOFError, ValueError) as error:
                if not is_known_down:
                    reason = str(error) or "it is silent"
                    log.warning("can't follow the tickler at %s:%d: %s", peer, self._port, reason)
                is_known_down = True
            await asyncio.sleep(PERIOD_S)


async def _next_list(reader: asyncio.StreamReader) -> frozenset[Connection]:
    async with asyncio.timeout(SILENCE_S):
        length = int.from_bytes(await reader.readexactly(4), "big")
        if length > LIST_BYTES_MAX:
            raise ValueError(f"invalid list length {length} (expected at most {LIST_BYTES_MAX})")
        return tickles.decode(await reader.readexactly(length))


# --- keepalived's check whether this machine's NameNode is active ---
#
# keepalived runs curl as `nobody` with a fixed URL, so it can neither use the site's key stores nor
# follow a change of dfs.http.policy. The tickler can do both, and serves this check on loopback.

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
