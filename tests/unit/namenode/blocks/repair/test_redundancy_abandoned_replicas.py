"""Replicas of pipelines that went on without them: deleted, and replaced by copies."""

from __future__ import annotations

import pytest

from hdfsd.protocol.wire.replica_state import ReplicaState

OLD, NEW = 1001, 1002


@pytest.fixture
def written(world):
    """A block that a, b and c are writing."""
    for name in "abc":
        world.add_node(name)
    what = world.add_block(open_=True, length=0)
    world.manager.writes.set_expected(what.block_id, [world.storage(name) for name in "abc"])
    for name in "abc":
        world.change(name, world.RECEIVING, what)
    return what


def lose_c(world, what):
    """The writer goes on with a and b."""
    world.manager.edits.update_gen_stamp(NEW)
    world.manager.edits.update_block(16386, what, world.block(0, 10, NEW), False)
    world.manager.writes.set_expected(what.block_id, [world.storage(name) for name in "ab"])


def close(world):
    done = world.block(0, 100, NEW)
    world.received("a", done)
    world.manager.writes.commit_block(done)
    world.received("b", done)
    return done


def return_with(world, state, length=10):
    world.register("c")
    world.heartbeat("c")
    world.full_report("c", [(world.block(0, length, OLD), state)])


def run_on(world, names="abc", rounds=6):
    """Heartbeats of these nodes, which obey; what was done, in order."""
    done = []
    for _ in range(rounds):
        world.tick()
        for name in names:
            commands = world.heartbeat(name)
            for block_id in world.deletions(commands):
                done.append(f"{name} deletes")
                world.deleted(name, world.block(block_id - world.FIRST, 10, OLD))
            for _, targets in world.transfers(commands):
                done += [f"{target} gets a copy" for target in targets]
                for target in targets:
                    world.received(target, world.block(0, 100, NEW))
    return done


REPLACED = ["c deletes", "c gets a copy"]


@pytest.mark.parametrize("returns", ["before the writer noticed", "while it writes", "afterwards"])
def test_a_datanode_that_returns_gets_a_whole_replica(world, written, returns):
    if returns.startswith("before"):
        return_with(world, ReplicaState.RWR)
    lose_c(world, written)
    if returns.startswith("while"):
        return_with(world, ReplicaState.RWR)
    done = close(world)
    if returns == "afterwards":
        return_with(world, ReplicaState.RWR)
    assert run_on(world) == REPLACED
    assert world.holders(done) == ["a", "b", "c"]
    assert world.counts(done).live == 3


def test_so_does_one_that_only_lost_its_connections(world, written):
    lose_c(world, written)
    close(world)
    assert run_on(world) == REPLACED


@pytest.mark.parametrize("returns", [False, True])
def test_a_finalized_replica_that_missed_an_append(world, returns):
    for name in "abc":
        world.add_node(name)
    what = world.add_block()
    for name in "abc":
        world.received(name, what)
    world.manager.edits.reopen_block(what.block_id)
    lose_c(world, what)
    if returns:
        return_with(world, ReplicaState.FINALIZED, 100)
    done = close(world)
    assert run_on(world) == REPLACED
    assert world.counts(done).live == 3


def test_after_a_failover_it_waits_for_full_reports_and_goes(world, written):
    lose_c(world, written)
    done = close(world)
    world.manager.lifecycle.become_standby()
    world.activate()
    return_with(world, ReplicaState.RWR)
    assert run_on(world, "c", 1) == []
    for name in "ab":
        world.heartbeat(name)
        world.register(name)
        world.full_report(name, [done])
    assert run_on(world) == REPLACED


def test_p5_it_stays_while_the_good_ones_are_silent(world, written):
    lose_c(world, written)
    close(world)
    assert run_on(world, "c", 8) == []
    return_with(world, ReplicaState.RWR)
    assert run_on(world, "c", 8) == []
    assert run_on(world) == REPLACED


def test_late_reports_do_not_change_the_pipeline(world, written):
    lose_c(world, written)
    world.change("b", world.RECEIVING, written)
    assert [s.node.host for s in world.manager.status.expected(written.block_id)] == ["a", "b"]
    done = world.block(0, 100, NEW)
    world.received("a", done)
    world.manager.writes.commit_block(done)
    assert run_on(world, "ab", 3) == []
    world.received("b", done)
    assert run_on(world) == REPLACED


def test_a_member_whose_disk_lost_the_new_stamp_is_replaced(world, written):
    """A power failure may take back a rename that was not synced."""
    lose_c(world, written)
    world.manager.writes.set_expected(written.block_id, [world.storage(name) for name in "abc"])
    return_with(world, ReplicaState.RWR)
    close(world)
    assert run_on(world) == REPLACED


@pytest.mark.parametrize("is_standby", [False, True])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_replica_whose_disk_lost_only_its_finalization_is_not_forgotten(
    world, written, is_standby, is_deleted
):
    """Its DataNode reports it before the block is complete, with the final generation stamp."""
    if is_standby:
        world.manager.lifecycle.become_standby()
    done = world.block(0, 100, OLD)
    for name in "ab":
        world.received(name, done)
    return_with(world, ReplicaState.RWR)
    world.manager.edits.update_block(16386, written, done, True)
    if is_deleted:
        world.manager.edits.remove_blocks([done.block_id])
    if is_standby:
        world.activate()
    if is_deleted:
        assert "c deletes" in run_on(world)
    else:
        assert (world.counts(done).live, world.counts(done).corrupt) == (2, 1)


@pytest.mark.parametrize("is_appended", [False, True])
def test_a_standby_prefers_later_news_to_an_unfinished_replica(world, written, is_appended):
    world.manager.lifecycle.become_standby()
    done = world.block(0, 100, OLD)
    for name in "ab":
        world.received(name, done)
    return_with(world, ReplicaState.RWR)
    longer = world.block(0, 200, NEW)
    if is_appended:
        for name in "abc":
            world.received(name, longer)
    else:
        world.deleted("c", done)
    world.manager.edits.update_block(16386, written, done, True)
    if is_appended:
        world.manager.edits.reopen_block(done.block_id)
        world.manager.edits.update_block(16386, done, longer, True)
    world.activate()
    assert (world.counts(done).live, world.counts(done).corrupt) == (2 + is_appended, 0)


def test_replicas_that_a_recovery_brought_up_to_date_stay(world, written):
    world.manager.edits.update_gen_stamp(NEW)
    assert world.manager.recoveries.start_recovery(written.block_id, NEW, world.now_ms)
    done = world.block(0, 100, NEW)
    world.manager.edits.update_block(16386, written, done, True)
    world.manager.recoveries.finish_recovery(done, [world.storage(name) for name in "abc"])
    assert run_on(world) == []
    assert world.counts(done).live == 3


def test_a_block_that_is_deleted_or_appended_to_meanwhile(world, written):
    lose_c(world, written)
    done = close(world)
    world.manager.edits.reopen_block(done.block_id)
    assert run_on(world) == []
    world.manager.edits.remove_blocks([done.block_id])
    world.tick()


@pytest.mark.parametrize("dies", ["the target", "the source"])
def test_a_copy_is_ordered_again_when_one_of_its_ends_was_started_anew(world, dies):
    for name in "ab":
        world.add_node(name)
    what = world.add_block(replication=2)
    world.received("a", what)
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
    world.tick()
    assert world.transfers(world.heartbeat("a")) == []
    name = "b" if dies == "the target" else "a"
    world.manager.heartbeats.connected(f"uuid-{name}", "link")
    assert world.manager.heartbeats.disconnected(f"uuid-{name}", "link", world.now_ms)
    world.register(name)
    world.heartbeat(name)
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
