"""The JournalNodes of a quorum as they are configured, also under two addresses (N3)."""

from __future__ import annotations

import itertools
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError, QuorumLost
from hdfsd.base.ids import Address
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.quorum.channels import JournalChannels
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import REFUSE, SILENT, Quorum, nodes, simulated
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
        monkeypatch.setattr(JournalChannels, "_check_twin", lambda *_: None)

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
