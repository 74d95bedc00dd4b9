"""Adapter. Saves and deletes damaged files for `fsck -move` and `fsck -delete`.

The NameNode calls itself as the user who asked, so the same checks apply as to any client.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import FileNotFound, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.paths import RESERVED_INODES
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.encrypted_files import Ciphers, provider_for
from hdfsd.client.lost_and_found import LostAndFound
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.wire.messages import Message, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

log = logging.getLogger(__name__)

CALL_MS = 60_000


class FsckRepairs:
    """The repair that fsck calls for each damaged file (web.namenode.fsck_page.Repair)."""

    def __init__(
        self,
        address: Address,
        ports: RealPorts,
        read_configuration: Callable[[], Configuration],
        policy: CallPolicy | None = None,
    ) -> None:
        """Takes the `address` of the NameNode's RPC server. `read_configuration` reads the site
        files, which say how new files are written. With Kerberos, the calls enter through `policy`,
        because the NameNode has no credentials of the user."""
        self._policy = policy
        self._address = address
        self._ports = ports
        self._read_configuration = read_configuration

    async def __call__(
        self, caller: Caller, path: str, options: FsckOptions, inode_id: int | None = None
    ) -> bool:
        """Saves or deletes a damaged file, and returns whether that succeeded. If saving fails, the
        file is kept; Hadoop deletes it anyway."""
        client = RpcClient(
            self._ports.network,
            self._address,
            CLIENT_PROTOCOL,
            user=caller.user,
            dice=self._ports.dice,
        )

        async def call(method: str, request: Message) -> Any:
            if caller.identity is not None and self._policy and self._policy.direct:
                return await self._policy.direct(caller, method, request)
            return await client.call(method, request, deadline_ms=CALL_MS)

        try:
            if options.move:
                await self._save(call, caller, path)
            if options.delete:
                # Another file may have taken the path since the check.
                source = path if inode_id is None else f"{RESERVED_INODES}/{inode_id}"
                request = client_namenode.DeleteRequestProto(src=source, recursive=False)
                with suppress(FileNotFound):  # A client has deleted the file meanwhile.
                    await call("delete", request)
                    log.info("fsck deleted the corrupt file %s", path)
        except HdfsdError as error:
            log.error("fsck can't repair %s: %s", path, error)
            return False
        finally:
            await client.close()
        return True

    async def _save(
        self, ask: Callable[[str, Message], Coroutine[Any, Any, Any]], caller: Caller, path: str
    ) -> None:
        loop = asyncio.get_running_loop()

        def call(method: str, request: Message) -> Any:
            return asyncio.run_coroutine_threadsafe(ask(method, request), loop).result()

        def save() -> None:
            settings = ClientSettings.from_configuration(self._read_configuration())
            keys = provider_for(caller, settings, self._ports.network, self._ports.http_client)
            ciphers = Ciphers(ask, settings, keys)
            name = f"DFSClient_fsck_{self._ports.dice.token(4).hex()}"
            LostAndFound(
                call,
                # A DataNode that can't deliver a block now is not asked again.
                DataNodes(replace(settings.data, read_rounds_max=1), name, namenode=call),
                block_size=settings.block_size,
                replication=settings.replication,
                umask=settings.umask,
                cipher_of=lambda info: asyncio.run_coroutine_threadsafe(
                    ciphers.of(info), loop
                ).result(),
            ).save(path)

        await asyncio.to_thread(save)
