"""Driver. The checks of a DataNode's version and host name before it registers."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial

from hdfsd.base.java.versions import require_version
from hdfsd.namenode.blocks.datanodes import describe
from hdfsd.protocol.wire.messages import datanode

log = logging.getLogger(__name__)

LOOK_UP_S = 0.5
"""How long a registration waits for the name of its address, which decides only a warning."""


@dataclass(frozen=True, slots=True)
class Admission:
    datanode_version_min: str = ""
    has_name: Callable[[str], bool] | None = None
    """A blocking function that looks up an IP address, or None if DataNodes need no names."""
    in_thread: Callable[[Callable[[], bool]], Awaitable[bool]] | None = None

    def check_version(self, registration: datanode.DatanodeRegistrationProto) -> None:
        """Raises IncorrectVersion (NameNodeRpcServer.verifySoftwareVersion)."""
        version = registration.softwareVersion
        require_version(version, self.datanode_version_min, theirs="DataNode", ours="NameNode")

    async def _may_have_name(self, ip: str) -> bool:
        in_thread = self.in_thread or asyncio.to_thread
        try:
            async with asyncio.timeout(LOOK_UP_S):
                return self.has_name is None or await in_thread(partial(self.has_name, ip))
        except TimeoutError, OSError, RuntimeError:
            return True

    async def check_name(self, registration: datanode.DatanodeRegistrationProto, ip: str) -> None:
        """Warns of a DataNode without a host name. Hadoop refuses it, but clusters of earlier
        releases run with such DataNodes, and would lose them."""
        if not await self._may_have_name(ip):
            log.warning(
                "dfs.namenode.datanode.registration.ip-hostname-check: hostname cannot be resolved"
                " (ip=%s); Hadoop would refuse this DataNode: %s",
                ip,
                describe(registration),
            )
