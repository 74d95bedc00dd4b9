"""Adapter. Opens the files of a nameservice for the users of a web server."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import RetriableError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.tokens import Token
from hdfsd.client.datanodes import LocalDataNode
from hdfsd.client.encrypted_files import provider_for
from hdfsd.client.gateway.user_files import UserFiles
from hdfsd.client.namenodes.proxy import limits_of, proxy_of
from hdfsd.client.silence.lost_datanodes import LostDataNodes
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.transfer.threads import ThreadPool
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL

THREADS_MAX = 128
"""The number of transfers that can wait for a DataNode at the same time. Further transfers are
queued."""

PACKET_BYTES, PACKETS_IN_FLIGHT_MAX = 1 << 19, 8
"""Packets are large, because each costs some work. The two numbers together limit the memory of a
transfer."""


class UserSessions:
    """The sessions of all users, which share one pool of threads."""

    def __init__(
        self,
        settings: ClientSettings,
        *,
        network: Network,
        dice: Dice,
        local: LocalDataNode | None = None,
        sessions_max: int = sys.maxsize,
        packets_in_flight_max: int = PACKETS_IN_FLIGHT_MAX,
        http: HttpClient | None = None,
    ) -> None:
        """Creates the thread pool. `local` is the DataNode that runs in this process, if there is
        one. `sessions_max` limits the memory that slow clients can hold. `http` reaches the KMS."""
        data = replace(
            settings.data,
            packet_bytes=PACKET_BYTES,
            packets_in_flight_max=packets_in_flight_max,
            # WebHDFS has no other kind of file checksums.
            checksum_combine_mode="MD5MD5CRC",
        )
        self._settings = settings = replace(settings, data=data)
        self._network = network
        self._dice = dice
        self._http = http
        self._local = local
        self._max = sessions_max
        self._open = 0
        self._lost: LostDataNodes | None = None
        """The sessions share this, so a lost machine delays only the first transfers."""
        self._threads = ThreadPool(THREADS_MAX, "web transfer")

    def open(
        self, caller: Caller, namenodes: Sequence[Address], token: Token | None = None
    ) -> UserFiles:
        """Opens a session with the NameNodes of one nameservice. Each session has its own leases,
        and the caller must close it. A `token` replaces the login of this process. Raises
        RetriableError while too many sessions are open."""
        if self._open >= self._max:
            raise RetriableError(f"{self._open} transfers are running: try again later")
        proxy = proxy_of(
            self._settings,
            namenodes,
            network=self._network,
            dice=self._dice,
            user=caller.user,
            real_user=caller.real_user,
            token=token,
        )

        async def call_datanode(
            address: Address, method: str, request: Message, token: Token | None = None
        ) -> Any:
            client = RpcClient(
                self._network,
                address,
                CLIENT_DATANODE_PROTOCOL,
                user=caller.user,
                dice=self._dice,
                limits=limits_of(self._settings),
                token=token,
            )
            try:
                return await client.call(method, request, deadline_ms=self._settings.rpc_timeout_ms)
            finally:
                await client.close()

        name = f"DFSClient_NONMAPREDUCE_{int.from_bytes(self._dice.token(4), 'big')}_1"
        keys = None
        if self._http is not None:
            keys = provider_for(caller, self._settings, self._network, self._http)
        if self._lost is None:
            loop = asyncio.get_running_loop()
            self._lost = LostDataNodes(
                self._settings.data,
                self._network,
                lambda probes: asyncio.run_coroutine_threadsafe(probes, loop).result(),
            )
        files = UserFiles(
            proxy, call_datanode, self._settings, self._threads, name, self._local, keys, self._lost
        )
        self._open += 1
        files.on_close = self._closed
        return files

    def _closed(self) -> None:
        self._open -= 1
