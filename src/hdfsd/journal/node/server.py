"""Driver. Serves the journals of one JournalNode at an RPC and an HTTP address."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial

from hdfsd.base.config.nameservices import ArrivesAt
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.ids import Address, StorageInfo
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.node.node import EDIT_CACHE_BYTES, JournalNode
from hdfsd.journal.node.peers import Peer
from hdfsd.journal.node.scanner import scan_forever
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.node.syncer import JournalSyncer, SyncOptions
from hdfsd.journal.rules.seats import is_vacant
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.server import RpcServer, ServerLimits
from hdfsd.protocol.wire.services import INTER_QJOURNAL_PROTOCOL, QJOURNAL_PROTOCOL

log = logging.getLogger(__name__)

PEER_TIMEOUT_MS = 20_000
"""The time limit of one request to another JournalNode; a healthy peer answers from memory."""


class JournalNodeServer:
    """The server of one JournalNode, from startup to shutdown."""

    def __init__(
        self,
        settings: JournalNodeSettings,
        ports: ProcessPorts,
        *,
        make_handler: Callable[[JournalNode], Handler],
        arrives_at: ArrivesAt,
        make_service: Callable[[JournalNode], JournalService] = JournalService,
        user: str = "hdfs",
        policy: CallPolicy | None = None,
    ) -> None:
        """Creates the server. `make_handler` returns the handler of the HTTP address
        (daemons.web.daemons.journalnode_pages), and `user` is the name sent to peers."""
        self._settings = settings
        self._ports = ports
        self._make_handler = make_handler
        self._arrives_at = arrives_at
        self._user = user
        self._http: Listener | None = None
        self._syncing: list[asyncio.Task[None]] = []
        self.node = JournalNode(
            settings.edits_dir_of,
            disk=ports.disk,
            http=ports.http_client,
            clock=ports.clock,
            cache_bytes=_cache_bytes(settings),
            directory_mode=settings.directory_mode,
            fetch_timeout_ms=settings.transfer_timeout_ms,
            fetch_bandwidth=settings.transfer_bandwidth,
            sizes=settings.sizes,
        )
        self.node.configured = {one.journal_id: one.nodes for one in settings.journals}
        self.node.declared_sizes = {one.journal_id: one.declared_size for one in settings.journals}
        self.node.process_name = cache(lambda: ports.dice.token(16).hex())
        service = make_service(self.node)
        self.rpc = RpcServer(
            {QJOURNAL_PROTOCOL: service, INTER_QJOURNAL_PROTOCOL: service},
            clock=ports.clock,
            policy=policy,
            limits=ServerLimits(frame_bytes_max=settings.rpc_frame_bytes_max),
        )

    async def startup(self) -> None:
        """Opens the journals, then both addresses. Raises ConfigError or StorageError."""
        settings, ports = self._settings, self._ports
        self._http = await ports.http_server.serve(
            settings.http_bind, self._make_handler(self.node), settings.https_bind
        )
        self.node.http_address = replace(settings.http, port=self._http.address.port)
        self.node.is_own_host = self._is_own_http_host
        self.node.is_own_address = self._is_own_address
        await self.node.open_all((settings.edits_dir, *settings.edits_dirs.values()))
        await self.rpc.start(ports.network, settings.rpc_bind)
        self.node.rpc_address = Address(settings.rpc.host, self.rpc.address.port)
        log.info(
            "JournalNode up: RPC at %s, HTTP at %s, journals in %s",
            self.rpc.address,
            self.node.http_address,
            settings.edits_dir,
        )

        self._syncing = [asyncio.ensure_future(syncer.run()) for syncer in self._syncers()]
        if settings.scan.period_ms:
            self._syncing.append(asyncio.ensure_future(scan_forever(self.node, settings.scan)))

    def _syncers(self) -> list[JournalSyncer]:
        """Creates a syncer for each configured journal that has other JournalNodes."""
        settings = self._settings
        if not settings.sync_enabled:
            return []
        if not settings.journals:
            log.warning(
                "dfs.namenode.shared.edits.dir names no JournalNodes, so missing segments can't be"
                " fetched from the others: set it to the value that the NameNodes have"
            )
        options = SyncOptions(settings.sync_interval_ms, settings.sync_may_format)
        found = []
        for journal in settings.journals:
            if journal.is_resolved:
                own = partial(self._storage_of, journal.journal_id)
                search = SeatSearch(
                    journal, self._ports.network, self._ports.dice, self._user, storage=own
                )
                found.append(
                    JournalSyncer(
                        self.node,
                        journal.journal_id,
                        (),
                        options=options,
                        make_peer=self._peer,
                        search=search,
                    )
                )
                continue
            addresses = settings.peers_of(journal.journal_id, self._is_own_rpc_host)
            if not addresses and len(journal.nodes) > 1:
                log.warning(
                    "journal %s: all addresses in dfs.namenode.shared.edits.dir belong to this"
                    " JournalNode, which listens on %s, so missing segments can't be fetched from"
                    " the others: set dfs.journalnode.rpc-address to the address of this host only",
                    journal.journal_id,
                    self.rpc.address,
                )
            if addresses:
                found.append(
                    JournalSyncer(
                        self.node,
                        journal.journal_id,
                        addresses,
                        options=options,
                        make_peer=self._peer,
                    )
                )
        return found

    def _peer(self, address: Address, journal_id: str) -> Peer:
        ports = self._ports
        return Peer(
            address,
            journal_id,
            network=ports.network,
            http=ports.http_client,
            dice=ports.dice,
            user=self._user,
            timeout_ms=PEER_TIMEOUT_MS,
            storage=partial(self._storage_of, journal_id),
            sizes=self._settings.sizes,
        )

    def _storage_of(self, journal_id: str) -> StorageInfo | None:
        journal = self.node.journal(journal_id)
        return journal.acceptor.state.storage if journal.is_open else None

    def _is_own_address(self, node: Address) -> bool:
        is_on_port = node.port == self._settings.rpc.port and not is_vacant(node)
        return is_on_port and self._is_own_rpc_host(node.host)

    def _is_own_rpc_host(self, host: str) -> bool:
        return host == self._settings.rpc.host or self._arrives_at(host, self.rpc.address.host)

    def _is_own_http_host(self, host: str) -> bool:
        assert self._http is not None
        own = (self._settings.rpc.host, self._settings.http.host)
        return host in own or self._arrives_at(host, self._http.address.host)

    async def run(self) -> None:
        """Serves until cancelled. Raises InvariantBroken if a request breaks an invariant."""
        await self.rpc.run()

    async def shutdown(self) -> None:
        for task in self._syncing:
            task.cancel()
        await asyncio.gather(*self._syncing, return_exceptions=True)
        await self.rpc.stop()
        if self._http is not None:
            await self._http.close()
        await self.node.close()
        await self._ports.http_client.close()


def _cache_bytes(settings: JournalNodeSettings) -> int | None:
    if not settings.in_progress_tailing:
        return None
    return EDIT_CACHE_BYTES if settings.edit_cache_bytes is None else settings.edit_cache_bytes
