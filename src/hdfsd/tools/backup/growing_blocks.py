"""Driver. Makes the NameNodes promise that the blocks of a backup only grow from now on."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.errors import LinkError, RemoteFault
from hdfsd.base.ids import Address
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.extension_ids import COPY_ON_TRUNCATE
from hdfsd.protocol.wire.messages import generic_refresh
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL

CALL_MS = 20_000


async def ask_for_promise(namenodes: Sequence[Address], ports: ProcessPorts, user: str) -> int:
    """Returns the backup's `appends_end`, which is 0 if a NameNode may truncate in place. Only the
    first promise needs an answer from every NameNode."""

    async def ask_all(*words: str) -> list[int]:
        answers = [await _ask(address, words, ports, user) for address in namenodes]
        return [answer for answer in answers if answer is not None]

    try:
        answers = await ask_all()
        if len(answers) == len(namenodes) and not any(answers):
            answers = await ask_all("begin")
    except RemoteFault:
        return 0
    return max(answers, default=0)


async def _ask(
    address: Address, words: Sequence[str], ports: ProcessPorts, user: str
) -> int | None:
    """Returns None for a NameNode that is down. Raises RemoteFault for Hadoop's or an older one."""
    request = generic_refresh.GenericRefreshRequestProto(identifier=COPY_ON_TRUNCATE, args=words)
    client = RpcClient(ports.network, address, GENERIC_REFRESH_PROTOCOL, user=user, dice=ports.dice)
    try:
        (answer,) = (await client.call("refresh", request, deadline_ms=CALL_MS)).responses
    except LinkError:
        return None
    finally:
        await client.close()
    if answer.exitStatus:
        raise RemoteFault(answer.userMessage)
    return int(answer.userMessage)
