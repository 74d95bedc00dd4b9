"""Checks calls as a NameNode would whose HA state never changes."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from hdfsd.namenode.state.allowed_calls import HAState, check_method
from hdfsd.protocol.wire.services import Method


def gate_for(state: HAState, *, allow_stale_reads: bool) -> Callable[[Method], None] | None:
    """Returns `check_method` for a state that never changes, or None if it accepts everything."""
    if state is HAState.ACTIVE:
        return None
    return partial(check_method, state=state, allow_stale_reads=allow_stale_reads)
