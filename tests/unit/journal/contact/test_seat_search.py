"""A journal whose JournalNodes share a name (N1, N2)."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from unittest.mock import Mock

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.journal.contact.seat_search import SeatSearch
from simulator.journals import CURRENT_DIR, INFO
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import (
    SILENT,
    Quorum,
    nodes,
    pause,
    read_all,
    roll,
    simulated,
    takes,
    write,
)


def publish(quorum: Quorum, digits: str) -> None:
    quorum.address = replace(quorum.address, nodes=nodes("s"), is_resolved=True)
    quorum.world.fabric.shared_names["jns"] = lambda _: [node.host for node in nodes(digits)]


@simulated
async def test_a_shorter_answer_of_the_name_service_does_not_shrink_the_quorum(
    quorum: Quorum,
) -> None:
    listed = quorum.address
    publish(quorum, "12345")
    await quorum.start("1234")
    with pytest.raises(QuorumLost, match=r"all must answer.*\(.*jn5"):
        await quorum.journal().format(INFO, force=True)
    await quorum.start("5")
    await quorum.journal().format(INFO, force=True)
    await quorum.writer(5)
    await quorum.start("12345")
    publish(quorum, "12")
    with pytest.raises(QuorumLost):
        await quorum.journal().recover()
    publish(quorum, "124")
    assert await quorum.journal().recover() == 5
    quorum.address = listed
    with pytest.raises(QuorumLost, match="has 5 JournalNodes, but the writer counts 3"):
        await quorum.journal().recover()


@simulated
async def test_a_journalnode_is_followed_to_its_new_address(quorum: Quorum) -> None:
    publish(quorum, "123")
    writer, reader = await quorum.writer(5), quorum.journal()
    assert await read_all(reader) == frames(1, 5)
    quorum.kill("3")
    returned = asyncio.ensure_future(writer.journal_returned())
    publish(quorum, "")
    await pause(3)
    await write(writer, 6)
    assert not returned.done()
    quorum.platter("4").root = quorum.platter("3").root
    await quorum.start("4")
    publish(quorum, "124")
    await asyncio.wait_for(returned, 5)
    await roll(writer, 1)
    await pause()
    quorum.power_off("1")
    await write(writer, 9)
    assert await read_all(reader) == frames(1, 9)


@simulated
async def test_the_name_is_looked_up_rarely_while_all_answer(quorum: Quorum) -> None:
    publish(quorum, "123")
    writer = await quorum.writer(5)
    look_up = quorum.world.fabric.shared_names["jns"] = Mock(return_value=["jn1", "jn2", "jn3"])
    quorum.calls.clear()
    for _ in range(20):
        await pause(2)
        await writer.confirm()
    assert (look_up.call_count, quorum.receivers("is_formatted")) == (1, "")


@pytest.mark.parametrize(
    ("slow", "delay_s", "found"), [("3", 0.2, "123"), ("3", 0.4, "12"), ("23", 2, "123")]
)
@simulated
async def test_a_search_waits_long_only_for_a_majority(
    quorum: Quorum, slow: str, delay_s: float, found: str
) -> None:
    publish(quorum, "123")
    quorum.disturb(slow, "is_formatted", delay_s)
    search = SeatSearch(quorum.address, quorum.client.network, quorum.client.dice, "hdfs")
    assert (await search.run()).formatted == nodes(found)
    assert await search.nodes() == nodes("123")


@simulated
async def test_only_a_member_copies_from_the_peers_behind_the_name(quorum: Quorum) -> None:
    publish(quorum, "123")
    quorum.kill("3")
    await quorum.writer(5, 9)
    await quorum.start("34", sync_enabled=True, sync_may_format=True)
    await pause(15)
    assert quorum.finalized("3") == frames(1, 5)
    assert quorum.platter("4").find(CURRENT_DIR) is None


@simulated
async def test_the_name_is_looked_up_every_second_while_one_is_missing(quorum: Quorum) -> None:
    publish(quorum, "123")
    writer = await quorum.writer()
    look_up = quorum.world.fabric.shared_names["jns"] = Mock(return_value=["jn1", "jn2", "jn3"])
    quorum.kill("3")
    await pause(7.3)
    for step in range(12):
        await writer.confirm()
        await pause(0.4)
        assert look_up.call_count == step // 3 + 1


@simulated
async def test_a_writer_gives_up_early_if_its_successor_can_use_a_moved_journalnode(
    quorum: Quorum,
) -> None:
    publish(quorum, "123")
    writer = await quorum.writer()
    quorum.kill("3")
    quorum.platter("4").root = quorum.platter("3").root
    await quorum.start("4")
    publish(quorum, "124")
    quorum.disturb("2", "heartbeat", SILENT)
    await pause(7.3)
    with takes(2.5, 0.51), pytest.raises(QuorumLost):
        await writer.confirm()


@simulated
async def test_vacant_seats_are_numbered_after_the_others(quorum: Quorum) -> None:
    await quorum.resize("12345")
    publish(quorum, "1")
    search = SeatSearch(quorum.address, quorum.client.network, quorum.client.dice, "hdfs")
    assert [node.host[-1] for node in await search.nodes()] == list("12345")
