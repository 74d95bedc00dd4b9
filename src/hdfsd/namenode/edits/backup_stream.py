"""Driver. Sends durable edits to one BackupNode by JournalProtocol (EditLogBackupOutputStream).

The committer only fills the queue, so a BackupNode that is dead, slow or frozen never delays the
NameNode. Each new start after a failure uses a new connection.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base.errors import HdfsdError, LinkError, PeerError, RemoteFault
from hdfsd.base.futures import shielded
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.base.logs.log_backoff import Absence
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.editlog.frames import Run
from hdfsd.namenode.edits.backup_queue import BackupQueue, SegmentStart
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.integers import uint32
from hdfsd.protocol.wire.messages import journal

log = logging.getLogger(__name__)

CALL_MS = 60_000
"""How long a BackupNode may take to answer: it may be loading edits."""


class BackupStream:
    def __init__(
        self,
        address: Address,
        connect: Callable[[Address], RpcClient],
        storage: StorageInfo,
        clock: Clock,
    ) -> None:
        """`connect` returns a new client of JournalProtocol."""
        self.address = address
        self._connect = connect
        self._clock = clock
        self._info = journal.JournalInfoProto(
            clusterID=storage.cluster_id,
            layoutVersion=uint32(storage.layout_version),
            namespaceID=uint32(storage.namespace_id),
        )
        self._queue = BackupQueue()
        self._more = asyncio.Event()
        self._sender: asyncio.Task[None] | None = None
        self._answered: asyncio.Future[None] | None = None
        """A future that is done when the BackupNode has answered the newest start of a segment, or
        was dropped."""
        self._absence = Absence()
        self.acked_txid = TxId(0)
        """The newest transaction that the BackupNode has acknowledged."""

    def __str__(self) -> str:
        return f"BackupNode {self.address}"

    @property
    def is_following(self) -> bool:
        return self._queue.is_following

    @property
    def reason(self) -> str:
        """Why the BackupNode gets no edits; "" while it does."""
        return self._queue.reason

    @property
    def queued_bytes(self) -> int:
        return self._queue.byte_count

    # --- called by the committer: these neither wait nor fail ---

    def start_segment(self, first_txid: TxId) -> None:
        self._settle()
        self._answered = asyncio.get_running_loop().create_future()
        self._queue.start_segment(first_txid)
        self._more.set()
        if self._sender is None or self._sender.done():
            self._sender = asyncio.ensure_future(self._send())

    def write(self, run: Run) -> None:
        was_following = self._queue.is_following
        self._queue.write(run)
        self._more.set()
        if was_following and not self._queue.is_following:
            log.warning("%s is dropped: %s", self, self._queue.reason)
            self._stop()

    # --- the rest ---

    async def segment_answered(self) -> None:
        """Returns when the BackupNode has acknowledged the newest segment, or has failed."""
        if self._answered is not None:
            await shielded(self._answered)

    async def close(self) -> None:
        sender = self._sender
        self._stop()
        if sender is not None:
            await asyncio.gather(sender, return_exceptions=True)

    def _stop(self) -> None:
        if self._sender is not None:
            self._sender.cancel()
            self._sender = None
        self._settle()

    def _settle(self) -> None:
        if self._answered is not None and not self._answered.done():
            self._answered.set_result(None)

    async def _send(self) -> None:
        client = self._connect(self.address)
        try:
            while True:
                item = self._queue.take()
                if item is None:
                    self._more.clear()
                    await self._more.wait()
                elif isinstance(item, SegmentStart):
                    await self._send_start(client, item)
                else:
                    await self._send_run(client, item)
        except (LinkError, PeerError, RemoteFault) as error:
            self._failed(error)
        finally:
            await client.close()

    async def _send_start(self, client: RpcClient, start: SegmentStart) -> None:
        request = journal.StartLogSegmentRequestProto(
            journalInfo=self._info, txid=start.first_txid, epoch=0
        )
        await client.call("startLogSegment", request, deadline_ms=CALL_MS)
        if self._absence.over():
            log.info("%s follows again from transaction %d", self, start.first_txid)
        self._settle()

    async def _send_run(self, client: RpcClient, run: Run) -> None:
        request = journal.JournalRequestProto(
            journalInfo=self._info,
            firstTxnId=run.first_txid,
            numTxns=run.count,
            records=run.data,
            epoch=0,
        )
        await client.call("journal", request, deadline_ms=CALL_MS)
        self.acked_txid = run.last_txid

    def _failed(self, error: HdfsdError) -> None:
        self._sender = None  # The task only has to close its connection; a new one may start.
        self._queue.drop(str(error))
        if self._absence.failed(error, self._clock.now_ms()):
            log.warning("%s gets no edits until the next segment starts: %s", self, error)
        self._settle()
