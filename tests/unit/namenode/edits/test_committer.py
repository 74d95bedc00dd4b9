"""Group commit with a journal whose acknowledgements the test controls."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import DeleteOp, EndLogSegmentOp, StartLogSegmentOp
from hdfsd.namenode.edits.committer import FLUSHES_MAX, Committer
from hdfsd.namenode.edits.local_edits import EditsLost
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    DATANODE_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    PROTOCOLS,
)
from tests.support.fakes.clocks import ManualClock


class Local:
    def __init__(self) -> None:
        self.segments: dict[int, bytes] = {}
        self.finalized: list[tuple[int, int]] = []
        self._open = 0

    async def start_segment(self, first_txid: TxId, layout_version: int) -> None:
        self._open = first_txid
        self.segments[first_txid] = b""

    async def write(self, data: bytes) -> None:
        self.segments[self._open] += data

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        self.finalized.append((first_txid, last_txid))


class Shared(Local):
    """Acknowledges at once unless `waiting` is set to a list."""

    def __init__(self) -> None:
        super().__init__()
        self.waiting: list[asyncio.Future[None]] | None = None
        self.confirmed = 0
        self.superseded = False

    async def confirm(self) -> None:
        self.confirmed += 1
        if self.superseded:
            raise QuorumLost("heartbeat", {"jn1": "epoch 2", "jn2": "epoch 2"})

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:  # type: ignore[override]
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.segments[self._open] += data
        if self.waiting is None:
            done.set_result(None)
        else:
            self.waiting.append(done)
        return done


class Replier:
    def __init__(self, protocol: str = CLIENT_PROTOCOL, name: str = "delete") -> None:
        self.method = PROTOCOLS[protocol].methods[name]
        self.callers = 1
        self.got: list[Any] = []

    def reply(self, response: Any) -> None:
        self.got.append(response)

    def fail(self, error: Exception) -> None:
        self.got.append(error)


ANSWER = client_namenode.DeleteResponseProto(result=True)


def op(path: str) -> DeleteOp:
    return DeleteOp(path=path, timestamp=1, client_id=b"", call_id=-2)


def scenario(run: Callable[[Committer, Local, Shared], Awaitable[None]], **options: Any) -> None:
    async def play() -> None:
        local, shared = Local(), Shared()
        committer = Committer(local=local, shared=shared, clock=ManualClock(), **options)  # type: ignore[arg-type]
        await committer.open(TxId(10))
        task = asyncio.ensure_future(committer.run())
        try:
            await run(committer, local, shared)
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    asyncio.run(play())


def ops_of(data: bytes) -> list[tuple[type, int]]:
    return [(type(found), txid) for found, txid in codec.iter_ops(data)]


async def turns(count: int = 10) -> None:
    for _ in range(count):
        await asyncio.sleep(0)


def test_an_answer_waits_for_its_transaction_and_no_longer() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        shared.waiting = []
        first, second = Replier(), Replier()
        assert committer.log(op("/a")) == 12
        assert committer.hold(first, ANSWER)
        await turns()
        assert committer.log(op("/b")) == 13
        assert committer.hold(second, ANSWER)
        await turns()
        assert (first.got, second.got) == ([], [])
        shared.waiting.pop(0).set_result(None)
        await turns()
        assert (first.got, second.got) == ([ANSWER], [])
        assert committer.durable_txid == 12
        shared.waiting.pop(0).set_result(None)
        await turns()
        assert second.got == [ANSWER]

    scenario(run)


def test_two_flushes_are_under_way_and_end_in_order() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        shared.waiting = []
        repliers = [Replier() for _ in range(4)]
        for number, replier in enumerate(repliers):
            committer.log(op(f"/{number}"))
            assert committer.hold(replier, ANSWER)
            await turns()
        assert len(shared.waiting) == FLUSHES_MAX == 2
        shared.waiting[1].set_result(None)
        await turns()
        assert committer.durable_txid == 11, "the second must not overtake the first"
        shared.waiting[0].set_result(None)
        await turns()
        assert [replier.got for replier in repliers] == [[ANSWER], [ANSWER], [], []]
        assert len(shared.waiting) == 3, "what collected meanwhile shares one flush"
        shared.waiting[2].set_result(None)
        await turns()
        assert [replier.got for replier in repliers] == [[ANSWER]] * 4

    scenario(run)


def write(committer: Committer, count: int) -> list[Replier]:
    repliers = [Replier() for _ in range(count)]
    for replier in repliers:
        committer.log(op("/a"))
        assert committer.hold(replier, ANSWER)
    return repliers


def test_writers_that_return_one_by_one_share_a_flush() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        write(committer, 8)
        await committer.durable()
        shared.waiting = []
        repliers = []
        for count in range(1, 9):
            repliers += write(committer, 1)
            await turns()
            assert len(shared.waiting) == (count >= 6)
        assert not any(replier.got for replier in repliers)
        shared.waiting.pop().set_result(None)
        await turns()
        assert [replier.got for replier in repliers] == [[ANSWER]] * 6 + [[]] * 2
        shared.waiting = None
        await committer.roll()
        assert all(replier.got for replier in repliers), "a roll waits for no writer"

    scenario(run, gather_ms=3_600_000)


def test_writers_that_return_in_one_shared_run_do_not_wait() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        write(committer, 8)
        await committer.durable()
        shared.waiting = []
        together = Replier()
        together.callers = 8
        for _ in range(8):
            committer.log(op("/a"))
        assert committer.hold(together, ANSWER)
        await turns()
        assert len(shared.waiting) == 1

    scenario(run, gather_ms=3_600_000)


def test_a_writer_waits_only_once_for_others_that_have_left() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        for count in (8, 1):
            repliers = write(committer, count)
            await committer.durable()
            assert all(replier.got for replier in repliers)
        shared.waiting = []
        write(committer, 1)
        await turns(1)
        assert len(shared.waiting) == 1

    scenario(run, gather_ms=1)


def test_the_end_of_a_segment_waits_for_the_flushes_under_way() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        shared.waiting = []
        for number in range(2):
            committer.log(op(f"/{number}"))
            await turns()
        rolling = asyncio.ensure_future(committer.roll())
        for _ in range(3):
            await turns()
            assert shared.finalized == []
            shared.waiting.pop(0).set_result(None)
        await turns()
        assert shared.finalized == [(11, 14)]
        shared.waiting.pop(0).set_result(None)
        assert await rolling == 15

    scenario(run)


def test_the_first_failure_is_the_cause_when_both_flushes_fail() -> None:
    async def play() -> None:
        shared = Shared()
        committer = Committer(local=Local(), shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        await committer.open(TxId(10))
        running = asyncio.ensure_future(committer.run())
        shared.waiting = []
        for number in range(2):
            committer.log(op(f"/{number}"))
            await turns()
        for number in (1, 0):
            shared.waiting[number].set_exception(QuorumLost(f"flush {number}", {"jn1": "gone"}))
            await turns()
        with pytest.raises(QuorumLost, match="flush 0"):
            await running

    asyncio.run(play())


def test_several_ops_appended_at_once_become_durable_together() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        assert committer.append(codec.encode(op("/a"), 12) + codec.encode(op("/b"), 13), 2) == 13
        assert committer.log(op("/c")) == 14
        await committer.durable()
        assert committer.durable_txid == 14
        assert [txid for _, txid in ops_of(shared.segments[11])] == [11, 12, 13, 14]

    scenario(run)


def test_no_reply_is_held_when_all_edits_are_durable() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        assert not committer.hold(Replier(), ANSWER)

    scenario(run)


def test_an_error_is_held_like_an_answer() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        shared.waiting = []
        caller, error = Replier(), ValueError("shows /a")
        committer.log(op("/a"))
        assert committer.hold(caller, error)
        await turns()
        assert caller.got == []
        shared.waiting.pop().set_result(None)
        await turns()
        assert caller.got == [error]

    scenario(run)


def test_edits_logged_during_a_roll_go_into_the_next_segment() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        committer.log(op("/old"))
        await turns()
        shared.waiting = []
        rolling = asyncio.ensure_future(committer.roll())
        again = asyncio.ensure_future(committer.roll())
        await turns()
        committer.log(op("/new"))
        while not rolling.done():
            while shared.waiting:
                shared.waiting.pop().set_result(None)
            await turns(1)
        assert await again == await rolling
        await committer_settles(committer, shared)
        first_txid = rolling.result()
        for journal in (local, shared):
            old, new = journal.segments[11], journal.segments[first_txid]
            assert ops_of(old)[0][0] is StartLogSegmentOp
            assert ops_of(old)[-1] == (EndLogSegmentOp, first_txid - 1)
            assert ops_of(new)[0] == (StartLogSegmentOp, first_txid)
            assert ops_of(new)[1] == (DeleteOp, first_txid + 1)
            assert journal.finalized == [(11, first_txid - 1)]

    scenario(run)


def test_a_segment_can_be_ended_at_once() -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        last_txid = committer.log(op("/old"))
        assert committer.may_end_segment
        assert committer.end_segment() == last_txid + 1
        assert not committer.may_end_segment
        committer.log(op("/new"))
        # This refers to the segment that is being closed already.
        assert await committer.roll() == last_txid + 2
        await committer_settles(committer, shared)
        assert committer.may_end_segment
        assert local.finalized == [(11, last_txid + 1)]
        assert ops_of(local.segments[last_txid + 2])[1][0] is DeleteOp

    scenario(run)


async def committer_settles(committer: Committer, shared: Shared) -> None:
    while committer.durable_txid < committer.last_txid:
        while shared.waiting:
            shared.waiting.pop().set_result(None)
        await turns(1)


@pytest.mark.parametrize("turn", range(8))
def test_open_can_be_cancelled_at_any_point(turn: int) -> None:
    """A coroutine that is never awaited would cause a warning, which is an error here."""

    async def play() -> None:
        local, shared = Local(), Shared()
        committer = Committer(local=local, shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        opening = asyncio.ensure_future(committer.open(TxId(0)))
        await turns(turn)
        opening.cancel()
        await asyncio.gather(opening, return_exceptions=True)
        assert opening.done()

    asyncio.run(play())


def test_a_lost_quorum_ends_run_and_no_reply_is_sent() -> None:
    async def play() -> None:
        local, shared = Local(), Shared()
        committer = Committer(local=local, shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        await committer.open(TxId(0))
        shared.waiting = []
        task = asyncio.ensure_future(committer.run())
        caller = Replier()
        committer.log(op("/a"))
        committer.hold(caller, ANSWER)
        await turns()
        shared.waiting.pop().set_exception(QuorumLost("write", {"jn1": "gone", "jn2": "gone"}))
        with pytest.raises(QuorumLost):
            await task
        assert caller.got == []

    asyncio.run(play())


class SlowLocal(Local):
    """Syncs end only while `synced` is set."""

    def __init__(self) -> None:
        super().__init__()
        self.synced = asyncio.Event()
        self.synced.set()
        self.is_lost = False

    async def write(self, data: bytes) -> None:
        self.write_behind(data, 0)
        await self.synced.wait()

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None:
        if self.is_lost:
            raise EditsLost("no directory is left")
        self.segments[self._open] += data


@pytest.mark.parametrize("delay_ms", [0, 100])
def test_a_reply_waits_for_the_local_sync_unless_that_is_delayed(delay_ms: int) -> None:
    async def play() -> None:
        local = SlowLocal()
        shared: Any = Shared()
        committer = Committer(
            local=local, shared=shared, clock=ManualClock(), local_sync_delay_ms=delay_ms
        )
        await committer.open(TxId(0))
        running = asyncio.ensure_future(committer.run())
        local.synced.clear()
        first, second = Replier(), Replier()
        committer.log(op("/a"))
        committer.hold(first, ANSWER)
        await turns()
        assert local.segments == shared.segments
        assert first.got == ([ANSWER] if delay_ms else [])
        local.synced.set()
        await committer.durable()
        local.is_lost = True
        committer.log(op("/b"))
        committer.hold(second, ANSWER)
        with pytest.raises(EditsLost):
            await running
        assert (first.got, second.got) == ([ANSWER], [])

    asyncio.run(play())


def test_a_flush_that_outlasts_a_pause_releases_no_reply_of_a_replaced_writer() -> None:
    async def play() -> None:
        shared, clock, caller = Shared(), ManualClock(), Replier()
        committer = Committer(local=Local(), shared=shared, clock=clock)  # type: ignore[arg-type]
        await committer.open(TxId(0))
        running = asyncio.ensure_future(committer.run())
        shared.waiting = []
        committer.log(op("/a"))
        committer.hold(caller, ANSWER)
        await turns()
        clock.ms += 10_000
        shared.superseded = True
        shared.waiting.pop().set_result(None)
        with pytest.raises(QuorumLost):
            await running
        assert caller.got == []

    asyncio.run(play())


def test_close_ends_the_segment() -> None:
    async def play() -> None:
        local, shared = Local(), Shared()
        committer = Committer(local=local, shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        await committer.open(TxId(0))
        running = asyncio.ensure_future(committer.run())
        await committer.close()
        await running
        assert ops_of(shared.segments[1]) == [(StartLogSegmentOp, 1), (EndLogSegmentOp, 2)]
        assert shared.finalized == local.finalized == [(1, 2)]

    asyncio.run(play())


@pytest.mark.parametrize(
    ("protocol", "method"),
    [(HA_SERVICE_PROTOCOL, "monitorHealth"), (DATANODE_PROTOCOL, "blockReceivedAndDeleted")],
)
def test_replies_that_show_no_edits_do_not_wait_for_a_slow_journal(
    protocol: str, method: str
) -> None:
    async def run(committer: Committer, local: Local, shared: Shared) -> None:
        shared.waiting = []
        committer.append(codec.encode(op("/a"), committer.last_txid + 1))
        assert not committer.hold(Replier(protocol, method), ANSWER)
        assert committer.hold(Replier(DATANODE_PROTOCOL, "sendHeartbeat"), ANSWER), "deletions"
        assert committer.hold(Replier(), ANSWER)

    scenario(run)


def stopped_for_a_while(superseded: bool) -> tuple[list[Any], int, BaseException | None]:
    """The replies to a call right after the process was stopped for ten seconds."""

    async def play() -> tuple[list[Any], int, BaseException | None]:
        shared, clock = Shared(), ManualClock()
        committer = Committer(local=Local(), shared=shared, clock=clock)  # type: ignore[arg-type]
        await committer.open(TxId(0))
        shared.superseded = superseded
        clock.ms += 10_000
        caller = Replier()
        assert committer.hold(caller, ANSWER), "nobody knows who is active now"
        watching = asyncio.ensure_future(committer.watch())
        for _ in range(1000):
            await asyncio.sleep(0.01)
            if caller.got or watching.done():
                break
        watching.cancel()
        (ended,) = await asyncio.gather(watching, return_exceptions=True)
        return caller.got, shared.confirmed, ended

    return asyncio.run(play())


def test_after_a_pause_replies_wait_for_a_confirmation() -> None:
    got, confirmed, _ = stopped_for_a_while(superseded=False)
    assert got == [ANSWER]
    assert confirmed == 1


def test_after_a_pause_a_replaced_writer_sends_no_reply_and_ends() -> None:
    got, _, ended = stopped_for_a_while(superseded=True)
    assert got == []
    assert isinstance(ended, QuorumLost)


def test_close_finishes_a_roll_that_was_asked_for_before() -> None:
    async def play() -> None:
        local, shared = Local(), Shared()
        committer = Committer(local=local, shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        await committer.open(TxId(0))
        rolling = asyncio.ensure_future(committer.roll())
        await asyncio.sleep(0)
        running = asyncio.ensure_future(committer.run())
        await committer.close()
        await running
        assert await rolling == 3
        assert shared.finalized == [(1, 2), (3, 4)]

    asyncio.run(play())


def test_close_raises_if_the_quorum_is_lost() -> None:
    async def play() -> None:
        shared = Shared()
        committer = Committer(local=Local(), shared=shared, clock=ManualClock())  # type: ignore[arg-type]
        await committer.open(TxId(0))
        shared.waiting = []
        running = asyncio.ensure_future(committer.run())
        closing = asyncio.ensure_future(committer.close())
        await turns()
        shared.waiting.pop().set_exception(QuorumLost("write", {}))
        for ended in await asyncio.gather(running, closing, return_exceptions=True):
            assert isinstance(ended, QuorumLost)

    asyncio.run(play())


def test_close_finishes_a_roll_that_was_asked_for_during_another() -> None:
    async def play() -> None:
        later: list[asyncio.Future[Any]] = []

        async def on_segment(first_txid: TxId) -> None:
            if first_txid == 3:
                later.extend(map(asyncio.ensure_future, (committer.roll(), committer.close())))
                await turns()

        local, shared, clock = Local(), Shared(), ManualClock()
        committer = Committer(local=local, shared=shared, clock=clock, on_segment=on_segment)  # type: ignore[arg-type]
        await committer.open(TxId(0))
        assert await asyncio.gather(committer.roll(), committer.run()) == [3, None]
        await turns()
        assert [one.result() for one in later] == [5, None]

    asyncio.run(play())
