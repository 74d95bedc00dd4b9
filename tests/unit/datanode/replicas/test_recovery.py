from __future__ import annotations

import itertools
from dataclasses import replace
from functools import partial

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import GenStamp
from hdfsd.datanode.replicas.recovery import (
    BlockRecoveryDecision,
    ReplicaRecoveryInfo,
    decide,
    decide_striped,
    update_rounds,
)
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.wire.replica_state import ReplicaState

S = ReplicaState
GS = GenStamp(1001)


def replicas(*rows: tuple[ReplicaState, int]) -> list[ReplicaRecoveryInfo]:
    return [ReplicaRecoveryInfo(node, state, size, GS) for node, (state, size) in enumerate(rows)]


def decision(
    rows: list[ReplicaRecoveryInfo], failed: int = 0, truncate_to: int | None = None
) -> BlockRecoveryDecision:
    node_count = len(rows) + failed
    return decide(rows, node_count=node_count, failed=failed, gen_stamp=GS, truncate_to=truncate_to)


@pytest.mark.parametrize(
    ("rows", "nodes", "length"),
    [
        ([(S.RBW, 10), (S.RBW, 7), (S.RBW, 12)], (0, 1, 2), 7),
        ([(S.FINALIZED, 10), (S.RBW, 10), (S.RBW, 7)], (0, 1), 10),
        ([(S.FINALIZED, 10), (S.RBW, 12)], (1,), 12),
        ([(S.FINALIZED, 10), (S.FINALIZED, 9)], (0,), 10),
        ([(S.FINALIZED, 10), (S.RWR, 10)], (0, 1), 10),
        ([(S.RBW, 10), (S.RWR, 5)], (0,), 10),
        ([(S.RWR, 10), (S.RWR, 5)], (0,), 10),
        ([(S.RBW, 0), (S.RBW, 5)], (1,), 5),
        ([(S.RBW, 0), (S.RBW, 0)], (), 0),
        ([], (), 0),
    ],
)
def test_lengths(rows: list[tuple[ReplicaState, int]], nodes: tuple[int, ...], length: int) -> None:
    found = decide(replicas(*rows), node_count=3, failed=0, gen_stamp=GS, truncate_to=None)
    assert (found.nodes, found.length) == (nodes, length)
    assert found.delete == (not nodes)
    assert found.reason


def test_the_decision_of_an_interrupted_recovery_is_repeated() -> None:
    first = ReplicaRecoveryInfo(1, S.FINALIZED, 12, GenStamp(GS + 1))
    second = ReplicaRecoveryInfo(2, S.FINALIZED, 10, GenStamp(GS + 2))
    found = decision([*replicas((S.RBW, 14)), first, second])
    assert (found.nodes, found.length) == ((2,), 10)


def test_an_interrupted_truncation_is_finished() -> None:
    cut = ReplicaRecoveryInfo(2, S.FINALIZED, 4, GenStamp(GS + 1))
    found = decision([*replicas((S.FINALIZED, 10), (S.RWR, 3)), cut], truncate_to=4)
    assert (found.nodes, found.length) == ((0, 2), 4)
    with pytest.raises(IOFault, match="truncate to 4, but the replicas have 0 bytes"):
        decision(replicas((S.RBW, 0)), truncate_to=4)


def test_a_block_is_not_deleted_while_a_silent_datanode_may_have_its_data() -> None:
    with pytest.raises(IOFault, match=r"1 DataNode\(s\) did not answer"):
        decision(replicas((S.RWR, 0)), failed=1)
    # A replica that has been open all the time proves that no byte was acknowledged.
    assert decision(replicas((S.RBW, 0)), failed=1).delete


def test_a_recovery_fails_if_no_datanode_replies() -> None:
    with pytest.raises(IOFault, match="All datanodes failed"):
        decision([], failed=3)


def test_a_block_with_only_incomplete_copies_is_not_deleted() -> None:
    with pytest.raises(IOFault, match="none is in RWR or better state"):
        decision(replicas((S.TEMPORARY, 5)))


def test_older_generations_do_not_count() -> None:
    old = ReplicaRecoveryInfo(0, S.FINALIZED, 99, GenStamp(GS - 1))
    assert decision([old, *replicas((S.RBW, 1), (S.RBW, 2))[1:]]).nodes == (1,)


def test_truncate() -> None:
    found = decision(replicas((S.FINALIZED, 10), (S.FINALIZED, 10)), truncate_to=4)
    assert (found.nodes, found.length) == ((0, 1), 4)
    with pytest.raises(IOFault, match="truncate to 11"):
        decision(replicas((S.FINALIZED, 10)), truncate_to=11)


def test_all_small_histories_keep_what_was_acknowledged() -> None:
    # A pipeline acknowledged `acked` bytes: every live node of the pipeline has at least those.
    for acked, extra in itertools.product((1, 3), (0, 2)):
        states = (S.FINALIZED, S.RBW) if extra == 0 else (S.RBW,)
        for rows in itertools.product(itertools.product(states, (acked, acked + extra)), repeat=3):
            found = decision(replicas(*rows))
            assert found.length >= acked
            assert all(rows[node][1] >= found.length for node in found.nodes)


def striped(
    lengths: list[int],
    state: ReplicaState = S.RBW,
    indices: str = "01234",
    silent: str = "",
    written: int = 0,
) -> tuple[tuple[int, ...], int]:
    found = decide_striped(
        Layout("rs", 3, 2, 10),
        list(map(int, indices)),
        replicas(*((state, length) for length in lengths)),
        silent=list(map(int, silent)),
        gen_stamp=GS,
        written_bytes=written,
    )
    return found.nodes, found.length


def test_a_group_keeps_the_whole_stripes_of_k_units() -> None:
    assert striped([30, 25, 20, 20, 19]) == ((0, 1, 2, 3), 60)
    assert striped([30, 0, 9, 35, 31]) == ((0, 3, 4), 90)
    assert striped([30] * 5, S.FINALIZED) == ((0, 1, 2, 3, 4), 90)
    assert striped([10, 10, 9, 0, 0]) == striped([10, 5, 0, 0, 0]) == ((), 0)


def test_the_longer_copy_of_a_unit_counts() -> None:
    assert striped([30, 10, 30, 20, 30], indices="00112") == ((0, 2, 4), 90)


@pytest.mark.parametrize("state", [S.FINALIZED, S.RBW, S.RWR])
def test_the_parity_of_a_partial_stripe_does_not_lengthen_the_group(state: ReplicaState) -> None:
    assert striped([30, 25, 20, 30, 30], state) == ((0, 1, 2, 3, 4), 60)
    assert striped([10, 0, 0, 10, 10], state) == ((), 0)
    assert striped([30, 30, 0, 30, 30], state, silent="2") == ((0, 1, 3, 4), 60)
    assert striped([30, 0, 30, 30, 30], state) == ((0, 2, 3, 4), 90)


def test_a_group_that_may_have_a_stripe_is_not_deleted() -> None:
    with pytest.raises(IOFault, match="3 units are needed"):
        striped([10, 10], silent="2")
    with pytest.raises(IOFault, match="3 units are needed"):
        striped([10, 10], indices="01")
    assert striped([10, 9], silent="2") == ((), 0)


@pytest.mark.parametrize(("written", "kept"), [(0, 30), (59, 30), (60, 60), (90, 60)])
def test_the_writers_length_proves_a_stripe_without_its_last_data_unit(
    written: int, kept: int
) -> None:
    assert striped([20, 20, 20], S.FINALIZED, "013", written=written) == ((0, 1, 2), kept)


def test_an_unverified_replica_does_not_outvote_a_verified_one() -> None:
    found = replicas((S.RWR, 90), (S.RWR, 40))
    assert update_rounds(decision(found), found) == ((0,), ())
    found.append(ReplicaRecoveryInfo(2, S.RWR, 50, GS, is_verified=True))
    assert decision(found).length == 50
    assert update_rounds(decision(found), found) == ((2,), (0,))


def test_one_restarted_datanode_does_not_decide_while_another_may_return() -> None:
    of_three = partial(decide, node_count=3, gen_stamp=GS, truncate_to=None)
    with pytest.raises(IOFault, match="waiting for 1 more"):
        of_three(replicas((S.RWR, 5)), failed=2, absent=1)
    assert of_three(replicas((S.RWR, 5)), failed=2).length == 5
    assert of_three(replicas((S.RBW, 5)), failed=2, absent=2).length == 5
    assert of_three(replicas((S.RWR, 5), (S.RWR, 7)), failed=1, absent=1).length == 7


def test_a_damaged_replica_does_not_keep_a_block_without_synced_bytes_open() -> None:
    of_three = partial(decide, node_count=3, gen_stamp=GS, truncate_to=None)
    empty = [ReplicaRecoveryInfo(node, S.RWR, 0, GS, is_verified=True) for node in range(2)]
    assert of_three(empty, failed=1).nodes == of_three(empty[:1], failed=2, damaged=2).nodes == ()
    with pytest.raises(IOFault, match="No data was found"):
        of_three(empty, failed=1, absent=1)
    for answers, failed in ((empty[:1], 2), (replicas((S.RWR, 0)), 1), ([], 1)):
        with pytest.raises(IOFault, match="No data was found"):
            of_three(answers, failed=failed, damaged=1)


def test_each_kind_of_failure_is_awaited_until_enough_empty_replicas_are_verified() -> None:
    for witnesses, absent, unreadable, damaged in itertools.product(range(4), repeat=4):
        empty = [ReplicaRecoveryInfo(node, S.RWR, 0, GS, node > 0) for node in range(witnesses + 1)]
        failed = absent + unreadable + damaged
        attempt = partial(decide, node_count=failed + len(empty), failed=failed, gen_stamp=GS)
        attempt = partial(attempt, truncate_to=None, absent=absent, damaged=damaged)
        if absent or (unreadable and witnesses < 2) or (damaged and not witnesses):
            with pytest.raises(IOFault, match="No data was found"):
                attempt(empty)
        else:
            assert attempt(empty).delete
        assert attempt([*empty[1:], *replicas((S.RBW, 0))]).delete


@pytest.mark.parametrize("count", [2, 4, 5])
def test_a_lone_replica_waits_only_after_a_restart_in_any_pipeline(count: int) -> None:
    alone = partial(decide, node_count=count, failed=count - 1, gen_stamp=GS, truncate_to=None)
    for state, absent in ((S.FINALIZED, 1), (S.RWR, 0)):
        assert alone(replicas((state, 1)), absent=absent).length == 1
    with pytest.raises(IOFault, match="waiting for 1 more"):
        alone(replicas((S.RWR, 1)), absent=1)
    with pytest.raises(IOFault, match="No data was found"):
        alone([ReplicaRecoveryInfo(0, S.RWR, 0, GS, is_verified=True)])


@pytest.mark.parametrize("state", [S.RWR, S.FINALIZED])
def test_all_replicas_of_the_greatest_length_take_part(state: ReplicaState) -> None:
    rows = [
        ReplicaRecoveryInfo(node, state, 1000 + more, GenStamp(GS + 1), is_verified=True)
        for node, more in enumerate((0, 1, 1))
    ]
    assert (decision(rows).nodes, decision(rows).length) == ((1, 2), 1001)
    rows[1:] = [replace(one, is_verified=False) for one in rows[1:]]
    assert decision(rows).length == (1000 if state is S.RWR else 1001)


def test_a_newer_stamp_does_not_shorten_unfinished_replicas() -> None:
    newer = ReplicaRecoveryInfo(1, S.RWR, 5, GenStamp(GS + 1))
    assert decision([*replicas((S.RWR, 9)), newer]).length == 9


@pytest.mark.parametrize(("data", "parity"), [(2, 2), (4, 1)])
def test_a_group_keeps_exactly_the_stripes_that_are_readable_and_proven(
    data: int, parity: int
) -> None:
    """An outdated unit, or one without bytes, has the length 0 in this model."""
    layout, indices = Layout("rs", data, parity, 300), range(data + parity)
    for lengths in itertools.product((0, 1, 300, 301, 600), repeat=len(indices)):
        units = [
            ReplicaRecoveryInfo(at, S.RBW, size or 900, GenStamp(GS + at if size else GS - 1))
            for at, size in enumerate(lengths)
        ]
        nodes, length = (), 0
        for end in (300, 600):
            holders = tuple(at for at in indices if lengths[at] >= end)
            if len(holders) >= data and (data - 1 in holders or max(lengths) > end):
                nodes, length = holders, data * end
        found = decide_striped(layout, indices, units, silent=(), gen_stamp=GS)
        assert (found.nodes, found.length) == (nodes, length), lengths


def test_a_group_is_deleted_only_if_silent_units_could_not_complete_a_stripe() -> None:
    for lengths, silent in (([11, 25], "2"), ([10, 10], "234"), ([10, 10, 0], "3")):
        with pytest.raises(IOFault, match="3 units are needed"):
            striped(lengths, silent=silent)
    assert striped([10, 10], indices="012") == ((), 0)
