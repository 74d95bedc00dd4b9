"""Core. Applies all rules to a description of a cluster, the most urgent findings first.

Some states are normal for a moment. A finding about such a state counts only if a second look, a
moment later, finds it again.

A new rule is a function from `Cluster` to findings in one of the modules `*_rules`, and in that
module's `RULES`; its name becomes the rule's. List it in `PASSING` too if the state is normal for a
moment. `collector` gathers new facts. Add a cluster to `CASES` in the module's test.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.protocol.security.kerberos.causes import Cause
from hdfsd.tools.doctor.description import Cluster, Contact, Reply
from hdfsd.tools.doctor.findings import Finding, critical
from hdfsd.tools.doctor.rules import (
    address_rules,
    checkpoint_rules,
    datanode_rules,
    erasure_rules,
    failover_rules,
    journal_rules,
    kms_rules,
    machine_rules,
    namenode_rules,
    outside_rules,
    security_rules,
    settings_rules,
    snapshot_rules,
    upgrade_rules,
)

Rule = Callable[[Cluster], Iterable[Finding]]


def cluster_down(cluster: Cluster) -> Iterable[Finding]:
    """Reports that no daemon answers. This replaces the findings for the single daemons."""
    if cluster.asked and cluster.nameservices and not is_anything_alive(cluster):
        addresses = ", ".join(str(node.addresses.rpc) for node in cluster.namenodes())
        yield critical(
            "cluster",
            f"no daemon answers, neither the NameNodes ({addresses}) nor any other",
            "start ZooKeeper, JournalNodes, NameNodes with their controllers, and DataNodes. If the"
            " cluster runs, correct the addresses in the configuration",
        )


def is_anything_alive(cluster: Cluster) -> bool:
    return any(node.is_alive or node.controller.is_alive for node in cluster.namenodes()) or any(
        node.formatted.is_alive for node in cluster.journalnodes()
    )


_MODULES = (
    outside_rules,
    security_rules,
    namenode_rules,
    datanode_rules,
    erasure_rules,
    journal_rules,
    failover_rules,
    kms_rules,
    address_rules,
    machine_rules,
    settings_rules,
    checkpoint_rules,
    snapshot_rules,
    upgrade_rules,
)


def name_of(rule: Rule) -> str:
    return rule.__name__.replace("_", "-")


RULES: Mapping[str, Rule] = {
    name_of(rule): rule
    for rule in (cluster_down, *(rule for module in _MODULES for rule in module.RULES))
}
"""All rules by name. Equally urgent findings are listed in the order of their rules here."""
PASSING = frozenset(name_of(rule) for module in _MODULES for rule in getattr(module, "PASSING", ()))
"""The rules whose findings need a second look."""
_OF_ABSENCE = frozenset(
    map(
        name_of,
        (
            namenode_rules.namenode_unreachable,
            journal_rules.journal_without_majority,
            journal_rules.journalnode_unreachable,
            failover_rules.controller_unreachable,
            failover_rules.zookeeper_unreachable,
            failover_rules.lease_server_unusable,
            failover_rules.lease_service_down,
            failover_rules.zookeeper_without_majority,
            checkpoint_rules.secondary_unreachable,
            kms_rules.kms_unreachable,
        ),
    )
)
"""The rules that only repeat `cluster_down` when the whole cluster is down."""


def diagnose(cluster: Cluster, ignored: Collection[str] = ()) -> Sequence[Finding]:
    """Applies all rules except those named in `ignored`, and sorts the findings by severity."""
    is_down = any(cluster_down(cluster))
    found: dict[tuple[str, str], Finding] = {}
    for name, rule in RULES.items():
        if name in ignored or (is_down and name in _OF_ABSENCE):
            continue
        for finding in _apply(rule, cluster):
            named = replace(finding, rule=name)
            # Several rules may report the same invalid setting.
            where = "" if rule in settings_rules.OF_VALUES else finding.subject
            found.setdefault((where, finding.problem), named)
    return sorted(found.values(), key=lambda finding: finding.severity)


def _apply(rule: Rule, cluster: Cluster) -> Sequence[Finding]:
    try:
        return list(rule(cluster))
    except ConfigError, NotBuilt:
        return ()  # `invalid_value` reports values that can't be read.


def needs_second_look(findings: Iterable[Finding]) -> bool:
    return any(finding.rule in PASSING for finding in findings)


def confirmed(first: Iterable[Finding], second: Iterable[Finding]) -> Sequence[Finding]:
    """Returns the findings of the second look, except transient ones that the first look did not
    show."""
    before = {(finding.rule, finding.subject) for finding in first}
    return [f for f in second if f.rule not in PASSING or (f.rule, f.subject) in before]


def was_refused(cluster: Cluster) -> bool:
    """Returns whether a NameNode or JournalNode has refused a question that most rules need."""
    replies: list[Reply[object]] = [node.formatted for node in cluster.journalnodes()]
    for node in cluster.namenodes():
        replies += [node.status, node.datanodes]
    return any(reply.contact is Contact.REFUSED for reply in replies)


def not_checked(cluster: Cluster) -> Sequence[str]:
    """Lists what daemons refused to answer, because their faults may then be unknown."""
    lines = []
    for node in cluster.namenodes():
        questions: tuple[tuple[str, Reply[object]], ...] = (
            ("its state", node.status),
            ("its DataNodes", node.datanodes),
            ("its metrics", node.page),
            ("its controller's state", node.controller),
        )
        for what, reply in questions:
            if reply.contact is Contact.REFUSED:
                lines.append(f"{node.at} does not show {what}: {_why(reply)}")
    for journal in cluster.journalnodes():
        if journal.formatted.contact is Contact.REFUSED:
            lines.append(
                f"JournalNode {journal.address} refuses to answer: {_why(journal.formatted)}"
            )
    lines += [
        f"{name}: {reply.detail}"
        for name, reply in cluster.lease_servers
        if reply.contact is Contact.NOT_ASKED
    ]
    lines += [
        f"KMS {server.http} does not show its key store: {_why(server.page)}"
        for server in cluster.key_servers
        if server.page.contact in (Contact.REFUSED, Contact.FOREIGN)
    ]
    lines += [
        f"the snapshot policies of {service.title}: {_why(service.snapshot_policies)}"
        for service in cluster.nameservices
        if service.snapshot_policies.detail
    ]
    own = [node.own_login for node in cluster.namenodes() if node.own_login.detail]
    if own and (own[0].cause is None or security_rules.lacks_ticket(own[0])):
        lines.append(f"your own login, so only a daemon's keytab was used: {own[0].detail}")
    silent = [n.row.name for n in cluster.datanodes() if n.page.contact is not Contact.ANSWERED]
    if silent:
        lines.append(f"the web addresses of these DataNodes do not answer: {', '.join(silent)}")
    return lines


def _why(reply: Reply[object]) -> str:
    """Returns the reason for a refusal, briefly if a finding has the details."""
    if reply.cause is None or reply.cause is Cause.OTHER:
        return reply.detail
    return reply.cause.description
