"""The short way for batches gives the same replies, files and counts as the queue."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Address, StorageInfo
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.files.disk import RealFile
from hdfsd.journal.node.effects import Format
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.node.single_batches import answer_single_batch
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.runs import Answered, Run
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL
from tests.support.edit_frames import frame, frames
from tests.support.fakes.stages import set_stages

pytestmark = pytest.mark.usefixtures("extension")

Call = tuple[str, Message]


def info(serial: int, epoch: int = 2, committed: int | None = None, journal: str = "ns") -> Any:
    name = qjournal.JournalIdProto(identifier=journal)
    return qjournal.RequestInfoProto(
        journalId=name, epoch=epoch, ipcSerialNumber=serial, committedTxId=committed
    )


def batch(
    txid: int, *, count: int = 1, segment: int = 1, data: bytes | None = None, **head: Any
) -> Call:
    return "journal", qjournal.JournalRequestProto(
        reqInfo=info(**{"serial": 10 * txid, "committed": txid - 1, **head}),
        firstTxnId=txid,
        numTxns=count,
        records=frame(txid) if data is None else data,
        segmentTxnId=segment,
    )


START = (
    "startLogSegment",
    qjournal.StartLogSegmentRequestProto(reqInfo=info(0), txid=1, layoutVersion=-67),
)
FENCE = "heartbeat", qjournal.HeartbeatRequestProto(reqInfo=info(0, epoch=3))
END = (
    "finalizeLogSegment",
    qjournal.FinalizeLogSegmentRequestProto(reqInfo=info(21), startTxId=1, endTxId=2),
)
TAIL = (
    "getJournaledEdits",
    qjournal.GetJournaledEditsRequestProto(jid=info(0).journalId, sinceTxId=1, maxTxns=9),
)
STORIES: Mapping[str, list[Call]] = {
    "several edits": [batch(3, count=2, data=frames(3, 4))],
    "beyond the padding": [batch(3, data=frame(3, bytes(5000)))],
    "lagging": [batch(3, committed=9)],
    "nothing committed": [batch(3, committed=None)],
    "less committed": [batch(3, committed=0)],
    "older epoch": [batch(3, epoch=1)],
    "newer epoch": [batch(3, epoch=3)],
    "fenced": [FENCE, batch(3), batch(3, epoch=3)],
    "finalized": [END, batch(3)],
    "old serial": [batch(3, serial=20)],
    "repeated": [batch(2, serial=30)],
    "gap": [],
    "other segment": [batch(3, segment=3)],
    "other journal": [batch(3, journal="other"), batch(3, journal="../ns")],
    "empty": [batch(3, count=0, data=b"")],
    "wrong count": [batch(3, count=2)],
    "wrong txid": [batch(3, data=frame(4))],
    "wrong checksum": [batch(3, data=frame(3)[:-4] + bytes(4))],
    "torn": [batch(3, data=frames(3, 4)[:-1])],
}
"""What comes between the transactions 2 and 4."""


@dataclass
class Seen:
    facts: list[object] = field(default_factory=list)
    short_count: int = 0


async def play(root: Path, calls: list[Call], *, is_short: bool) -> Seen:
    ports, seen = RealPorts(), Seen()
    node = JournalNode(
        lambda _: str(root), disk=ports.disk, http=ports.http_client, clock=ports.clock
    )
    node.preallocation_bytes = 4096
    journal = node.keep(node.journal("ns"))
    await journal.store.execute(Format(StorageInfo(-67, 4711, 1, "CID-a")))

    def counted(run: Run) -> Answered:
        answered = answer_single_batch(node, run)
        seen.short_count += answered[0]
        return answered

    server = RpcServer({QJOURNAL_PROTOCOL: JournalService(node)}, clock=ports.clock)
    set_stages(server.policy, runs={(QJOURNAL_PROTOCOL, "journal"): counted} if is_short else {})
    await server.start(ports.network, Address("127.0.0.1", 0))
    client = RpcClient(ports.network, server.address, QJOURNAL_PROTOCOL, user="u", dice=ports.dice)
    for call in [START, batch(1), batch(2), *calls, batch(4), TAIL]:
        try:
            seen.facts.append(await client.call(*call, deadline_ms=60_000))
        except RemoteFault as fault:
            seen.facts.append(repr(fault))
    metrics = journal.metrics
    seen.facts += [metrics.syncs, metrics.txns_written, metrics.batches_written_while_lagging]
    seen.facts += [journal.acceptor.describe(), journal.lag_txns]
    await client.close()
    await server.stop()
    await node.close()
    seen.facts += [path.read_bytes() for path in sorted(root.glob("ns/current/[cel]*"))]
    return seen


def compare(root: Path, calls: list[Call]) -> Seen:
    short, queued = (asyncio.run(play(root, calls, is_short=way)) for way in (True, False))
    assert short.facts == queued.facts
    return short


@pytest.mark.parametrize("story", STORIES)
def test_both_ways_agree(story: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RealFile, "sync_now", lambda file: True)
    assert compare(tmp_path, STORIES[story]).short_count > 0


def ends_with_3(file: RealFile) -> bool:
    data = Path(file.path).read_bytes()
    return frame(3) in data and frame(4) not in data


def test_a_disk_that_becomes_slow_leaves_the_batch_to_the_queue(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(RealFile, "sync_now", lambda file: not ends_with_3(file))
    assert compare(tmp_path, [batch(3)]).short_count == 1


def test_a_failed_sync_fails_the_batch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def sync_now(file: RealFile) -> bool:
        if ends_with_3(file):
            raise OSError(errno.EIO, "Input/output error")
        return True

    monkeypatch.setattr(RealFile, "sync_now", sync_now)
    monkeypatch.setattr(RealFile, "sync", lambda file: asyncio.sleep(0))
    seen = asyncio.run(play(tmp_path, [batch(3)], is_short=True))
    assert seen.short_count == 2
    assert "Input/output error" in str(seen.facts[3])
    assert "no segment open" in str(seen.facts[4])
