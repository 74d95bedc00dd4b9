"""Driver. Finds the NameNode that an administrator's request to a DataNode refers to."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence

from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.protocol.transfer.hosts import HOSTS

log = logging.getLogger(__name__)


async def actors_at(actors: Sequence[Actor], namenode: str) -> Sequence[Actor]:
    """Returns the actors for the NameNode at `HOST:PORT`, or all actors if `namenode` is empty.
    Hadoop's client sends the machine's name in place of its IP address. Raises IllegalArgument."""
    if not namenode:
        return actors
    try:
        wanted = Address.parse(namenode)
    except ValueError as error:
        raise IllegalArgument(f"the address of the NameNode: {error}") from error
    found = [actor for actor in actors if actor.address.port == wanted.port]
    if any(actor.address.host != wanted.host for actor in found):
        ips = await _ips(wanted.host)
        found = [actor for actor in found if ips & await _ips(actor.address.host)]
    if not found:
        # As in Hadoop, the caller gets no error.
        log.warning("no block report was triggered: this DataNode has no NameNode at %s", namenode)
    return found


async def _ips(host: str) -> set[str]:
    try:
        return set(await asyncio.to_thread(HOSTS.addresses, host))
    except OSError, UnicodeError:
        return {host}
