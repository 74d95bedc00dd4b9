"""The summaries, with everything in them."""

from __future__ import annotations

from hdfsd.namenode.fsck.totals import Totals, erasure_coded_summary, replicated_summary

DAMAGED = Totals(
    files=3,
    size=1000,
    blocks=3,
    open_files=1,
    open_size=5,
    open_blocks=2,
    corrupt_files=2,
    missing_blocks=1,
    missing_size=100,
    corrupt_blocks=1,
    corrupt_size=7,
    below_minimum=2,
    minimum=1,
    replicas=2,
    expected_replicas=9,
    missing_replicas=1,
    decommissioned=1,
    decommissioning=2,
    entering_maintenance=3,
    in_maintenance=4,
    queued=5,
)


def test_replicated_files() -> None:
    assert not DAMAGED.is_healthy
    assert replicated_summary(DAMAGED, default_replication=3, replication_min=1) == (
        " Total size:\t1000 B (Total open files size: 5 B)\n"
        " Total files:\t3 (Files currently being written: 1)\n"
        " Total blocks (validated):\t3 (avg. block size 333 B)"
        " (Total open file blocks (not validated): 2)\n"
        "  ********************************\n"
        "  UNDER MIN REPL'D BLOCKS:\t2 (66.666664 %)\n"
        "  MINIMAL BLOCK REPLICATION:\t1\n"
        "  CORRUPT FILES:\t2\n"
        "  MISSING BLOCKS:\t1\n"
        "  MISSING SIZE:\t\t100 B\n"
        "  CORRUPT BLOCKS: \t1\n"
        "  CORRUPT SIZE:\t\t7 B\n"
        "  ********************************\n"
        " Minimally replicated blocks:\t1 (33.333332 %)\n"
        " Over-replicated blocks:\t0 (0.0 %)\n"
        " Under-replicated blocks:\t0 (0.0 %)\n"
        " Mis-replicated blocks:\t\t0 (0.0 %)\n"
        " Default replication factor:\t3\n"
        " Average block replication:\t0.6666667\n"
        " Missing blocks:\t\t1\n"
        " Corrupt blocks:\t\t1\n"
        " Missing replicas:\t\t1 (11.111111 %)\n"
        " DecommissionedReplicas:\t1\n"
        " DecommissioningReplicas:\t2\n"
        " EnteringMaintenanceReplicas:\t3\n"
        " InMaintenanceReplicas:\t4\n"
        " Blocks queued for replication:\t5"
    )


def test_files_with_erasure_coding_have_other_names() -> None:
    text = erasure_coded_summary(DAMAGED)
    assert "\n  UNRECOVERABLE BLOCK GROUPS:\t2 (66.666664 %)\n  CORRUPT FILES:\t2\n" in text
    assert "\n Decommissioned internal blocks:\t1\n" in text
    assert "Default replication" not in text
