"""Core. Decides whether a command continues a mirror, reverses one, or may start a new one."""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass, replace

from hdfsd.tools.mirror.state import NeedsOperator, State


@dataclass(frozen=True)
class Side:
    """The facts about the source or the target of a command."""

    uri: str
    records: str
    """The URI of the directory that holds the state."""
    state: State | None
    """The state from the last time that this side was a target."""
    snapshots: Container[str]


def continued_state(
    source: str, target: Side, source_snapshots: Callable[[], Container[str]]
) -> State | None:
    """Returns the state of the mirror that already leads into the target, or None if there is no
    such mirror. Raises NeedsOperator if that mirror can't go on from this source.

    The source is asked only if its URI is new, so that a mirror can start while its source is down.
    """
    state = target.state
    if state is None or state.is_promoted:
        return None
    if state.last and not state.pending and state.last not in target.snapshots:
        raise NeedsOperator(
            f"{target.uri} lacks its snapshot {state.last}. To start a new mirror, empty the"
            f" directory and delete {target.records}"
        )
    if state.source != source and state.last not in source_snapshots():
        raise NeedsOperator(f"{target.uri} is already a mirror of {state.source}")
    return replace(state, source=source)


def reversed_state(source: Side, target: Side, job: str) -> State | None:
    """Returns the state of a mirror from a promoted side back to its former source, or None if only
    a new mirror is possible. Raises NeedsOperator if the target is the side to keep."""
    theirs, ours = source.state, target.state
    if theirs is not None and theirs.is_promoted and theirs.last in target.snapshots:
        if theirs.promotions > (ours.promotions if ours else 0):
            return replace(theirs, source=source.uri, job=job, is_promoted=False)
    if ours is not None:
        raise NeedsOperator(
            f"{target.uri} has been promoted, so it is no longer a target. To use the path for a"
            f" new mirror, empty it and delete {target.records}"
        )
    return None
