"""Core. Works out which NameNode was active when, from the records of all NameNodes and their
controllers.

A NameNode that died has lost its own record; then only the controllers' records remain. The times
are those of the machines' wall clocks, which may differ.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.failover.health import HealthState

Json = Mapping[str, Any]
ACTIVE = "active"
STARTED_AGAIN = "its process was started again"
REPLACED = "another NameNode took over"


@dataclass(frozen=True, slots=True)
class ActivePeriod:
    namenode: str
    began_wall_ms: int
    cause: str = ""
    """Why the NameNode became active; "" if no controller has a record of it."""
    ended_wall_ms: int | None = None
    """When the period ended, or None while the NameNode is active."""
    ended_by: str = ""
    gap_ms: int | None = None
    """How long no NameNode was active before this period; None for the first period."""

    def as_json(self) -> dict[str, Any]:
        return {
            "namenode": self.namenode,
            "began_wall_ms": self.began_wall_ms,
            "cause": self.cause,
            "ended_wall_ms": self.ended_wall_ms,
            "ended_by": self.ended_by,
            "gap_ms": self.gap_ms,
        }


@dataclass(frozen=True, slots=True, order=True)
class _Event:
    wall_ms: int
    begins: bool
    """Whether the event begins the NameNode's active period or ends it."""
    namenode: str
    why: str = ""
    free_since_ms: int = 0
    """When the change to a new active NameNode began. No other NameNode was active from then on."""
    former: str = ""
    former_ended_by: str = ""
    """The state of the `former` NameNode, as the new active one's controller found it."""


def active_periods(nodes: Sequence[Json]) -> list[ActivePeriod]:
    """Returns the active periods, oldest first. `nodes` are the NameNodes in the JSON of
    failover.reports.explanation."""
    periods: list[ActivePeriod] = []
    for event in sorted(event for node in nodes for event in _events(node)):
        last = periods[-1] if periods else None
        is_open = last is not None and last.ended_wall_ms is None
        if last is not None and is_open and last.namenode == event.namenode:
            if not event.begins:
                periods[-1] = replace(last, ended_wall_ms=event.wall_ms, ended_by=event.why)
            elif not last.cause:
                periods[-1] = replace(last, cause=event.why)
        elif event.begins:
            if last is not None and is_open:
                ended = max(last.began_wall_ms, event.free_since_ms)
                last = periods[-1] = replace(last, ended_wall_ms=ended, ended_by=REPLACED)
            gap_ms = None
            if last is not None and last.ended_wall_ms is not None:
                gap_ms = max(0, event.wall_ms - last.ended_wall_ms)
            periods.append(ActivePeriod(event.namenode, event.wall_ms, event.why, None, "", gap_ms))
        if event.former_ended_by and len(periods) > 1 and periods[-2].namenode == event.former:
            periods[-2] = replace(periods[-2], ended_by=event.former_ended_by)
    return periods


def _events(node: Json) -> Iterator[_Event]:
    name, controller = node["id"], node["controller"]
    begins = [*_own_begins(node), *_begins_of_controller(name, controller)]
    if not begins and node["state"] == ACTIVE and node["last_transition_wall_ms"]:
        since_ms = node["last_transition_wall_ms"]  # Hadoop's NameNode reports nothing else.
        begins = [_Event(since_ms, True, name, "", since_ms)]
    yield from begins
    for record in node["transition_records"]:
        if record["from"] == ACTIVE:
            yield _Event(record["began_wall_ms"], False, name, f"it became {record['to']}")
        elif record["from"] == "initializing":
            yield _Event(record["began_wall_ms"], False, name, STARTED_AGAIN)
    for change in controller.get("health_changes", ()):
        if change["state"] == HealthState.SERVICE_NOT_RESPONDING.value:
            yield _Event(change["wall_ms"], False, name, change["reason"])


def _own_begins(node: Json) -> Iterator[_Event]:
    for record in node["transition_records"]:
        if record["to"] == ACTIVE:
            began_ms = record["began_wall_ms"]
            yield _Event(began_ms + record["millis"], True, node["id"], "", began_ms)


def _begins_of_controller(name: str, controller: Json) -> Iterator[_Event]:
    for failover in controller.get("failovers", ()):
        if failover["succeeded"]:
            began_ms = failover["began_wall_ms"]
            yield _Event(
                began_ms + failover["millis"],
                True,
                name,
                failover["cause"],
                began_ms,
                failover.get("former", ""),
                failover.get("former_ended_by", ""),
            )
