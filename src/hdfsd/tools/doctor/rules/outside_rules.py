"""Core. Outages of the services that daemons depend on, such as DNS, the KDC and LDAP."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hdfsd.tools.doctor.description import Bean, Cluster, Page, number
from hdfsd.tools.doctor.findings import Finding, critical, some_of, warning

BEAN = "hdfsd:type=OutsideServices"
KDC = "KDC"
MINUTE_MS = 60_000
CRITICAL_MS = 60 * MINUTE_MS
"""An outage of the KDC is critical if a ticket expires within this time."""
NO_GROUPS = "Users whose groups are not cached get an error"
EFFECTS = {
    "DNS": "Known addresses stay in use, but new and changed ones are not found",
    "LDAP": NO_GROUPS,
    "user database": NO_GROUPS,
    "key store": "The former certificates stay in use",
}
RESTORE = (
    "restore the service, or the network to it. Avoid restarts until then, because a daemon that"
    " starts has no earlier answers"
)
REMEDIES = {"key store": "correct the file before the next restart (docs/operators/tls.md)"}


def outside_service_failing(cluster: Cluster) -> Iterator[Finding]:
    """Reports each service once, with the daemons for which it fails."""
    failures: dict[str, dict[str, Bean]] = {}
    for daemon, services in _services_by_daemon(cluster):
        for service, state in services.items():
            if isinstance(state, Mapping) and state.get("Reason"):
                failures.setdefault(service, {})[daemon] = state
    for service, states in failures.items():
        longest = max(states.values(), key=lambda state: number(state, "FailingMillis"))
        finding, effect = warning, EFFECTS.get(service, "Its last answers stay in use")
        if service == KDC:
            left_ms = min(number(state, "ValidMillis") for state in states.values())
            finding = critical if left_ms < CRITICAL_MS else warning
            effect = (
                f"The tickets last for another {_duration(left_ms)}"
                if left_ms
                else "A daemon has no valid ticket"
            )
        yield finding(
            service,
            f"it has failed for {_duration(number(longest, 'FailingMillis'))} at"
            f" {some_of([*states])}: {longest['Reason']}. {effect}",
            REMEDIES.get(service, RESTORE),
        )


def _services_by_daemon(cluster: Cluster) -> Iterator[tuple[str, Bean]]:
    for name, reply in cluster.replies():
        if isinstance(reply.value, Page):
            yield name, reply.value.bean(BEAN)
        elif isinstance(reply.value, Mapping):  # This is the explanation of a controller.
            yield name, reply.value.get("outside_services") or {}
    for server in cluster.key_servers:
        if server.page.value is not None:
            yield f"KMS {server.http}", server.page.value.bean(BEAN)


def _duration(time_ms: int) -> str:
    hours, minutes = divmod(time_ms // MINUTE_MS, 60)
    if hours:
        return f"{hours} h {minutes} min"
    return f"{minutes} min" if minutes else f"{time_ms // 1000} s"


RULES = PASSING = (outside_service_failing,)
