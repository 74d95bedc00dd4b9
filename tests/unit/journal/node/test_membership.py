"""A JournalNode's decisions about records, outdated writers and late requests to join."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

from hdfsd.base.ids import Address, Epoch, NamespaceInfo, StorageInfo
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import Format, Refuse
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import JournalState, Place
from hdfsd.journal.rules.members import Membership, attach
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

A, B, C, D = (Address(name, 1) for name in "abcd")
INFO = NamespaceInfo(StorageInfo(-67, 7, 0, "c"), "BP")
COPYING = Membership((A, B, C), epoch=2).begun((A, B, D))
FINISHED = COPYING.joint().ended()


def journal(record: Membership, name: str, *configured: Address) -> Acceptor:
    state = JournalState(INFO.storage, promised=Epoch(record.epoch), place=Place(record, name))
    acceptor = Acceptor("ns", "/ns", state)
    acceptor.configured = frozenset(configured)
    return acceptor


def ask(acceptor: Acceptor, method: str, record: Membership | None, epoch: int) -> set[type]:
    request = qjournal.NewEpochRequestProto(nsInfo=namespace_message(INFO), epoch=epoch)
    return set(map(type, step(acceptor, method, attach(request, record, {"name": "d:1"}))))


def test_a_writer_with_a_lower_record_gets_no_promise() -> None:
    assert ask(journal(FINISHED, "a:1"), "new_epoch", COPYING, 9) == {Refuse}
    assert Refuse not in ask(journal(FINISHED, "a:1"), "new_epoch", FINISHED, 9)


def test_a_writer_without_a_record_needs_a_stable_member_with_a_new_site_file() -> None:
    for refusing in (
        journal(COPYING, "a:1", A, B, C),
        journal(FINISHED, "a:1", A, B, C),
        journal(FINISHED, "c:1", A, B, D),
    ):
        assert ask(refusing, "new_epoch", None, 9) == {Refuse}
    assert Refuse not in ask(journal(FINISHED, "a:1", A, B, D), "new_epoch", None, 9)


def test_a_late_request_to_join_erases_nothing() -> None:
    for record in (FINISHED, COPYING.in_epoch(Epoch(3))):
        assert ask(journal(record, "d:1"), "join_journal", COPYING, 2) == {Refuse}


def test_a_resumed_change_keeps_the_copies_and_a_new_one_does_not() -> None:
    resumed = COPYING.in_epoch(Epoch(3))
    assert not {Format, Refuse} & ask(journal(COPYING, "d:1"), "join_journal", resumed, 3)
    again = COPYING.ended().begun((A, B, D))
    assert Format in ask(journal(COPYING, "d:1"), "join_journal", again, 2)


def test_a_request_to_join_needs_the_promised_epoch_and_the_stored_version() -> None:
    own = replace(COPYING, epoch=500, version=7)
    for promised, epoch, version in product((500, 501), (499, 500, 501, 502), (6, 7, 8)):
        acceptor = journal(own, "d:1")
        acceptor.state.promised, acceptor.open_first = Epoch(promised), 1
        record = replace(own, epoch=epoch, version=version)
        kinds = ask(acceptor, "join_journal", record, epoch)
        is_current = epoch >= promised and record.rank >= own.rank
        assert (Refuse in kinds, Format in kinds) == (not is_current, is_current and version != 7)
        assert (acceptor.open_first is None) == (
            Format in kinds or (is_current and epoch > promised)
        )


def test_a_site_file_with_more_or_fewer_journalnodes_admits_no_writer_without_a_record() -> None:
    for configured in [(A, B), (A, B, C, D)]:
        assert ask(journal(FINISHED, "a:1", *configured), "new_epoch", None, 9) == {Refuse}


def test_only_a_joining_journalnode_is_formatted_and_only_for_a_namespace() -> None:
    for namespace_id, name in product((0, 1), ("a:1", "d:1")):
        info = replace(INFO, storage=replace(INFO.storage, namespace_id=namespace_id))
        request = qjournal.NewEpochRequestProto(nsInfo=namespace_message(info), epoch=2)
        effects = step(
            Acceptor("ns", "/ns", JournalState()),
            "join_journal",
            attach(request, COPYING, {"name": name}),
        )
        assert isinstance(effects[0], Format if (namespace_id, name) == (1, "d:1") else Refuse)
