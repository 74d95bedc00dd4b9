"""The effects of one request."""

from __future__ import annotations

from hdfsd.base.ids import Epoch, StorageInfo
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import PersistPromise, Refuse
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import JournalState
from hdfsd.protocol.wire.messages import qjournal


def test_a_refused_request_keeps_the_effects_before_its_refusal() -> None:
    state = JournalState(storage=StorageInfo(-67, 1, 2, "C"), promised=Epoch(1))
    info = qjournal.RequestInfoProto(epoch=2, ipcSerialNumber=1)
    request = qjournal.FinalizeLogSegmentRequestProto(reqInfo=info, startTxId=1, endTxId=2)
    promise, refused = step(Acceptor("ns", "/jn/ns", state), "finalize_log_segment", request)
    assert promise == PersistPromise(Epoch(2))
    assert isinstance(refused, Refuse)
    assert "No log file to finalize" in refused.fault.message
