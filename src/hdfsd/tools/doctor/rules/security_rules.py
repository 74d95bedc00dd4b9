"""Core. Faults of security: failed authentications, and this machine's keytabs and access rules."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.config.fields import DAY_MS
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.tools.doctor.description import Cluster, Page, Reply, number
from hdfsd.tools.doctor.findings import Finding, critical, some_of, warning

OF_THE_USER = frozenset((Cause.NO_TICKET, Cause.EXPIRED_TICKET, Cause.ONLY_KERBEROS))
"""The causes that say nothing about the cluster."""
OF_CERTIFICATES = frozenset(
    (Cause.UNTRUSTED_CERTIFICATE, Cause.EXPIRED_CERTIFICATE, Cause.CERTIFICATE_OF_OTHER_HOST)
)
"""The causes that concern only web pages."""
WARNING_DAYS, CRITICAL_DAYS = 30, 7


def authentication_failed(cluster: Cluster) -> Iterator[Finding]:
    """Reports each cause once, with the daemons at which it occurred."""
    failures: dict[Cause, dict[str, Reply[object]]] = {}
    # With a token or a daemon's keytab, a NameNode answers although the user has no ticket.
    needs_no_ticket = any(
        node.datanodes.is_alive and node.datanodes.cause is None for node in cluster.namenodes()
    )
    for name, reply in cluster.replies():
        if reply.cause is not None and not (needs_no_ticket and lacks_ticket(reply)):
            failures.setdefault(reply.cause, {}).setdefault(name, reply)
    for cause, replies in failures.items():
        problem = _without_cure(next(iter(replies.values())).detail, cause)
        if cause in OF_THE_USER:
            yield warning("your login", problem, cause.cure)
        else:
            finding = warning if cause in OF_CERTIFICATES else critical
            yield finding(some_of([*replies]), problem, cause.cure)


def certificate_expires(cluster: Cluster) -> Iterator[Finding]:
    """Reports the certificates that running daemons present, grouped by their last day."""
    names: dict[int, list[str]] = {}
    for name, reply in cluster.replies():
        if isinstance(reply.value, Page):
            if end_ms := number(reply.value.bean("hdfsd:type=Certificate"), "NotAfter"):
                names.setdefault(max(0, end_ms - cluster.wall_ms) // DAY_MS + 1, []).append(name)
    for days in sorted(days for days in names if days <= WARNING_DAYS):
        yield (critical if days <= CRITICAL_DAYS else warning)(
            some_of(names[days]),
            f"the certificate expires within {days} day(s); checkpoints and WebHDFS then fail",
            "put a new certificate into the key store (docs/operators/tls.md)",
        )


def lacks_ticket(reply: Reply[object]) -> bool:
    return reply.cause is Cause.NO_TICKET


def keytab_unusable(cluster: Cluster) -> Iterator[Finding]:
    for daemon, error in cluster.machine.keytabs.items():
        cause = cause_of(error)
        yield critical(daemon, f"it can't start: {_without_cure(error, cause)}", cause.cure)


def doubtful_access_rule(cluster: Cluster) -> Iterator[Finding]:
    for doubt in cluster.machine.doubtful_rules:
        yield warning(
            "access rules",
            doubt,
            "correct the file. The KMS reads it by itself, and NameNodes after `hdfsd dfsadmin"
            " -refreshServiceAcl`; other daemons need a restart",
        )


def _without_cure(text: str, cause: Cause) -> str:
    return text.replace(f": {cause.cure}", "").removesuffix(f"; {cause.cure}")


RULES = (keytab_unusable, authentication_failed, certificate_expires, doubtful_access_rule)
