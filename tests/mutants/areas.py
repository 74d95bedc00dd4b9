"""Data. The code that guards data and access, and the tests that must notice its mutants."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Area:
    modules: str
    """Patterns below src/hdfsd, without `.py`, and separated by spaces."""
    tests: str
    """Patterns below tests, in the same form."""


JOURNAL_TESTS = """
    unit/quorum/test_* unit/journal/test_* scenarios/test_qjm unit/namenode/edits/test_same_history*
    unit/namenode/ha/test_predecessor unit/web/daemons/test_journalnode_pages
    unit/web/daemons/test_edits_transfer unit/cli/inspect/test_journal
    unit/daemons/test_journalnode
"""
AREAS = {
    "quorum": Area("quorum/* namenode/edits/same_history", JOURNAL_TESTS),
    "journal": Area("journal/*", JOURNAL_TESTS),
    "lineage": Area(
        "storage/lineage",
        """unit/storage/test_lineage unit/namenode/*/test_*_lineage unit/journal/test_syncer_rounds
        unit/quorum/test_journal_old_copies""",
    ),
    "elector": Area(
        """failover/elector failover/policy failover/readiness failover/takeover/*rule
        failover/leases/observer namenode/ha/fitness namenode/ha/transition""",
        """scenarios/test_elector unit/failover/test_elector* unit/failover/test_candidate*
        unit/failover/test_policy unit/failover/test_readiness unit/failover/takeover/test_*
        unit/failover/leases/test_* unit/namenode/ha/test_fitness
        unit/namenode/ha/test_transition""",
    ),
    "replicas": Area(
        """blocks/repair/removals blocks/repair/surplus blocks/repair/excess_replicas
        blocks/placement/excess blocks/*deletions blocks/reconcile blocks/recovery
        blocks/striped/recovery blocks/manager_parts/recoveries blocks/manager_parts/late_deletions
        datanode/replicas/recovery datanode/volumes/local_recovery datanode/volumes/deletions
        datanode/namenodes/recoverer""",
        """unit/blocks/repair/test_* unit/blocks/placement/test_excess unit/blocks/test_manager*
        unit/blocks/**/test_*deletions unit/blocks/**/test_reco* unit/blocks/striped/test_repairs
        unit/blocks/manager_parts/test_reports* unit/datanode/*/test_*recover*
        unit/datanode/volumes/test_deletions unit/blocks/striped/test_unfinished
        unit/blocks/columns/test_* unit/blocks/test_reports unit/blocks/test_queued_messages
        unit/blocks/test_grown_replicas unit/blocks/manager_parts/test_writes
        unit/blocks/manager_parts/test_edits unit/blocks/manager_parts/test_lifecycle
        unit/blocks/manager_parts/test_heartbeats""",
    ),
    "permissions": Area(
        "namespace/checks/permission namespace/checks/protected namespace/state/acl",
        """unit/namespace/checks/test_* unit/namespace/state/test_acl*
        unit/namespace/mutate/test_*""",
    ),
    "tokens": Area(
        """security/tokens/* namenode/calls/delegation_tokens namenode/calls/block_access
        namenode/ha/token_logins""",
        """unit/security/tokens/test_* unit/namenode/calls/test_delegation_tokens
        unit/namenode/calls/test_block_access unit/namenode/ha/test_token_logins""",
    ),
}
