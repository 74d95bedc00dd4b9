"""Changes of the set of JournalNodes under a writer (M2 to M7)."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from hdfsd.base.errors import IOFault, NoSuchMethod, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.quorum.member_change import MemberChanges
from hdfsd.journal.rules.members import Membership, record_in
from simulator.journals import CURRENT_DIR, INFO
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import (
    REFUSE,
    SILENT,
    Quorum,
    nodes,
    pause,
    read_all,
    roll,
    simulated,
    write,
)
from tests.support.waiting import until


class Operator:
    """The commands to one writer, which writes two transactions into each segment."""

    def __init__(self, writer: QuorumJournal, first: int) -> None:
        self.writer = writer
        self._first = first
        self._changes = MemberChanges()

    async def roll(self) -> None:
        self._first = await roll(self.writer, self._first)
        await write(self.writer, self._first + 1)

    async def run(self, command: str, digits: str = "") -> Membership:
        return await self._changes.run(self.writer, self.roll, command, nodes(digits))


async def begin(quorum: Quorum, spares: str = "4") -> Operator:
    await quorum.start(spares)
    return Operator(await quorum.writer(3, 5, 9), 6)


async def check_members(quorum: Quorum, writer: QuorumJournal, digits: str) -> None:
    """Checks that a NameNode with the first site file finds these members, each with all edits."""
    edits = frames(1, writer.committed_txid)
    assert await read_all(quorum.journal()) == edits
    successor = await quorum.writer()
    assert [row.journal for row in successor.health()] == list(map(str, nodes(digits)))
    assert [quorum.finalized(digit) for digit in digits] == [edits] * len(digits)


@pytest.mark.parametrize(
    ("command", "named", "members"),
    [("add", "45", "12345"), ("replace", "14", "423"), ("replace", "142536", "456")],
)
@simulated
async def test_the_new_set_gets_every_edit(
    quorum: Quorum, command: str, named: str, members: str
) -> None:
    operator = await begin(quorum, "456")
    assert (await operator.run(command, named)).members == nodes(members)
    fetched = [
        (at, one.stateToAccept.startTxId)
        for at, method, one in quorum.calls
        if method == "fetch_segment"
    ]
    assert len(fetched) == len(set(fetched))
    assert {at for at, _ in fetched} == set(members) - set("123")
    await pause()
    await quorum.start("123456")
    await check_members(quorum, operator.writer, members)


@simulated
async def test_a_dead_member_is_replaced_and_a_lagging_one_is_completed(quorum: Quorum) -> None:
    quorum.disturb("2", "journal")
    operator = await begin(quorum)
    quorum.faults.clear()
    await operator.roll()
    quorum.power_off("1")
    await asyncio.wait_for(operator.run("replace", "14"), 15)
    await check_members(quorum, operator.writer, "423")


@simulated
async def test_removed_members_no_longer_count(quorum: Quorum) -> None:
    operator = await begin(quorum, "45")
    await operator.run("add", "45")
    assert (await operator.run("remove", "12")).members == nodes("345")
    quorum.kill("45")
    for call in (operator.writer.confirm, quorum.journal().recover):
        with pytest.raises(QuorumLost):
            await call()
    with pytest.raises(IOFault, match="is outdated"):
        await operator.writer.format(INFO, force=True)


@pytest.mark.parametrize(
    ("digits", "fault", "text"),
    [
        ("4", REFUSE, "jn4:8485 of the new set does not answer: .*refuses"),
        ("4", SILENT, "jn4:8485 of the new set does not answer: .* 10000 ms"),
        ("3", REFUSE, "jn3:8485 of the new set does not answer"),
        ("1", NoSuchMethod("unknown"), "jn1:8485 is a JournalNode of Hadoop"),
        ("12", REFUSE, "surveyJournal"),
    ],
)
@simulated
async def test_a_failed_survey_changes_nothing(
    quorum: Quorum, digits: str, fault: Exception | float, text: str
) -> None:
    operator = await begin(quorum, "45")
    quorum.disturb(digits, "survey_journal", fault)
    with pytest.raises(IOFault, match=text) as caught:
        await operator.run("replace", "1425")
    assert "unfinished" not in str(caught.value)
    assert quorum.receivers("store_membership") == quorum.receivers("join_journal") == ""
    for command in ("resume", "undo"):
        with pytest.raises(IOFault, match="no change is unfinished"):
            await operator.run(command)


@pytest.mark.parametrize(
    ("step", "text"), [("join_journal", "can't join"), ("fetch_segment", "can't copy txids 1 to 3")]
)
@pytest.mark.parametrize(("command", "members"), [("resume", "423"), ("undo", "123")])
@simulated
async def test_a_successor_ends_a_failed_change(
    quorum: Quorum, step: str, text: str, command: str, members: str
) -> None:
    operator = await begin(quorum)
    quorum.disturb("4", step)
    for arguments in [("replace", "14"), ("resume",)]:
        with pytest.raises(IOFault, match=f"{text}.*the change is unfinished"):
            await operator.run(*arguments)
    with pytest.raises(IOFault, match="resume or undo it first"):
        await operator.writer.discard_segments(TxId(1))
    quorum.faults.clear()
    first = operator.writer.committed_txid + 1
    successor = Operator(await quorum.writer(first), first)
    quorum.calls.clear()
    with pytest.raises(IOFault):
        await operator.run("resume")
    assert quorum.receivers("join_journal") == ""  # A replaced writer must format nothing (M7).
    await successor.run(command)
    await check_members(quorum, successor.writer, members)


@pytest.mark.parametrize("step", ["survey_journal", "join_journal", "fetch_segment"])
@simulated
async def test_undo_interrupts_a_change_that_waits(quorum: Quorum, step: str) -> None:
    operator = await begin(quorum)
    quorum.disturb("4", step, SILENT)
    change = asyncio.ensure_future(operator.run("replace", "14"))
    await pause(1)
    for command in ("add", "resume"):
        with pytest.raises(IOFault, match="another change is running"):
            await operator.run(command, "5")
    record = await asyncio.wait_for(operator.run("undo"), 5)
    assert (record.members, record.target) == (nodes("123"), ())
    with pytest.raises(IOFault, match=r"has stopped the change$"):
        await change
    await check_members(quorum, operator.writer, "123")


@simulated
async def test_the_set_changes_only_when_the_last_segment_is_copied(quorum: Quorum) -> None:
    operator = await begin(quorum)
    quorum.disturb("4", "fetch_segment", 4)
    with pytest.raises(IOFault, match="not copied in time"):
        await operator.run("replace", "14")
    assert "4" not in quorum.receivers("journal")
    quorum.disturb("4", "fetch_segment", 0.5)
    quorum.disturb("2", "start_log_segment")
    await operator.run("resume")
    quorum.faults.clear()
    await check_members(quorum, operator.writer, "423")


@simulated
async def test_a_roll_during_the_copy_leaves_no_gap(quorum: Quorum) -> None:
    async def roll_for_a_checkpoint() -> None:
        quorum.disturb("4", "fetch_segment", 0.05)
        await until(lambda: quorum.receivers("fetch_segment") == "4444")
        await operator.roll()

    operator = await begin(quorum)
    await asyncio.gather(roll_for_a_checkpoint(), operator.run("replace", "14"))
    await check_members(quorum, operator.writer, "423")


@pytest.mark.parametrize("refusing", ["12", "45"], ids=["old", "new"])
@simulated
async def test_the_joint_state_needs_a_majority_of_both_sets(quorum: Quorum, refusing: str) -> None:
    def refuse_joint_record() -> None:
        if record_in(quorum.calls[-1][2]).is_joint:
            raise REFUSE

    operator = await begin(quorum, "45")
    quorum.disturb(refusing, "store_membership", refuse_joint_record)
    with pytest.raises(IOFault, match="storeMembership"):
        await operator.run("replace", "1425")
    with pytest.raises(QuorumLost):
        await operator.writer.confirm()
    with pytest.raises(IOFault, match="is recovering the journal"):
        await operator.run("undo")
    await pause()
    quorum.faults.clear()
    quorum.kill(refusing)
    with pytest.raises(QuorumLost):
        await quorum.journal().recover()
    await quorum.start(refusing)
    quorum.kill("1")
    await check_members(quorum, operator.writer, "453")


@simulated
async def test_a_takeover_follows_a_change_that_overtakes_it(quorum: Quorum) -> None:
    operator = await begin(quorum)
    quorum.disturb("123", "new_epoch", 0.8)
    successor = asyncio.ensure_future(quorum.writer())
    await pause()
    quorum.faults.clear()
    await operator.run("replace", "14")
    assert (await successor).committed_txid == operator.writer.committed_txid
    assert quorum.finalized("4") == frames(1, operator.writer.committed_txid)


@pytest.mark.parametrize(
    ("configured_ms", "limit_ms"), [(3000, 3000), (60_000, 10_000), (150_001, 12_500)]
)
@simulated
async def test_the_wait_for_a_new_journalnode_follows_the_configured_time_out(
    quorum: Quorum, configured_ms: int, limit_ms: int
) -> None:
    await quorum.start("4")
    operator = Operator(await quorum.writer(3, journal_state_ms=configured_ms), 1)
    quorum.disturb("4", "survey_journal", SILENT)
    with pytest.raises(IOFault, match=f" {limit_ms} ms"):
        await operator.run("replace", "14")


@pytest.mark.parametrize(("last", "copy_s", "rolls"), [(301, 0.05, 3), (302, 0.15, 7)])
@simulated
async def test_writes_wait_longer_for_the_last_copy_only_after_several_rolls(
    quorum: Quorum, last: int, copy_s: float, rolls: int
) -> None:
    await quorum.start("4")
    operator = Operator(await quorum.writer(last), 1)
    quorum.disturb("4", "fetch_segment", copy_s)
    await operator.run("replace", "14")
    assert operator.writer.committed_txid == last + 2 * rolls


@simulated
async def test_an_undo_during_the_last_copy_prevents_the_switch(quorum: Quorum) -> None:
    operator = await begin(quorum)
    quorum.disturb("4", "fetch_segment", 0.07)
    change = asyncio.ensure_future(operator.run("replace", "14"))
    await until(lambda: quorum.receivers("fetch_segment") == "44444")
    await operator.run("undo")
    with pytest.raises(IOFault, match="has stopped the change"):
        await change
    await check_members(quorum, operator.writer, "123")


@simulated
async def test_a_resumed_change_stores_no_record_until_it_switches(quorum: Quorum) -> None:
    operator = await begin(quorum)
    quorum.disturb("4", "join_journal")
    for command, stored, is_advised in [
        ("add", "123", True),
        ("resume", "", True),
        ("remove", "", False),
    ]:
        quorum.calls.clear()
        with pytest.raises(IOFault) as caught:
            await operator.run(command, "4")
        assert quorum.receivers("store_membership") == stored
        assert ("; the change is unfinished" in str(caught.value)) == is_advised


@simulated
async def test_a_writer_stores_no_record_of_other_members(quorum: Quorum) -> None:
    writer = await quorum.writer()
    for digits in ("12", "124"):
        with pytest.raises(IOFault, match="have changed meanwhile"):
            await writer.store_members(Membership(nodes(digits), version=1, epoch=1))


@simulated
async def test_a_member_that_has_missed_the_record_gets_it_with_the_next_segment(
    quorum: Quorum,
) -> None:
    writer = await quorum.writer(3)
    record = Membership(nodes("123"), version=1, epoch=writer.epoch)
    quorum.disturb("3", "store_membership")
    await writer.store_members(record)
    await pause()
    quorum.faults.clear()
    await roll(writer, 1)
    await pause()
    assert quorum.receivers("store_membership") == "1233"
    assert quorum.hosted("3").acceptor.state.membership == record


@pytest.mark.parametrize(
    ("promise", "site", "stays"), [(9, "235", False), (9, "1234", True), (0, "235", True)]
)
@simulated
async def test_the_members_are_forgotten_only_if_hadoop_has_served_another_set(
    quorum: Quorum, promise: int, site: str, stays: bool
) -> None:
    await quorum.start("4")
    await Operator(await quorum.writer(2), 1).run("add", "4")
    if promise:
        path = f"{CURRENT_DIR}/last-promised-epoch"
        await quorum.hosted("2").store._disk.write_atomic(path, b"%d\n" % promise)
    quorum.address = replace(quorum.address, nodes=nodes(site))
    for _ in range(2):
        await quorum.start("2")
        assert (quorum.hosted("2").acceptor.state.place is not None) == stays
