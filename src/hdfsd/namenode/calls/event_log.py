"""Driver. Logs the events of DataNodes, blocks and leases (blocks.events)."""

from __future__ import annotations

import logging
from collections.abc import Sequence

from hdfsd.journal.editlog.ops import CloseOp, EditOp, ReassignLeaseOp
from hdfsd.namenode.blocks import events
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.state.state import NameNodeState

log = logging.getLogger("hdfsd.blocks.events")

LEASE_OPS = (CloseOp, ReassignLeaseOp)
"""The ops with which the plan of a lease recovery ends."""


def log_events(state: NameNodeState, now_ms: int) -> None:
    for event in state.blocks.events.take(now_ms):
        path = None if event.inode_id is None else last_path(state.namespace, event.inode_id)
        level = logging.WARNING if event.is_warning else logging.INFO
        log.log(level, "%s%s", event.text, f" (file {path})" if path else "")


def note_lease_recovery(state: NameNodeState, ops: Sequence[EditOp]) -> None:
    """Adds the events for the committed ops of a lease recovery."""
    for op in ops:
        if isinstance(op, ReassignLeaseOp):
            state.blocks.events.add(events.LEASE_TAKEN, op.lease_holder, op.path, op.new_holder)
        elif isinstance(op, CloseOp):
            state.blocks.events.add(events.LEASE_RELEASED, op.path)
