"""Core. Faults during an upgrade: daemons of an older release, and a missing rollback image."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator

from hdfsd.tools.doctor.description import OURS, Cluster, Page, number
from hdfsd.tools.doctor.findings import Finding, warning

NAMES_MAX = 10
ROLLBACK_IMAGE_MS_MAX = 3_600_000
ROLLBACK_FAILURE = r"(?:can't save an image for a rollback|rollback image): (.*)"
RESTART = "restart them, one machine at a time (docs/operators/upgrades.md)"


def daemon_outdated(cluster: Cluster) -> Iterator[Finding]:
    """Reports daemons that are older than the release on the doctor's machine."""
    installed = cluster.machine.release
    older = defaultdict(list)
    for name, release in dict(_releases(cluster)).items():
        if _order(release) < _order(installed):
            older[release].append(name)
    for release, names in older.items():
        more = f" and {len(names) - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
        yield warning(
            f"hdfsd {release}",
            f"{installed} is installed here, but these daemons run the older release:"
            f" {', '.join(names[:NAMES_MAX])}{more}",
            f"install {installed} where it is missing, and {RESTART}",
        )
    if processes := cluster.machine.outdated_processes:
        yield warning(
            "this machine",
            f"these processes started before {installed} was installed: {', '.join(processes)}",
            RESTART,
        )


def _releases(cluster: Cluster) -> Iterator[tuple[str, str]]:
    for name, reply in cluster.replies():
        if isinstance(reply.value, Page):
            for bean in reply.value.beans.values():
                if release := str(bean.get("Version")).partition(OURS)[2]:
                    yield name, release
    for node in cluster.namenodes():
        if release := str((node.controller.value or {}).get("release", "")):
            yield f"failover controller of {node.name}", release


def _order(release: str) -> tuple[list[int], bool, list[int]]:
    """Returns a key that sorts 0.7.0.dev0 after 0.6.0, and before 0.7.0.dev1 and 0.7.0."""
    numbers = [int(part) for part in re.findall(r"\d+", release)]
    return numbers[:3], ".dev" not in release, numbers[3:]


def rollback_image_missing(cluster: Cluster) -> Iterator[Finding]:
    """Reports a NameNode that has failed to save its rollback image, or an active one that has
    waited too long for it."""
    for node in cluster.namenodes():
        upgrade = node.bean("NameNodeInfo").get("RollingUpgradeStatus") or {}
        if upgrade.get("createdRollbackImages") is not False:
            continue
        start_ms = number(upgrade, "startTime")
        cause = node.logged(ROLLBACK_FAILURE, after_ms=start_ms)
        waited_ms = cluster.wall_ms - start_ms
        if cause or (waited_ms > ROLLBACK_IMAGE_MS_MAX and node in cluster.actives()):
            yield warning(
                node.at,
                "it has no image to roll the upgrade back to: "
                + (cause or f"no standby has sent one in {waited_ms // 60_000} minutes"),
                "do not go on with the upgrade. Repair what the standby's log names; it tries again"
                " after `hdfsd dfsadmin -rollEdits`",
            )


RULES = (rollback_image_missing, daemon_outdated)
