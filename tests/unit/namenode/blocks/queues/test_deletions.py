from __future__ import annotations

from itertools import product

from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.namenode.blocks.queues.deletions import Deletions
from hdfsd.namenode.blocks.queues.packed_deletions import pack, unpack

DELETION = (100, 1001, 5)


def take(deletions, limit):
    return iter(unpack(deletions.take_records(limit)))


def of(*block_ids):
    deletions = Deletions()
    for block_id in block_ids:
        deletions.add(block_id, DELETION)
    return deletions


def test_the_latest_deletion_counts_however_it_was_added():
    deletions, newer = of(1, 2), (100, 1002, 6)
    deletions.postpone(3, DELETION)
    deletions.add_all(pack((block_id, newer) for block_id in range(2, 6)))
    deletions.add(4, DELETION)
    deletions.discard(5)
    assert (len(deletions), deletions.get(3)) == (4, newer)
    assert dict(take(deletions, 4)) == {1: DELETION, 2: newer, 3: newer, 4: DELETION}
    assert deletions.is_settled


def test_taken_deletions_are_removed():
    deletions = of(1, 2, 3)
    assert list(take(deletions, 2)) == [(1, DELETION), (2, DELETION)]
    assert (len(deletions), deletions.get(2), deletions.get(3)) == (1, None, DELETION)


def test_what_was_put_off_takes_turns_with_the_others():
    deletions = of(1, 2, 3)
    turns = []
    for _ in range(5):
        taken = [block_id for block_id, _ in take(deletions, 2)]
        turns.append(taken)
        for block_id in taken:
            deletions.postpone(block_id, DELETION)
    assert turns == [[1, 2], [3, 1], [2], [3, 1], [2]]


def test_a_steady_flow_of_new_ones_does_not_keep_the_postponed_ones_waiting():
    """Each of them gets its turn, in whatever page of the dict it is."""
    first = range(0, 50_000, 5_000)
    deletions = of(*first)
    for block_id, deletion in take(deletions, len(first)):
        deletions.postpone(block_id, deletion)
    seen = set()
    for turn in range(5):
        for new in range(10):
            deletions.add(100_000 + 10 * turn + new, DELETION)
        taken = dict(take(deletions, 4))
        assert len(taken) == 4
        again = set(taken).intersection(first)
        assert len(again) == 2
        seen |= again
        for block_id in again:
            deletions.postpone(block_id, DELETION)
    assert seen == set(first)


def test_it_is_found_and_discarded_wherever_it_waits():
    deletions = of(1, 2)
    ((first, _),) = take(deletions, 1)
    deletions.postpone(first, DELETION)
    assert (deletions.get(1), deletions.get(2), len(deletions)) == (DELETION, DELETION, 2)
    deletions.add(1, (100, 1002, 6))
    assert (deletions.get(1), len(deletions)) == ((100, 1002, 6), 2)
    deletions.discard(1)
    deletions.discard(2)
    deletions.discard(2)
    assert not len(deletions)
    assert list(take(deletions, 1)) == []


def test_all_of_them_move_at_once():
    deleted_replicas = PagedDict()
    deleted_replicas[7] = DELETION
    deletions = of(1)
    deletions.absorb(deleted_replicas)
    assert not deleted_replicas
    assert sorted(key for part in deletions.take_all() for key in part) == [1, 7]
    assert not len(deletions)


def test_the_three_queues_share_each_turn():
    """Each triple counts the single, the packed and the postponed deletions."""
    for waiting, limit, shares in (
        ((20, 20, 20), 13, (4, 3, 6)),
        ((20, 20, 1), 12, (6, 5, 1)),
        ((20, 1, 20), 12, (5, 1, 6)),
        ((1, 20, 20), 12, (1, 5, 6)),
        ((3, 2, 20), 12, (3, 2, 7)),
    ):
        deletions = of(*range(waiting[0]))
        deletions.add_all(pack((100 + number, DELETION) for number in range(waiting[1])))
        for number in range(waiting[2]):
            deletions.postpone(200 + number, DELETION)
        queues = (deletions.take_records(limit)["id"] // 100).tolist()
        assert tuple(map(queues.count, range(3))) == shares
        assert len(deletions) == sum(waiting) - limit
        assert all(map(deletions.get, deletions.ids()))


def test_an_absorbed_deletion_replaces_a_packed_one():
    deletions, others = of(), PagedDict()
    deletions.add_all(pack(product((1, 2), [DELETION])))
    others[1] = newer = (100, 1002, 6)
    deletions.absorb(others)
    assert sorted(take(deletions, 9)) == [(1, newer), (2, DELETION)]


def test_a_report_is_awaited_for_one_stamp():
    deletions = of()
    deletions.await_reports(pack([(7, DELETION)]), 50)
    assert [stamp for stamp in (1000, 1001, 1002) if deletions.awaits(7, stamp)] == [1001]
    assert [deletions.take_overdue(ms, 9) for ms in (50, 51)] == [[], [(7, DELETION, 1)]]
