"""Data. The code that guards data and access, and the tests that must notice its mutants."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Area:
    modules: str
    """Patterns below src/hdfsd, without `.py`, and separated by spaces."""
    tests: str
    """Patterns below tests, in the same form."""


JOURNAL_TESTS = """unit/journal/quorum/test_* unit/journal/node/test_*
        unit/journal/rules/test_* unit/journal/contact/test_*
        unit/journal/history/test_* scenarios/test_qjm
        unit/namenode/history/test_same_history*
        unit/namenode/ha/test_predecessor
        unit/daemons/web/daemons/test_journalnode_pages
        unit/daemons/web/daemons/test_edits_transfer
        unit/tools/journals/test_command unit/daemons/test_journalnode"""
AREAS = {
    "quorum": Area(
        """journal/quorum/* journal/rules/* journal/contact/* journal/history/eras
        journal/quorum/channel_parts/* journal/history/restore_point
        namenode/history/same_history""",
        JOURNAL_TESTS,
    ),
    "journal": Area("journal/node/*", JOURNAL_TESTS),
    "lineage": Area(
        "journal/history/lineage",
        """unit/journal/history/test_lineage unit/namenode/*/test_*_lineage
        unit/journal/node/test_syncer_rounds
        unit/journal/quorum/test_journal_old_copies""",
    ),
    "elector": Area(
        """failover/elector failover/policy failover/readiness
        failover/takeover/*rule failover/leases/observer namenode/ha/fitness
        namenode/ha/transition""",
        """scenarios/test_elector unit/failover/test_elector*
        unit/failover/test_candidate* unit/failover/test_policy
        unit/failover/test_readiness unit/failover/takeover/test_*
        unit/failover/leases/test_* unit/namenode/ha/test_fitness
        unit/namenode/ha/test_transition""",
    ),
    "replicas": Area(
        """namenode/blocks/repair/removals namenode/blocks/repair/surplus
        namenode/blocks/repair/excess_replicas namenode/blocks/placement/excess
        namenode/blocks/queues/*deletions namenode/blocks/reconcile
        namenode/blocks/recovery namenode/blocks/striped/recovery
        namenode/blocks/manager_parts/recoveries
        namenode/blocks/manager_parts/late_deletions datanode/replicas/recovery
        datanode/volumes/local_recovery datanode/volumes/deletions
        datanode/namenodes/recoverer""",
        """unit/namenode/blocks/repair/test_*
        unit/namenode/blocks/placement/test_excess
        unit/namenode/blocks/test_manager*
        unit/namenode/blocks/**/test_*deletions
        unit/namenode/blocks/**/test_reco*
        unit/namenode/blocks/striped/test_repairs
        unit/namenode/blocks/manager_parts/test_reports*
        unit/datanode/*/test_*recover* unit/datanode/volumes/test_deletions
        unit/namenode/blocks/striped/test_unfinished
        unit/namenode/blocks/columns/test_* unit/namenode/blocks/test_reports
        unit/namenode/blocks/test_queued_messages
        unit/namenode/blocks/test_grown_replicas
        unit/namenode/blocks/manager_parts/test_writes
        unit/namenode/blocks/manager_parts/test_edits
        unit/namenode/blocks/manager_parts/test_lifecycle
        unit/namenode/blocks/manager_parts/test_heartbeats""",
    ),
    "permissions": Area(
        """namenode/namespace/checks/permission namenode/namespace/checks/protected
        namenode/namespace/state/acl""",
        """unit/namenode/namespace/checks/test_*
        unit/namenode/namespace/state/test_acl*
        unit/namenode/namespace/mutate/test_*""",
    ),
    "tokens": Area(
        """protocol/security/tokens/* namenode/calls/delegation_tokens
        namenode/calls/block_access namenode/ha/token_logins""",
        """unit/protocol/security/tokens/test_*
        unit/namenode/calls/test_delegation_tokens
        unit/namenode/calls/test_block_access unit/namenode/ha/test_token_logins""",
    ),
}
