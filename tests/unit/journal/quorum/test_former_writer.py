"""The evidence in a quorum's answers to newEpoch."""

from __future__ import annotations

from hdfsd.journal.quorum.former_writer import FormerWriter, former_writer
from hdfsd.journal.rules.members import WRITER_CONNECTED, WRITER_SILENCE, attach
from hdfsd.protocol.wire.messages import Message, qjournal


def promise(silent_ms: object, *, is_connected: bool = False) -> Message:
    details = {WRITER_SILENCE: silent_ms, WRITER_CONNECTED: is_connected}
    return attach(qjournal.NewEpochResponseProto(), None, details)


def test_the_latest_contact_and_any_open_connection_count() -> None:
    promises = [promise(900, is_connected=True), promise(100)]
    assert former_writer(promises, 5_000) == FormerWriter(4_900, is_connected=True)


def test_a_journalnode_without_a_valid_time_may_have_heard_the_writer_just_now() -> None:
    for other in (qjournal.NewEpochResponseProto(), promise("long"), promise(-7)):
        assert former_writer([promise(900), other], 5_000).heard_ms == 5_000


def test_the_writer_is_disconnected_only_if_every_journalnode_says_so() -> None:
    assert former_writer([promise(900), promise(100)], 5_000).is_connected is False
    assert former_writer([promise(900), qjournal.NewEpochResponseProto()], 0).is_connected is None
