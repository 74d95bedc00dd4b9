"""The world of blocks holds with our code, and finds each planted bug by the promise it breaks.

Each bug is sought with the faults that expose it.
"""

from __future__ import annotations

import os
from functools import partial

import pytest

from hdfsd.datanode.disk import replica_files as files
from simulator.blocks.backlog import BACKLOG
from simulator.blocks.faults import (
    BLACKOUT_AFTER_FLUSH,
    KILL_RACK,
    ROLLING_RESTART,
    ROLLING_STOP,
    SPOIL_OPEN_REPLICAS,
)
from simulator.blocks.seeds import run_seed
from tests.sim import planted_blocks as bugs
from tests.sim import planted_deletions as deletions
from tests.sim.bug_search import FindBug, must_reach
from tests.sim.planted import Plant

pytestmark = pytest.mark.sim

SHORT = r"P11 at .*: a reader got \d+ of \d+ acknowledged bytes"
LOST = r"P11 at .* acknowledged bytes|P12: .*synced bytes"
BOTH_KILLED = ("kill all datanodes", "kill all namenodes")
POWER = ("power of all datanodes",)
PLANTED: list[tuple[Plant, tuple[str, ...], int, str]] = [
    (bugs.hide_a_replica_that_awaits_recovery, ("kill all datanodes",), 1, SHORT),
    (bugs.take_a_block_without_locations_as_empty, BOTH_KILLED, 10, SHORT),
    (bugs.let_hadoops_client_take_such_a_block_as_empty, BOTH_KILLED, 5, SHORT),
    (bugs.drop_a_block_that_no_datanode_has_reported_yet, BOTH_KILLED, 4, LOST),
    (bugs.do_not_relay_the_notice_of_a_restart, (ROLLING_RESTART,), 0, "P13 at"),
    (bugs.write_no_restart_marker, (ROLLING_RESTART,), 0, "P13 at"),
    (bugs.do_not_wait_for_a_restart, (ROLLING_RESTART,), 0, "P13 at"),
    (bugs.do_not_hold_a_writer_for_a_restart, (ROLLING_STOP,), 21, "P13 at"),
    (bugs.never_repeat_a_recovery, ("fail over",), 0, "P12: .* (still open|UNDER_)"),
    (bugs.never_repeat_a_recovery, ("kill datanode at a step",), 0, "P12: .* (still open|UNDER_)"),
    (
        bugs.forget_the_length_of_a_committed_block,
        ("kill all datanodes",),
        612,
        # With the wrong length, the NameNode may also misjudge the only replica.
        f"{LOST}|P12: .*(live=0.*corrupt=1|counts as good)",
    ),
    (
        bugs.forget_recoveries_in_images,
        BOTH_KILLED,
        6,
        r"^S5 at \S+ s: in nn\d, the recovery of \S+ is PendingRecovery[^;]*, but None after",
    ),
    (
        bugs.take_a_replica_under_recovery_for_corrupt,
        ("freeze datanode", "full report"),
        4,
        "P8 at",
    ),
    (
        bugs.report_a_corrupt_replica_only_once,
        ("flipped bit", "kill all namenodes"),
        0,
        "counts as good",
    ),
    (bugs.overlook_open_blocks_in_a_decommission, ("decommission",), 1, "may be switched off"),
    (
        bugs.keep_outdated_replicas_beside_a_leaving_one,
        ("decommission", "kill datanode"),
        39,
        "still leaving",
    ),
    (
        bugs.accept_late_calls_of_a_datanode,
        ("late report",),
        0,
        "counts as good|P5 at|P8 at|P22|P12.*should have",
    ),
    (bugs.keep_hadoops_list_of_replicas, ("hadoop in between",), 0, "Hadoop would believe"),
    (bugs.sync_no_names_at_hsync, POWER, 5, LOST),
    (bugs.sync_no_parent_directories, POWER, 3, LOST),
    (bugs.keep_the_first_of_two_replicas, ("half a copy",), 0, "P5 at|P8 at|P11 at|P12: "),
    (bugs.drop_the_whole_last_chunk_after_a_crash, ("kill datanode at a step",), 11, LOST),
    (bugs.grant_more_than_the_site_allows, (BACKLOG,), 5, r"P18: dn\d runs \d+ copies"),
    (bugs.ask_for_repairs_only_at_regular_heartbeats, (BACKLOG,), 5, "P18: the repairs took"),
]


@pytest.mark.parametrize(
    ("plant", "faults", "first_seed", "found"),
    PLANTED,
    ids=[f"{plant.__name__}: {faults[0]}" for plant, faults, _, _ in PLANTED],
)
def test_a_planted_bug_is_found(
    find_bug: FindBug,
    plant: Plant,
    faults: tuple[str, ...],
    first_seed: int,
    found: str,
) -> None:
    find_bug(plant, partial(run_seed, only=faults), range(first_seed, first_seed + 300), found)


@pytest.mark.parametrize(
    ("plant", "fault", "first_seed", "found"),
    [
        (
            bugs.send_block_keys_only_at_the_registration,
            ROLLING_RESTART,
            17,
            "P13 at|re-compute password",
        ),
        (bugs.ignore_the_password_of_a_block_token, "fail over", 2, "P15 at .* an altered token"),
    ],
)
def test_a_planted_bug_of_block_tokens_is_found(
    find_bug: FindBug, plant: Plant, fault: str, first_seed: int, found: str
) -> None:
    find_bug(plant, partial(run_seed, only=(fault,), tokens=True), range(first_seed, 100), found)


@pytest.mark.parametrize("faults", [("fail over", "kill datanode"), BOTH_KILLED])
def test_block_tokens_work_through_failovers_and_restarts(faults: tuple[str, ...]) -> None:
    result = run_seed(1, only=faults, tokens=True)
    assert result.failure == ""
    assert all(result.counts[kind] for kind in ("faults", "operations", "reads"))


@pytest.mark.parametrize(
    ("plant", "fault", "first_seed", "found"),
    [
        (bugs.follow_every_delete_hint, "full report", 109, "P5 at .* now in only one rack"),
        (bugs.leave_misplaced_blocks_where_they_are, KILL_RACK, 175, "P12: .* stays in one rack"),
    ],
)
def test_a_planted_bug_of_racks_is_found(
    find_bug: FindBug, plant: Plant, fault: str, first_seed: int, found: str
) -> None:
    run = partial(run_seed, only=(fault,), racks=True)
    find_bug(plant, run, range(first_seed, first_seed + 100), found)


@pytest.mark.parametrize(
    ("plant", "fault", "first_seed", "found"),
    [
        (bugs.suspect_only_while_active, "freeze datanode", 2, "does not suspect the silent"),
        (bugs.suspect_most_datanodes, "freeze datanode", 0, "(suspects most|sends writers)"),
        (bugs.send_writers_to_suspects, "cut off a datanode", 0, "sends writers to the suspect"),
        (bugs.take_a_suspect_for_dead, "freeze datanode", 2, "has given up the replicas"),
        (bugs.suspect_after_one_late_pulse, "full report", 2, "which no fault has touched"),
    ],
)
def test_a_planted_bug_of_suspicion_is_found(
    find_bug: FindBug, plant: Plant, fault: str, first_seed: int, found: str
) -> None:
    run = partial(run_seed, only=(fault,), suspicion=True)
    find_bug(plant, run, range(first_seed, first_seed + 300), f"P17.* {found}")


@pytest.mark.parametrize(
    ("plant", "faults", "found"),
    [
        (bugs.verify_only_the_last_chunk, POWER, "R1 at"),
        (bugs.offer_a_replica_without_verifying_it, ("flipped bit",), "R1 at"),
        (bugs.take_a_damaged_replica_for_torn, (SPOIL_OPEN_REPLICAS, "kill all datanodes"), LOST),
        (bugs.take_a_torn_replica_for_damaged, POWER, "P12: .* (still open|UNDER_)"),
        (bugs.ignore_sync_on_close, POWER, LOST),
        (bugs.leave_no_trace_of_a_new_block, (BLACKOUT_AFTER_FLUSH,), LOST),
        (bugs.report_no_damaged_header, ("flipped header",), "counts as good"),
        (bugs.fail_a_volume_for_one_inode, ("bad inode", "kill datanode"), "P12: |failed volumes"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_of_bad_disks_is_found(
    find_bug: FindBug, plant: Plant, faults: tuple[str, ...], found: str
) -> None:
    find_bug(plant, partial(run_seed, only=faults, sync_on_close=True), range(300), found)


def test_a_planted_bug_of_images_is_found(find_bug: FindBug) -> None:
    find_bug(
        bugs.count_no_usage_in_images,
        partial(run_seed, only=("full report",)),
        range(100),
        "S5 at .* the usage of",
    )


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (bugs.recover_no_block_of_a_deleted_file, r"P12: .*blk_\S+ is UNDER_CONSTRUCTION"),
        (bugs.save_deleted_files_as_closed, "S5 at .* the queue of unfinished blocks is"),
        (bugs.freeze_the_copies_of_open_files, f"{SHORT} of .*snapshot"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_of_deleted_open_files_is_found(
    find_bug: FindBug, plant: Plant, found: str
) -> None:
    """These bugs break invariant S4."""
    run = partial(run_seed, only=("kill datanode",), open_deletions=True)
    find_bug(plant, run, range(300), found)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (deletions.forget_the_blocks_beyond_one_step, r"S2: blk_\S+ is kept|S5 at .* the owner"),
        (deletions.queue_only_one_deletion_of_a_batch, "P22: .* of a deleted block"),
        (deletions.leave_waiting_blocks_unannounced, "S2: .* still wait"),
        (deletions.report_no_blocks_of_a_freed_batch, r"S2: blk_\S+ is kept"),
        (deletions.leave_the_rest_of_a_deleted_snapshot, "S2: .* is kept|S5 at|KeyError"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_of_deferred_deletions_is_found(
    find_bug: FindBug, plant: Plant, found: str
) -> None:
    find_bug(plant, partial(run_seed, only=("maintenance",), trees=True), range(300), found)


@pytest.mark.soak
def test_replicas_move_in_a_cluster_with_block_tokens() -> None:
    run = partial(run_seed, only=("full report",), tokens=True, racks=True)
    must_reach(run, range(100), "moves")


def test_moves_keep_replicas_and_racks_while_daemons_are_killed() -> None:
    faults = (KILL_RACK, "kill datanode at a step", "kill the active", "full report")
    must_reach(partial(run_seed, only=faults, racks=True), range(100), "faults", "moves", "reads")


def test_a_backlog_of_repairs_ends_in_time_although_the_active_namenode_is_killed() -> None:
    result = run_seed(2, only=(BACKLOG,))
    assert (result.failure, result.counts["copies at once"]) == ("", 3)
    assert result.mix.endswith("kills active")


def test_a_seed_gives_the_same_run_again_and_leaves_the_real_system_in_place() -> None:
    first, second = run_seed(4), run_seed(4)
    assert (first.failure, first.digest) == ("", second.digest)
    assert all(first.counts[kind] for kind in ("faults", "operations", "reads", "recoveries"))
    assert vars(files)["os"] is os
    assert "open" not in vars(files)
