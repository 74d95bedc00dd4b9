"""Core. Faults of NameNodes: missing, unhealthy or lagging nodes, safe mode, and open upgrades."""

from __future__ import annotations

import json
from collections.abc import Iterator

from hdfsd.base.config.proxy_providers import Search
from hdfsd.base.config.settings.namenode import TailSettings
from hdfsd.base.config.settings.namespace import PLAIN_RULES_KEY
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.forecast import fatal_obstacle
from hdfsd.tools.doctor.description import Cluster, Contact, NameNode, Reply, number
from hdfsd.tools.doctor.findings import Finding, advice, critical, warning

LAG_TXNS_MAX = 100_000
"""The largest acceptable lag. Replaying more transactions makes a failover noticeably longer."""
LAG_MS_MAX = 600_000
"""How long a standby may load no edits. Hadoop's standbys read only finalized segments, which takes
up to three minutes."""
OBSERVER_QUIET_MS = 180_000
"""How long the journal may get no edits: standbys have it rolled every two minutes."""
STALLS_MS = 300_000
"""The period over which stalls of the event loop are summed."""
STALLED_SHARE_MAX = 0.05
DAY_MS = 86_400_000
UPGRADE_DAYS_MAX = 7


def namenode_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        reply = _first_trouble(node)
        if node.is_alive or reply is None or reply.contact is not Contact.UNREACHABLE:
            continue
        yield warning(
            node.at,
            f"the NameNode does not accept connections ({reply.detail})",
            f"start `hdfsd namenode` on {node.addresses.rpc.host}; if it ends again, the last lines"
            " of its log say why. If it runs, check dfs.namenode.rpc-address and the firewall",
        )


def namenode_frozen(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        reply = _first_trouble(node)
        if not node.is_alive and reply is not None and reply.contact is Contact.SILENT:
            yield critical(
                node.at,
                f"the NameNode accepts connections, but does not answer ({reply.detail})",
                "it is frozen or overloaded, or its disk hangs: look at its machine and log, and"
                " restart it if it does not recover",
            )


def _first_trouble(node: NameNode) -> Reply[object] | None:
    asked: tuple[Reply[object], ...] = (node.datanodes, node.status)
    return next((reply for reply in asked if reply.contact is not Contact.NOT_ASKED), None)


def client_port_closed(cluster: Cluster) -> Iterator[Finding]:
    """Reports a NameNode that clients can't reach. DataNodes and controllers may not notice that,
    because they may use another address."""
    for node in cluster.namenodes():
        reply = node.datanodes
        if node.status.is_alive and reply.contact in (Contact.UNREACHABLE, Contact.SILENT):
            yield critical(
                node.at,
                f"it runs, but {node.addresses.rpc} {reply.contact.value} for clients"
                f" ({reply.detail})",
                "check dfs.namenode.rpc-address, dfs.namenode.rpc-bind-host and the firewall",
            )


def namenode_pages_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        if node.is_alive and node.page.contact in (Contact.UNREACHABLE, Contact.SILENT):
            yield warning(
                node.at,
                f"its web address {node.addresses.http} {node.page.contact.value}"
                f" ({node.page.detail}): other NameNodes can't exchange images with it",
                "check dfs.namenode.http-address, dfs.namenode.http-bind-host and the firewall",
            )


def no_active(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if service.actives or not any(node.is_alive for node in service.namenodes):
            continue
        if not all(node.state for node in service.namenodes if node.is_alive):
            continue  # A NameNode whose state is unknown may be active.
        states = ", ".join(
            f"{node.name}: {node.state.name.lower() if node.state else 'does not answer'}"
            for node in service.namenodes
        )
        yield critical(
            service.title,
            f"no NameNode is active ({states}): clients can neither read nor write",
            "`hdfsd haadmin -explain` shows what holds the failover up; without automatic failover,"
            " run `hdfsd haadmin -transitionToActive` for one of them",
        )


def two_actives(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if len(service.actives) > 1:
            names = " and ".join(node.at for node in service.actives)
            yield critical(
                service.title,
                f"{names} both report that they are active",
                "make all but one of them standby at once: `hdfsd haadmin -transitionToStandby`;"
                " then check that all have the same dfs.namenode.shared.edits.dir",
            )


def standby_unfit(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        reason = node.own_bean("Failover").get("Unfit")
        if reason:
            yield critical(
                node.at,
                f"this standby can never take over: {reason}",
                "keep the other NameNode active. If the cause is a feature that hdfsd lacks, remove"
                " it and save an image there. Then stop this NameNode, and run"
                " `hdfsd namenode -bootstrapStandby -force` on it",
            )


def standby_waits_for_journals(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        for node in () if service.actives else service.namenodes:
            if reason := node.own_bean("Failover").get("LackedJournals"):
                yield critical(
                    node.at,
                    f"it could not become active, and waits for JournalNodes: {reason}",
                    "bring back the JournalNodes that do not answer. Its controller tries again;"
                    " without one, repeat `hdfsd haadmin -transitionToActive`",
                )


def namenode_crashed(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        bean = node.own_bean("PlainRules")
        if cause := bean.get("LastCrash"):
            first = "wait until it has saved an image, and then " if bean.get("AwaitsImage") else ""
            yield warning(
                node.at,
                f"it has crashed ({cause}), and now runs with the plain rules, which are slower",
                f"report the crash with its log. For the fast paths, {first}restart it",
            )


def plain_rules_set(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        if node.own_bean("PlainRules").get("Configured"):
            yield advice(
                node.at,
                f"{PLAIN_RULES_KEY} is set, so the NameNode is slower and needs more memory",
                "once a release fixes the bug, unset the key and restart the NameNode",
            )


def namenode_unhealthy(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        if node.health.contact is Contact.REFUSED and not node.own_bean("Failover").get("Unfit"):
            yield critical(
                node.at,
                f"it is unhealthy: {node.health.detail}",
                "free space on the disks of dfs.namenode.name.dir, or repair them; it recovers by"
                " itself",
            )


def name_directory_failed(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        known = json.loads(node.bean("NameNodeInfo").get("NameDirStatuses") or "{}")
        rows = node.own_bean("Checkpoints").get("FailedDirectories") or ()
        causes = {row["Path"]: f": {row['Cause']}" for row in rows}
        for directory in known.get("failed") or ():
            yield warning(
                node.at,
                f"it no longer uses {directory}, which failed{causes.get(directory, '')}",
                "mount or repair the disk, or free space there, then run"
                " `hdfsd dfsadmin -restoreFailedStorage true`. That also fills an empty directory",
            )


def standby_not_ready(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        status = node.status.value
        if node.own_bean("Failover").get("Unfit"):
            continue  # Waiting does not help here, and `standby_unfit` gives the cure.
        if status and status.state is ServiceState.STANDBY and not status.ready:
            reason = " ".join(status.not_ready_reason.split())
            remedy = (
                "wait until it has caught up; if nothing changes, its log says what it waits for"
            )
            if status.in_safe_mode:
                remedy = _way_out_of_safe_mode(reason)
            elif fatal_obstacle(reason):
                reason, _, remedy = reason.partition(". ")
            yield warning(node.at, f"this standby could not become active now: {reason}", remedy)


def standby_lagging(cluster: Cluster) -> Iterator[Finding]:
    """Reports a standby that is far behind, or that makes no progress while the active NameNode is
    ahead."""
    for service in cluster.nameservices:
        leader = service.leader
        for node in service.namenodes:
            if leader is None or node is leader or _txid(node) < 0 or _txid(leader) < 0:
                continue
            if node.state is ServiceState.OBSERVER:
                continue
            lag = _txid(leader) - _txid(node)
            still_ms = number(node.bean("FSNamesystem"), "MillisSinceLastLoadedEdits")
            if lag > LAG_TXNS_MAX or (lag > 0 and (_stands_still(cluster, node, leader, still_ms))):
                yield warning(
                    node.at,
                    f"it is {lag} transactions behind {leader.name}, and a failover waits for them",
                    "its log says why; `hdfsd journal verify` checks the journal",
                )


def _stands_still(cluster: Cluster, node: NameNode, leader: NameNode, still_ms: int) -> bool:
    if "MillisSinceLastLoadedEdits" in node.bean("FSNamesystem"):
        return still_ms > LAG_MS_MAX
    period_ms = cluster.conf_of(node).get_duration_ms("dfs.ha.tail-edits.period", "s")
    before, leader_before = cluster.before(node), cluster.before(leader)
    if before is None or leader_before is None:
        return cluster.earlier is None  # The second look decides.
    known_period = cluster.conf_of(node).source("dfs.ha.tail-edits.period") != "default"
    if known_period and period_ms > cluster.wall_ms - (cluster.earlier or cluster).wall_ms:
        return False
    return _txid(node) == _txid(before) and _txid(node) < _txid(leader_before)


def observer_not_following(cluster: Cluster) -> Iterator[Finding]:
    """Reports an observer that is far behind, or that does not get the edits that it lacks."""
    for service in cluster.nameservices:
        if (leader := service.leader) is None:
            continue
        for node in service.namenodes:
            if node.state is not ServiceState.OBSERVER or _txid(node) < 0:
                continue
            lag = _txid(leader) - _txid(node)
            if lag > LAG_TXNS_MAX or (lag > 0 and _misses_edits(cluster, node, leader)):
                yield warning(
                    node.at,
                    f"this observer does not follow the journal: it is {lag} transactions behind"
                    f" {leader.name}, so its reads wait or are refused",
                    "its log says why, and `hdfsd journal verify` checks the journal. Until it is"
                    f" repaired, run `hdfsd haadmin -transitionToStandby -forcemanual {node.name}`",
                )


def _misses_edits(cluster: Cluster, node: NameNode, leader: NameNode) -> bool:
    """Returns whether an observer has applied nothing between two looks, although it was behind
    at the first, and its pause between two reads of the journal must have ended."""
    before, leader_before = cluster.before(node), cluster.before(leader)
    if cluster.earlier is None or before is None or leader_before is None:
        return cluster.earlier is None  # The second look decides.
    tail = TailSettings.from_configuration(cluster.conf_of(node))
    pause_ms = max(tail.period_ms, tail.backoff_max_ms)
    behind_ms = cluster.wall_ms - cluster.earlier.wall_ms
    # After a quiet time, the edits that the observer lacks may be much newer than its last one.
    still_ms = number(node.bean("FSNamesystem"), "MillisSinceLastLoadedEdits")
    is_overdue = behind_ms > pause_ms or still_ms > pause_ms + OBSERVER_QUIET_MS
    return is_overdue and _txid(node) == _txid(before) < _txid(leader_before)


def _txid(node: NameNode) -> int:
    """Returns the NameNode's last txid, or -1 if that is unknown."""
    try:
        known = json.loads(node.bean("NameNodeInfo").get("JournalTransactionInfo") or "{}")
        return int(known.get("LastAppliedOrWrittenTxId", -1))
    except ValueError, TypeError, AttributeError:
        return -1


def observer_missing(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        key = f"dfs.client.failover.proxy.provider.{service.name}"
        wants = (cluster.conf.get(key) or "") == Search.READING_OBSERVERS.value
        states = [node.state for node in service.namenodes]
        if wants and service.leader and ServiceState.OBSERVER not in states:
            yield advice(
                service.title,
                f"{key} lets clients read from observers, but there is none: they ask the active"
                " NameNode for everything",
                "run `hdfsd haadmin -transitionToObserver -forcemanual` for a standby, or start one"
                " with `hdfsd namenode -observer`",
            )


def safe_mode(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.actives():
        text = " ".join(str(node.bean("NameNodeInfo").get("Safemode") or "").split())
        if text:
            yield critical(
                node.at,
                f"the file system is read-only: {text}",
                _way_out_of_safe_mode(text),
            )


def _way_out_of_safe_mode(text: str) -> str:
    if "esources are low" in text:
        return "free space on the NameNode's disks, then run `hdfsd dfsadmin -safemode leave`"
    if "generation stamps in future" in text:
        return (
            "restore newer metadata if there is any. `-safemode leave` has no effect now; `hdfsd"
            " dfsadmin -safemode forceExit` ends safe mode, and deletes the newer blocks"
        )
    if "manually" in text:
        return "when the maintenance is over, run `hdfsd dfsadmin -safemode leave`"
    if "additional" in text:
        return (
            "start the DataNodes that are missing (`hdfsd dfsadmin -report -dead`); it ends by"
            " itself when their blocks are reported. `-safemode leave` abandons the missing blocks"
        )
    return "wait: it ends by itself when the DataNodes have reported their blocks"


def blocks_newer_than_metadata(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        found = number(node.bean("NameNodeStatus"), "BytesWithFutureGenerationStamps")
        if found:
            yield critical(
                node.at,
                f"DataNodes have {found} bytes in blocks that are newer than its metadata: it was"
                " restored from an older copy",
                "restore newer metadata if there is any; `hdfsd dfsadmin -safemode forceExit` gives"
                " up these blocks and deletes them",
            )


def event_loop_blocked(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        last = node.own_bean("EventLoop").get("Last") or ()
        recent = [s for s in last if cluster.wall_ms - s["WallMillis"] < STALLS_MS]
        # Only processor time counts: waiting for a processor is not the NameNode's fault.
        total_ms = sum(stall["CpuMillis"] for stall in recent)
        if total_ms > STALLS_MS * STALLED_SHARE_MAX:
            worst = max(recent, key=lambda stall: stall["CpuMillis"])
            yield warning(
                node.at,
                f"calls waited for {total_ms} ms within {STALLS_MS // 60_000} minutes, mostly for:"
                f" {worst['Name']}",
                "its log names each cause; look for clients that repeat this call",
            )


def upgrade_not_finalized(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.actives():
        if node.bean("NameNodeInfo").get("UpgradeFinalized") is False and not _rolling(node):
            yield advice(
                node.at,
                "an upgrade of the files is not finalized: deleted files still use space",
                "when everything works, run `hdfsd dfsadmin -finalizeUpgrade`",
            )


def rolling_upgrade_open(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.actives():
        days = (cluster.wall_ms - number(_rolling(node), "startTime")) // DAY_MS
        if _rolling(node) and days >= UPGRADE_DAYS_MAX:
            yield advice(
                node.at,
                f"a rolling upgrade began {days} days ago: deleted blocks still use space",
                "when everything works, run `hdfsd dfsadmin -rollingUpgrade finalize`",
            )


def _rolling(node: NameNode) -> dict[str, object]:
    return node.bean("NameNodeInfo").get("RollingUpgradeStatus") or {}


RULES = (
    two_actives,
    no_active,
    namenode_frozen,
    client_port_closed,
    blocks_newer_than_metadata,
    safe_mode,
    namenode_unhealthy,
    standby_unfit,
    standby_waits_for_journals,
    namenode_unreachable,
    name_directory_failed,
    namenode_crashed,
    namenode_pages_unreachable,
    standby_not_ready,
    standby_lagging,
    observer_not_following,
    event_loop_blocked,
    observer_missing,
    plain_rules_set,
    upgrade_not_finalized,
    rolling_upgrade_open,
)
PASSING = (
    two_actives,
    no_active,
    namenode_frozen,
    namenode_unreachable,
    namenode_pages_unreachable,
    client_port_closed,
    safe_mode,
    standby_not_ready,
    standby_lagging,
    observer_not_following,
)
"""The rules for states that are normal for a moment, as during a failover or right after a
start."""
