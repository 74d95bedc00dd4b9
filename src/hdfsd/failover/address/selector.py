"""Driver. Keeps a Service of Kubernetes pointed at the active NameNode.

The winner of the election names its own pod in the Service's selector. One write thus adds the new
pod and removes the old one, whose machine may be gone.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Protocol

from hdfsd.base.errors import HdfsdError

log = logging.getLogger(__name__)

POLL_S = 0.1
CHECK_S = 2.0
"""How often the active NameNode's controller repairs a selector that somebody has changed."""


class Service(Protocol):
    """A Service whose selector names a pod. Both methods raise HdfsdError."""

    async def selected(self) -> tuple[str | None, str]:
        """Returns the name of the pod and the version of the Service."""

    async def select(self, pod: str, version: str) -> bool:
        """Selects a pod, or returns False if the Service no longer has that version."""


async def keep_selected(service: Service, pod: str, is_active: Callable[[], bool]) -> None:
    """Selects the pod whenever its NameNode is active. Runs until it is cancelled."""
    loop, due_s, logged = asyncio.get_running_loop(), 0.0, ""
    while True:
        if not is_active():
            due_s = 0.0
        elif loop.time() >= due_s:
            due_s = loop.time() + CHECK_S
            try:
                selected, version = await service.selected()
                # The version keeps a late write of a deposed controller from undoing a newer one.
                if selected != pod and is_active():
                    if await service.select(pod, version):
                        log.info("%s now selects the pod %s", service, pod)
                    else:
                        due_s = 0.0
                logged = ""
            except HdfsdError as error:
                if str(error) != logged:
                    log.warning("%s may not select the active NameNode: %s", service, error)
                logged = str(error)
        await asyncio.sleep(POLL_S)
