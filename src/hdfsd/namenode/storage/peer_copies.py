"""Driver. Fetches from the other NameNodes what the own directories have lost (R7)."""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any
from urllib.parse import urlencode

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import HdfsdError, StorageError
from hdfsd.base.ids import Address, NamespaceInfo, TxId
from hdfsd.base.ports.http import HttpClient, HttpReply
from hdfsd.journal.editlog import files
from hdfsd.namenode.history.image_lineage import offered_lineage
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message, hdfs_server, namenode
from hdfsd.protocol.wire.storage_info import from_namespace_message

log = logging.getLogger(__name__)

CALL_MS = 10_000
DIGEST = "x-md5-digest"


class PeerCopies:
    def __init__(
        self, settings: NameNodeSettings, http: HttpClient, connect: Callable[[Address], RpcClient]
    ) -> None:
        """`connect` returns a new client of NamenodeProtocol."""
        self.peers = settings.peers
        self._read_ms = settings.checkpoint.transfer_timeout_ms
        self._http = http
        self._connect = connect

    async def namespace(self) -> NamespaceInfo | None:
        """Returns what another NameNode has in its VERSION. An upgraded one does not count before
        the upgrade is finalized, because this NameNode may not have followed it yet."""
        for peer in self.peers:
            try:
                question = namenode.IsUpgradeFinalizedRequestProto()
                if (await self._call(peer, "isUpgradeFinalized", question)).isUpgradeFinalized:
                    request = hdfs_server.VersionRequestProto()
                    reply = await self._call(peer, "versionRequest", request)
                    return from_namespace_message(reply.info)
            except HdfsdError as error:
                log.warning("%s can't supply a copy of VERSION: %s", peer.node_id, error)
        return None

    async def fetch_newest_image(self, storage: NameStorage, info: NamespaceInfo) -> bool:
        """Stores the newest image of another NameNode. Returns False if none supplies one."""
        for peer in self.peers:
            try:
                async with self.download(peer, info, None) as reply:
                    image = files.parse_image(reply.headers.get("x-image-edits-name", ""))
                    size = reply.headers.get("content-length", "")
                    if image is None or not size.isdecimal():
                        raise StorageError("its answer lacks the name or the size of the image")
                    lineage = offered_lineage(reply.headers)
                    storage.lineage = partial(lineage.with_decided, image.txid)
                    await storage.receive_image(
                        image.txid, reply.chunks(), size=int(size), md5_hex=reply.headers[DIGEST]
                    )
            except HdfsdError as error:
                log.warning("%s can't supply an image: %s", peer.node_id, error)
            else:
                log.warning(
                    "fetched %s from %s, for lack of a good image", image.name, peer.node_id
                )
                return True
        return False

    @asynccontextmanager
    async def download(
        self, peer: NameNodeAddresses, info: NamespaceInfo, txid: TxId | None
    ) -> AsyncIterator[HttpReply]:
        """Yields a reply with this image, or the newest one, and its digest. Raises HdfsdError."""
        wanted = "latest" if txid is None else txid
        query = urlencode({"getimage": 1, "txid": wanted, "storageInfo": info.storage.colon_form()})
        url = f"{url_of(peer.http)}/imagetransfer?{query}"
        reply = await self._http.request("GET", url, connect_ms=CALL_MS, read_ms=self._read_ms)
        try:
            if reply.status != 200 or DIGEST not in reply.headers:
                raise StorageError(f"{url}: {reply.status} {reply.reason}")
            yield reply
        finally:
            await reply.close()

    async def _call(self, peer: NameNodeAddresses, method: str, request: Message) -> Any:
        client = self._connect(peer.for_servers)
        try:
            return await client.call(method, request, deadline_ms=CALL_MS)
        finally:
            await client.close()
