"""Adapter. Reads each ZooKeeper server's state and its copy of the elections, for `doctor`."""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.errors import ConfigError, ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import ElectionCopy
from hdfsd.daemons.lock_choice import coordination_of, zookeeper_context
from hdfsd.tools.doctor.collector import members, zookeeper_servers

log = logging.getLogger(__name__)

ANSWER_BYTES_MAX = 1 << 16


async def ask_zookeeper_copies(
    conf: Configuration, serving: Sequence[Address], timeout_ms: int
) -> Mapping[str, Mapping[Address, ElectionCopy]]:
    """Returns the copies of the `serving` servers, by the election's znode. An election is left out
    if this machine lacks its credentials."""
    from hdfsd.io.locks.zookeeper import ZooKeeperCoordination  # Other sites need no kazoo.

    logging.getLogger("kazoo.hdfsd").setLevel(logging.ERROR)
    found = {}
    for settings in _controllers(conf):
        try:
            lock, directory = coordination_of(settings)
        except ConfigError as error:
            log.debug("the election of %s is not read: %s", settings.nameservice, error)
            continue
        if isinstance(lock, ZooKeeperCoordination):
            found[directory] = await lock.copies(serving, timeout_ms)
    return found


def tls_questions(conf: Configuration) -> Callable[[Address, bytes], Awaitable[bytes]] | None:
    """Returns `Questions.ask_with_tls`, which connects as the controllers do."""
    for settings in _controllers(conf):
        with suppress(ConfigError):
            if settings.zookeeper and (tls := zookeeper_context(settings, settings.zookeeper.tls)):
                return partial(_ask, tls)
    return None


async def _ask(tls: ssl.SSLContext, server: Address, command: bytes) -> bytes:
    answer = b""
    try:
        reader, writer = await asyncio.open_connection(server.host, server.port, ssl=tls)
        try:
            writer.write(command)
            while part := await reader.read(ANSWER_BYTES_MAX - len(answer)):
                answer += part
        finally:
            writer.transport.abort()
    except OSError as error:
        if not answer:
            raise ConnectFailed(f"TLS with {server}: {error}") from None
    return answer


def _controllers(conf: Configuration) -> Iterator[FailoverSettings]:
    """Yields the settings of one controller of each nameservice that uses the listed servers."""
    for service in members(conf) if zookeeper_servers(conf) else ():
        node = service.namenodes[0].addresses
        own = conf.scoped(node.nameservice, node.node_id)
        if not service.has_ha or zookeeper_servers(own) != zookeeper_servers(conf):
            continue
        ids = {"dfs.nameservice.id": node.nameservice, "dfs.ha.namenode.id": node.node_id}
        try:
            yield FailoverSettings.from_configuration(conf.with_overrides(ids), lambda _: True)
        except ConfigError as error:
            log.debug("the election of %s is not read: %s", service.title, error)
