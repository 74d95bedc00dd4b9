from __future__ import annotations

MINUTE = 60_000


def test_a_copy_that_never_arrives_is_needed_again(worlds):
    world = worlds(pending_timeout_ms=MINUTE)
    what = world.add_block(replication=2)
    world.add_replicas("a", what)
    world.add_node("b")
    world.tick()
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
    world.tick(MINUTE - 1)
    assert world.transfers(world.heartbeat("a")) == []
    world.tick(1)
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]


def test_a_copy_to_a_dead_target_is_ordered_again(worlds):
    world = worlds(heartbeat_recheck_ms=1_000, heartbeat_interval_ms=100)
    what = world.add_block(replication=2)
    world.add_replicas("a", what)
    world.add_node("b")
    world.tick()
    assert world.manager.redundancy.pending.count == 1
    world.now_ms += 2_900
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
    world.add_node("c")
    world.tick(200)
    assert not world.manager.datanodes.get("uuid-b").alive
    assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["c"])]


def test_committed_blocks_wait_for_their_pipeline_before_they_are_copied(world):
    for name in "abcd":
        world.add_node(name)
    what = world.add_block(open_=True, length=0)
    targets = [world.storage(name) for name in "abc"]
    world.manager.writes.set_expected(what.block_id, targets)
    done = world.block(0, length=100)
    world.received("a", done)
    assert world.manager.writes.commit_block(done)
    assert world.manager.status.is_complete(done.block_id)
    assert world.manager.redundancy.needed.count == 0
    world.tick()
    assert [world.heartbeat(name) for name in "abcd"] == [[]] * 4
    world.received("b", done)
    world.received("c", done)
    assert world.manager.redundancy.pending.count == 0


def test_overdue_copies_are_searched_in_steps(worlds, set_sizes):
    set_sizes(skimmed_blocks_step=10)
    world = worlds(pending_timeout_ms=MINUTE)
    ledger, node = world.manager.redundancy, world.add_node("a")
    for number in range(30):
        ledger.pending.expect_written(world.FIRST + number, [world.storage("a")], number % 2)
    steps = [(ledger.expire_pending(MINUTE), ledger.pending.count_of(node)) for _ in range(3)]
    assert steps == [(False, 25), (False, 20), (True, 15)]


def test_a_copy_that_is_given_up_reserves_no_space(worlds):
    world = worlds(pending_timeout_ms=MINUTE)
    what = world.add_block(replication=2)
    world.add_replicas("a", what)
    world.add_node("b")
    for _ in range(3):
        world.tick(MINUTE)
        assert world.transfers(world.heartbeat("a")) == [(what.block_id, ["b"])]
        assert world.storage("b").node.scheduled == 1
    world.manager.edits.remove_blocks([what.block_id])
    assert world.storage("b").node.scheduled == 0
