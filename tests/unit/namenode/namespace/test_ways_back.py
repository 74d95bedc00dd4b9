"""Skipped ids at the limits. tests/unit/tools/backup/test_restore_plan.py has the model test."""

from __future__ import annotations

import pytest

from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.limits import check_loadable
from hdfsd.namenode.history import ways_back
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state import stored_names
from tests.support.aged.history import CHANGED_MS, DAY_MS, History


@pytest.mark.parametrize("step_ms", [DAY_MS, 0, -DAY_MS])
def test_an_old_cluster_skips_often_within_its_limits_also_with_a_wrong_clock(step_ms):
    ns = History(files=3, snapshots=2, tokens=5).namespace(CHANGED_MS)
    kept = ns.inode_count, ns.mtimes[0], dict(ns.retained.delegation_tokens)
    for number in range(30):
        before = ns.gen_stamp, ns.last_block_id, ns.last_striped_block_id, ns.last_inode_id
        for op in ways_back.ops_to_skip(ns, CHANGED_MS + number * step_ms, b"secret"):
            check_loadable(op, codec.encode(op, 1))
            apply(ns, op)
        after = ns.gen_stamp, ns.last_block_id, ns.last_striped_block_id, ns.last_inode_id
        assert all(new - old > 1 << 30 for old, new in zip(before, after, strict=True))
    assert ns.last_striped_block_id < -(1 << 62)
    assert ns.retained.delegation_key_id in ns.retained.delegation_keys
    assert kept == (ns.inode_count, ns.mtimes[0], ns.retained.delegation_tokens)
    assert len(ways_back.gaps_of(ns)) == ways_back.GAPS_MAX


def test_the_skip_needs_no_room_for_new_names(monkeypatch):
    monkeypatch.setattr(stored_names, "NAMES_MAX", 1)
    ns = History(files=1, snapshots=0, tokens=0).namespace(CHANGED_MS)
    assert ns.stored_names.is_any_full
    for op in ways_back.ops_to_skip(ns, CHANGED_MS, b"secret"):
        ns.stored_names.check(op)
