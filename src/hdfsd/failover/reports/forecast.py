"""Core. Explains in sentences what would happen now if a component failed, and how soon.

The rules are those of elector, health, policy and fencing, for operators: which process notices the
failure, what must happen before another node is active, which node that is, and which failures stop
the service.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from hdfsd.base.config.settings.locks import LockKind
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.takeover.cut_rule import REPORTS
from hdfsd.failover.takeover.rule import ATTEMPTS
from hdfsd.protocol.wire.status_texts import TAKEOVER_WOULD_FAIL


@dataclass(frozen=True, slots=True)
class NodeView:
    """The current state of one NameNode and its controller."""

    node_id: str
    state: ServiceState | None
    """The NameNode's HA state, or None if it does not answer."""
    trouble: str
    """Why the NameNode is unhealthy; "" if it is healthy."""
    controller: str
    """The name of the election state; `UNKNOWN` if the controller can't report it, "" if it is
    down."""
    obstacle: str = ""
    """Why the controller can't win the election; "" if it can."""
    seizes_after_ms: int | None = None
    """The silence after which the controller would take the lock from a lost machine; None if it
    would wait for the session."""
    not_ready: str = ""
    """Why the NameNode is not ready, and would leave a free lock to others; "" if it is ready."""


UNKNOWN = "UNKNOWN"
"""The election state of Hadoop's controllers, which do not report their state."""
HEARTBEAT_LATE_MS = 500
"""The extra delay until a freeze is noticed: the time between two heartbeats plus the time between
two checks."""
WAITING = frozenset({"STANDBY", "SEIZING", "YIELDING", UNKNOWN})
"""The states in which a controller takes a free lock, at once or after yielding."""


@dataclass(frozen=True, slots=True)
class Timing:
    """The settings that limit the duration of a failover."""

    automatic: bool
    session_timeout_ms: int | None
    """ZooKeeper's session timeout or the duration of a lease; None if the lock is a local file,
    which the kernel releases."""
    check_interval_ms: int
    check_timeout_ms: int
    graceful_fence_ms: int
    connect_ms: int
    """The time limit for connecting to a NameNode that is asked to become standby."""
    methods: tuple[str, ...]
    heartbeat_ms: int = 0
    """The time without a heartbeat that counts as a freeze, for hdfsd's NameNodes and controllers;
    0 if there are no heartbeats."""
    lock: LockKind = LockKind.ZOOKEEPER


@dataclass(frozen=True, slots=True)
class FailureForecast:
    event: str
    then: str
    within_ms: int | None
    """The time until another node starts to become active, not counting the fencing methods. None
    if there is no limit, or if nothing happens."""

    def describe(self) -> str:
        bound = ""
        if self.within_ms is not None:
            within = f"within {self.within_ms} ms" if self.within_ms else "at once"
            bound = f" [{within}, plus the time of any fencing]"
        return f"if {self.event}: {self.then}{bound}"


def forecast(nodes: Sequence[NodeView], timing: Timing) -> tuple[FailureForecast, ...]:
    """Returns one forecast for each relevant failure, beginning with those of the active node."""
    actives = [node for node in nodes if node.state is ServiceState.ACTIVE]
    if len(actives) != 1:
        names = ", ".join(node.node_id for node in actives)
        return (FailureForecast("anything fails", f"{names or 'no NameNode'} is active now", None),)
    active = actives[0]
    others = [node for node in nodes if node is not active]
    if not timing.automatic:
        then = "nothing happens by itself: use haadmin -failover"
        return (FailureForecast(f"{active.node_id} fails", then, None),)
    return (
        _process_dies(active, others, timing),
        _process_freezes(active, others, timing),
        _machine_gone(active, others, timing),
        _controller_dies(active, others, timing),
        _lock_service_gone(active, timing),
        *(_other_fails(node, others, active) for node in others),
        *_journals_cut(active, others, timing),
    )


def obstacle_of(node: NodeView) -> str:
    """Returns why a node could not take over now; "" if it could."""
    if node.state is None:
        return "its NameNode does not answer"
    if node.state is not ServiceState.STANDBY:
        return f"its NameNode is {node.state.name.lower()}"
    if node.trouble:
        return f"its NameNode is unhealthy: {node.trouble}"
    if not node.controller:
        return "its controller does not answer"
    if node.controller not in WAITING:
        return node.obstacle or f"its controller is {node.controller}"
    return node.obstacle


def fatal_obstacle(obstacle: str) -> str:
    """Returns the first sentence of a NameNode's obstacle if it rules out any takeover, or ""."""
    return obstacle.partition(". ")[0] if obstacle.startswith(TAKEOVER_WOULD_FAIL) else ""


def obstacle_in_controller(controller: Mapping[str, Any]) -> str:
    """Returns why a controller can't win the election, from its own explanation; "" if it can."""
    if refusal := controller.get("lock", {}).get("refusal"):
        return f"its controller could not take the lock: {refusal}"
    if fatal := fatal_obstacle((controller.get("takeover") or {}).get("obstacle", "")):
        return fatal
    if not controller or controller["election"]["state"] != "OUT":
        return ""
    if not controller.get("eligible", True):
        return "it is never elected (hdfsd.ha.election.eligible=false)"
    if controller["hold_ms"]:
        return f"its controller ceded, and waits {controller['hold_ms']} ms more"
    if controller.get("waits"):
        return f"its controller waits to join the election: {controller['waits']}"
    health = controller["health"]
    return f"its controller is out of the election: {health['state']}: {health['reason']}"


def _successor(others: Sequence[NodeView]) -> tuple[str, bool]:
    """Returns a sentence about the node that would become active, and whether there is such a
    node."""
    candidates = [node for node in others if not obstacle_of(node)]
    able = [node.node_id for node in candidates if not node.not_ready]
    if candidates and not able:
        names = " or ".join(node.node_id for node in candidates)
        return f"{names} becomes active, although it is not ready ({candidates[0].not_ready})", True
    if able:
        return (f"{able[0]} becomes active" if len(able) == 1 else f"one of {_or(able)}"), True
    reasons = "; ".join(f"{node.node_id}: {obstacle_of(node)}" for node in others)
    return f"NO NameNode takes over ({reasons or 'there is no other NameNode'})", False


def _or(names: Sequence[str]) -> str:
    return f"{', '.join(names[:-1])} and {names[-1]} becomes active"


def _by_force(timing: Timing) -> str:
    methods = ", then ".join(timing.methods) or "nothing: no method is configured"
    return f"fences the old active by {methods}"


def _takeover(
    event: str, noticed: str, others: Sequence[NodeView], fencing: str, within_ms: int
) -> FailureForecast:
    successor, possible = _successor(others)
    if not possible:
        return FailureForecast(event, f"{noticed}; {successor}", None)
    return FailureForecast(event, f"{noticed}; {successor}, after it {fencing}", within_ms)


def _has_no_controller(active: NodeView) -> bool:
    return not active.controller


def _process_dies(active: NodeView, others: Sequence[NodeView], timing: Timing) -> FailureForecast:
    event = f"the process of {active.node_id} dies"
    if _has_no_controller(active):
        return FailureForecast(event, "no failover follows: its controller does not answer", None)
    noticed = "its controller sees the connection end at once and gives up the lock"
    return _takeover(event, noticed, others, _by_force(timing), 0)


def _process_freezes(
    active: NodeView, others: Sequence[NodeView], timing: Timing
) -> FailureForecast:
    event = f"{active.node_id} freezes"
    if _has_no_controller(active):
        return FailureForecast(event, "no failover follows: its controller does not answer", None)
    if timing.heartbeat_ms and active.controller != UNKNOWN:
        noticed_ms = timing.heartbeat_ms + HEARTBEAT_LATE_MS
        noticed = f"its controller receives no heartbeat for {timing.heartbeat_ms} ms"
    else:
        noticed_ms = timing.check_interval_ms + timing.check_timeout_ms
        noticed = f"its controller receives no answer for {timing.check_timeout_ms} ms"
    if active.controller == UNKNOWN or any(other.controller == UNKNOWN for other in others):
        fencing = f"waits {timing.graceful_fence_ms} ms for an answer and {_by_force(timing)}"
        return _takeover(event, noticed, others, fencing, noticed_ms + timing.graceful_fence_ms)
    # The controller reports that the NameNode does not respond, so its answer is not awaited.
    return _takeover(event, noticed, others, _by_force(timing), noticed_ms)


def _machine_gone(active: NodeView, others: Sequence[NodeView], timing: Timing) -> FailureForecast:
    event = f"the machine of {active.node_id} is gone"
    if timing.session_timeout_ms is None:
        return FailureForecast(event, "no NameNode is left: all run on that machine", None)
    if all(method.startswith("sshfence") for method in timing.methods):
        then = (
            f"NO NameNode takes over until it is back: {', '.join(timing.methods) or 'no method'}"
            " can't fence a machine that does not answer; add shell(...) as a last method"
        )
        return FailureForecast(event, then, None)
    early, silence_ms = _early_successors(others)
    if early:
        noticed = f"it is silent toward the standby and the JournalNodes for {silence_ms} ms"
        within_ms = silence_ms + silence_ms // ATTEMPTS
        return _takeover(event, noticed, early, _by_force(timing), within_ms)
    noticed = f"its session ends after {timing.session_timeout_ms} ms"
    connecting_ms = timing.connect_ms
    if any(other.controller == UNKNOWN for other in others):
        connecting_ms = max(connecting_ms, timing.graceful_fence_ms)
    fencing = f"tries to connect for {connecting_ms} ms and {_by_force(timing)}"
    within_ms = timing.session_timeout_ms + connecting_ms
    return _takeover(event, noticed, others, fencing, within_ms)


def _early_successors(others: Sequence[NodeView]) -> tuple[list[NodeView], int]:
    """Returns the nodes that would take over early, and the silence that the first one needs."""
    early = [node for node in others if node.seizes_after_ms and not obstacle_of(node)]
    return early, min((node.seizes_after_ms or 0 for node in early), default=0)


def _journals_cut(
    active: NodeView, others: Sequence[NodeView], timing: Timing
) -> Iterator[FailureForecast]:
    early, silence_ms = _early_successors(others)
    if early and active.controller != UNKNOWN:
        event = f"{active.node_id} is cut off from the JournalNodes"
        noticed = f"hdfsd's NameNode reports that after {silence_ms} ms"
        within_ms = silence_ms + (REPORTS + 1) * silence_ms // ATTEMPTS
        yield _takeover(event, noticed, early, _by_force(timing), within_ms)


def _controller_dies(
    active: NodeView, others: Sequence[NodeView], timing: Timing
) -> FailureForecast:
    event = f"the controller of {active.node_id} dies"
    if _has_no_controller(active):
        return FailureForecast(event, "that controller already does not answer", None)
    ends_ms = timing.session_timeout_ms or 0
    when = f"after {ends_ms} ms" if ends_ms else "at once"
    fencing = "makes the old active standby"
    return _takeover(event, f"its lock is freed {when}", others, fencing, ends_ms)


def _lock_service_gone(active: NodeView, timing: Timing) -> FailureForecast:
    if timing.session_timeout_ms is None:
        then = "no state changes until it is back"
        return FailureForecast("the lock's directory is gone", then, None)
    then = f"{active.node_id} continues to serve, and no failover can happen"
    then += f" until {timing.lock} is back"
    return FailureForecast(f"{timing.lock} is gone", then, None)


def _other_fails(node: NodeView, others: Sequence[NodeView], active: NodeView) -> FailureForecast:
    left = [other.node_id for other in others if other is not node and not obstacle_of(other)]
    spare = (
        f"{' and '.join(left)} could still take over"
        if left
        else "no other NameNode could take over then"
    )
    return FailureForecast(
        f"{node.node_id} fails", f"{active.node_id} continues to serve; {spare}", None
    )
