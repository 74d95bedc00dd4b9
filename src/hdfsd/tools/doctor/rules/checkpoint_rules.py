"""Core. Faults of checkpoints, and of the daemons that make them or keep a copy of the edits."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.tools.doctor.description import NO_PAGE, Cluster, Contact, NameNode, Nameservice, number
from hdfsd.tools.doctor.findings import Finding, critical, warning

TIMES_TOO_MANY = 3
"""The number of checkpoints that may be missed before a warning."""
UPLOAD_FAILURES_MAX = 3
QUEUED_BYTES_MAX = 32 << 20
"""The backlog at which a BackupNode is reported. A NameNode drops a BackupNode that is 64 MB
behind."""
SECONDARY = "Hadoop:service=SecondaryNameNode,name=SecondaryNameNodeInfo"
CHECKPOINTS = "hdfsd:service=SecondaryNameNode,name=Checkpoints"
STREAM = "hdfsd:service=NameNode,name=Stream"


def checkpoint_old(cluster: Cluster) -> Iterator[Finding]:
    """Reports NameNodes whose last image is old: the next start replays all edits since that
    image."""
    for service in cluster.nameservices:
        for node in service.actives:
            bean, conf = node.bean("FSNamesystem"), cluster.conf_of(node)
            txns = number(bean, "TransactionsSinceLastCheckpoint")
            txns_max = conf.get_int("dfs.namenode.checkpoint.txns") * TIMES_TOO_MANY
            period_ms = conf.get_duration_ms("dfs.namenode.checkpoint.period", "s")
            age_ms = cluster.wall_ms - number(bean, "LastCheckpointTime", cluster.wall_ms)
            is_old = txns > 1 and age_ms > TIMES_TOO_MANY * period_ms
            if txns > txns_max or (is_old and _up_ms(cluster, node) > period_ms):
                yield warning(
                    node.at,
                    f"its last image is {age_ms // 60_000} minutes and {txns} transactions old: the"
                    " next start takes that much longer",
                    _who_saves(service) + "; `hdfsd dfsadmin -saveNamespace` saves an image now",
                )


def _up_ms(cluster: Cluster, node: NameNode) -> int:
    """Returns how long a NameNode has been active. A cluster that was down for a while has an old
    image without any fault."""
    since = number(node.bean("NameNodeStatus"), "LastHATransitionTime")
    since = max(since, number(node.bean("NameNodeInfo"), "NNStartedTimeInMillis"))
    return cluster.wall_ms - since


def _who_saves(service: Nameservice) -> str:
    if service.has_ha:
        return "look at the log of the standby, which saves images"
    return "run a SecondaryNameNode (`hdfsd secondarynamenode`), which saves images"


def checkpoint_fails(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        if failure := node.own_bean("Checkpoints").get("LastFailure"):
            yield warning(
                node.at,
                f"it could not save its last image: {failure}",
                "free space on its disks, or repair what the message names",
            )


def image_not_taken(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        for row in node.own_bean("Checkpoints").get("Receivers") or ():
            if number(row, "Failures") > UPLOAD_FAILURES_MAX:
                yield warning(
                    node.at,
                    f"{row['NameNode']} did not accept its images {row['Failures']} times in a row:"
                    f" {row['Detail']}",
                    "if that NameNode is up, check dfs.namenode.http-address and its disks",
                )


def image_dropped(cluster: Cluster) -> Iterator[Finding]:
    """Reports images that fail their check. It follows the upload, so the sender logs success."""
    for node in cluster.namenodes():
        if dropped := node.own_bean("Checkpoints").get("LastDropped"):
            yield warning(
                node.at,
                f"it has deleted the new image of transaction {dropped['TxId']}, which it can't"
                f" load, so its edits are not purged: {dropped['Cause']}",
                "check the version and the dfs.image.* settings of the daemon that saves images,"
                " and this NameNode's disks",
            )


def name_file_damaged(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        for row in node.own_bean("Checkpoints").get("DamagedFiles") or ():
            yield warning(
                node.at,
                f"it has not been able to replace a damaged file yet: {row['Cause']}",
                f"check the disk of {row['Path']}; the NameNode's log says why repairs fail",
            )


def name_directory_hangs(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        for directory in node.own_bean("Checkpoints").get("HangingDirectories") or ():
            yield critical(
                node.at,
                f"the disk of {directory} does not answer, so it stores no edits or images",
                "repair that disk; if the NameNode is active, first run `hdfsd haadmin -failover`",
            )


def secondary_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        for daemon in service.others:
            if daemon.page.contact in (Contact.UNREACHABLE, Contact.SILENT, Contact.FOREIGN):
                yield warning(
                    f"{daemon.role} {daemon.http}",
                    f"it {daemon.page.contact.value} ({daemon.page.detail}): no images are saved",
                    f"start it on {daemon.http.host}, or correct its address in the configuration",
                )


def secondary_fails(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        for daemon in service.others:
            page = daemon.page.value or NO_PAGE
            info, own = page.bean(SECONDARY), page.bean(CHECKPOINTS)
            failure = own.get("LastFailure")
            period_ms = cluster.conf.get_duration_ms("dfs.namenode.checkpoint.period", "s")
            age_ms = number(info, "LastCheckpointDeltaMs")
            if failure:
                problem = f"its last checkpoint failed: {failure}"
            elif age_ms > TIMES_TOO_MANY * period_ms and own.get("UncheckpointedTransactions", 1):
                problem = f"its last checkpoint is {age_ms // 60_000} minutes old"
            else:
                continue
            yield warning(
                f"{daemon.role} {daemon.http}",
                problem,
                "its log has the reason; `hdfsd secondarynamenode -checkpoint force` tries again",
            )


def backup_behind(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.namenodes():
        for row in node.own_bean("Subordinates").get("Nodes") or ():
            if "Following" not in row:
                continue
            if not row["Following"]:
                problem = f"it gets no edits: {row['Reason']}"
            elif number(row, "QueuedBytes") > QUEUED_BYTES_MAX:
                problem = f"{row['QueuedBytes'] >> 20} MB of edits wait for it"
            else:
                continue
            yield critical(
                f"BackupNode {row['RpcAddress']}",
                f"{problem}. Its copy lacks the newest changes",
                "look at its log, disk and network; it fetches what it has missed by itself",
            )


def backup_not_in_sync(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        for daemon in service.others:
            stream = (daemon.page.value or NO_PAGE).bean(STREAM)
            lag = number(stream, "NameNodeTxId") - number(stream, "AppliedTxId")
            if stream and stream.get("State") != "in sync":
                yield warning(
                    f"{daemon.role} {daemon.http}",
                    f"it does not follow the NameNode: {stream.get('State')}, {lag} transactions"
                    " behind",
                    "wait while it catches up; its log says what it waits for",
                )


RULES = (
    backup_behind,
    name_directory_hangs,
    name_file_damaged,
    checkpoint_old,
    checkpoint_fails,
    secondary_fails,
    secondary_unreachable,
    image_not_taken,
    image_dropped,
    backup_not_in_sync,
)
PASSING = (backup_behind, backup_not_in_sync, name_file_damaged, secondary_unreachable)
"""The rules for states that are normal for a moment."""
