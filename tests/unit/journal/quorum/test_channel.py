"""The queue for one journal: pipelined if the journal promises to keep order, otherwise serial."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from hdfsd.base.errors import EditsCacheMiss, IOFault, JournalOutOfSync, RemoteFault
from hdfsd.base.ids import Address, Epoch, StorageInfo, TxId
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.journal.node.service import IN_ORDER_MARK
from hdfsd.journal.quorum.channel import EncodedBatch, JournalChannel
from hdfsd.protocol.rpc.server import DEFERRED, RpcServer
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL
from tests.support.waiting import until


class Scripted:
    """A JournalNode that records requests and answers when the test tells it to."""

    def __init__(self, *, in_order: bool) -> None:
        self.in_order = in_order
        self.got: list[str] = []
        self.infos: list[qjournal.RequestInfoProto] = []
        self.calls: list[Any] = []
        self.arrived = asyncio.Condition()
        self.memory = qjournal.GetJournaledEditsResponseProto(txnCount=0)

    def get_journal_state(self, request: Any, call: Any) -> Message:
        reply = qjournal.GetJournalStateResponseProto(
            lastPromisedEpoch=3, httpPort=1, fromURL="http://0.0.0.0:8480"
        )
        if self.in_order:
            reply.MergeFromString(IN_ORDER_MARK)
        return reply

    def get_journaled_edits(self, request: Any, call: Any) -> Message:
        return self.memory

    def journal(self, request: qjournal.JournalRequestProto, call: Any) -> Any:
        last = request.firstTxnId + request.numTxns - 1
        return self._take(request, call, f"{request.firstTxnId}-{last}")

    def heartbeat(self, request: Any, call: Any) -> Any:
        return self._take(request, call, "heartbeat")

    def start_log_segment(self, request: Any, call: Any) -> Any:
        return self._take(request, call, f"start {request.txid}")

    def finalize_log_segment(self, request: Any, call: Any) -> Any:
        return self._take(request, call, f"finalize {request.startTxId}-{request.endTxId}")

    def _take(self, request: Any, call: Any, what: str) -> Any:
        self.got.append(what)
        self.infos.append(request.reqInfo)
        self.calls.append(call)
        asyncio.ensure_future(self._tell())
        return DEFERRED

    async def _tell(self) -> None:
        async with self.arrived:
            self.arrived.notify_all()

    async def expect(self, *what: str) -> None:
        async with asyncio.timeout(20), self.arrived:
            await self.arrived.wait_for(lambda: len(self.got) >= len(what))
        assert self.got == list(what)

    def answer(self, count: int = 1, error: Exception | None = None) -> None:
        for _ in range(count):
            call = self.calls.pop(0)
            if error is not None:
                call.fail(error)
            else:
                call.reply(call.method.response())


class Rig:
    def __init__(self, server: Scripted, channel: JournalChannel, changes: asyncio.Queue[str]):
        self.server = server
        self.channel = channel
        self.changes = changes

    def send(self, first: int, last: int) -> None:
        data = b"x" * (last - first + 1)
        self.channel.send_edits(EncodedBatch(TxId(1), TxId(first), len(data), data, 0))

    async def changed(self) -> None:
        async with asyncio.timeout(20):
            await self.changes.get()


def play(story: Callable[[Rig], Awaitable[None]], *, in_order: bool = True) -> None:
    async def run() -> None:
        scripted = Scripted(in_order=in_order)
        server = RpcServer({QJOURNAL_PROTOCOL: scripted}, clock=RealClock())
        await server.start(TcpNetwork(), Address("127.0.0.1", 0))
        changes: asyncio.Queue[str] = asyncio.Queue()
        channel = JournalChannel(
            server.address,
            "ns 1",
            network=TcpNetwork(),
            dice=RealDice(),
            user="tester",
            nameservice_id="ns1",
            queue_bytes_max=100,
            write_ms=20_000,
        )
        channel.on_change = lambda: changes.put_nowait("changed")
        ask = qjournal.GetJournalStateRequestProto()
        ask.jid.identifier = "ns"
        await channel.read("getJournalState", ask, 20_000)
        channel.begin_epoch(Epoch(4))
        await story(Rig(scripted, channel, changes))
        await channel.close()
        await server.stop()

    asyncio.run(run())


def test_the_next_batch_does_not_wait_for_the_last() -> None:
    async def story(rig: Rig) -> None:
        for first, last in ((1, 2), (3, 3), (4, 7), (8, 9)):
            rig.send(first, last)
        await rig.server.expect("1-2", "3-3")
        assert rig.channel.queued_bytes == 9
        assert rig.channel.oldest_ms is not None
        rig.server.answer()
        # Batches that were queued are sent as one request.
        await rig.server.expect("1-2", "3-3", "4-9")
        rig.server.answer(2)
        for _ in range(3):
            await rig.changed()
        assert rig.channel.acked_txid == 9
        assert (rig.channel.queued_bytes, rig.channel.oldest_ms) == (0, None)

    play(story)


def test_requests_are_numbered_and_carry_the_committed_txid() -> None:
    async def story(rig: Rig) -> None:
        rig.send(1, 1)
        rig.channel.committed_txid = TxId(1)
        rig.send(2, 2)
        await rig.server.expect("1-1", "2-2")
        first, second = rig.server.infos
        assert [info.ipcSerialNumber for info in (first, second)] == [0, 1]
        assert [info.epoch for info in (first, second)] == [4, 4]
        assert (first.journalId.identifier, first.nameServiceId) == ("ns 1", "ns1")
        assert not first.HasField("committedTxId")
        assert second.committedTxId == 1

    play(story)


def test_an_unordered_journal_gets_one_request_at_a_time() -> None:
    async def story(rig: Rig) -> None:
        for first, last in ((1, 2), (3, 3), (4, 9)):
            rig.send(first, last)
        finalize = rig.channel.finalize_segment(TxId(1), TxId(9), 20_000)
        await rig.server.expect("1-2")
        rig.server.answer()
        await rig.server.expect("1-2", "3-9")
        assert rig.channel.acked_txid == 2
        rig.server.answer()
        await rig.server.expect("1-2", "3-9", "finalize 1-9")
        rig.server.answer()
        await finalize
        assert rig.channel.acked_txid == 9

    play(story, in_order=False)


def test_a_failed_batch_stops_the_segment_until_the_next() -> None:
    async def story(rig: Rig) -> None:
        rig.send(1, 1)
        rig.send(2, 2)
        await rig.server.expect("1-1", "2-2")
        rig.server.answer(error=IOFault("disk"))
        await rig.changed()
        assert rig.channel.out_of_sync == "write of txns 1-1 failed: java.io.IOException: disk"
        rig.send(3, 3)
        with pytest.raises(JournalOutOfSync, match="disk"):
            await rig.channel.finalize_segment(TxId(1), TxId(3), 20_000)
        started = rig.channel.start_segment(TxId(4), -67, 20_000)
        assert rig.channel.out_of_sync == ""
        rig.send(4, 4)
        await rig.server.expect("1-1", "2-2", "start 4")
        # An error of a request from before the start is ignored.
        rig.server.answer(error=IOFault("late"))
        await rig.server.expect("1-1", "2-2", "start 4", "4-4")
        rig.server.answer(2)
        await started
        await rig.changed()
        assert (rig.channel.acked_txid, rig.channel.out_of_sync) == (4, "")
        assert rig.channel.queued_bytes == 0

    play(story)


def test_a_start_that_fails() -> None:
    async def story(rig: Rig) -> None:
        started = rig.channel.start_segment(TxId(4), -67, 20_000)
        await rig.server.expect("start 4")
        rig.server.answer(error=IOFault("no"))
        with pytest.raises(RemoteFault, match="no"):
            await started
        await rig.changed()
        assert "startLogSegment failed" in rig.channel.out_of_sync

    play(story)


def test_the_queue_is_bounded() -> None:
    async def story(rig: Rig) -> None:
        rig.send(1, 200)
        assert rig.channel.out_of_sync == ""
        rig.send(201, 201)
        assert rig.channel.out_of_sync == "too far behind: 200 bytes are queued"
        await rig.server.expect("1-200")
        rig.server.answer()
        await rig.changed()
        await rig.changed()
        assert (rig.channel.acked_txid, rig.channel.queued_bytes) == (200, 0)

    play(story)


def test_unsent_batches_are_dropped_when_a_journal_falls_out_of_sync() -> None:
    async def story(rig: Rig) -> None:
        for txid in range(1, 4):
            rig.send(txid, txid)
        await rig.server.expect("1-1")
        rig.server.answer(error=IOFault("x"))
        await rig.changed()
        assert rig.channel.queued_bytes == 0
        started = rig.channel.start_segment(TxId(9), -67, 20_000)
        await rig.server.expect("1-1", "start 9")
        rig.server.answer()
        await started

    play(story, in_order=False)


def test_a_lost_link_is_out_of_sync() -> None:
    async def story(rig: Rig) -> None:
        rig.send(1, 1)
        await rig.server.expect("1-1")
        await rig.channel.close()
        await rig.changed()
        assert "write of txns 1-1 failed" in rig.channel.out_of_sync

    play(story)


def test_a_heartbeat_sends_a_newer_committed_txid_once() -> None:
    async def story(rig: Rig) -> None:
        rig.channel.heartbeat()
        rig.channel.committed_txid = TxId(7)
        rig.channel.heartbeat()
        rig.channel.heartbeat()
        await rig.server.expect("heartbeat")
        assert rig.server.infos[0].committedTxId == 7
        rig.server.answer(error=IOFault("IPC's epoch 4 is less than"))
        await rig.changed()
        assert "heartbeat refused" in rig.channel.out_of_sync

    play(story)


def test_segment_urls_use_the_announced_http_address() -> None:
    async def story(rig: Rig) -> None:
        storage = StorageInfo(-67, 1, 2, "CID-a b")
        url = rig.channel.segment_url(TxId(5), storage, in_progress_ok=True)
        assert url == (
            "http://127.0.0.1:8480/getJournal?jid=ns%201&segmentTxId=5"
            "&storageInfo=-67%3A1%3A2%3ACID-a%20b&inProgressOk=true"
        )

    play(story)


def test_a_hadoop_journal_with_an_outdated_cache_is_a_cache_miss() -> None:
    async def story(rig: Rig) -> None:
        request = qjournal.GetJournaledEditsRequestProto(jid={"identifier": "j"}, maxTxns=1)
        request.sinceTxId = 11
        answer = await rig.channel.read("getJournaledEdits", request, 20_000)
        assert answer.txnCount == 0
        rig.server.memory.editLog = b""
        with pytest.raises(EditsCacheMiss, match="holds newer transactions"):
            await rig.channel.read("getJournaledEdits", request, 20_000)

    play(story)


def test_a_journal_is_in_a_segment_once_it_has_confirmed_the_newest_start() -> None:
    async def story(rig: Rig) -> None:
        starts = [rig.channel.start_segment(TxId(first), -67, 20_000) for first in (1, 2)]
        await rig.server.expect("start 1", "start 2")
        rig.channel.committed_txid = TxId(1)
        rig.channel.heartbeat()
        for started in starts:
            assert not rig.channel.is_in_segment
            rig.server.answer()
            await started
        assert rig.channel.is_in_segment
        assert len(rig.server.got) == 2

    play(story)


def test_no_batch_counts_after_a_failed_one_of_its_segment() -> None:
    async def story(rig: Rig) -> None:
        rig.send(1, 1)
        rig.send(2, 2)
        await rig.server.expect("1-1", "2-2")
        rig.server.answer(error=IOFault("disk"))
        rig.server.answer()
        await until(lambda: not rig.channel.queued_bytes)
        assert (rig.channel.acked_txid, rig.channel.known_txid) == (0, 0)

    play(story)
