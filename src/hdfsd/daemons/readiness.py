"""Core. Decides when a daemon can do its job, so that a rolling restart can go on to the next one.

A daemon waits only for roles that start before its own: JournalNodes, then NameNodes, then
controllers and DataNodes. The exception is a NameNode in safe mode, which waits for DataNodes only
if they are known to run. So no start of a whole cluster waits in a circle.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum

from hdfsd.datanode.namenodes.contact import Contact
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.health import HealthState

REPORTS_PATIENCE_MS = 15_000
"""The time without a newly reported block after which no more DataNodes are expected."""
SETTLED = frozenset({ElectionState.ACTIVE, ElectionState.STANDBY})


@dataclass(frozen=True, slots=True)
class Readiness:
    is_ready: bool
    status: str
    awaits_operator: bool = False
    """Whether waiting can't make the daemon ready. systemd then counts it as started anyway."""


@dataclass(frozen=True, slots=True)
class SafeModeWait:
    """The state of the safe mode with which a NameNode starts."""

    message: str
    quiet_ms: int
    """The time since the number of reported blocks last changed."""
    is_ending: bool = False
    """Whether enough blocks are reported, and only the extension remains."""
    peer_has_blocks: bool = False
    """Whether another NameNode is out of safe mode, which shows that the DataNodes run."""


def namenode_readiness(state: str, obstacle: str | None, wait: SafeModeWait | None) -> Readiness:
    """`obstacle` says why the NameNode does not have the whole journal."""
    if obstacle:
        return Readiness(False, f"{state}: {obstacle}")
    if wait is None:
        return Readiness(True, state)
    expects_end = wait.is_ending or wait.peer_has_blocks or wait.quiet_ms < REPORTS_PATIENCE_MS
    return Readiness(not expects_end, f"{state}: {wait.message}")


class Absence(Enum):
    """The reasons for which a running writer of a journal does not count on this JournalNode."""

    UNFORMATTED = "is not formatted here: stop this JournalNode, and run `hdfsd prepare`"
    UNLISTED = "has no JournalNode with this host's address"
    BEHIND = "waits for the active NameNode to include this JournalNode in a new segment"


def journalnode_readiness(
    failures: Mapping[str, str], *, is_learning: bool, absences: Mapping[str, Absence] | None = None
) -> Readiness:
    """`absences` has the journals that are being written without this JournalNode. A journal
    without a writer does not count, because only an active NameNode can bring a JournalNode up to
    date."""
    for name, failure in failures.items():
        if failure:
            return Readiness(False, f"journal {name} can't be opened: {failure}")
    for name, absence in (absences or {}).items():
        return Readiness(False, f"journal {name} {absence.value}", absence is not Absence.BEHIND)
    return Readiness(True, "catching up, without a vote yet" if is_learning else "serving")


def controller_readiness(
    health: HealthState, election: ElectionState, *, stays_out: bool, refusal: str = ""
) -> Readiness:
    """`stays_out` says that the controller must not take part, such as that of an observer.
    `refusal` says why it could not take the lock."""
    if refusal:
        return Readiness(False, f"it could not take the lock: {refusal}")
    if health is not HealthState.SERVICE_HEALTHY:
        return Readiness(False, f"waiting for its NameNode, which is {health.value}")
    return Readiness(election in SETTLED or stays_out, election.value)


def datanode_readiness(contacts: Mapping[str, Contact]) -> Readiness:
    """A DataNode is ready when every NameNode that answers, and at least one, knows its blocks."""
    informed = [name for name, one in contacts.items() if one.reported_ms and not one.failure]
    failed = [f"{name}: {one.failure}" for name, one in contacts.items() if one.failure]
    pending = [name for name, one in contacts.items() if not (one.reported_ms or one.failure)]
    parts = [f"reported to {', '.join(informed)}"] if informed else []
    parts += [f"reporting to {', '.join(pending)}"] if pending else []
    return Readiness(bool(informed) and not pending, "; ".join([*parts, *failed]))
