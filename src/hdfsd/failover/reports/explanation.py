"""Core. Explains failovers from the replies of all NameNodes and controllers: which NameNode is
active and why, what would happen now if something failed, and the last failovers step by step.

`haadmin -explain` and the NameNode's page show the same explanation.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import fencing_methods, graceful_fence_connect_ms
from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.failover import HealthSettings
from hdfsd.base.config.settings.locks import LockKind, lock_kind, session_timeout_ms
from hdfsd.base.config.web_addresses import url_of
from hdfsd.failover.causes import OWN_BREADCRUMB, dead_process
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.active_periods import active_periods
from hdfsd.failover.reports.forecast import (
    UNKNOWN,
    NodeView,
    Timing,
    fatal_obstacle,
    forecast,
    obstacle_in_controller,
)
from hdfsd.failover.timeline import FAILOVERS_MAX, with_reason


@dataclass(slots=True)
class NodeReport:
    """The replies of one NameNode and its controller."""

    addresses: NameNodeAddresses
    state: ServiceState | None = None
    trouble: str = ""
    controller: dict[str, Any] = field(default_factory=dict)
    """The controller's explanation; empty if there is none."""
    controller_trouble: str = ""
    controller_lives: bool = False
    since_wall_ms: int = 0
    """The time of the NameNode's last transition according to its /jmx; 0 if unknown."""
    transitions: Sequence[str] = ()
    """The NameNode's transitions as text, each with its steps, last transaction and
    milliseconds."""
    transition_records: Sequence[dict[str, Any]] = ()
    """The same transitions as JSON, for programs."""
    journals: Sequence[dict[str, Any]] = ()
    """The journals that an active NameNode writes to, each with its lag."""
    applied_txid: int | None = None
    """The last transaction in the NameNode's memory; None if unknown."""
    takeover_failure: str = ""
    """Why a takeover by this standby would fail, and the cure; "" if no reason is known."""

    def view(self) -> NodeView:
        election = self.controller.get("election", {})
        takeover = self.controller.get("takeover") or {}
        can_seize = takeover.get("has_answered") and takeover.get("has_witnesses")
        return NodeView(
            self.addresses.node_id,
            self.state,
            self.trouble,
            election.get("state", UNKNOWN if self.controller_lives else ""),
            fatal_obstacle(self.takeover_failure) or obstacle_in_controller(self.controller),
            takeover["limit_ms"] if can_seize and not takeover.get("obstacle") else None,
            " ".join(self.controller.get("not_ready", "").split()),
        )

    def as_json(self) -> dict[str, Any]:
        return {
            "id": self.addresses.node_id,
            "address": str(self.addresses.for_servers),
            "page": url_of(self.addresses.http),
            "state": None if self.state is None else self.state.name.lower(),
            "trouble": self.trouble,
            "takeover_failure": self.takeover_failure,
            "last_transition_wall_ms": self.since_wall_ms,
            "transitions": list(self.transitions),
            "transition_records": list(self.transition_records),
            "journals": list(self.journals),
            "applied_txid": self.applied_txid,
            "controller": self.controller or {"error": self.controller_trouble},
        }


def timing_of(conf: Configuration) -> Timing:
    """Reads the settings that limit the duration of a failover."""
    return Timing(
        automatic=conf.get_bool("dfs.ha.automatic-failover.enabled"),
        session_timeout_ms=session_timeout_ms(conf),
        lock=lock_kind(conf) or LockKind.FILE,
        check_interval_ms=conf.get_duration_ms("ha.health-monitor.check-interval.ms"),
        check_timeout_ms=conf.get_duration_ms("ha.health-monitor.rpc-timeout.ms"),
        graceful_fence_ms=conf.get_duration_ms(
            "ha.failover-controller.graceful-fence.rpc-timeout.ms"
        ),
        connect_ms=graceful_fence_connect_ms(conf),
        methods=fencing_methods(conf),
        heartbeat_ms=HealthSettings.from_configuration(conf).heartbeat_ms,
    )


def explanation(
    nameservice: str, reports: Sequence[NodeReport], timing: Timing, now: int
) -> dict[str, Any]:
    """Returns the whole explanation, as `--json` prints it. `now` is in milliseconds since 1970."""
    reports = [_with_restarts(node, reports) for node in reports]
    views = [node.view() for node in reports]
    namenodes = [node.as_json() for node in reports]
    return {
        "nameservice": nameservice,
        "asked_wall_ms": now,
        "automatic_failover": timing.automatic,
        "active": _active(reports),
        "namenodes": namenodes,
        "forecast": [
            {"if": f.event, "then": f.then, "within_ms": f.within_ms, "text": f.describe()}
            for f in forecast(views, timing)
        ],
        "failovers": _failovers(reports),
        "active_periods": [period.as_json() for period in active_periods(namenodes)],
    }


def _with_restarts(node: NodeReport, reports: Sequence[NodeReport]) -> NodeReport:
    """Adds to a controller's failovers what it could not know about their causes. A NameNode that
    was killed and restarted quickly answers the request to become standby like a healthy one, so
    only its own list of transitions shows that it had died."""
    if not node.controller.get("failovers"):
        return node
    own = node.addresses.node_id
    nodes = {other.addresses.node_id: other for other in reports}

    def completed(failover: dict[str, Any]) -> dict[str, Any]:
        former, ended_by = _ending(failover, own, nodes)
        if not ended_by or failover.get("former_ended_by"):
            return failover
        cause = with_reason(failover["cause"], ended_by)
        return {**failover, "cause": cause, "former": former, "former_ended_by": ended_by}

    failovers = [completed(failover) for failover in node.controller["failovers"]]
    return replace(node, controller={**node.controller, "failovers": failovers})


def _ending(failover: dict[str, Any], own: str, nodes: dict[str, NodeReport]) -> tuple[str, str]:
    """Returns the NameNode that a failover to `own` replaced, and what happened to it, or "".

    An attempt that fails may leave its NameNode in the breadcrumb. The next attempt then finds a
    NameNode that was never active, and its real cause is that of the failed attempt.
    """
    former = failover.get("former", "")
    if any(step["detail"] == OWN_BREADCRUMB for step in failover.get("steps", ())):
        former = own
    if failover.get("former_ended_by") or former not in nodes:
        return former, failover.get("former_ended_by", "")
    kept = nodes[former].controller.get("failovers", ())
    # All attempts count from the moment when the lock became free, so their ends give the order.
    attempts = [one for one in kept if _end_ms(one) < _end_ms(failover)]
    if attempts and not attempts[-1]["succeeded"]:
        return _ending(attempts[-1], former, nodes)
    began_ms = failover["began_wall_ms"]
    records = [one for one in nodes[former].transition_records if one["began_wall_ms"] < began_ms]
    has_forgotten_attempts = not attempts and len(kept) >= FAILOVERS_MAX
    if has_forgotten_attempts or not _was_never_active(records):
        return former, ""
    return former, f"{dead_process(former)} and was started again"


def _end_ms(failover: dict[str, Any]) -> int:
    return int(failover["began_wall_ms"] + failover["millis"])


def _was_never_active(records: Sequence[dict[str, Any]]) -> bool:
    """Returns whether the transitions go back to the start of a process, and none made it
    active."""
    is_complete = bool(records) and records[0]["from"] == "initializing"
    return is_complete and all(record["to"] != "active" for record in records)


def _active(reports: Sequence[NodeReport]) -> dict[str, Any] | None:
    """Returns the active NameNode, with the time and cause of its election; None unless exactly one
    is active."""
    actives = [node for node in reports if node.state is ServiceState.ACTIVE]
    if len(actives) != 1:
        return None
    node = actives[0]
    done = [f for f in node.controller.get("failovers", ()) if f["succeeded"]]
    last = done[-1] if done else None
    return {
        "id": node.addresses.node_id,
        "since_wall_ms": last["began_wall_ms"] + last["millis"] if last else node.since_wall_ms,
        "because": last["cause"] if last else "",
    }


def _failovers(reports: Sequence[NodeReport]) -> list[dict[str, Any]]:
    """Returns the failovers of all controllers, the oldest first."""
    found = [
        {"namenode": node.addresses.node_id, **failover}
        for node in reports
        for failover in node.controller.get("failovers", ())
    ]
    return sorted(found, key=lambda failover: int(failover["began_wall_ms"]))
