from __future__ import annotations

import itertools
from dataclasses import fields, replace
from itertools import product
from typing import Any

import pytest

from hdfsd.base.errors import IOFault, RecoveryInProgress, RemoteFault, ReplicaNotFound
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.replicas.replica import (
    TRANSITIONS,
    Replica,
    ReplicaAlreadyExists,
    ReplicaEvent,
    check_append,
    check_recover_append,
    check_recover_close,
    check_recover_rbw,
    check_start_recovery,
    check_update,
    is_left_behind,
    preference,
    refuse_create,
    refuse_temporary,
    visible_length,
)
from hdfsd.protocol.wire.replica_state import ReplicaState

S = ReplicaState
BLOCK = Block(BlockId(7), 1000, GenStamp(1001))
NEW = GenStamp(1005)


def replica(state: ReplicaState = S.RBW, on_disk: int = 1000, acked: int | None = None) -> Replica:
    acked = on_disk if acked is None else acked
    return Replica(BlockId(7), GenStamp(1001), state, on_disk, acked, "DS-1")


@pytest.mark.parametrize(("state", "event"), list(itertools.product(S, ReplicaEvent)))
def test_every_state_and_event(state: ReplicaState, event: ReplicaEvent) -> None:
    expected = TRANSITIONS.get((state, event))
    if expected is None:
        with pytest.raises(IOFault, match=f"Cannot {event.value} blk_7_1001 {state.name}"):
            replica(state).after(event)
    else:
        assert replica(state).after(event).state is expected


def test_visible_length() -> None:
    assert replica(S.FINALIZED).visible == 1000
    assert replica(S.RBW, 1000, 600).visible == 600
    assert replica(S.RWR, 1000).visible == -1
    assert replica(S.TEMPORARY).visible == -1
    under = check_start_recovery(replica(S.RBW, 1000, 600), BLOCK, NEW)
    assert under.visible == 600
    assert check_start_recovery(replica(S.FINALIZED), BLOCK, NEW).visible == 1000


@pytest.mark.parametrize("state", list(S))
def test_create_replaces_older_generations_only(state: ReplicaState) -> None:
    with pytest.raises(ReplicaAlreadyExists, match=f"in state {state.name}"):
        refuse_create(replica(state), BLOCK)
    newer = replace(BLOCK, gen_stamp=NEW)
    if state is S.RUR:
        with pytest.raises(ReplicaAlreadyExists):
            refuse_create(replica(state), newer)
    else:
        refuse_create(replica(state), newer)


def test_a_copy_replaces_an_outdated_replica() -> None:
    newer = replace(BLOCK, gen_stamp=NEW)
    for state in (S.RBW, S.RWR, S.TEMPORARY, S.FINALIZED):
        refuse_temporary(replica(state), newer, transfer=False)
    refuse_temporary(check_start_recovery(replica(), BLOCK, NEW), newer, transfer=False)
    under_later_recovery = check_start_recovery(replica(), BLOCK, GenStamp(NEW + 1))
    with pytest.raises(ReplicaAlreadyExists):
        refuse_temporary(under_later_recovery, newer, transfer=False)


def test_only_a_transfer_is_accepted_beside_a_replica_that_a_writer_has_left() -> None:
    for state in (S.RBW, S.RWR, S.FINALIZED):
        for stamp, corrupt in product((BLOCK.gen_stamp, NEW), ("", "a wrong checksum")):
            left = replace(replica(state), gen_stamp=stamp, corrupt=corrupt)
            refuse_temporary(left, BLOCK, transfer=True)
            assert is_left_behind(left, BLOCK)
            with pytest.raises(ReplicaAlreadyExists):
                refuse_temporary(left, BLOCK, transfer=False)


def test_a_transfer_ends_another_copy_but_no_newer_one_and_no_recovery() -> None:
    refuse_temporary(replica(S.TEMPORARY), BLOCK, transfer=True)
    for existing, transfer in (
        (replica(S.TEMPORARY), False),
        (replace(replica(S.TEMPORARY), gen_stamp=NEW), True),
        (check_start_recovery(replica(), BLOCK, NEW), True),
    ):
        with pytest.raises(ReplicaAlreadyExists):
            refuse_temporary(existing, BLOCK, transfer=transfer)


def test_the_better_of_two_replicas() -> None:
    worst_first = [
        replace(replica(S.FINALIZED, 2000), corrupt="its meta file is too short"),
        replica(S.FINALIZED, 500),
        replica(S.RWR, 1000),
        replica(S.FINALIZED, 1000),
        replace(replica(S.RWR, 1), gen_stamp=NEW),
    ]
    assert [*map(preference, worst_first)] == sorted({*map(preference, worst_first)})


@pytest.mark.parametrize(
    ("found", "known_bytes", "may_be_lost"),
    [
        (replica(S.RWR), 0, False),
        (replica(S.TEMPORARY), 0, False),
        (check_start_recovery(replica(S.RWR), BLOCK, NEW), 0, False),
        (replace(replica(), gen_stamp=GenStamp(1000)), 0, False),
        (replace(replica(S.FINALIZED), corrupt="it is too short"), 0, False),
        (replica(acked=10), 11, False),
        (None, 1, False),
        (None, 0, True),
    ],
)
def test_an_uncertain_length_is_an_error_that_no_client_takes_for_zero(
    found: Replica | None, known_bytes: int, may_be_lost: bool
) -> None:
    with pytest.raises(IOFault) as raised:
        visible_length(found, replace(BLOCK, num_bytes=known_bytes), may_be_lost=may_be_lost)
    assert raised.value.java_class == "java.io.IOException"


def test_append() -> None:
    opened = check_append(replica(S.FINALIZED), BLOCK, NEW, 1000)
    assert (opened.state, opened.gen_stamp) == (S.RBW, NEW)


@pytest.mark.parametrize(
    ("state", "stamp", "new", "expected", "cause"),
    [
        (S.FINALIZED, 1001, 1000, 1000, "should be greater"),
        (S.FINALIZED, 1000, 1005, 1000, "unexpected generation stamp 1001"),
        (S.RBW, 1001, 1005, 1000, "Cannot append to an unfinalized replica"),
        (S.FINALIZED, 1001, 1005, 999, "length of 1000 expected length is 999"),
    ],
)
def test_append_refused(
    state: ReplicaState, stamp: int, new: int, expected: int, cause: str
) -> None:
    block = replace(BLOCK, gen_stamp=GenStamp(stamp))
    with pytest.raises(RemoteFault, match=cause):
        check_append(replica(state), block, GenStamp(new), expected)


@pytest.mark.parametrize("state", [S.FINALIZED, S.RBW])
def test_recover_append_and_close(state: ReplicaState) -> None:
    assert check_recover_append(replica(state), BLOCK, NEW, 1000).state is S.RBW
    closed = check_recover_close(replica(state), BLOCK, NEW, 1000)
    assert (closed.state, closed.gen_stamp) == (S.FINALIZED, NEW)


@pytest.mark.parametrize("check", [check_recover_append, check_recover_close])
def test_recover_append_and_close_refused(check: object) -> None:
    assert callable(check)
    with pytest.raises(ReplicaNotFound, match="not FINALIZED and not RBW"):
        check(replica(S.RWR), BLOCK, NEW, 1000)
    with pytest.raises(ReplicaNotFound, match=r"Expected GS range is \[1002, 1005\]"):
        check(replica(S.RBW), replace(BLOCK, gen_stamp=GenStamp(1002)), NEW, 1000)
    with pytest.raises(ReplicaAlreadyExists, match="are not the same"):
        check(replica(S.RBW, 1000, 600), BLOCK, NEW, 1000)
    with pytest.raises(IOFault, match="expected length is 5"):
        check(replica(S.RBW), BLOCK, NEW, 5)


def test_recover_rbw_truncates_to_the_acknowledged_bytes() -> None:
    found = check_recover_rbw(replica(S.RBW, 1000, 600), BLOCK, NEW, bytes_min=600, bytes_max=1000)
    assert (found.on_disk, found.acked, found.gen_stamp) == (600, 600, NEW)


@pytest.mark.parametrize(
    ("state", "low", "high", "stamp", "cause"),
    [
        (S.FINALIZED, 0, 2000, 1001, "Cannot recover a non-RBW replica"),
        (S.RBW, 601, 2000, 1001, r"not in the range of \[601, 2000\]"),
        (S.RBW, 0, 999, 1001, r"not in the range of \[0, 999\]"),
        (S.RBW, 0, 2000, 1002, "unexpected generation stamp 1001"),
    ],
)
def test_recover_rbw_refused(
    state: ReplicaState, low: int, high: int, stamp: int, cause: str
) -> None:
    block = replace(BLOCK, gen_stamp=GenStamp(stamp))
    with pytest.raises(ReplicaNotFound, match=cause):
        check_recover_rbw(replica(state, 1000, 600), block, NEW, bytes_min=low, bytes_max=high)


def test_a_higher_recovery_preempts_a_lower_one() -> None:
    first = check_start_recovery(replica(S.RBW), BLOCK, NEW)
    assert (first.state, first.original, first.recovery_id) == (S.RUR, S.RBW, NEW)
    with pytest.raises(RecoveryInProgress):
        check_start_recovery(first, BLOCK, NEW)
    second = check_start_recovery(first, BLOCK, GenStamp(NEW + 1))
    assert (second.original, second.recovery_id) == (S.RBW, NEW + 1)


def test_recovery_refused() -> None:
    with pytest.raises(IOFault, match=r"replica.getGenerationStamp\(\) < block"):
        check_start_recovery(replica(), replace(BLOCK, gen_stamp=GenStamp(1002)), NEW)
    with pytest.raises(IOFault, match="NOT SUPPOSED TO HAPPEN"):
        check_start_recovery(replica(), BLOCK, GenStamp(1001))


def test_update_ends_the_recovery() -> None:
    under = check_start_recovery(replica(S.RBW), BLOCK, NEW)
    final = check_update(under, BLOCK, NEW, 700)
    assert (final.state, final.gen_stamp, final.on_disk, final.visible) == (
        S.FINALIZED,
        NEW,
        700,
        700,
    )
    assert final.original is None


def test_update_refused() -> None:
    under = check_start_recovery(replica(S.RBW), BLOCK, NEW)
    with pytest.raises(IOFault, match="!= RUR"):
        check_update(replica(), BLOCK, NEW, 700)
    with pytest.raises(IOFault, match="getBytesOnDisk"):
        check_update(under, replace(BLOCK, num_bytes=5), NEW, 5)
    with pytest.raises(IOFault, match="getRecoveryID"):
        check_update(under, BLOCK, GenStamp(NEW + 1), 700)
    with pytest.raises(IOFault, match="newlength = 1001"):
        check_update(under, BLOCK, NEW, 1001)


def test_new_lengths_keep_every_other_field() -> None:
    values: list[Any] = [field.name for field in fields(Replica)]
    old = Replica(*values)
    assert old.with_lengths(9, 8) == replace(old, on_disk=9, acked=8)
