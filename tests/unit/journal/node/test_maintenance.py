"""Formatting, and the requests of an upgrade in and out of order."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import IllegalState, InconsistentStorage, IOFault
from hdfsd.base.ids import Epoch, NamespaceInfo, StorageInfo
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import (
    Format,
    Refuse,
)
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import JournalState
from hdfsd.protocol.wire.messages import Message, hdfs_server, qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

STORAGE = StorageInfo(-66, 4711, 1000, "CID-a")
JID = qjournal.JournalIdProto(identifier="ns")


def format_request(namespace_id: int = 5) -> qjournal.FormatRequestProto:
    storage = StorageInfo(-67, namespace_id, 17, "CID-b")
    return qjournal.FormatRequestProto(
        jid=JID, nsInfo=namespace_message(NamespaceInfo(storage, "BP-1")), force=False
    )


def test_format() -> None:
    journal = Acceptor("ns", "/jn/ns", JournalState())
    effects = step(journal, "format", format_request())
    assert effects[0] == Format(StorageInfo(-67, 5, 17, "CID-b"))
    assert journal.check_formatted().namespace_id == 5
    assert journal.state.has_current
    assert isinstance(step(journal, "format", format_request())[0], Refuse)


def test_format_needs_a_namespace_id() -> None:
    journal = Acceptor("ns", "/jn/ns", JournalState())
    (refused,) = step(journal, "format", format_request(namespace_id=0))
    assert isinstance(refused, Refuse)
    assert "can't format with uninitialized namespace info" in refused.fault.message


def acceptor(*siblings: str, previous: StorageInfo | None = None) -> Acceptor:
    state = JournalState(
        storage=STORAGE,
        has_data=True,
        has_current=True,
        promised=Epoch(3),
        siblings=frozenset(siblings),
        previous=previous,
    )
    return Acceptor("ns", "/jn/ns", state)


def upgrade_request() -> qjournal.DoUpgradeRequestProto:
    # As an upgraded NameNode sends it. The journal must ignore the other ids in it.
    info = hdfs_server.StorageInfoProto(
        layoutVersion=2**32 - 67, cTime=2000, namespceID=99, clusterID="CID-other"
    )
    return qjournal.DoUpgradeRequestProto(jid=JID, sInfo=info)


REFUSED: list[tuple[Acceptor, str, Message, str]] = [
    (
        Acceptor("ns", "/jn/ns", JournalState()),
        "do_pre_upgrade",
        qjournal.DoPreUpgradeRequestProto(jid=JID),
        "Current directory must exist for preupgrade.",
    ),
    (
        acceptor("previous"),
        "do_pre_upgrade",
        qjournal.DoPreUpgradeRequestProto(jid=JID),
        "Previous directory must not exist for preupgrade.",
    ),
    (
        acceptor("previous.tmp"),
        "do_pre_upgrade",
        qjournal.DoPreUpgradeRequestProto(jid=JID),
        "Previous.tmp directory must not exist for preupgrade.",
    ),
    (acceptor(), "do_upgrade", upgrade_request(), "previous.tmp directory must exist for upgrade."),
    (
        acceptor("previous"),
        "do_upgrade",
        upgrade_request(),
        "previous directory must not exist for upgrade.",
    ),
    (
        acceptor("previous", "removed.tmp"),
        "do_rollback",
        qjournal.DoRollbackRequestProto(jid=JID),
        "removed.tmp directory must not exist for rollback.",
    ),
]


@pytest.mark.parametrize(("journal", "method", "request_", "text"), REFUSED)
def test_steps_out_of_order(journal: Acceptor, method: str, request_: Message, text: str) -> None:
    effects = step(journal, method, request_)
    assert len(effects) == 1
    assert isinstance(effects[0], Refuse)
    assert isinstance(effects[0].fault, IllegalState)
    assert text in effects[0].fault.message


def test_without_an_upgrade_there_is_nothing_to_finalize_or_to_roll_back() -> None:
    for method in ("do_finalize", "do_rollback"):
        assert len(step(acceptor(), method, qjournal.DoFinalizeRequestProto(jid=JID))) == 1


def test_no_writer_is_accepted_between_the_two_steps_of_an_upgrade() -> None:
    journal = acceptor()
    step(journal, "do_pre_upgrade", qjournal.DoPreUpgradeRequestProto(jid=JID))
    info = qjournal.RequestInfoProto(journalId=JID, epoch=9, ipcSerialNumber=1)
    request = qjournal.StartLogSegmentRequestProto(reqInfo=info, txid=1)
    effects = step(journal, "start_log_segment", request)
    assert isinstance(effects[0], Refuse)
    assert "no writer is accepted" in effects[0].fault.message
    assert journal.state.promised == 3
    step(journal, "do_upgrade", upgrade_request())
    assert not isinstance(step(journal, "start_log_segment", request)[0], Refuse)


@pytest.mark.parametrize("kept", ["previous", "previous.tmp"])
def test_a_format_leaves_what_an_upgrade_keeps(kept: str) -> None:
    """The state in memory must match the directory: a second upgrade must still be refused."""
    journal = acceptor(kept, previous=STORAGE)
    info = hdfs_server.NamespaceInfoProto(
        buildVersion="x",
        blockPoolID="BP-1",
        storageInfo=hdfs_server.StorageInfoProto(
            layoutVersion=2**32 - 67, cTime=1, namespceID=5, clusterID="CID-b"
        ),
    )
    request = qjournal.FormatRequestProto(jid=JID, nsInfo=info, force=True)
    assert not isinstance(step(journal, "format", request)[0], Refuse)
    refused = step(journal, "do_pre_upgrade", qjournal.DoPreUpgradeRequestProto(jid=JID))[0]
    assert isinstance(refused, Refuse)
    assert f"{kept.capitalize()} directory must not exist" in refused.fault.message


def test_can_roll_back() -> None:
    def ask(journal: Acceptor, **fields: Any) -> bool:
        info = {"layoutVersion": 0, "namespceID": 0, "clusterID": "", "cTime": 0}
        request = qjournal.CanRollBackRequestProto(
            jid=JID,
            storage={**info, **fields.get("storage", {})},
            prevStorage={**info, **fields.get("previous", {})},
            targetLayoutVersion=fields.get("target", -66),
        )
        return journal.can_roll_back(request)

    assert not ask(acceptor())
    with pytest.raises(InconsistentStorage, match="namespaceID is incompatible with others"):
        ask(acceptor(), storage={"namespceID": 5})
    with pytest.raises(InconsistentStorage, match="cluster Id is incompatible with others"):
        ask(acceptor(), storage={"clusterID": "CID-b"})
    upgraded = acceptor("previous", previous=STORAGE)
    assert ask(upgraded)
    assert ask(upgraded, previous={"namespceID": 4711, "clusterID": "CID-a"})
    with pytest.raises(IOFault, match="Cannot rollback to storage version -66 using this version"):
        ask(upgraded, target=-67)
    with pytest.raises(InconsistentStorage):
        ask(upgraded, previous={"namespceID": 5})
