"""Core. Says why the former active NameNode had to be replaced.

The election only shows that the lock is free. The reason follows from what the former active
NameNode and its controller answer while the NameNode is fenced.
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import is_from_running_machine
from hdfsd.failover.health import HealthState, Observation

DEAD = "was dead (killed, crashed or stopped)"
OWN_BREADCRUMB = "this NameNode was active before"
"""The text that the timeline records when the breadcrumb names the local NameNode."""
NO_MACHINE = "its machine does not answer"
NO_JOURNALS = "it is cut off from the journals"
_NO_MACHINE = (NO_MACHINE, "no connection in", "no route to host", "network is unreachable")


@dataclass(slots=True)
class FormerController:
    """The answer of the former active NameNode's controller. A failover does not wait for it, so
    all fields may be empty."""

    health: str = ""
    """The value of the NameNode's HealthState."""
    reason: str = ""
    is_mute: bool = False
    error: str = ""
    """Why the controller could not be asked."""


def dead_process(namenode: str) -> str:
    return f"the process of {namenode} {DEAD}"


def cause_of(namenode: str, refusal: str | None, controller: FormerController) -> str:
    """Returns what happened to the former active `namenode`, or "" if that is unknown. `refusal` is
    the error of the request to become standby, or None if the NameNode carried it out."""
    if controller.is_mute:
        return f"{namenode} stopped answering ({controller.reason})"
    if is_from_running_machine(refusal or "") or _saw_the_process_end(controller):
        return dead_process(namenode)
    if controller.health == HealthState.SERVICE_UNHEALTHY.value:
        return f"{namenode} was unhealthy ({controller.reason})"
    if NO_JOURNALS in (refusal or ""):
        return f"{namenode} could not reach the JournalNodes"
    if _mentions(refusal or "", _NO_MACHINE):
        return f"the machine of {namenode} was down or unreachable"
    if is_from_running_machine(controller.error):
        return f"the process of the failover controller of {namenode} {DEAD}"
    return ""


def _saw_the_process_end(controller: FormerController) -> bool:
    """Returns whether the controller has lost its connection to the NameNode. This shows a death
    even if a new process already answers."""
    return controller.reason.startswith(f"it {Observation.LINK_LOST.value}")


def _mentions(error: str, texts: tuple[str, ...]) -> bool:
    return any(text in error.lower() for text in texts)
