"""Addresses of JournalNodes that belong to other JournalNodes."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext
from dataclasses import replace

import pytest

from hdfsd.base.errors import IOFault, OtherCluster
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.contact.strangers import StrangerCheck
from hdfsd.protocol.wire.messages import Message, qjournal
from simulator.journals import INFO
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import Quorum, nodes, pause, roll, simulated, write


@simulated
async def test_a_writer_leaves_the_journal_of_another_cluster_alone(quorum: Quorum) -> None:
    own = quorum.address
    quorum.address = replace(own, nodes=nodes("4"))
    await quorum.start("4")
    other = replace(INFO, storage=replace(INFO.storage, cluster_id="CID-other"))
    await quorum.journal().format(other, force=True)
    quorum.address = own
    writer = await quorum.writer(5)
    quorum.calls.clear()

    quorum.world.fabric.keep_old_address("nn", "jn3", "jn4", is_confirmed=True)
    quorum.world.fabric.keep_old_address("nn", "jn2", "jn2")
    await quorum.start("23")
    await writer.close()
    writer = await quorum.writer(8)
    await roll(writer, 6)
    await write(writer, 9)
    assert {method for digit, method, _ in quorum.calls if digit == "4"} == {"get_journal_c_time"}
    assert quorum.hosted("4").acceptor.state.promised == 0


@simulated
async def test_a_recovery_copies_only_from_its_source(quorum: Quorum) -> None:
    first = await quorum.writer(5)
    quorum.kill("3")
    await write(first, 7)
    await first.close()
    await quorum.start("3")
    for digit in "123":
        quorum.hosted(digit).identity = quorum._nodes[digit].identity = 16 * digit
    for name, owner in (("jn1", "jn2"), ("jn2", "jn1")):
        quorum.world.fabric.keep_old_address("jn3", name, owner)
    assert await quorum.journal().recover() == TxId(7)
    await pause()
    assert "3" in quorum.receivers("accept_recovery")
    assert [quorum.finalized(digit) for digit in "123"] == [frames(1, 7), frames(1, 7), b""]


@pytest.mark.parametrize(
    ("ctime_ms", "refusal", "calls", "is_stranger"),
    [
        (INFO.storage.ctime_ms, "", 2, False),
        (5, "Proposed epoch 0 <= last promise 3", 4, False),
        (5, "Incompatible namespaceID for journal", 3, True),
        (0, "Incompatible clusterID for journal", 4, True),
    ],
)
def test_hadoops_journalnode_is_known_by_its_time_or_its_refusal(
    ctime_ms: int, refusal: str, calls: int, is_stranger: bool
) -> None:
    asked = []

    async def ask(method: str, request: Message) -> Message:
        asked.append(request)
        if method == "getJournalCTime":
            return qjournal.GetJournalCTimeResponseProto(resultCTime=ctime_ms)
        assert request.epoch == 0
        raise IOFault(refusal)

    check = StrangerCheck("ns", lambda: INFO.storage)
    for _ in range(2):
        with pytest.raises(OtherCluster) if is_stranger else nullcontext():
            asyncio.run(check(ask))
    assert len(asked) == calls


@simulated
async def test_a_new_journal_continues_the_epochs_of_the_former_one(quorum: Quorum) -> None:
    await quorum.journal().continue_epochs(Epoch(40))
    assert (await quorum.writer(1)).epoch == 41
