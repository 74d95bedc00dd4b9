"""Core. Formats the result of failover.reports.explanation as text, for `hdfsd haadmin
-explain`."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from hdfsd.failover.reports.forecast import fatal_obstacle


def format_lines(report: dict[str, Any]) -> list[str]:
    lines = [f"Nameservice {report['nameservice']}, asked {_time(report['asked_wall_ms'])}", ""]
    lines += [_active_line(report), ""]
    for node in report["namenodes"]:
        lines += _node_lines(node)
    lines += ["", "What would happen now:"]
    lines += [f"  {entry['text']}" for entry in report["forecast"]]
    lines += ["", "Last failovers:"]
    for failover in report["failovers"]:
        lines += _failover_lines(failover)
    if not report["failovers"]:
        lines.append("  no controller has a record of any")
    return lines


def _active_line(report: dict[str, Any]) -> str:
    active = report["active"]
    if active is None:
        return "There is not exactly one active NameNode."
    since = f" since {_time(active['since_wall_ms'])}" if active["since_wall_ms"] else ""
    because = f", because {active['because']}" if active["because"] else ""
    return f"{active['id']} is active{since}{because}."


def _node_lines(node: dict[str, Any]) -> list[str]:
    state = node["state"] or "does not answer"
    health = f", unhealthy: {node['trouble']}" if node["trouble"] else ""
    lines = [f"{node['id']} at {node['address']}: {state}{health}"]
    if failure := node.get("takeover_failure"):
        lines.append(f"  {failure}")
    controller = node["controller"]
    if "error" in controller:
        return [*lines, f"  controller: {controller['error']}"]
    election, its_health = controller["election"], controller["health"]
    since = _time(election["since_wall_ms"])
    lines.append(f"  controller: {election['means']} since {since} ({election['reason']})")
    since = _time(its_health["since_wall_ms"])
    lines.append(f"    sees {its_health['state']} since {since} ({its_health['reason']})")
    lock = controller["lock"]
    held_by = f"held by {lock['holder']}" if lock.get("holder") else "free"
    holder = lock.get("error") or f"that the lock is {held_by}"
    lines.append(f"    sees {holder}")
    if lock.get("refusal"):
        lines.append(f"    COULD NOT take the lock: {lock['refusal']}")
    lines += [f"    {line}" for line in _evidence_lines(controller.get("takeover"))]
    for loss in controller.get("packet_loss", ()):
        measured = f"measured packet loss {_time(loss['wall_ms'])}"
        lines.append(f"    {measured}: {loss['losses']}; {loss['outcome']}")
    if controller["hold_ms"]:
        lines.append(f"    stays out of the election for {controller['hold_ms']} ms more")
    if release := controller.get("release"):
        lines.append(f"    the controller of {node['id']} runs hdfsd {release}")
    lines += [f"  NameNode: {transition}" for transition in node["transitions"][-3:]]
    return lines


def _evidence_lines(takeover: dict[str, Any] | None) -> list[str]:
    """Describes what a standby's controller knows about the machine of the lock's holder."""
    if not takeover or not takeover["watches"]:
        return []
    machine, failures = f"the machine of {takeover['watches']}", takeover["failed_attempts"]
    if not takeover["has_answered"]:
        lines = [f"has never reached the controller's port on {machine}"]
    elif failures:
        lines = [f"got no answer from {machine} in {failures} attempts"]
    else:
        lines = [f"sees that {machine} answers"]
    heard = takeover["writer_silent_ms"].items()
    lines += [f"JournalNode {name} heard its writer {millis} ms ago" for name, millis in heard]
    if not takeover["has_witnesses"]:
        lines.append("no majority of the JournalNodes reports that: they are away, or Hadoop's")
    if obstacle := takeover.get("obstacle"):
        lines.append(
            f"its NameNode could not serve at once: {fatal_obstacle(obstacle) or obstacle}"
        )
    elif takeover["has_answered"] and takeover["has_witnesses"]:
        return [*lines, f"takes the lock if both are silent for {takeover['limit_ms']} ms"]
    return [*lines, "waits for the holder's session to end if that machine is lost"]


def _failover_lines(failover: dict[str, Any]) -> list[str]:
    outcome = {True: "became active", False: "did not become active", None: "has not finished"}
    began = _time(failover["began_wall_ms"])
    verdict = outcome[failover["succeeded"]]
    lines = [f"  {began} {failover['namenode']} {verdict} in {failover['millis']} ms"]
    lines.append(f"    cause: {failover['cause']}")
    for step in failover["steps"]:
        detail = f": {step['detail']}" if step["detail"] else ""
        lines.append(f"    {step['millis']:>6} ms  {step['step']}{detail}")
    if failover["namenode_record"]:
        lines.append(f"    NameNode: {failover['namenode_record']}")
    if not failover["succeeded"] and failover["outcome"]:
        lines.append(f"    ended: {failover['outcome']}")
    return lines


def _time(wall_ms: int) -> str:
    return datetime.fromtimestamp(wall_ms / 1000).astimezone().isoformat(timespec="milliseconds")
