"""Every fault that the docs describe has a rule of `hdfsd doctor`.

The tables below repeat the first column of tables in docs/, so a fault that is added there needs a
line here.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

import pytest

from hdfsd.tools.doctor.diagnosis import RULES

DOCS = Path(__file__).resolve().parents[4] / "docs/operators"
NO_FAULT = ""
"""Marks the rows that describe normal operation."""
OF_A_COMMAND = ""
"""Marks the messages of a command that refuses to run and leaves the cluster as it was."""

OF_A_GATEWAY = ""
"""The configuration of a cluster does not name its gateways."""
OF_A_MIRROR = ""
"""The configuration names no mirrors either. `hdfsd mirror status` reports their faults."""

METRICS: Mapping[str, str] = {
    "`up` (from Prometheus)": "namenode-unreachable journalnode-unreachable datanode-dead",
    '`hdfsd_namenode_state{state="active"}`': "no-active two-actives",
    "`hdfsd_mirror_lag_seconds`": OF_A_MIRROR,
    "`hdfsd_namenode_overdue_snapshot_policies`": "snapshots-overdue",
    "`hdfsd_namenode_safe_mode`": "safe-mode",
    "`hdfsd_namenode_unfit`": "standby-unfit",
    "`hdfsd_namenode_plain_rules`": "namenode-crashed plain-rules-set",
    '`hdfsd_namenode_blocks{state="missing"}`': "blocks-missing",
    '`hdfsd_namenode_blocks{state="misplaced"}`': "blocks-misplaced",
    "`hdfsd_namenode_unresolved_hosts`": "topology-script-fails",
    '`hdfsd_namenode_blocks{state="under_replicated"}`': "blocks-under-replicated",
    '`hdfsd_namenode_blocks{state="open_unreadable"}`': "open-files-damaged datanode-stale",
    "`hdfsd_namenode_writable_datanodes`": "too-few-datanodes datanode-stale volume-nearly-full",
    "`hdfsd_namenode_refused_blocks_total`": "too-few-datanodes volume-nearly-full",
    '`hdfsd_namenode_blocks{state="corrupt"}`': "blocks-corrupt",
    '`hdfsd_namenode_blocks{state="open_with_one_replica"}`': "open-blocks-with-one-replica",
    '`hdfsd_namenode_datanodes{state="dead"}`, `{state="stale"}`, `{state="suspected"}`': (
        "datanode-dead datanode-stale"
    ),
    '`hdfsd_namenode_block_groups{state="at_risk"}`': "blocks-under-replicated",
    "`hdfsd_namenode_ec_policy_supported`": "too-few-datanodes-for-policy too-few-racks-for-policy",
    "`hdfsd_namenode_remaining_bytes`": "cluster-nearly-full",
    "`hdfsd_rpc_call_seconds_total` / `hdfsd_rpc_calls_total`": "event-loop-blocked",
    "`hdfsd_rpc_waiting_calls`, `hdfsd_rpc_unanswered_calls`": "event-loop-blocked",
    "`hdfsd_journal_free_bytes`": "disk-nearly-full",
    "`hdfsd_outside_service_failing_seconds`": "outside-service-failing",
    "`hdfsd_failover_lock_service_reachable`": "zookeeper-unreachable",
    "`hdfsd_failover_in_election`": "controller-without-session",
    "`hdfsd_httpfs_transfers`": OF_A_GATEWAY,
    '`hdfsd_httpfs_failures_total{status="500"}`, `{status="503"}`': OF_A_GATEWAY,
    "`hdfsd_journal_lag_txns`, `hdfsd_journal_lag_milliseconds`": "journalnode-behind",
    "`hdfsd_journal_learning`": "journalnode-learning",
    "`hdfsd_journal_formatted`": "journalnode-unformatted",
    "`hdfsd_journal_failed`": "journalnode-damaged",
    "`hdfsd_journal_diverged`": "journalnode-of-other-history",
    "`hdfsd_journal_divergent_segments`": "journals-differ",
    "`hdfsd_journal_last_promised_epoch`": "journalnode-unreachable failover-failed",
    "`hdfsd_failover_last_time_seconds`": "many-failovers",
    "`hdfsd_journal_sync_seconds`": "journal-disk-slow",
    "`hdfsd_namenode_checkpoint_transactions_since`": "checkpoint-old",
    "`hdfsd_namenode_checkpoint_saves_failed_total`": "checkpoint-fails",
    "`hdfsd_namenode_checkpoint_upload_failures`": "image-not-taken",
    "`hdfsd_namenode_checkpoint_dropped`": "image-dropped",
    "`hdfsd_namenode_damaged_files`": "name-file-damaged",
    "`hdfsd_namenode_damaged_files_found_total`": "name-file-damaged",
    "`hdfsd_namenode_hanging_directories`": "name-directory-hangs",
    "`hdfsd_journal_damaged_segments`": "journalnode-damaged",
    "`hdfsd_datanode_hanging_volumes`": "volume-hangs",
    "`hdfsd_namenode_backup_following`": "backup-behind",
    "`hdfsd_namenode_backup_queued_bytes`": "backup-behind",
    "`hdfsd_backup_in_sync`": "backup-not-in-sync",
    "`hdfsd_backup_lag_transactions`": "backup-not-in-sync",
    "`hdfsd_secondary_checkpoints_failed_total`": "secondary-fails",
    "`hdfsd_secondary_checkpoint_time_seconds`": "secondary-fails",
    "`hdfsd_namenode_loop_stall_seconds_total`": "event-loop-blocked",
    "`hdfsd_datanode_failed_volumes`": "volume-failed",
    "`hdfsd_datanode_remaining_bytes`": "volume-nearly-full",
    "`hdfsd_datanode_cache_used_bytes`": "cache-full",
    "`hdfsd_datanode_block_verification_failures_total`": "damaged-blocks-found",
}
MESSAGES: Mapping[str, str] = {
    "`… is in use by PID@HOST: stop that daemon first`": "directory-in-use",
    "`Access denied for user root. Superuser privilege is required`": OF_A_COMMAND,
    "`Journal Storage Directory … not formatted`": "journalnode-unformatted",
    "`another writer, of epoch N, has replaced epoch M`": NO_FAULT,
    "`write: another writer has taken over: … the ledger is fenced`, `NN has become the writer"
    " after NN`": NO_FAULT,
    "`no answer within 20000 ms`, `still no answer: process N waits for it`": "directory-hangs",
    "`its edits were moved to …`; on Hadoop's NameNodes an error about epoch"
    " `-9223372036854775808`, or `Cannot start an HA namenode with name dirs that need recovery`": (
        "journal-abandoned journals-differ-in-settings"
    ),
    "`… ends at transaction M, but this NameNode has seen transaction N`": (
        "no-active failover-failed"
    ),
    "`txid N was acknowledged, but the segments end at M`": "no-active failover-failed",
}
FULL_DISKS: Mapping[str, str] = {
    "the active NameNode": "namenode-unhealthy disk-nearly-full",
    "a standby": "checkpoint-fails disk-nearly-full",
    "a JournalNode": "journalnode-behind disk-nearly-full",
    "a DataNode": "volume-nearly-full cluster-nearly-full",
}
JOURNALS: Mapping[str, str] = {
    "`is damaged`, `a valid operation follows`": "journal-segment-damaged",
    "`txids A to B differ between …`": "journals-differ",
    "`less than a majority of N`": "journal-without-majority journalnode-behind",
    "`knows txid N as committed, but a majority holds only up to M`": "committed-edits-missing",
}
OUTAGES: Mapping[str, str] = {
    "its process ends": "namenode-unreachable",
    "its machine loses many packets": "datanode-stale",
    "it is cut off from the JournalNodes": "namenode-unreachable",
    "its lost machine leaves no such evidence, or no standby can serve at once": (
        "namenode-unreachable controller-unreachable"
    ),
    "its machine is lost, or it ends together with its controller": (
        "namenode-unreachable controller-unreachable"
    ),
    "it freezes": "namenode-frozen",
    "it hangs while it uses the processor, or sends no heartbeats": "namenode-frozen",
    "its disk is full, or no name directory can be written": (
        "namenode-unhealthy name-directory-failed"
    ),
    "it loses the majority of the JournalNodes, and no standby takes over early": (
        "journal-without-majority"
    ),
    "its shared directory does not answer": "directory-hangs",
    "its controller ends, freezes or loses the lock service": (
        "controller-unreachable controller-without-session"
    ),
}
BACKUPS: Mapping[str, str] = {
    "is dead, frozen or more than 64 MB behind": "backup-behind",
    "has more transactions than the NameNode": "backup-behind",
}


@pytest.mark.parametrize(
    ("page", "header", "column", "faults"),
    [
        ("monitoring", "metric", 0, METRICS),
        ("troubleshooting", "message", 0, MESSAGES),
        ("disks", "disk of", 0, FULL_DISKS),
        ("journalnodes", "problem", 0, JOURNALS),
        ("single-namenode", "the BackupNode …", 0, BACKUPS),
        ("failover", "fault of the active NameNode", 0, OUTAGES),
    ],
)
def test_every_row_has_a_rule(
    page: str, header: str, column: int, faults: Mapping[str, str]
) -> None:
    documented = rows(page, header, column)
    new = [row for row in documented if row not in faults]
    assert not new, f"add these to the table above, with the rule that recognises them: {new}"
    assert set(documented) == faults.keys()
    assert {rule for names in faults.values() for rule in names.split()} <= RULES.keys()


def rows(page: str, header: str, column: int) -> list[str]:
    """The cells of a column, below its header."""
    lines = (DOCS / f"{page}.md").read_text().splitlines()
    start = next(i for i, line in enumerate(lines) if line.startswith(f"| {header} |")) + 2
    found = []
    for line in lines[start:]:
        if not line.startswith("|"):
            break
        cell = re.split(r" ?\| ?", line.strip("|"))[column].strip()
        found.append(re.sub(r"\[(.+?)\]\(.+?\)", r"\1", cell))
    return found
