"""Adapter. Finds out whether a DataNode that keeps a transfer waiting is lost, and remembers that.

A DataNode is lost if it answers no probe while another one does. The other one proves that this
process and its network work, and that the transfer has a way to go on. A DataNode that is slow, or
that waits for the next node of its pipeline, answers the probe.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Coroutine, Sequence
from typing import Any

from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.errors import DataNodeLost
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.protocol.transfer.probes import answers
from hdfsd.protocol.transfer.watched_socket import Watch
from hdfsd.protocol.wire.messages import hdfs

log = logging.getLogger(__name__)

Node = hdfs.DatanodeInfoProto
Spares = Callable[[], Sequence[Node]]
"""A function that returns the DataNodes with which a transfer could go on."""
CHECKS_PER_TIMEOUT = 4
"""A probe begins after the first of these parts of the time-out, and takes the others."""
RECHECK_S, RECHECK_MS = 10, 40
"""How often a lost DataNode is probed for its return, and how long that may delay a transfer."""
WITNESSES_MAX = 3


class LostDataNodes:
    """What the transfers of one client or web server know. Any thread but that of the event loop
    may call the methods."""

    def __init__(
        self,
        settings: DataTransferSettings,
        network: Network,
        run: Callable[[Coroutine[Any, Any, list[bool]]], list[bool]],
    ) -> None:
        """`run` waits for a coroutine, which it runs in the event loop of `network`."""
        self._settings = settings
        self._network = network
        self._run = run
        self._interval_ms = max(1, settings.silence_ms // CHECKS_PER_TIMEOUT)
        self._lost: dict[str, tuple[Node, float]] = {}
        self._answered_s: dict[str, float] = {}
        self._recheck_s = 0.0

    def watch(self, path: Sequence[Node], spares: Spares) -> Watch | None:
        """Returns the watch of a transfer through the DataNodes of `path`."""
        if not self._settings.silence_ms:
            return None
        return Watch(self._interval_ms, lambda: self._check(path, spares()))

    def _check(self, path: Sequence[Node], spares: Sequence[Node]) -> None:
        others = [node for node in spares if node not in path and node not in self]
        nodes = [*path, *others[:WITNESSES_MAX]]
        if not spares or len(nodes) < 2:
            return
        alive = self._are_alive(nodes)
        if not any(alive) or all(alive[: len(path)]):
            return
        index = alive.index(False)
        self._add(path[index])
        raise DataNodeLost(
            f"{self._address_of(path[index])} is silent, while other DataNodes answer"
            " (hdfsd.client.silence.timeout)",
            index,
        )

    def answering_first(self, nodes: Sequence[Node]) -> list[Node]:
        """Returns the nodes in their order, but without a lost one in the first place. This is for
        requests that no watch can interrupt."""
        if self._settings.silence_ms and len(nodes) > 1:
            for index, node in enumerate(nodes):
                if self._are_alive([node])[0]:
                    for silent in nodes[:index]:
                        self._add(silent)
                    return [*nodes[index:], *nodes[:index]]
        return list(nodes)

    def _are_alive(self, nodes: Sequence[Node]) -> list[bool]:
        """Probes the nodes, except for those that are known to be lost or have just answered."""
        recent_s = time.monotonic() - self._interval_ms / 1000
        known = {uuid for uuid, at_s in self._answered_s.copy().items() if at_s > recent_s}
        asked = [node for node in nodes if node.id.datanodeUuid not in known and node not in self]
        known |= self._probe(asked, self._settings.silence_ms - self._interval_ms)
        return [node.id.datanodeUuid in known for node in nodes]

    def _probe(self, nodes: Sequence[Node], within_ms: int) -> set[str]:
        """Returns the ids of the nodes that answer in time."""

        async def ask_all() -> list[bool]:
            addresses = map(self._address_of, nodes)
            return await asyncio.gather(
                *(answers(self._network, one, within_ms, in_process=True) for one in addresses)
            )

        replies = self._run(ask_all()) if nodes else []
        alive = {node.id.datanodeUuid for node, reply in zip(nodes, replies, strict=True) if reply}
        self._answered_s.update(dict.fromkeys(alive, time.monotonic()))
        return alive

    def _address_of(self, node: Node) -> Address:
        host = node.id.hostName if self._settings.use_hostname else node.id.ipAddr
        return Address(host, node.id.xferPort)

    # -- the memory

    def __contains__(self, node: Node) -> bool:
        return node.id.datanodeUuid in self._lost

    def _add(self, node: Node) -> None:
        self._lost[node.id.datanodeUuid] = node, time.monotonic()
        self._answered_s.pop(node.id.datanodeUuid, None)
        self._recheck_s = time.monotonic() + RECHECK_S

    def nodes(self) -> list[Node]:
        """Returns the lost DataNodes. One is forgotten when it answers again, or when the site's
        time for excluding DataNodes has passed."""
        if self._lost and (now_s := time.monotonic()) >= self._recheck_s:
            self._recheck_s = now_s + RECHECK_S
            lost = self._lost.copy()
            back = self._probe([node for node, _ in lost.values()], RECHECK_MS)
            for uuid, (node, since_s) in lost.items():
                if uuid in back or now_s - since_s > self._settings.exclusion_ms / 1000:
                    log.info("%s is used again", self._address_of(node))
                    self._lost.pop(uuid, None)
        return [node for node, _ in self._lost.copy().values()]

    def discard(self, node: Node) -> None:
        self._lost.pop(node.id.datanodeUuid, None)

    def forget(self) -> None:
        self._lost.clear()
