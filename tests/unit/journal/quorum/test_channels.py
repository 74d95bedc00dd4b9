"""The JournalNodes of a quorum as they are configured, also under two addresses (N3)."""

from __future__ import annotations

import itertools
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError, QuorumLost
from hdfsd.base.ids import Address
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.journal.quorum.channel_parts.twins import Twins
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.rules.members import Membership
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import REFUSE, SILENT, Quorum, nodes, simulated, takes
from tests.support.real.journal_rig import NAMESPACE, SETTINGS, Rig, play, read_all, write


@pytest.mark.parametrize(
    ("addresses", "journal_id"),
    [
        ([Address("h", 1)], ""),
        ([Address("h", 1)], "a/b"),
        ([Address("h", 1)], ".a"),
        ([], "ns1"),
        ([Address("h", 1), Address("h", 1)], "ns1"),
    ],
)
def test_invalid_addresses_and_ids(addresses: list[Address], journal_id: str) -> None:
    world = RealPorts()
    with pytest.raises(ConfigError):
        JournalChannels(
            addresses,
            journal_id,
            NAMESPACE,
            network=world.network,
            clock=world.clock,
            dice=world.dice,
            user="tester",
            settings=SETTINGS,
        )


def list_twice(rig: Rig) -> None:
    """Replaces the third JournalNode in the list by a name of the first."""
    rig.addresses[2] = Address("localhost", rig.addresses[0].port)


@pytest.mark.parametrize("has_identity", [True, False], ids=["hdfsd", "like Hadoop"])
@pytest.mark.parametrize("mutes", [True, False], ids=["muted", "only in the vote"])
def test_a_name_and_an_address_are_no_majority(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_identity: bool, mutes: bool
) -> None:
    if not has_identity:
        monkeypatch.setattr("hdfsd.daemons.journalnode._identity", lambda _: "")
    if not mutes:
        # The first connection may have ended before the second answer, so no channel is muted.
        monkeypatch.setattr(Twins, "check", lambda *_: None)

    async def story(rig: Rig) -> None:
        await rig.stop(1)
        list_twice(rig)
        with pytest.raises(QuorumLost, match="it is the same JournalNode as"):
            await rig.journal().channels.locate(1000)

    play(tmp_path, story)


def test_the_distinct_journalnodes_go_on_if_they_are_a_majority(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        list_twice(rig)
        writer = await rig.writer()
        await write(writer, 1, 3)
        assert await read_all(rig.journal()) == frames(1, 3)
        assert sum(row.in_sync for row in writer.health()) == 2

    play(tmp_path, story)


@simulated
async def test_a_failed_journal_is_asked_again_after_growing_pauses(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    def refuse() -> None:
        asked_s.append(quorum.world.loop.time())
        raise REFUSE

    asked_s: list[float] = []
    quorum.disturb("2", "get_journal_state", SILENT)
    quorum.disturb("3", "get_journal_state", refuse)
    for timeout_ms, warnings in [(1900, 0), (4000, 1)]:
        asked_s.clear()
        with pytest.raises(QuorumLost):
            await quorum.journal(journal_state_ms=timeout_ms).recover()
        assert caplog.text.count("still waiting") == warnings
    assert [round(b - a, 1) for a, b in itertools.pairwise(asked_s)] == [0.1, 0.2, 0.4, 0.8, 1, 1]


@simulated
async def test_an_even_number_of_journalnodes_is_warned_of(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    for count in range(1, 7):
        quorum.address = replace(quorum.address, nodes=nodes("123456"[:count]))
        quorum.journal()
    assert [text[0] for text in caplog.messages if "odd number" in text] == ["2", "4", "6"]


@simulated
async def test_no_number_of_copies_proves_open_edits_in_a_joint_state(quorum: Quorum) -> None:
    channels = quorum.journal().channels
    for target in ("124", "145", "456"):
        channels.nodes.use(Membership(nodes("123")).begun(nodes(target)).joint())
        assert channels.nodes.copies_needed > len(channels.nodes.by_journal)


@simulated
async def test_a_wait_is_logged_after_the_same_time_in_an_old_process(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    writer = await quorum.writer()
    for delay_s in (1.9, 3.1) * 3:
        caplog.clear()
        quorum.disturb("23", "heartbeat", delay_s)
        await writer.confirm()
        assert caplog.text.count("still waiting") == (delay_s > 2)


@simulated
async def test_a_writer_follows_a_higher_record_only_if_it_has_the_same_voters(
    quorum: Quorum,
) -> None:
    writer = await quorum.writer(5)
    writer.channels.known.note(Membership(nodes("321"), version=1, epoch=1))
    assert await writer.newest_txid() == 5
    for version, digits in enumerate(("12", "1234", "124"), 2):
        writer.channels.known.note(Membership(nodes(digits), version=version, epoch=2))
        with pytest.raises(QuorumLost, match="another writer has changed the JournalNodes"):
            await writer.newest_txid()


@simulated
async def test_a_read_is_repeated_if_the_members_have_changed_under_it(quorum: Quorum) -> None:
    async def read() -> int:
        version = channels.nodes.membership.version
        if version < 4:
            change = channels.nodes.use if version % 2 else channels.known.note
            change(Membership(nodes("123"), version=version + 1))
        if version < 2:
            raise QuorumLost("read", {})
        return version

    channels = quorum.journal().channels
    assert await channels.following(read) == 4


@simulated
async def test_only_a_read_without_a_majority_waits_for_the_record_of_the_rest(
    quorum: Quorum,
) -> None:
    writer = await quorum.writer()
    writer.channels.known.timeout_ms = 700
    for method in ("get_journal_state", "heartbeat"):
        quorum.disturb("3", method, SILENT)
    with takes(0):
        await writer.is_moved()
    for method, call, wait_s in [
        ("get_journal_state", writer.is_moved, 0.7),
        ("heartbeat", writer.confirm, 0),
    ]:
        quorum.disturb("12", method)
        with takes(wait_s), pytest.raises(QuorumLost):
            await call()
