"""Driver. Ends a NameNode that was replaced while it could not reach the JournalNodes.

Such a NameNode can never close its edit log. Its clients would wait for their replies until the
journal's time-out, whereas a closed connection sends them to the successor at once.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

from hdfsd.base.errors import HdfsdError
from hdfsd.namenode.ha.held_retries import state_of_peer
from hdfsd.namenode.ha.takeover_wait import PeerState
from hdfsd.protocol.rpc.calling.client import RpcClient

POLL_S = 0.1


async def fail_when_replaced(peers: Sequence[RpcClient], is_confirmed: Callable[[], bool]) -> None:
    """Raises HdfsdError when a peer is active. Run this only while the edit log is being closed."""
    while True:
        await asyncio.sleep(POLL_S)
        if not is_confirmed():
            if PeerState.ACTIVE in await asyncio.gather(*map(state_of_peer, peers)):
                raise HdfsdError(
                    "another NameNode has become active before this one could close its edit log"
                )
