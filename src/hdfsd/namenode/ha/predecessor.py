"""Driver. Keeps a new active NameNode from serving while its predecessor may answer reads (P2).

A new epoch stops the predecessor's writes at once, but it answers reads until its confirmation
expires (namenode.edits.committer). The successor waits for that time, unless every other NameNode
reports that it is not active or has no process. A firewall may refuse the port of a running
NameNode, so a refusal counts only if hdfsd's JournalNodes have lost the writer's connections too.
An open connection overrides all reports, because the site files may lack a NameNode.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.errors import ConnectFailed, HdfsdError, OutcomeUnknown, RemoteFault
from hdfsd.base.ids import StorageInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.quorum.former_writer import FormerWriter
from hdfsd.journal.rules.members import namespace_of
from hdfsd.protocol.rpc.calling.client import Ask, RpcClient
from hdfsd.protocol.rpc.intended_host import meant_for, wrong_address
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import ha_service

BECOMING_ACTIVE = "is_becoming_active"
"""The detail of an answer to getServiceStatus from a standby that may have an epoch already."""
DRIFT_MS = 10
"""The allowance for rounding, and for clocks that run at different speeds."""
POLL_MS = 20
CALL_MS = 2_000


async def refuse_other_cluster(own: StorageInfo, ask: Ask) -> None:
    """Serves as `RpcClient.vet` for another NameNode, so that a stranger's state is not believed
    (Q11). Hadoop's NameNode ignores the namespace in the request."""
    request = meant_for(ha_service.GetServiceStatusRequestProto(), "", namespace_of(own))
    try:
        await ask("getServiceStatus", request)
    except RemoteFault as fault:
        if wrong := wrong_address(fault):
            raise wrong from fault


async def await_predecessor(
    former: FormerWriter, valid_ms: int, peers: Sequence[RpcClient], clock: Clock
) -> None:
    """Returns when no earlier writer answers reads. The caller must have its epoch already.
    `valid_ms` is the duration of a confirmation, and `peers` are clients of HAServiceProtocol."""
    left_s = (former.heard_ms + valid_ms + DRIFT_MS - clock.now_ms()) / 1000
    if left_s <= 0:
        return
    if former.is_connected:
        await asyncio.sleep(left_s)
        return
    has_stopped = partial(_has_stopped, trusts_refusal=former.is_connected is not None)
    with suppress(TimeoutError):
        async with asyncio.timeout(left_s):
            for peer in peers:
                while not await has_stopped(peer):  # noqa: ASYNC110 - the peer sends no event
                    await asyncio.sleep(POLL_MS / 1000)


async def _has_stopped(peer: RpcClient, *, trusts_refusal: bool, may_repeat: bool = True) -> bool:
    """Returns whether a NameNode can't serve as the active one without claiming a new epoch."""
    if not await peer.look_up():
        return False  # Neither an answer nor a refusal at a last good address proves anything.
    request = ha_service.GetServiceStatusRequestProto()
    try:
        status = await peer.call("getServiceStatus", request, deadline_ms=CALL_MS)
        return status.state != ha_service.ACTIVE and not details_in(status).get(BECOMING_ACTIVE)
    except ConnectFailed as error:
        return trusts_refusal and str(error).endswith(": Connection refused")
    except OutcomeUnknown:
        # The connection may have belonged to a process that has just ended.
        return may_repeat and await _has_stopped(
            peer, trusts_refusal=trusts_refusal, may_repeat=False
        )
    except HdfsdError:
        return False
