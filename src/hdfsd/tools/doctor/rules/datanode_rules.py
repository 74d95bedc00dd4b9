"""Core. Faults of DataNodes and blocks: missing, under-replicated and misplaced blocks, dead and
silent DataNodes, unknown racks, failed and full disks."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any

from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK
from hdfsd.tools.doctor.description import Cluster, DataNode, NameNode, Nameservice, number
from hdfsd.tools.doctor.findings import Finding, advice, critical, warning

FREE_SHARE_MIN = 0.1
LEAVING = "DECOMMISSION_INPROGRESS"
IN_SERVICE = "NORMAL"
MAY_BE_AWAY = ("DECOMMISSIONED", "IN_MAINTENANCE")


def _leaders(cluster: Cluster) -> Iterator[tuple[Nameservice, NameNode]]:
    for service in cluster.nameservices:
        if service.leader is not None:
            yield service, service.leader


def _count(node: NameNode | None, key: str) -> int:
    return number(node.bean("FSNamesystem"), key) if node is not None else 0


def blocks_missing(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        count, groups = _count(leader, "MissingBlocks"), _count(leader, "MissingECBlockGroups")
        if count:
            lost = [f"{count - groups} blocks have no replica"] if count > groups else []
            lost += [f"{groups} block groups have too few units"] if groups else []
            yield critical(
                service.title,
                f"{', and '.join(lost)}: their files can't be read",
                "start every DataNode that is down, and remount failed disks. `hdfsd fsck /"
                " -list-corruptfileblocks` names the files; if no replica is left, restore them"
                " from a backup",
            )


def open_blocks_with_one_replica(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        count = _count(leader, "OpenBlocksWithOneReplica")
        # Rule too-few-datanodes reports a cluster that has only one DataNode.
        if count and len(leader.datanodes.value or ()) != 1:
            yield critical(
                service.title,
                f"{count} open blocks have only one replica: the loss of its machine would destroy"
                " acknowledged bytes",
                "bring missing DataNodes back, and let the writers close their files, because only"
                " closed blocks are copied. `hdfsd fsck / -openforwrite -files -blocks -locations`"
                " shows the files, and `hdfsd debug recoverLease -path FILE` closes one by force",
            )


def open_files_damaged(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        bean = leader.own_bean("OpenFiles")
        if count := number(bean, "DamagedBlocks"):
            paths = ", ".join(map(str, bean.get("DamagedFiles") or ()))
            if "Withheld" in bean:
                paths = "only administrators see their names"
            yield critical(
                service.title,
                f"{count} open files can be neither read to their end nor closed, because all"
                f" replicas of their last block that answer are damaged: {paths}",
                "start every DataNode that is down, and run `hdfsd debug recoverLease -path FILE`."
                " If the file stays open, the DataNodes' logs say `the first N bytes of PATH are"
                " good`. To give up the rest, stop the DataNode with the largest N, run"
                " `truncate -s N PATH`, start it, and recover the lease again",
            )


def blocks_corrupt(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        count = _count(leader, "CorruptBlocks")
        if count:
            yield warning(
                service.title,
                f"{count} blocks have a damaged replica",
                "wait while they are copied from a good replica; if the number does not fall, none"
                " is left. Replace the disks that damage data",
            )


def blocks_under_replicated(cluster: Cluster) -> Iterator[Finding]:
    """Reports under-replicated blocks, but only if their number does not fall: the NameNode copies
    them continuously. The bean also counts missing and misplaced blocks, which have own rules."""
    for service, leader in _leaders(cluster):
        count, before = (
            _count(node, "UnderReplicatedBlocks")
            - _count(node, "MissingBlocks")
            - _count(node, "BadlyDistributedBlocks")
            for node in (leader, cluster.before(leader))
        )
        if count > 0 and (cluster.earlier is None or count >= before):
            yield warning(
                service.title,
                f"{count} blocks have fewer replicas than they should",
                "bring missing DataNodes back; otherwise they are copied to others, if there are"
                " enough with free space. `hdfsd dfsadmin -metasave FILE` lists the blocks",
            )


def blocks_misplaced(cluster: Cluster) -> Iterator[Finding]:
    """Reports misplaced blocks, but only if their number does not fall."""
    for service, leader in _leaders(cluster):
        count = _count(leader, "BadlyDistributedBlocks")
        before = _count(cluster.before(leader), "BadlyDistributedBlocks")
        if count and (cluster.earlier is None or count >= before):
            yield warning(
                service.title,
                f"{count} blocks are in too few racks or upgrade domains",
                "they are copied if another rack or domain has free space of the right storage"
                " type. `hdfsd fsck /` names the files",
            )


def topology_script_fails(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        for node in service.namenodes:
            if count := _count(node, "NumUnresolvedHosts"):
                yield warning(
                    service.title,
                    f"the topology script of {node.name} has failed for {count} hosts of DataNodes",
                    "correct the script; the NameNode's log has its error. Misplaced blocks are"
                    " not repaired until it works",
                )


def datanode_without_rack(cluster: Cluster) -> Iterator[Finding]:
    for _, leader in _leaders(cluster):
        live = [row for row in leader.datanodes.value or () if not row.is_dead]
        without = [row for row in live if row.rack == DEFAULT_RACK]
        for row in without if len(without) < len(live) else ():
            yield warning(
                f"DataNode {row.name}",
                f"it is in {DEFAULT_RACK}, which counts as a rack of its own beside the others",
                "add it to the topology table or script, then run `hdfsd dfsadmin -refreshNodes`",
            )


def racks_differ(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        racks = {row.name: row.rack for row in leader.datanodes.value or () if not row.is_dead}
        for other in service.namenodes:
            for row in other.datanodes.value or ():
                if not row.is_dead and (known := racks.get(row.name, row.rack)) != row.rack:
                    yield warning(
                        f"DataNode {row.name}",
                        f"it is in {known} for {leader.name}, but in {row.rack} for {other.name}",
                        "install the same topology table or script on all NameNodes, then run"
                        " `hdfsd dfsadmin -refreshNodes`",
                    )


def no_datanode(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        rows = leader.datanodes.value
        if rows is not None and all(row.is_dead for row in rows):
            yield critical(
                service.title,
                "no DataNode is live: files can neither be read nor written",
                "start `hdfsd datanode`. If it runs, its log says why it does not register, for"
                " example because its directories belong to another cluster",
            )


def datanode_dead(cluster: Cluster) -> Iterator[Finding]:
    for _, leader in _leaders(cluster):
        for row in leader.datanodes.value or ():
            if row.is_dead and row.state not in MAY_BE_AWAY:
                yield warning(
                    f"DataNode {row.name}",
                    f"{leader.name} has declared it dead after a long time without a heartbeat",
                    f"start `hdfsd datanode` on {row.host}, or take it out of dfs.hosts if it is"
                    " gone for good",
                )


def datanode_stale(cluster: Cluster) -> Iterator[Finding]:
    for _, leader in _leaders(cluster):
        # The count comes from the NameNode, because its clock may differ from ours.
        count = _count(leader, "StaleDataNodes")
        live = [row for row in leader.datanodes.value or () if not row.is_dead]
        stale = [row.name for row in sorted(live, key=lambda row: row.heard_ms)[:count]]
        for name in stale:
            yield warning(
                f"DataNode {name}",
                f"{leader.name} has had no heartbeat from it for a while, and avoids it",
                "look at its machine: it may be frozen or overloaded, or a disk hangs",
            )
        for name in leader.own_bean("Suspicion").get("DataNodes") or ():
            if name not in stale:
                yield warning(
                    f"DataNode {name}",
                    f"{leader.name} suspects and avoids it: it is silent, or loses many packets",
                    "look at its machine and its network link; the NameNode's log has the reason",
                )


def datanode_slow(cluster: Cluster) -> Iterator[Finding]:
    """Reports DataNodes that their peers find slow. This needs dfs.datanode.peer.stats.enabled."""
    for _, leader in _leaders(cluster):
        for row in json.loads(leader.bean("NameNodeStatus").get("SlowPeersReport") or "[]"):
            reports = len(row.get("SlowPeerLatencyWithReportingNodes") or ())
            yield warning(
                f"DataNode {row['SlowNode']}",
                f"{reports} other DataNodes need much longer to send data to it than to most nodes",
                "look at its network card, cable and load: it slows down all writes through it",
            )


def disk_slow(cluster: Cluster) -> Iterator[Finding]:
    for _, leader in _leaders(cluster):
        for row in json.loads(leader.bean("NameNodeStatus").get("SlowDisksReport") or "[]"):
            yield warning(
                f"disk {row['SlowDiskID']}",
                "it is much slower than the other disks of its DataNode",
                "check it with smartctl, and replace it before it fails",
            )


def datanode_unknown_to_standby(cluster: Cluster) -> Iterator[Finding]:
    """Reports DataNodes that are not live on a standby: after a failover, their blocks would be
    missing."""
    for service, leader in _leaders(cluster):
        live = {row.name: row for row in leader.datanodes.value or () if not row.is_dead}
        for other in service.namenodes:
            if other is leader or other.datanodes.value is None:
                continue
            known = {row.name for row in other.datanodes.value if not row.is_dead}
            for name in live.keys() - known:
                yield critical(
                    f"DataNode {name}",
                    f"it is live for {leader.name}, but {other.name} does not know it: after a"
                    " failover, its blocks would be missing",
                    f"check that {live[name].host} reaches {other.addresses.for_servers}, and that"
                    " its configuration names all NameNodes",
                )


def host_lists_differ(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        states = {row.name: row.state for row in leader.datanodes.value or ()}
        for other in service.namenodes:
            for row in other.datanodes.value or ():
                known = states.get(row.name, row.state)
                if other is not leader and (known == IN_SERVICE) != (row.state == IN_SERVICE):
                    yield warning(
                        f"DataNode {row.name}",
                        f"it is {known} for {leader.name}, but {row.state} for {other.name}",
                        "write the same files for dfs.hosts and dfs.hosts.exclude on all NameNodes,"
                        " then run `hdfsd dfsadmin -refreshNodes`",
                    )


def too_few_datanodes(cluster: Cluster) -> Iterator[Finding]:
    """Reports fewer DataNodes than dfs.replication: new files lack replicas, and a decommission
    can't finish."""
    for service, leader in _leaders(cluster):
        rows = [row for row in leader.datanodes.value or () if not row.is_dead]
        usable = sum(row.state == IN_SERVICE for row in rows)
        wanted = cluster.conf.get_int("dfs.replication")
        if rows and usable < wanted:
            leaving = sum(row.state == LEAVING for row in rows)
            never = f"; the decommission of {leaving} can never finish" if leaving else ""
            yield warning(
                service.title,
                f"dfs.replication is {wanted}, but only {usable} DataNodes accept blocks: new files"
                f" have too few replicas{never}",
                "add DataNodes, or lower dfs.replication and run `hdfsd dfs -setrep`",
            )


def volume_failed(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.datanodes():
        count = number(node.dataset(), "NumFailedVolumes")
        if count:
            paths = ", ".join(map(str, node.dataset().get("FailedStorageLocations") or ()))
            yield warning(
                f"DataNode {node.row.name}",
                f"{count} of its volumes failed: {paths or 'its log names them'}",
                "stop the DataNode, repair the disk or mount an empty one, and start it",
            )


def volume_hangs(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.datanodes():
        for volume in node.health().get("HangingVolumes") or ():
            yield warning(
                f"DataNode {node.row.name}",
                f"its volume {volume.get('Path')} hangs: it has not answered in time for"
                f" {number(volume, 'Millis') // 1000} s",
                "look at the disk and the kernel's log. New blocks avoid the volume until it"
                " answers, and it fails after dfs.datanode.disk.check.timeout",
            )


def domain_socket_not_served(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.datanodes():
        if reason := node.health().get("DomainSocketFailure"):
            yield warning(
                f"DataNode {node.row.name}",
                f"it serves no short-circuit reads, so clients read over TCP: {reason}",
                "give dfs.domain.socket.path a directory that only root and the DataNode's user"
                " can change, then restart the DataNode",
            )


def cluster_nearly_full(cluster: Cluster) -> Iterator[Finding]:
    for service, leader in _leaders(cluster):
        total, free = _count(leader, "CapacityTotal"), _count(leader, "CapacityRemaining")
        if total and free < total * FREE_SHARE_MIN:
            yield critical(
                service.title,
                f"{100 * free // total} % of its capacity is free ({free >> 30} GiB)",
                "add DataNodes or volumes, or delete files, trash and old snapshots",
            )


def volume_nearly_full(cluster: Cluster) -> Iterator[Finding]:
    """Reports volumes that are nearly full, unless the whole cluster is: that has a rule of its
    own."""
    full = {finding.subject for finding in cluster_nearly_full(cluster)}
    for service, leader in _leaders(cluster):
        paths = {node.row.name: _fullest_volume(node) for node in service.datanodes}
        for row in leader.datanodes.value or ():
            for total, free in () if service.title in full or row.is_dead else row.volumes:
                if free < total * FREE_SHARE_MIN:
                    yield warning(
                        f"DataNode {row.name}",
                        f"{paths.get(row.name) or 'a volume'} is nearly full:"
                        f" {100 * free // total} % is free",
                        "new blocks go elsewhere. Delete files of other programs there, or add a"
                        " volume to dfs.datanode.data.dir",
                    )


def _fullest_volume(node: DataNode) -> str:
    """Returns the path of the volume with the least free space, or "" if the DataNode does not
    report its volumes."""
    volumes: Mapping[str, Any] = json.loads(node.info().get("VolumeInfo") or "{}")
    return min(volumes, key=lambda path: number(volumes[path], "freeSpace"), default="")


def cache_full(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.datanodes():
        total = number(node.dataset(), "CacheCapacity")
        used = number(node.dataset(), "CacheUsed")
        if total and used > total * (1 - FREE_SHARE_MIN):
            yield advice(
                f"DataNode {node.row.name}",
                f"{used >> 20} of {total >> 20} MiB for files in memory are used: no more fit",
                "raise dfs.datanode.max.locked.memory, or remove directives with"
                " `hdfsd cacheadmin -removeDirective`",
            )


def damaged_blocks_found(cluster: Cluster) -> Iterator[Finding]:
    for node in cluster.datanodes():
        count = number(node.activity(), "BlockVerificationFailures")
        if count:
            yield advice(
                f"DataNode {node.row.name}",
                f"{count} checks of blocks found damaged data since it started",
                "the blocks are copied from good replicas; replace the disk if the number grows",
            )


RULES = (
    blocks_missing,
    no_datanode,
    datanode_unknown_to_standby,
    open_files_damaged,
    open_blocks_with_one_replica,
    cluster_nearly_full,
    blocks_corrupt,
    datanode_dead,
    datanode_stale,
    datanode_slow,
    disk_slow,
    volume_failed,
    volume_hangs,
    domain_socket_not_served,
    blocks_under_replicated,
    blocks_misplaced,
    topology_script_fails,
    datanode_without_rack,
    racks_differ,
    too_few_datanodes,
    volume_nearly_full,
    host_lists_differ,
    damaged_blocks_found,
    cache_full,
)
PASSING = (
    blocks_missing,
    open_files_damaged,
    open_blocks_with_one_replica,
    no_datanode,
    datanode_unknown_to_standby,
    datanode_stale,
    blocks_corrupt,
    blocks_under_replicated,
    blocks_misplaced,
    racks_differ,
    too_few_datanodes,
    host_lists_differ,
)
"""The rules for states that are normal for a moment, as right after a start or a write."""
