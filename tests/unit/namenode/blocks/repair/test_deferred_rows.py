from __future__ import annotations

from hdfsd.namenode.blocks.repair.deferred_rows import DeferredRows


def due(deferred, now_ms):
    return [row for rows in deferred.take_due(now_ms) for row in rows.tolist()]


def test_only_lowered_rows_wait_for_a_pause_and_not_for_ever(world):
    deferred, rounds = DeferredRows(world.manager.redundancy.table, 3_000), []
    blocks = [world.add_block(number) for number in range(9)]
    world.manager.edits.remove_blocks([blocks[2].block_id])
    deferred.changed.add(8)
    for row in range(7):
        deferred.add_lowered(row, row * 3_000)
        rounds.append(due(deferred, row * 3_000))
    assert rounds == [[8], [], [], [], [], [0, 1, 3, 4, 5], []]
    assert due(deferred, 21_000) == [6]


def test_a_round_evaluates_what_an_unfinished_report_has_added(world):
    what = world.add_block(replication=1)
    world.add_replicas("a", what)
    world.add_node("b")
    (report,) = world.report_request("b", [(what.block_id, 100, 1001, 0)]).reports
    list(world.manager.reconciler.full_reports({world.storage("b"): report}))
    world.tick()
    assert world.counts(what).excess == 1
