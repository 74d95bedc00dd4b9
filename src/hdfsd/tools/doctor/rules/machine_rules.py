"""Core. Faults of this machine: directories that keep a daemon from starting, and full disks."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.config.nameservices import LOCAL, SHARED_EDITS
from hdfsd.base.storage import mount_points
from hdfsd.tools.doctor.description import Cluster, Contact, Directory, number
from hdfsd.tools.doctor.findings import Finding, critical, warning

FREE_SHARE_MIN = 0.05
MIB = 1 << 20
NAMENODE, DATANODE, JOURNALNODE = "NameNode", "DataNode", "JournalNode"


def _readable(cluster: Cluster) -> Iterator[Directory]:
    for directory in cluster.machine.directories:
        if directory.exists and not directory.error and not directory.hangs:
            yield directory


def _stopped(cluster: Cluster) -> Iterator[tuple[Directory, object]]:
    """Yields the directories of daemons that do not listen, each with the address where its daemon
    should listen."""
    addresses: dict[str, object] = {
        f"{NAMENODE} {node.name}": node.addresses.rpc
        for node in cluster.namenodes()
        if node.datanodes.contact is Contact.UNREACHABLE and not node.is_alive
    }
    for journal in cluster.journalnodes():
        if journal.formatted.contact is Contact.UNREACHABLE:
            addresses[f"{JOURNALNODE} {journal.address}"] = journal.address
    for directory in cluster.machine.directories:
        if directory.daemon in addresses and not directory.error and not directory.hangs:
            yield directory, addresses[directory.daemon]


def _of_stopped_namenodes(cluster: Cluster) -> Iterator[tuple[str, list[Directory]]]:
    """Yields each NameNode that does not listen, with its directories for images."""
    found: dict[str, list[Directory]] = {}
    for directory, _ in _stopped(cluster):
        if directory.daemon.startswith(NAMENODE) and not directory.only_edits:
            found.setdefault(directory.daemon, []).append(directory)
    yield from found.items()


def namenode_not_formatted(cluster: Cluster) -> Iterator[Finding]:
    """Reports NameNodes that do not run, and have no formatted directory. One is enough, because a
    start fills the others."""
    for daemon, directories in _of_stopped_namenodes(cluster):
        if all(directory.version is None for directory in directories):
            for directory in directories:
                yield critical(
                    daemon,
                    f"it can't start: {directory.path} "
                    + ("is not formatted" if directory.exists else "does not exist"),
                    "mount the disk if it is missing. Otherwise run `hdfsd prepare namenode`,"
                    " which copies the namespace from another NameNode, or creates one if the"
                    " cluster has none. Then start it",
                )


def namenode_outdated(cluster: Cluster) -> Iterator[Finding]:
    """Reports NameNodes that do not run, and whose images are older than the journal's edits."""
    for daemon, directories in _of_stopped_namenodes(cluster):
        txids = [one.image_txid for one in directories if one.image_txid is not None]
        others = (
            node.own_bean("Checkpoints")
            for service in cluster.nameservices
            if service.name == directories[0].nameservice
            for node in service.namenodes
        )
        kept = max((number(bean, "JournalPurgedBeforeTxId") for bean in others), default=0)
        if txids and max(txids) + 1 < kept and not any(one.user_pid for one in directories):
            yield critical(
                daemon,
                f"its newest image ends at transaction {max(txids)}, and the journal keeps only the"
                f" segments that reach {kept}: it may be unable to catch up",
                "if it ends again after a start, keep it stopped, run"
                " `hdfsd namenode -bootstrapStandby -force` on it, and start it",
            )


def disk_read_only(cluster: Cluster) -> Iterator[Finding]:
    """Reports only the directories of stopped daemons. A running daemon reports its own, and this
    command may see a read-only view of them, as in a container."""
    for directory, _ in _stopped(cluster):
        if directory.is_read_only:
            yield warning(
                directory.daemon,
                f"the file system of {directory.path} is read-only",
                "repair the disk and mount it again; the kernel's log says what has failed. Then"
                " start the daemon",
            )


def directory_of_another_user(cluster: Cluster) -> Iterator[Finding]:
    for directory in _readable(cluster):
        if directory.wrong_owner and not directory.user_pid:
            yield warning(
                directory.daemon,
                f"{directory.path} belongs to {directory.wrong_owner}, so the service can't use it",
                "give it and everything below it to the service user with `chown -R`",
            )


def directory_in_use(cluster: Cluster) -> Iterator[Finding]:
    for directory, address in _stopped(cluster):
        if directory.user_pid:
            yield warning(
                directory.daemon,
                f"process {directory.user_pid} uses {directory.path}, but nothing answers at"
                f" {address}",
                "if it is another daemon, stop it, or correct the directory in the configuration."
                " If it is this daemon, it is still starting, is frozen or listens elsewhere: see"
                " its log",
            )


def directory_hangs(cluster: Cluster) -> Iterator[Finding]:
    for directory in cluster.machine.directories:
        if directory.hangs:
            yield critical(
                directory.daemon,
                f"the file system of {directory.path} does not answer",
                "repair the mount or its file server; daemons go on or start again by themselves",
            )


def disk_not_mounted(cluster: Cluster) -> Iterator[Finding]:
    for directory in cluster.machine.directories:
        if point := directory.missing_mount:
            problem = f"the disk of {directory.path} is not mounted"
            remedy = mount_points.remedy(directory.path, point)
            if directory.version is not None:
                problem += ", and the daemon has stored data on the file system below"
                remedy = f"stop the daemon, move that data aside, and {remedy}"
            yield warning(directory.daemon, problem, remedy)


def directories_of_two_clusters(cluster: Cluster) -> Iterator[Finding]:
    """Reports directories that belong to another cluster than the running NameNodes or the other
    directories. The nameservices of a federation share only the cluster id."""
    cluster_ids: dict[str, str] = {}
    namespace_ids: dict[str, dict[str, str]] = {}
    for node in cluster.namenodes():
        if cluster_id := node.bean("NameNodeInfo").get("ClusterId"):
            cluster_ids.setdefault(str(cluster_id), node.name)
    for directory in _readable(cluster):
        own = namespace_ids.setdefault(directory.nameservice, {})
        for key, known in (("clusterID", cluster_ids), ("namespaceID", own)):
            found = (directory.version or {}).get(key)
            if found is None:
                continue
            if known and found not in known:
                other, owner = next(iter(known.items()))
                yield critical(
                    directory.daemon,
                    f"{directory.path} has {key} {found}, but {owner} has {other}: the daemon can't"
                    " use it",
                    "correct the setting; empty the directory only if its data is not needed",
                )
                break
            known.setdefault(found, directory.path)


def edits_elsewhere(cluster: Cluster) -> Iterator[Finding]:
    """Reports that the journal was changed in the configuration, but the edits were not moved."""
    for node in cluster.namenodes():
        configured = cluster.conf_of(node).get(SHARED_EDITS) or LOCAL
        for directory in _readable(cluster):
            there = directory.edits_location
            if directory.daemon != f"{NAMENODE} {node.name}":
                continue
            if there and (there == LOCAL) != (configured == LOCAL):
                yield critical(
                    directory.daemon,
                    f"its edits are in {_place(there)}, but {SHARED_EDITS} is {configured}",
                    "stop all NameNodes and run `hdfsd namenode -initializeSharedEdits`, or restore"
                    f" the old value of {SHARED_EDITS}",
                )


def _place(location: str) -> str:
    return "its own directories" if location == LOCAL else location


def memory_not_lockable(cluster: Cluster) -> Iterator[Finding]:
    """Reports a DataNode that can't start because it may not lock as much memory as is
    configured."""
    key = "dfs.datanode.max.locked.memory"
    wanted, allowed = cluster.conf.get_size(key, 0), cluster.machine.lockable_bytes
    for directory in _readable(cluster):
        is_stopped = directory.daemon.startswith(DATANODE) and not directory.user_pid
        if is_stopped and allowed is not None and wanted > allowed:
            yield warning(
                directory.daemon,
                f"it does not run, and {key} is {wanted}, but processes may lock only {allowed}"
                " bytes here",
                f"raise `ulimit -l` for the DataNode, or lower {key}",
            )
            return


def disk_nearly_full(cluster: Cluster) -> Iterator[Finding]:
    """Reports nearly full disks of the NameNodes and JournalNodes on this machine. DataNodes are
    meant to fill their disks."""
    reserved = cluster.conf.get_size("dfs.namenode.resource.du.reserved")
    for directory in _readable(cluster):
        if directory.daemon.startswith(DATANODE) or not directory.total:
            continue
        if directory.free < max(2 * reserved, directory.total * FREE_SHARE_MIN):
            yield warning(
                directory.daemon,
                f"the disk of {directory.path} has {directory.free // MIB} MiB left",
                f"free space: with less than {reserved // MIB} MiB a NameNode stops being active,"
                " and a JournalNode without space accepts no edits",
            )


RULES = (
    directory_hangs,
    disk_not_mounted,
    namenode_not_formatted,
    namenode_outdated,
    disk_read_only,
    directories_of_two_clusters,
    edits_elsewhere,
    directory_of_another_user,
    directory_in_use,
    memory_not_lockable,
    disk_nearly_full,
)
