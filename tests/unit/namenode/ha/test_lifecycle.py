"""A NameNode's whole lifecycle in virtual time: transitions, images, and failures."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable
from typing import Any, cast

import pytest

from hdfsd.base.errors import (
    HdfsdError,
    IOFault,
    LeaseExpired,
    QuorumLost,
    RemoteFault,
    ServiceFailed,
    StandbyError,
)
from hdfsd.journal.editlog.ops import (
    DeleteOp,
    EndLogSegmentOp,
    MkdirOp,
    PermissionStatus,
    StartLogSegmentOp,
)
from hdfsd.namenode.blocks.safemode import SafeModeStatus
from hdfsd.namenode.ha.lifecycle import TIMELINE_ENTRIES, Lifecycle
from hdfsd.namenode.ha.transition import TO_ACTIVE, Step
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.call import DirectCall
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.small_namenode import (
    LivingNameNode,
    call,
    durable,
    exists,
    files,
    mkdirs,
    on_virtual_time,
    on_virtual_time_with_two,
)
from tests.support.waiting import until

c = client_namenode
METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
OBJECTS_PER_SEGMENT = 5


def delete(made: LivingNameNode, path: str, call_id: int) -> bool:
    request = c.DeleteRequestProto(src=path, recursive=True)
    return bool(made.client.delete(request, call("delete", call_id=call_id)).result)


# --- transitions ---


def test_standby_active_standby_active() -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, made.content
        assert content is not None
        assert made.state.ha_state is HAState.INITIALIZING
        await life.start()
        assert made.state.ha_state is HAState.STANDBY
        await life.become_active()
        assert made.state.ha_state is HAState.ACTIVE
        mkdirs(made, "/a")
        await durable(made)
        await life.become_standby()
        assert (made.state.ha_state, made.state.log) == (HAState.STANDBY, None)
        assert [type(op) for op, _ in content.ops()] == [
            StartLogSegmentOp,
            MkdirOp,
            EndLogSegmentOp,
        ]
        await until(lambda: made.state.applied_txid == 3)
        await life.become_active()
        mkdirs(made, "/b")
        await durable(made)
        assert content.log == ["recover 1", "start 1", "finalize 1-3", "recover 2", "start 4"]
        assert [txid for _, txid in content.ops()] == [1, 2, 3, 4, 5]
        assert exists(made, "/a")
        assert exists(made, "/b")
        assert "edits_0000000000000000001-0000000000000000003" in files(made)
        assert "edits_inprogress_0000000000000000004" in files(made)
        assert [(r.source, r.target) for r in life.timeline] == [
            (HAState.INITIALIZING, HAState.STANDBY),
            (HAState.STANDBY, HAState.ACTIVE),
            (HAState.ACTIVE, HAState.STANDBY),
            (HAState.STANDBY, HAState.ACTIVE),
        ]

    on_virtual_time(story)


def test_the_new_active_has_all_edits_and_answers_retries() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        mkdirs(first, "/a")
        mkdirs(first, "/b")
        assert delete(first, "/a", 77)
        await durable(first)
        await until(lambda: second.state.applied_txid == first.state.applied_txid)
        assert exists(second, "/b")
        await second.lifecycle.become_active()
        logged = second.state.applied_txid
        assert delete(second, "/a", 77), "the retry is answered, not executed"
        assert second.state.applied_txid == logged
        assert not delete(second, "/a", 78)

    on_virtual_time_with_two(story)


def test_a_takeover_applies_what_the_standby_had_not_read_yet() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        mkdirs(first, "/a")
        await durable(first)
        # No time passes, so the tailer has not polled again.
        assert second.state.applied_txid < first.state.applied_txid
        await second.lifecycle.become_active()
        assert exists(second, "/a")

    on_virtual_time_with_two(story, dfs__ha__tail_edits__period="1h")


def test_a_replaced_active_stops_with_its_cause() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        await second.lifecycle.become_active()
        mkdirs(first, "/lost")
        with pytest.raises(QuorumLost, match="epoch 2, not 1"):
            await first.lifecycle.run()
        await second.lifecycle.images.save_namespace()
        assert not exists(second, "/lost")

    on_virtual_time_with_two(story)


def test_an_idle_active_that_was_superseded_finds_out_too() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        await second.lifecycle.become_active()
        with pytest.raises(QuorumLost):
            await first.lifecycle.run()

    on_virtual_time_with_two(story)


def test_the_former_active_follows_the_next() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        await first.lifecycle.become_standby()
        await second.lifecycle.become_active()
        mkdirs(second, "/b")
        await durable(second)
        await until(lambda: exists(first, "/b"))
        await second.lifecycle.become_standby()
        await first.lifecycle.become_active()
        assert first.state.applied_txid == second.state.applied_txid + 1

    on_virtual_time_with_two(story)


def test_a_transition_to_the_current_state_does_nothing() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        await life.become_standby()
        await asyncio.gather(life.become_active(), life.become_active())
        assert len(life.timeline) == 2

    on_virtual_time(story)


def test_a_waiting_request_fails_after_the_opposite_request() -> None:
    """Simulator seed 4815: the caller had given up, another controller had fenced the NameNode."""

    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        async with life._changing:
            asked = (life.become_active(), life.become_standby())
            waiting = [asyncio.create_task(order) for order in asked]
            await asyncio.sleep(1)
        up, down = await asyncio.gather(*waiting, return_exceptions=True)
        assert isinstance(up, ServiceFailed)
        assert "it was asked not to be active" in str(up)
        assert down is None
        assert made.state.ha_state is HAState.STANDBY
        await life.become_active()
        assert made.state.ha_state is HAState.ACTIVE

    on_virtual_time(story)


def test_a_request_during_the_transition_to_standby_fails() -> None:
    """Simulator seed 9502: two controllers held the lock, because an operator had deleted it."""

    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        await life.become_active()
        making_way = asyncio.create_task(life.become_standby())
        await asyncio.sleep(0)
        assert life._changing.locked()
        with pytest.raises(ServiceFailed, match="it was asked not to be active"):
            await life.become_active()
        await making_way
        assert made.state.ha_state is HAState.STANDBY
        await life.become_active()
        assert made.state.ha_state is HAState.ACTIVE

    on_virtual_time(story)


def test_leases_are_as_if_renewed_at_the_takeover() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await first.lifecycle.become_active()
        first.client.create(
            c.CreateRequestProto(
                src="/f",
                masked=acl.FsPermissionProto(perm=0o644),
                clientName="c1",
                createFlag=1,
                createParent=True,
                replication=1,
                blockSize=10,
            ),
            call("create", call_id=3),
        )
        await durable(first)
        await asyncio.sleep(5_000)
        await second.lifecycle.become_active()
        leases = second.state.namespace.leases
        assert not leases.soft_expired("c1", second.ports.clock.now_ms())
        assert leases.hard_expired(second.ports.clock.now_ms()) == []

    on_virtual_time_with_two(story, dfs__namenode__lease_hard_limit_sec="9000")


# --- gates ---

ANSWER = client_namenode.MkdirsResponseProto(result=True)


def let_in(life: Lifecycle, name: str) -> bool:
    try:
        life.check_state(METHODS[name])
    except StandbyError:
        return False
    return True


def test_calls_are_accepted_only_while_active() -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, made.content
        assert content is not None
        waiting = DirectCall(Caller("hdfs", None, ""), METHODS["mkdirs"])
        seen = [let_in(life, "mkdirs"), let_in(life, "getHAServiceState")]
        await life.start()
        seen += [let_in(life, "mkdirs"), let_in(life, "getFileInfo")]
        assert seen == [False, True, False, False]
        assert not life.hold(waiting, ANSWER)
        await life.become_active()
        assert let_in(life, "mkdirs")
        content.held = []
        mkdirs(made, "/a")
        assert life.hold(waiting, ANSWER)
        stepping_back = asyncio.ensure_future(life.become_standby())
        await asyncio.sleep(0)
        await until(lambda: bool(content.held))
        assert not stepping_back.done()
        assert not let_in(life, "mkdirs"), "refused while what was taken is still flushed"
        assert life.hold(waiting, ANSWER), "replies still wait for the journal"
        with pytest.raises(StandbyError):
            mkdirs(made, "/b")
        while not stepping_back.done():
            content.release()
            await asyncio.sleep(0.01)
        assert not let_in(life, "mkdirs")
        assert waiting.answer().result() is ANSWER
        assert not life.hold(waiting, ANSWER)
        assert content.newest == 3

    on_virtual_time(story)


def test_a_standby_shows_stale_reads_if_so_configured() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        assert let_in(life, "getFileInfo")
        assert not let_in(life, "mkdirs")
        await life.become_active()
        stepping_down = asyncio.ensure_future(life.become_standby())
        await asyncio.sleep(0)
        assert (made.state.ha_state, made.state.in_transition) == (HAState.STANDBY, True)
        assert not let_in(life, "getFileInfo")
        await stepping_down
        assert let_in(life, "getFileInfo")

    on_virtual_time(story, dfs__ha__allow__stale__reads="true")


# --- failures ---


def break_journal(made: LivingNameNode) -> None:
    assert made.content is not None
    made.content.unreachable = True


def lose_a_transaction(made: LivingNameNode) -> None:
    assert made.content is not None
    made.content.add(StartLogSegmentOp(), DeleteOp("/x", 1, b"", -2))
    del made.content.frames[1]


def fill_the_disk(made: LivingNameNode) -> None:
    made.ports.machine.platter.capacity_bytes = 1


@pytest.mark.parametrize(
    ("break_it", "cause"),
    [
        (lose_a_transaction, "transaction 1 is missing"),
        (fill_the_disk, "edits directories are left"),
    ],
)
def test_a_transition_that_fails_stops_the_process_with_its_cause(
    break_it: Callable[[LivingNameNode], None], cause: str
) -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        running = asyncio.ensure_future(life.run())
        break_it(made)
        with pytest.raises(ServiceFailed, match=f"standby → active failed: .*{cause}"):
            await life.become_active()
        assert made.state.ha_state is HAState.STANDBY
        assert not let_in(life, "mkdirs")
        with pytest.raises(HdfsdError, match=cause) as caught:
            await running
        assert caught.value.__cause__ is not None

    on_virtual_time(story)


def test_a_takeover_without_a_quorum_leaves_a_standby_that_can_try_again() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        running = asyncio.ensure_future(life.run())
        break_journal(made)
        with pytest.raises(ServiceFailed, match=r"stays a standby: .*no quorum"):
            await life.become_active()
        assert "no quorum" in life.lacked_journals
        assert not let_in(life, "mkdirs")
        assert made.content is not None
        made.content.unreachable = False
        made.content.add(StartLogSegmentOp())
        await asyncio.sleep(600)
        assert (made.state.applied_txid, life.lacked_journals) == (1, "")
        await life.become_active()
        assert let_in(life, "mkdirs")
        assert not running.done()
        running.cancel()

    on_virtual_time(story)


def test_a_journal_lost_while_stepping_back_stops_the_process() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        await life.become_active()
        break_journal(made)
        with pytest.raises(ServiceFailed, match="active → standby failed"):
            await life.become_standby()
        assert not let_in(life, "mkdirs")
        assert life.not_ready == "The NameNode has not finished its transition to standby"
        with pytest.raises(HdfsdError, match="no quorum"):
            await life.run()

    on_virtual_time(story)


def test_another_writer_between_recovery_and_catch_up_is_not_followed() -> None:
    """The writer that recovered last owns the journal: no other may append to its transactions."""

    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, made.content
        assert content is not None
        await life.start()
        claim = life._actions[Step.CLAIM_EPOCH]

        async def claim_and_lose() -> None:
            await claim()
            content.epoch += 1
            content.add(StartLogSegmentOp())

        life._actions[Step.CLAIM_EPOCH] = claim_and_lose
        with pytest.raises(ServiceFailed, match="another writer"):
            await life.become_active()
        assert content.newest == 1

    on_virtual_time(story)


def test_an_observer_follows_and_answers_coordinated_reads() -> None:
    async def story(active: LivingNameNode, observer: LivingNameNode) -> None:
        life = observer.lifecycle
        await active.lifecycle.become_active()
        assert life.wait_for_state(None) is None
        await observer.lifecycle.become_observer()
        assert observer.state.ha_state is HAState.OBSERVER
        life.check_state(METHODS["getFileInfo"])
        with pytest.raises(StandbyError, match="request without stateId"):
            life.wait_for_state(None)
        for name in ("mkdirs", "msync"):
            with pytest.raises(StandbyError, match="WRITE is not supported in state observer"):
                life.check_state(METHODS[name])
        mkdirs(active, "/a")
        await durable(active)
        seen_txid = active.state.applied_txid
        waiting = life.wait_for_state(seen_txid)
        assert waiting is not None
        await waiting
        assert exists(observer, "/a")
        assert life.wait_for_state(seen_txid) is None
        ahead = life.wait_for_state(seen_txid + 1)
        await observer.lifecycle.become_standby()
        with pytest.raises(StandbyError, match="READ is not supported in state standby"):
            await ahead
        assert life.wait_for_state(None) is None
        await active.lifecycle.become_standby()
        await observer.lifecycle.become_active()
        assert exists(observer, "/a")

    on_virtual_time_with_two(story)


@pytest.mark.slow
def test_a_thousand_transitions_leak_nothing() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()

        async def turn(count: int) -> None:
            for _ in range(count):
                await life.become_active()
                await life.become_standby()

        def kept() -> tuple[int, int]:
            # The simulated loop keeps up to 255 finished tasks, which the NameNode has let go.
            for lane in cast(Any, asyncio.get_running_loop()).lanes:
                lane.tasks = {task: None for task in lane.tasks if not task.done()}
            gc.collect()
            return len(asyncio.all_tasks()), len(gc.get_objects())

        await turn(150)  # Fill bounded collections first, such as the timeline.
        tasks, objects = kept()
        await turn(850)
        assert len(life.timeline) == TIMELINE_ENTRIES
        tasks_after, objects_after = kept()
        assert tasks_after == tasks
        # Each turn leaves a segment of edits, and its record in the test's journal.
        assert objects_after - objects < 850 * OBJECTS_PER_SEGMENT

    on_virtual_time(story)


@pytest.mark.parametrize("first", [HAState.ACTIVE, HAState.OBSERVER])
def test_there_is_no_way_between_active_and_observer(first: HAState) -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        second = HAState.OBSERVER if first is HAState.ACTIVE else HAState.ACTIVE
        await life._transition(first)
        refused = f"Cannot transition from '{first.value}' to '{second.value}'"
        with pytest.raises(ServiceFailed, match=refused):
            await life._transition(second)
        assert made.state.ha_state is first

    on_virtual_time(story)


@pytest.mark.parametrize("step", TO_ACTIVE)
def test_no_call_is_accepted_after_a_failed_step(step: Step) -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()

        async def fail() -> None:
            assert made.state.in_transition
            raise IOFault("no luck")

        life._actions[step] = fail
        with pytest.raises(ServiceFailed, match="no luck"):
            await life.become_active()
        assert not made.state.in_transition
        assert made.state.ha_state is HAState.STANDBY
        assert not let_in(life, "mkdirs")
        with pytest.raises(HdfsdError, match="no luck"):
            await life.run()

    on_virtual_time(story)


# --- safe mode, and without HA ---


def test_blocks_are_counted_only_when_the_journal_was_read() -> None:
    async def story(made: LivingNameNode) -> None:
        break_journal(made)
        await made.lifecycle.start()
        await asyncio.sleep(10)
        assert made.state.blocks.safe_mode.status is SafeModeStatus.LOADING
        assert made.content is not None
        made.content.unreachable = False
        await until(lambda: made.state.blocks.safe_mode.status is SafeModeStatus.OFF)

    on_virtual_time(story)


def test_without_ha_a_namenode_is_active_at_once_with_local_edits() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        assert made.state.ha_state is HAState.ACTIVE
        mkdirs(made, "/a")
        await durable(made)
        assert life.writer is None
        await life.stop()
        assert "edits_inprogress_0000000000000000001" in files(made)

    on_virtual_time(story, ha=False)


def test_stop_ends_every_task_and_closes_the_journals() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        await life.become_active()
        before = life.writer
        await life.stop()
        left = [t.get_name() for t in asyncio.all_tasks() if t is not asyncio.current_task()]
        assert left == []
        assert before is not None
        assert before.closed  # type: ignore[attr-defined]

    on_virtual_time(story)


def test_a_monitor_that_fails_ends_the_process() -> None:
    async def story(made: LivingNameNode) -> None:
        def broken(now_ms: int) -> Any:
            raise LeaseExpired("not a thing that monitors raise")

        made.state.blocks.recoveries.reassign_recoveries = broken  # type: ignore[method-assign]
        await made.lifecycle.start()
        with pytest.raises(RemoteFault, match="not a thing"):
            await made.lifecycle.run()

    on_virtual_time(story)


def test_only_the_active_namenode_commands_datanodes() -> None:
    async def story(made: LivingNameNode) -> None:
        blocks = made.state.blocks
        await made.lifecycle.start()
        assert not blocks.lifecycle.active
        await made.lifecycle.become_active()
        assert blocks.lifecycle.active
        await made.lifecycle.become_standby()
        assert not blocks.lifecycle.active

    on_virtual_time(story)


# --- readiness ---


def mkdir_op(inode_id: int, path: str) -> MkdirOp:
    return MkdirOp(inode_id, path, 1, 1, PermissionStatus("hdfs", "supergroup", 0o755))


def test_a_standby_is_ready_once_it_has_read_the_whole_journal() -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, made.content
        assert content is not None
        content.add(*(mkdir_op(20_000 + n, f"/d{n}") for n in range(3)))
        content.unreachable = True
        await life.start()
        await asyncio.sleep(5)
        assert life.not_ready is not None
        assert "has applied transaction 0" in life.not_ready
        with pytest.raises(QuorumLost):
            await life.catch_up()
        content.unreachable = False
        await until(lambda: life.not_ready is None)
        assert made.state.applied_txid == 3
        content.unreachable = True
        await asyncio.sleep(60)
        assert life.not_ready is None, "once is enough"

    on_virtual_time(story)


def test_catching_up_does_not_wait_for_the_next_period() -> None:
    async def story(made: LivingNameNode) -> None:
        life, content = made.lifecycle, made.content
        assert content is not None
        await life.start()
        await until(lambda: life.not_ready is None)
        content.add(mkdir_op(20_000, "/a"))
        assert await life.catch_up() == 1
        content.add(mkdir_op(20_001, "/b"))
        await until(lambda: made.state.applied_txid == 2)  # It keeps tailing by itself.
        await life.become_active()
        assert await life.catch_up() == made.state.applied_txid

    on_virtual_time(story, **{"dfs.ha.tail-edits.period": "50s"})


def test_segments_left_open_are_closed_at_the_start() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        mkdirs(made, "/a")
        await durable(made)
        await made.lifecycle.stop()
        assert "edits_inprogress_0000000000000000001" in files(made)
        made.load()
        await made.lifecycle.start()
        assert "edits_0000000000000000001-0000000000000000002" in files(made)

    on_virtual_time(story)


def test_the_timeline_says_how_much_was_replayed() -> None:
    async def story(first: LivingNameNode, second: LivingNameNode) -> None:
        await until(lambda: second.lifecycle.not_ready is None)
        await first.lifecycle.become_active()
        for number in range(5):
            mkdirs(first, f"/{number}")
        await durable(first)
        await first.lifecycle.become_standby()
        await second.lifecycle.become_active()
        record = second.lifecycle.timeline[-1]
        # The start of the segment, five mkdirs, and its end.
        assert (record.replayed_txns, record.last_txid) == (7, 8)
        assert second.lifecycle.timeline[0].replayed_txns is None

    on_virtual_time_with_two(story, **{"dfs.ha.tail-edits.period": "500s"})


@pytest.mark.parametrize(("ha", "state"), [(True, HAState.OBSERVER), (False, HAState.ACTIVE)])
def test_a_namenode_starts_as_an_observer_if_configured(ha: bool, state: HAState) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        assert made.state.ha_state is state

    on_virtual_time(story, ha=ha, **{"dfs.namenode.observer.enabled": "true"})


def test_requests_behind_a_failed_step_down_leave_the_namespace_alone() -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        await life.become_active()

        async def lose_the_journal() -> None:
            await asyncio.sleep(1)
            assert made.content is not None
            made.content.add(StartLogSegmentOp())
            raise HdfsdError("no quorum")

        life._actions[Step.DRAIN] = lose_the_journal
        txid = made.state.applied_txid
        requests = life.become_standby, life.become_observer, life.become_active, life.catch_up
        *errors, reached = await asyncio.gather(*(r() for r in requests), return_exceptions=True)
        assert [type(error) for error in errors] == [ServiceFailed] * 3
        assert reached == txid
        assert not let_in(life, "getFileInfo")
        with pytest.raises(HdfsdError, match="No image is written"):
            await life.images.save()
        with pytest.raises(HdfsdError, match="no quorum"):
            await life.run()

    on_virtual_time(story)
