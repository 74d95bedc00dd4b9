"""Driver. Asks the other NameNodes whether one of them has an image for a rollback."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Sequence

from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpClient, read_page

log = logging.getLogger(__name__)

PAGE = "/jmx?qry=Hadoop:service=NameNode,name=NameNodeInfo"
"""Only this bean has the answer on a standby too. It is read whole, because Hadoop refuses a query
for a single attribute whose value is null."""
PAGE_BYTES_MAX = 64 << 20
TIMEOUT_MS = 10_000
PAUSE_MIN_S, PAUSE_MAX_S = 1, 60


async def any_has_rollback_image(http: HttpClient, peers: Sequence[Address]) -> bool:
    """Waits until one NameNode says yes, or all say no."""
    pause_s = PAUSE_MIN_S
    while True:
        answers = [await _has_rollback_image(http, peer) for peer in peers]
        if any(answers) or None not in answers:
            return any(answers)
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


async def _has_rollback_image(http: HttpClient, peer: Address) -> bool | None:
    """Returns None without an answer, as from a NameNode that is still loading its image."""
    try:
        page = await read_page(http, url_of(peer) + PAGE, TIMEOUT_MS, PAGE_BYTES_MAX)
        status = json.loads(page)["beans"][0]["RollingUpgradeStatus"]
        return status is not None and bool(status["createdRollbackImages"])
    except (HdfsdError, LookupError, TypeError, ValueError) as error:
        log.debug("%s does not say whether it has a rollback image: %r", peer, error)
        return None
