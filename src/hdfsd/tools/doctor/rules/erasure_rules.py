"""Core. Erasure coding policies for which a cluster has too few DataNodes or racks.

Every NameNode enables RS-6-3-1024k by itself, so that policy counts only where it is used.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from hdfsd.protocol.erasure.layout import BUILT_IN, Layout, parse_layout
from hdfsd.tools.doctor.description import Bean, Cluster, DataNodeRow, number
from hdfsd.tools.doctor.findings import Finding, advice, critical, warning
from hdfsd.tools.doctor.rules.datanode_rules import IN_SERVICE

DEFAULT = BUILT_IN[1]


class _Policy(NamedTuple):
    subject: str
    layout: Layout
    is_used: bool
    datanodes: Sequence[DataNodeRow]
    """The DataNodes that accept units."""


def _layouts(bean: Bean, attribute: str) -> list[Layout]:
    return [*filter(None, map(parse_layout, str(bean.get(attribute) or "").split(",")))]


def _policies(cluster: Cluster) -> Iterator[_Policy]:
    for service in cluster.nameservices:
        if (leader := service.leader) is None:
            continue
        bean = leader.bean("ECBlockGroupsState")
        enabled, used = _layouts(bean, "EnabledEcPolicies"), _layouts(bean, "UsedEcPolicies")
        if "UsedEcPolicies" not in bean and number(bean, "TotalECBlockGroups"):
            # Hadoop's NameNode does not say which policies its groups have.
            used = enabled if len(enabled) == 1 else []
        rows = leader.datanodes.value or ()
        usable = [row for row in rows if not row.is_dead and row.state == IN_SERVICE]
        for layout in dict.fromkeys([*used, *enabled]) if usable else ():
            if layout in used or layout != DEFAULT:
                subject = f"erasure coding policy {layout.name} of {service.title}"
                yield _Policy(subject, layout, layout in used, usable)


def _remedy(policy: _Policy, addition: str) -> str:
    if policy.is_used:
        return (
            f"{addition}, or give its directories a smaller policy with `hdfsd ec -setPolicy` and"
            " copy their files"
        )
    disable = f"`hdfsd ec -disablePolicy -policy {policy.layout.name}`"
    return f"{addition} before a directory gets this policy, or run {disable}"


def too_few_datanodes_for_policy(cluster: Cluster) -> Iterator[Finding]:
    for policy in _policies(cluster):
        layout, present = policy.layout, len(policy.datanodes)
        if present >= layout.units:
            continue
        spare = present - layout.data_units
        effect = f"files can't be written with fewer than {layout.data_units}"
        if spare >= 0:
            effect = (
                f"new files survive the loss of {spare} DataNodes instead of"
                f" {layout.parity_units}, and lost units have no place to be rebuilt"
            )
        severity = advice if not policy.is_used else warning if spare > 0 else critical
        yield severity(
            policy.subject,
            f"it needs a DataNode for each of its {layout.units} units, but only {present} accept"
            f" blocks: {effect}",
            _remedy(policy, f"add {layout.units - present} DataNodes"),
        )


def too_few_racks_for_policy(cluster: Cluster) -> Iterator[Finding]:
    """Reports a policy whose files would be lost with one rack. In a cluster of a single rack that
    is true of all files, and therefore only advice."""
    for policy in _policies(cluster):
        layout, racks = policy.layout, len({row.rack for row in policy.datanodes})
        needed = -(-layout.units // layout.parity_units)
        if racks < needed and len(policy.datanodes) >= layout.units:
            yield (warning if policy.is_used and racks > 1 else advice)(
                policy.subject,
                f"it needs {needed} racks, but the cluster has {racks}: one rack has more than"
                f" {layout.parity_units} units of a block group, which can't be read without it",
                _remedy(policy, f"spread the DataNodes over {needed} racks"),
            )


RULES = PASSING = (too_few_datanodes_for_policy, too_few_racks_for_policy)
