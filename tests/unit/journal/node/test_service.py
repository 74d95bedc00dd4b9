"""RPC handlers: the available methods, and reply fields that the acceptor does not decide."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IllegalArgument, IOFault, JournalNotFormatted, RemoteFault
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.node.effects import Format
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import Membership, attach
from hdfsd.protocol.rpc.server import DEFERRED, handlers_of
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.services import INTER_QJOURNAL_PROTOCOL, PROTOCOLS, QJOURNAL_PROTOCOL
from hdfsd.protocol.wire.storage_info import namespace_message

JID = qjournal.JournalIdProto(identifier="ns")


class Waiting:
    """A call whose reply comes later."""

    def __init__(self) -> None:
        self.done: asyncio.Future[Message] = asyncio.get_running_loop().create_future()

    def reply(self, message: Message) -> None:
        self.done.set_result(message)

    def fail(self, error: Exception) -> None:
        self.done.set_exception(error)

    def after_batch(self, work: Callable[[], None]) -> None:
        work()


class Rig:
    def __init__(self, root: Path) -> None:
        http: Any = None
        self.node = JournalNode(
            lambda journal_id: str(root), disk=RealDisk(), http=http, clock=RealClock()
        )
        self.node.http_address = Address("127.0.0.1", 8480)
        self.service = JournalService(self.node)

    async def ask(self, method: str, **fields: Any) -> Any:
        handler = getattr(self.service, method)
        wire = {m.handler: m for m in PROTOCOLS[QJOURNAL_PROTOCOL].methods.values()}
        waiting = Waiting()
        result = handler(wire[method].request(**fields), waiting)
        if result is DEFERRED:
            return await waiting.done
        return await result if isinstance(result, Awaitable) else result

    async def format(self) -> None:
        journal = self.node.keep(self.node.journal("ns"))
        await journal.store.execute(Format(StorageInfo(-67, 7, 1234, "CID-a")))
        await journal.open()


def test_every_method_has_a_handler(tmp_path: Path) -> None:
    service = Rig(tmp_path).service
    built = set(handlers_of(QJOURNAL_PROTOCOL, service))
    assert built == set(PROTOCOLS[QJOURNAL_PROTOCOL].methods)
    built = set(handlers_of(INTER_QJOURNAL_PROTOCOL, service))
    assert built == set(PROTOCOLS[INTER_QJOURNAL_PROTOCOL].methods)


def test_a_request_to_join_is_refused_after_a_restart(tmp_path: Path) -> None:
    a, b, c, d = (Address(name, 1) for name in "abcd")
    record = Membership((a, b, c), epoch=2).begun((a, b, d))
    namespace = namespace_message(NamespaceInfo(StorageInfo(-67, 7, 1234, "CID-a"), "BP"))

    async def process_of(rig: Rig) -> str:
        return str(details_in(await rig.ask("survey_journal", jid=JID))["process"])

    async def join(rig: Rig, process: str) -> None:
        request = qjournal.NewEpochRequestProto(jid=JID, nsInfo=namespace, epoch=2)
        waiting: Any = Waiting()
        rig.service.join_journal(
            attach(request, record, {"name": "d:1", "process": process}), waiting
        )
        await waiting.done

    async def story() -> None:
        first = Rig(tmp_path)
        surveyed = await process_of(first)
        await first.node.close()
        restarted = Rig(tmp_path)
        restarted.node.process_name = lambda: "another process"
        with pytest.raises(IOFault, match="was restarted"):
            await join(restarted, surveyed)
        assert not (await restarted.ask("is_formatted", jid=JID)).isFormatted
        await join(restarted, await process_of(restarted))
        assert (await restarted.ask("is_formatted", jid=JID)).isFormatted
        await restarted.node.close()

    asyncio.run(story())


def test_a_damaged_epoch_is_logged_once_until_repaired(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        await rig.format()
        await rig.node.close()
        epoch = tmp_path / "ns/current/last-promised-epoch"
        epoch.write_bytes(b"\xff\xff")
        with caplog.at_level("INFO"):
            await rig.node.open_all((str(tmp_path),))
            for _ in range(12):
                for method in ("get_journal_state", "get_journaled_edits", "heartbeat"):
                    info = {"journalId": JID, "epoch": 1, "ipcSerialNumber": 1}
                    edits = {"jid": JID, "sinceTxId": 1, "maxTxns": 1}
                    fields = {"heartbeat": {"reqInfo": info}, "get_journaled_edits": edits}
                    with pytest.raises(IOFault, match="last-promised-epoch"):
                        await rig.ask(method, **fields.get(method, {"jid": JID}))
            assert "last-promised-epoch" in rig.node.journal("ns").failure
            epoch.write_bytes(b"3\n")
            assert (await rig.ask("get_journal_state", jid=JID)).lastPromisedEpoch == 3
        assert rig.node.journal("ns").failure == ""
        told = [record.message for record in caplog.records if "opened" in record.message]
        assert [record.levelname for record in caplog.records].count("ERROR") == 1
        assert "last-promised-epoch" in told[0]
        assert told[1:] == ["journal ns can be opened again"]
        await rig.node.close()

    asyncio.run(story())


def test_reads_of_a_missing_journal(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        assert not (await rig.ask("is_formatted", jid=JID)).isFormatted
        for method, fields in (
            ("get_journal_state", {}),
            ("get_journal_c_time", {}),
            ("get_edit_log_manifest", {"sinceTxId": 1}),
            ("get_journaled_edits", {"sinceTxId": 1, "maxTxns": 1}),
        ):
            with pytest.raises(JournalNotFormatted):
                await rig.ask(method, jid=JID, **fields)
        bad = qjournal.JournalIdProto(identifier="../ns")
        for method in ("is_formatted", "format", "new_epoch"):
            with pytest.raises(IllegalArgument, match="bad journal id"):
                await rig.ask(method, jid=bad)
        assert list(tmp_path.iterdir()) == []

    asyncio.run(story())


def test_the_journal_state_has_the_http_address_and_the_order_mark(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        await rig.format()
        state = await rig.ask("get_journal_state", jid=JID)
        assert (state.lastPromisedEpoch, state.httpPort) == (0, 8480)
        assert state.fromURL == "http://127.0.0.1:8480"
        assert state.SerializeToString().endswith(b"\xc0\x3e\x01")
        assert (await rig.ask("get_journal_c_time", jid=JID)).resultCTime == 1234
        assert (await rig.ask("is_formatted", jid=JID)).isFormatted
        await rig.node.close()

    asyncio.run(story())


def test_a_journal_is_opened_by_its_first_request(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        await rig.format()
        await rig.node.close()
        rig = Rig(tmp_path)
        assert (await rig.ask("is_formatted", jid=JID)).isFormatted
        assert (await rig.ask("get_journal_state", jid=JID)).httpPort == 8480
        await rig.node.close()

    asyncio.run(story())


def test_manifest(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        await rig.format()
        acceptor = rig.node.journal("ns").acceptor
        acceptor.state.segments = {
            TxId(1): Segment(TxId(1), TxId(5), True),
            TxId(6): Segment(TxId(6), TxId(9), False),
        }
        acceptor.synced(TxId(8))
        for method in ("get_edit_log_manifest", "get_edit_log_manifest_from_journal"):
            handler = getattr(rig.service, method)
            request = qjournal.GetEditLogManifestRequestProto(
                jid=JID, sinceTxId=1, inProgressOk=True
            )
            reply = handler(request, None)
            rows = [(e.startTxId, e.endTxId, e.isInProgress) for e in reply.manifest.logs]
            assert rows == [(1, 5, False), (6, 8, True)]
            assert reply.manifest.committedTxnId == 2**64 - 12345
            assert (reply.httpPort, reply.fromURL) == (8480, "http://127.0.0.1:8480")
        await rig.node.close()

    asyncio.run(story())


def test_an_upgrade_and_its_rollback(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        await rig.format()
        nothing = {"layoutVersion": 0, "namespceID": 0, "clusterID": "", "cTime": 0}
        question = {"storage": nothing, "prevStorage": nothing, "targetLayoutVersion": -67}
        assert not (await rig.ask("can_roll_back", jid=JID, **question)).canRollBack
        await rig.ask("do_pre_upgrade", jid=JID)
        after = {**nothing, "layoutVersion": 2**32 - 68, "cTime": 5678}
        await rig.ask("do_upgrade", jid=JID, sInfo=after)
        assert (await rig.ask("get_journal_c_time", jid=JID)).resultCTime == 5678
        assert (await rig.ask("can_roll_back", jid=JID, **question)).canRollBack
        await rig.ask("do_rollback", jid=JID)
        assert (await rig.ask("get_journal_c_time", jid=JID)).resultCTime == 1234
        assert not (await rig.ask("can_roll_back", jid=JID, **question)).canRollBack
        await rig.ask("do_pre_upgrade", jid=JID)
        await rig.ask("do_upgrade", jid=JID, sInfo=after)
        await rig.ask("do_finalize", jid=JID)
        assert not (await rig.ask("can_roll_back", jid=JID, **question)).canRollBack
        await rig.ask("do_rollback", jid=JID)
        assert (await rig.ask("get_journal_c_time", jid=JID)).resultCTime == 5678
        await rig.node.close()

    asyncio.run(story())


def test_two_journals_are_never_mixed(tmp_path: Path) -> None:
    async def story() -> None:
        rig = Rig(tmp_path)
        storage = {"layoutVersion": 4294967229, "clusterID": "CID-a", "cTime": 1}
        names = {"buildVersion": "", "unused": 0, "blockPoolID": "BP", "softwareVersion": "3"}
        for number, name in enumerate(("a", "b")):
            info = {**names, "storageInfo": {**storage, "namespceID": number + 1}}
            await rig.ask("format", jid={"identifier": name}, nsInfo=info)
        info = {**names, "storageInfo": {**storage, "namespceID": 1}}
        await rig.ask("new_epoch", jid={"identifier": "a"}, nsInfo=info, epoch=7)
        with pytest.raises(RemoteFault, match="Incompatible namespaceID"):
            await rig.ask("new_epoch", jid={"identifier": "b"}, nsInfo=info, epoch=7)
        for name, epoch in (("a", 7), ("b", 0)):
            state = await rig.ask("get_journal_state", jid={"identifier": name})
            assert state.lastPromisedEpoch == epoch
        await rig.node.close()

    asyncio.run(story())


@pytest.mark.parametrize("is_connected", [True, False])
def test_a_promise_says_whether_the_former_writer_is_connected(
    tmp_path: Path, is_connected: bool
) -> None:
    async def story() -> None:
        rig, listeners = Rig(tmp_path), {}
        await rig.format()
        call: Any = Waiting()
        call.connection, call.on_disconnect = object(), listeners.__setitem__
        info = qjournal.RequestInfoProto(journalId=JID, epoch=1, ipcSerialNumber=1)
        rig.service.heartbeat(qjournal.HeartbeatRequestProto(reqInfo=info), call)
        await call.done
        if not is_connected:
            listeners["ns"]()
        namespace = namespace_message(NamespaceInfo(StorageInfo(-67, 7, 1234, "CID-a"), "BP-1"))
        details = details_in(await rig.ask("new_epoch", jid=JID, nsInfo=namespace, epoch=2))
        assert details["writer_connected"] is is_connected
        assert details["writer_silent_ms"] >= 0
        await rig.node.journal("ns").close()

    asyncio.run(story())
