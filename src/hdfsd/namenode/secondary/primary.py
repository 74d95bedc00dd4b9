"""Driver. Calls to the NameNode whose namespace is checkpointed, and downloads from it.

`web.namenode.image_transfer` has the requests and statuses.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.base.ports.http import HttpClient, HttpReply
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.journal.history.lineage import UNKNOWN, Lineage
from hdfsd.namenode.history.image_lineage import offered_lineage
from hdfsd.namenode.secondary.signature import Segment, Signature
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message, hdfs_server, namenode
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL
from hdfsd.protocol.wire.storage_info import from_namespace_message

WENT_BACK_HEADER = "X-Hdfsd-Went-Back"
"""The header of an image whose NameNode was rewound, and has not been active since."""


class DownloadFailed(HdfsdError):
    """A file of the NameNode did not arrive."""


@dataclass(frozen=True, slots=True)
class Offered:
    """A file that the NameNode offers."""

    size: int
    md5_hex: str | None
    """The MD5 digest, which only images have."""
    went_back: bool = False
    lineage: Lineage = UNKNOWN


class PrimaryNameNode:
    def __init__(
        self,
        rpc: RpcClient,
        http: HttpClient,
        http_address: Address,
        *,
        call_timeout_ms: int,
        transfer_timeout_ms: int,
    ) -> None:
        """Stores the connections. `rpc` is a client of NamenodeProtocol."""
        self.http_address = http_address
        self.rpc = rpc
        self._http = http
        self._call_timeout_ms = call_timeout_ms
        self._transfer_timeout_ms = transfer_timeout_ms

    @classmethod
    def at(
        cls,
        addresses: NameNodeAddresses,
        ports: ProcessPorts,
        user: str,
        *,
        call_timeout_ms: int,
        transfer_timeout_ms: int,
    ) -> PrimaryNameNode:
        """Returns a client of the NameNode at these addresses. The caller must close its `rpc`."""
        address = addresses.for_servers
        return cls(
            RpcClient(ports.network, address, NAMENODE_PROTOCOL, user=user, dice=ports.dice),
            ports.http_client,
            addresses.http,
            call_timeout_ms=call_timeout_ms,
            transfer_timeout_ms=transfer_timeout_ms,
        )

    # --- calls; they raise LinkError and RemoteFault ---

    async def namespace(self) -> NamespaceInfo:
        reply = await self._call("versionRequest", hdfs_server.VersionRequestProto())
        return from_namespace_message(reply.info)

    async def last_txid(self) -> TxId:
        reply = await self._call("getTransactionId", namenode.GetTransactionIdRequestProto())
        return TxId(reply.txId)

    async def image_txid(self) -> TxId:
        """Returns the txid of the NameNode's newest image."""
        request = namenode.GetMostRecentCheckpointTxIdRequestProto()
        return TxId((await self._call("getMostRecentCheckpointTxId", request)).txId)

    async def upgrade_finalized(self) -> bool:
        request = namenode.IsUpgradeFinalizedRequestProto()
        finalized: bool = (await self._call("isUpgradeFinalized", request)).isUpgradeFinalized
        return finalized

    async def in_rolling_upgrade(self) -> bool:
        reply = await self._call("isRollingUpgrade", namenode.IsRollingUpgradeRequestProto())
        return bool(reply.isRollingUpgrade)

    async def roll_edits(self) -> Signature:
        """Ends the open segment, so that it can be fetched."""
        reply = await self._call("rollEditLog", namenode.RollEditLogRequestProto())
        return Signature.from_message(reply.signature)

    async def segments(self, since_txid: TxId) -> tuple[Segment, ...]:
        """Returns the finalized segments with `since_txid` or later transactions."""
        request = namenode.GetEditLogManifestRequestProto(sinceTxId=since_txid)
        reply = await self._call("getEditLogManifest", request)
        return tuple(
            Segment(TxId(found.startTxId), TxId(found.endTxId))
            for found in reply.manifest.logs
            if not found.isInProgress
        )

    async def _call(self, method: str, request: Message) -> Any:
        return await self.rpc.call(method, request, deadline_ms=self._call_timeout_ms)

    # --- files ---

    async def look_up(self, storage: StorageInfo, query: dict[str, str]) -> Offered | None:
        """Returns the size and digest of a file without downloading it, or None if the NameNode
        does not supply them."""
        reply = await self._request("HEAD", storage, query)
        try:
            return _offered(reply) if reply.status == 200 else None
        finally:
            await reply.close()

    @asynccontextmanager
    async def download(
        self, storage: StorageInfo, query: dict[str, str]
    ) -> AsyncIterator[tuple[Offered, AsyncIterator[bytes]]]:
        """Opens the download of a file, and yields its description and content. Raises
        DownloadFailed, also while the content is read."""
        reply = await self._request("GET", storage, query)
        try:
            offered = _offered(reply)
            if reply.status != 200 or offered is None:
                is_found = reply.status == 200
                why = "no Content-Length" if is_found else f"{reply.status} {reply.reason}"
                raise DownloadFailed(f"{url_of(self.http_address)}{_path(storage, query)}: {why}")
            yield offered, _content(reply)
        finally:
            await reply.close()

    async def _request(self, method: str, storage: StorageInfo, query: dict[str, str]) -> HttpReply:
        try:
            return await self._http.request(
                method,
                f"{url_of(self.http_address)}{_path(storage, query)}",
                connect_ms=self._transfer_timeout_ms,
                read_ms=self._transfer_timeout_ms,
            )
        except LinkError as error:
            raise DownloadFailed(str(error)) from error


def image_query(txid: TxId) -> dict[str, str]:
    return {"getimage": "1", "txid": str(txid)}


def segment_query(segment: Segment) -> dict[str, str]:
    return {
        "getedit": "1",
        "startTxId": str(segment.first_txid),
        "endTxId": str(segment.last_txid),
    }


def _path(storage: StorageInfo, query: dict[str, str]) -> str:
    return f"/imagetransfer?{urlencode({**query, 'storageInfo': storage.colon_form()})}"


def _offered(reply: HttpReply) -> Offered | None:
    headers = reply.headers
    if (size := headers.get("content-length")) is None:
        return None
    is_rewound = WENT_BACK_HEADER.lower() in headers
    return Offered(int(size), headers.get("x-md5-digest"), is_rewound, offered_lineage(headers))


async def _content(reply: HttpReply) -> AsyncIterator[bytes]:
    """Yields the body, and raises DownloadFailed instead of LinkError. After a LinkError, the part
    that has arrived would be kept for later
    (namenode.storage.name_directories.NameStorage.receive_image), but Hadoop can't send only the
    rest."""
    try:
        async for chunk in reply.chunks():
            yield chunk
    except LinkError as error:
        raise DownloadFailed(str(error)) from error
