"""Core. Faults of the shared edit log: missing, lagging or damaged JournalNodes, and too few
JournalNodes or bookies."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hdfsd.base.config.nameservices import (
    SHARED_EDITS,
    BookKeeperAddress,
    JournalAddress,
    SharedDirectory,
)
from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.ids import Address, Epoch
from hdfsd.journal.contact.tally import credible_committed
from hdfsd.journal.history import eras
from hdfsd.journal.rules.members import listed
from hdfsd.journal.rules.seats import is_vacant
from hdfsd.journal.rules.writer_state import MOVED_EPOCH
from hdfsd.tools.doctor.description import Cluster, Contact, JournalNode, Nameservice, number
from hdfsd.tools.doctor.findings import Finding, advice, critical, warning

LAG_MS_MAX = 60_000
SYNC_MICROS_MAX = 100_000
SYNCS_MIN = 10
"""The minimum number of syncs in a minute from which a slow disk can be recognised."""
FREE_BYTES_MIN = 1 << 20
"""The space that a JournalNode needs to begin a segment."""
FULL, READ_ONLY = "is full", "can't be written"
FORMAT_KEY = "dfs.journalnode.enable.sync.format"
SYNC_KEY = "dfs.journalnode.enable.sync"


def _each(cluster: Cluster) -> Iterator[tuple[Nameservice, JournalNode, str]]:
    for service in cluster.nameservices:
        for node in service.journalnodes:
            yield service, node, f"JournalNode {node.address}"


def journal_without_majority(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        usable = {
            node.identity or node.address for node in service.journalnodes if _is_usable(node)
        }
        if cluster.asked and service.journalnodes and len(usable) < service.majority:
            yield critical(
                service.title,
                f"only {len(usable)} of {len(service.journalnodes)} JournalNodes can accept edits,"
                f" and {service.majority} are needed: writes stop, and no NameNode can take over",
                "start the other JournalNodes before anything else; do not format them",
            )


def _is_usable(node: JournalNode) -> bool:
    return node.formatted.is_alive and node.formatted.value is not False and not _failure(node)


def _failure(node: JournalNode) -> str:
    """Returns why a journal can't be opened, or "". The JournalNode of such a journal also refuses
    the call that tells the address of its web page, so the cause usually has to be taken from that
    refusal."""
    cause, is_of_journal, _ = node.formatted.detail.partition(" ; journal id: ")
    if node.formatted.contact is Contact.REFUSED and is_of_journal:
        return cause
    return str(node.own_bean().get("Failure")) if node.own_bean().get("Failed") else ""


def journal_size_unknown(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if service.size_doubt and any(node.formatted.value for node in service.journalnodes):
            yield critical(
                service.title,
                f"the number of its JournalNodes is not certain: {service.size_doubt}",
                "correct this first, because no NameNode can start until then",
            )


def journalnode_listed_twice(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        first: dict[str, JournalNode] = {}
        for node in service.journalnodes:
            if node.identity and (twin := first.setdefault(node.identity, node)) is not node:
                yield critical(
                    f"JournalNode {node.address}",
                    f"it is the same JournalNode as {twin.address} and has no vote of its own, so"
                    " the journal tolerates fewer failures than it seems to",
                    f"correct the name service or {SHARED_EDITS}",
                )


def journalnode_unreachable(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        reply = node.formatted
        if is_vacant(node.address):
            yield warning(
                name,
                "the name service lists no address for it",
                "start the missing JournalNode, or add its address to the name",
            )
        elif reply.contact in (Contact.UNREACHABLE, Contact.SILENT):
            yield warning(
                name,
                f"it {reply.contact.value} ({reply.detail})",
                f"start `hdfsd journalnode` on {node.address.host}; it catches up by itself. If it"
                " lost its disk, run `hdfsd prepare journalnode` there first. If it ends because it"
                " can't write, repair its disk. If it runs, check whether its disk hangs",
            )


def journalnode_unformatted(cluster: Cluster) -> Iterator[Finding]:
    for service, node, name in _each(cluster):
        if node.formatted.value is False:
            yield critical(
                name,
                f"its journal {node.journal_id} is not formatted: it stores nothing",
                "run `hdfsd namenode -initializeSharedEdits` on the NameNode that was active last,"
                " or `hdfsd prepare namenode` if none has a namespace"
                if all(other.formatted.value is False for other in service.journalnodes)
                else "stop it, run `hdfsd prepare journalnode` there, and start it again",
            )


def journalnode_damaged(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        if (failure := _failure(node)) and not _disk_fault(node):
            yield critical(
                name,
                f"its journal {node.journal_id} can't be opened: {failure}",
                eras.CURE,
            )


def _disk_fault(node: JournalNode) -> str:
    """Returns FULL or READ_ONLY if the disk of a formatted journal takes no edits, or else ""."""
    free = number(node.own_bean(), "FreeBytes", FREE_BYTES_MIN)
    if "No space left" in _failure(node) or 0 <= free < FREE_BYTES_MIN:
        return FULL
    if "Read-only file system" in _failure(node) or (free < 0 and _is_usable(node)):
        return READ_ONLY
    return ""


def journal_disk_unwritable(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        if fault := _disk_fault(node):
            yield warning(
                name,
                f"the disk of its journal {node.journal_id} {fault}, so it can't store edits",
                "free space there; it then catches up by itself"
                if fault == FULL
                else "stop it, repair its disk, and start it again; it catches up by itself",
            )


def journal_awaits_good_copy(cluster: Cluster) -> Iterator[Finding]:
    """Reports that damage leaves too few witnesses for the recovery of a segment (R4)."""
    for service in cluster.nameservices:
        usable = [node for node in service.journalnodes if _is_usable(node)]
        damaged = [node for node in usable if any(one["InProgress"] for one in _damage(node))]
        if not len(usable) - len(damaged) < service.majority <= len(usable):
            continue
        absent = tuple(node.address for node in service.journalnodes if not _is_usable(node))
        names = listed(tuple(node.address for node in damaged))
        wait = f"bring back {listed(absent)}, which heals the journal. If it is gone for good, "
        yield critical(
            service.title,
            f"the last segment is damaged on {names}, and the others that answer may lack"
            " acknowledged edits: no NameNode can become active until"
            f" {service.majority} undamaged JournalNodes answer",
            f"{wait if absent else ''}stop the JournalNodes, and run `hdfsd journal salvage"
            f" {damaged[0].own_bean().get('Directory')}` on each; it says what would be lost",
        )


def _damage(node: JournalNode) -> Sequence[Mapping[str, Any]]:
    return node.own_bean().get("Damaged") or ()


def journal_segment_damaged(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        if damage := _damage(node):
            count = number(node.own_bean(), "DamagedSegments")
            yield warning(
                name,
                f"it has {count} damaged segment{'s' * (count > 1)}: {damage[-1]['Cause']}",
                "check its disk. It fetches a good copy as soon as another JournalNode offers one;"
                " if none has one, run `hdfsd dfsadmin -saveNamespace` before a NameNode"
                " restarts (with Hadoop, in safe mode)",
            )


def journalnode_of_other_history(cluster: Cluster) -> Iterator[Finding]:
    """Reports a JournalNode that has missed a rewind, or was rewound alone (Q8, Q9)."""
    for service in cluster.nameservices:
        for node in service.journalnodes:
            if node.own_bean().get("Diverged"):
                yield critical(
                    f"JournalNode {node.address}",
                    f"{eras.OTHER_ERA}: journal directories were put back to older copies, and it"
                    " may hold acknowledged edits that the others lack",
                    "keep its directory, whose edits `hdfsd oev` shows. To go on without them,"
                    f" {eras.CURE}",
                )
        known = _eras(service)
        diverged = eras.outvoted(known)
        is_settled = sum(map(_is_usable, service.journalnodes)) - len(diverged) >= service.majority
        for address in diverged if is_settled else ():
            yield critical(
                f"JournalNode {address}",
                f"{eras.OTHER_ERA}: it has missed a rollback or a restore, or has taken one alone",
                eras.CURE,
            )
        if diverged and not is_settled:
            yield critical(
                service.title,
                f"{listed(tuple(known))} have different histories, and no majority agrees on one:"
                " no NameNode can become active",
                "keep all journal directories, and start the missing JournalNodes. If none is"
                " missing, repeat the rollback or the restore on all of them",
            )


def _eras(service: Nameservice) -> dict[Address, int | None]:
    return {
        node.address: eras.era_at(Epoch(number(node.bean(), "LastPromisedEpoch")))
        for node in service.journalnodes
        if node.own_bean() and _is_usable(node)
    }


def journals_differ(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        segments = node.own_bean().get("Divergent") or ()
        if segments:
            yield critical(
                name,
                f"its finalized segments differ from those of the others: {', '.join(segments)}",
                "keep all journal directories, and run `hdfsd journal verify`; `hdfsd oev` shows"
                " which copy agrees with the image",
            )


def committed_edits_missing(cluster: Cluster) -> Iterator[Finding]:
    """Reports acknowledged transactions that a majority no longer has."""
    for service in cluster.nameservices:
        # The committed txid comes from the first look, so that it is older than the written txids.
        earlier = cluster.earlier.journalnodes() if cluster.earlier else service.journalnodes
        claims = [number(node.own_bean(), "CommittedTxId") for node in earlier]
        end = max((number(n.bean(), "LastWrittenTxId") for n in service.journalnodes), default=0)
        committed = credible_committed(claims, end, service.majority)
        # Hadoop's JournalNode caches its metrics for ten seconds, so they prove no loss.
        written = (
            number(node.bean(), "LastWrittenTxId") if node.own_bean() else committed
            for node in service.journalnodes
        )
        ends = sorted(written, reverse=True)
        is_whole = all(_is_usable(node) and not _damage(node) for node in service.journalnodes)
        if is_whole and ends[service.majority - 1 :]:
            durable = ends[service.majority - 1]
            if durable < committed:
                yield critical(
                    service.title,
                    f"transaction {committed} was acknowledged, but a majority of the JournalNodes"
                    f" has only those up to {durable}: disks have lost synced data",
                    "keep all journal directories, look for the missing copy, and run"
                    " `hdfsd journal verify`; a failover is refused meanwhile",
                )


def journal_abandoned(cluster: Cluster) -> Iterator[Finding]:
    """Reports a journal whose edits `namenode -initializeSharedEdits` has moved to another
    journal."""
    for service in cluster.nameservices:
        epochs = [number(node.bean(), "LastPromisedEpoch") for node in service.journalnodes]
        if sum(epoch >= MOVED_EPOCH for epoch in epochs) >= service.majority:
            yield critical(
                service.title,
                f"{SHARED_EDITS} names a journal whose edits were moved to another one: it accepts"
                " no writer",
                f"correct {SHARED_EDITS} here and on each NameNode that still has the old value,"
                " then run `hdfsd namenode -bootstrapStandby` there",
            )


def journal_change_unfinished(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        record = service.membership
        if record is not None and record.target:
            yield warning(
                service.title,
                f"the change of its JournalNodes to {listed(record.target)} is unfinished",
                "make a NameNode active, with a majority of the old and of the new JournalNodes up"
                if record.is_joint
                else "unless it is running, run `hdfsd journal resume` or `hdfsd journal undo`",
            )


def journal_members_outdated(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        record, nodes = service.membership, service.journalnodes
        if record is None or record.target:
            continue
        remedy = f"set {SHARED_EDITS} to {record.uri(nodes[0].journal_id)} on all machines"
        configured = service.journal.nodes if isinstance(service.journal, JournalAddress) else ()
        if set(record.members) != set(configured):
            problem = f"its JournalNodes have changed, and {SHARED_EDITS} is outdated"
            yield warning(service.title, problem, remedy)
            continue
        for node in nodes:
            if node.own_bean().get("SiteFileOutdated"):
                yield advice(
                    f"JournalNode {node.address}",
                    f"it runs with an outdated {SHARED_EDITS}, and refuses Hadoop's NameNodes",
                    f"{remedy}, and restart the JournalNodes one by one",
                )


def journalnode_learning(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        if node.own_bean().get("Learning"):
            yield warning(
                name,
                "it formatted itself from its peers and does not vote yet: a failover needs all"
                " others",
                "wait for the next segment, at most dfs.ha.log-roll.period; then check again",
            )


def journalnode_behind(cluster: Cluster) -> Iterator[Finding]:
    for service, node, name in _each(cluster):
        # A JournalNode of another history never catches up, and has a rule of its own.
        is_out = node.own_bean().get("Diverged") or node.address in eras.outvoted(_eras(service))
        if is_out or not _is_usable(node):
            continue
        excluded = _excluded(cluster, service, node)
        lag_txns = number(node.bean(), "CurrentLagTxns")
        lag_ms = number(node.own_bean(), "CurrentLagMillis")
        if excluded:
            yield warning(
                name,
                f"the active NameNode sends it no edits: {excluded}",
                "once the cause is gone, it takes part from the next segment on; see also its log",
            )
        elif lag_txns > 0 and (lag_ms > LAG_MS_MAX or _stands_still(cluster, node)):
            yield warning(
                name,
                f"it lacks {lag_txns} transactions that a majority has",
                "look at its disk and network; its log says what it waits for",
            )


def _excluded(cluster: Cluster, service: Nameservice, node: JournalNode) -> str:
    """Returns why the writer sends this JournalNode no edits, or "" if it does send them."""
    if service.leader is None:
        return ""
    for row in service.leader.own_bean("Failover").get("Journals") or ():
        if row["Journal"] == str(node.address) and not row["InSync"]:
            return str(row["Reason"])
    host, port = node.address.host, node.address.port
    for address in (host, *cluster.machine.addresses.get(host, ())):
        # Hadoop's NameNode has a bean for each JournalNode.
        channel = service.leader.bean(f"IPCLoggerChannel-{address.replace(':', '.')}-{port}")
        if str(channel.get("tag.IsOutOfSync")).lower() == "true":
            return "it has missed some edits"
    return ""


def _stands_still(cluster: Cluster, node: JournalNode) -> bool:
    """Returns whether a Hadoop JournalNode makes no progress. It does not report how long it has
    lagged, so two looks are compared."""
    if "CurrentLagMillis" in node.own_bean():
        return False
    if cluster.earlier is None:
        return True  # The second look decides.
    written = number(node.bean(), "LastWrittenTxId")
    return any(
        before.address == node.address and number(before.bean(), "LastWrittenTxId") == written
        for before in cluster.earlier.journalnodes()
    )


def journal_disk_slow(cluster: Cluster) -> Iterator[Finding]:
    for _, node, name in _each(cluster):
        bean = node.bean()
        micros = number(bean, "Syncs60s50thPercentileLatencyMicros")
        if micros > SYNC_MICROS_MAX and number(bean, "Syncs60sNumOps") >= SYNCS_MIN:
            yield warning(
                name,
                f"its disk needs {micros // 1000} ms to sync an edit: every write waits for the"
                " slower half of the JournalNodes",
                "put dfs.journalnode.edits.dir on a disk of its own, preferably an SSD",
            )


def few_journalnodes(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        count = len(service.journalnodes)
        if count in (1, 2):
            yield warning(
                service.title,
                f"it has {count} JournalNode{'s' * (count > 1)}: when one fails, writes stop",
                "run three or five, on different machines",
            )
        elif count and count % 2 == 0:
            yield advice(
                service.title,
                f"{count} JournalNodes survive no more failures than {count - 1}",
                "run an odd number",
            )


def journal_sync_off(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if service.journalnodes and not cluster.conf.get_bool(SYNC_KEY):
            yield advice(
                SYNC_KEY,
                "it is false: a JournalNode that was down never gets the edits that it missed",
                f"remove {SYNC_KEY}=false and restart the JournalNodes one by one",
            )


def journal_formats_itself(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if service.journalnodes and cluster.conf.get_bool(FORMAT_KEY):
            yield advice(
                FORMAT_KEY,
                "it is true in the configuration: the loss of a journal directory goes unnoticed",
                "remove it, and write it on the command line when a JournalNode is replaced",
            )


def few_bookies(cluster: Cluster) -> Iterator[Finding]:
    for service in cluster.nameservices:
        if not isinstance(service.journal, BookKeeperAddress) or not service.namenodes:
            continue
        reply = service.bookies
        if reply.contact is Contact.NOT_ASKED:
            continue
        settings = BookKeeperSettings.from_configuration(cluster.conf_of(service.namenodes[0]))
        count = len(reply.value or ())
        if reply.value is None:
            problem = f"the list of bookies can't be read from ZooKeeper: {reply.detail}"
            yield warning(service.title, problem, "check the servers in its journal's address")
        elif count < settings.ensemble_size:
            yield critical(
                service.title,
                f"{count} bookies are registered, and a new segment needs {settings.ensemble_size}",
                "start bookies; without any, check that `bookkeeper shell initnewcluster` was run",
            )
        elif count == settings.ensemble_size and settings.ack_quorum == settings.write_quorum:
            yield warning(
                service.title,
                f"{count} bookies are registered, and every edit needs an answer from"
                f" {settings.ack_quorum} of {settings.ensemble_size}: none can be replaced",
                "start another bookie, or lower"
                " dfs.namenode.bookkeeperjournal.ack.quorum-size below quorum-size",
            )


def shared_directory_mount(cluster: Cluster) -> Iterator[Finding]:
    """Reports mount options with which a NameNode sees another NameNode's writes too late, or loses
    its own."""
    for service in cluster.nameservices:
        if isinstance(service.journal, SharedDirectory):
            kind, options = cluster.machine.mounts.get(service.journal.path, ("", ""))
            bad = {"soft", "softerr", "nocto"} & set(options.split(","))
            if kind.startswith("nfs") and bad:
                yield critical(
                    service.journal.path,
                    f"the shared edits are mounted with {', '.join(sorted(bad))}",
                    "mount the directory hard and without nocto on all NameNodes",
                )


RULES = (
    journal_without_majority,
    journal_size_unknown,
    journalnode_listed_twice,
    journal_awaits_good_copy,
    committed_edits_missing,
    journal_abandoned,
    journal_change_unfinished,
    journal_members_outdated,
    journalnode_of_other_history,
    journals_differ,
    journalnode_damaged,
    journal_disk_unwritable,
    journalnode_unformatted,
    few_bookies,
    shared_directory_mount,
    journalnode_unreachable,
    journal_segment_damaged,
    journalnode_behind,
    journalnode_learning,
    few_journalnodes,
    journal_disk_slow,
    journal_sync_off,
    journal_formats_itself,
)
PASSING = (
    journal_without_majority,
    committed_edits_missing,
    journalnode_unreachable,
    journalnode_behind,
)
"""The rules for states that are normal for a moment."""
