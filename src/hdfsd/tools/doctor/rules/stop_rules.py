"""Core. Decides whether machines may be stopped now, for `hdfsd ok-to-stop`.

Only what has answered counts as working, so a missing answer never leads to a yes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from hdfsd.base.config.nameservices import BookKeeperAddress, SharedDirectory
from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.ids import Address
from hdfsd.failover.reports.forecast import obstacle_of
from hdfsd.tools.doctor.description import (
    Cluster,
    Contact,
    DataNodeRow,
    NameNode,
    Nameservice,
    Reply,
)
from hdfsd.tools.doctor.ensembles import Ensemble
from hdfsd.tools.doctor.rules.failover_rules import AUTOMATIC, fencing_needs_the_machine, view_of
from hdfsd.tools.doctor.rules.namenode_rules import LAG_TXNS_MAX

HOSTS, NAMENODES, JOURNAL, LOCK, BLOCKS = "hosts", "namenodes", "journal", "lock", "blocks"
YES, NO, UNKNOWN = "yes", "no", "unknown"
IsStopping = Callable[[str], bool]
"""A function that says whether a host name or address belongs to a machine that is to stop."""


@dataclass(frozen=True, slots=True)
class Reason:
    """A reason against the stop."""

    area: str
    text: str
    is_certain: bool = True
    """False if something could not be verified."""
    nameservice: str = ""


@dataclass(frozen=True, slots=True)
class StopFacts:
    """The answers of one nameservice, with those that `hdfsd doctor` does not collect."""

    service: Nameservice
    views: Mapping[str, Reply[Mapping[str, Any]]] = field(default_factory=dict)
    """The page /stopImpact of each NameNode, by its name."""
    lock: Ensemble | None = None
    ledger_store: Ensemble | None = None
    """The ZooKeeper of the bookies."""
    bookies: Mapping[Address, bool] | None = None
    """Whether each registered bookie accepts connections; None if the bookies are unknown."""

    def hosts(self) -> Iterator[str]:
        yield from (node.addresses.rpc.host for node in self.service.namenodes)
        yield from (node.address.host for node in self.service.journalnodes)
        yield from (address.host for address in self.bookies or ())
        for row in datanode_rows(self.service):
            yield from names_of(row)
        for ensemble in filter(None, (self.lock, self.ledger_store)):
            yield from ensemble.hosts


def datanode_rows(service: Nameservice) -> Iterator[DataNodeRow]:
    for node in service.namenodes:
        yield from node.datanodes.value or ()


def names_of(row: DataNodeRow) -> tuple[str, str]:
    return row.name.rpartition(":")[0], row.host


def verdict_of(reasons: Sequence[Reason]) -> str:
    if any(reason.is_certain for reason in reasons):
        return NO
    return UNKNOWN if reasons else YES


def reasons_against(cluster: Cluster, facts: StopFacts, stops: IsStopping) -> list[Reason]:
    found = _Judge(cluster, facts, stops).reasons()
    return [replace(reason, nameservice=facts.service.name) for reason in found]


def _doubt(area: str, text: str) -> Reason:
    return Reason(area, text, is_certain=False)


class _Judge:
    def __init__(self, cluster: Cluster, facts: StopFacts, stops: IsStopping) -> None:
        self._cluster = cluster
        self._facts = facts
        self._service = facts.service
        self._stops = stops

    def reasons(self) -> Iterator[Reason]:
        active, nodes = self._service.leader, self._service.namenodes
        if active is None:
            states = (
                f"{n.name}: {n.state.name.lower() if n.state else n.datanodes.detail}"
                for n in nodes
            )
            text = f"exactly one NameNode must be active ({'; '.join(states)})"
            yield Reason(NAMENODES, text, all(node.state is not None for node in nodes))
            return
        fails_over = self._stops(active.addresses.rpc.host)
        yield from self._quorum(LOCK, self._facts.lock, is_needed=fails_over)
        if doubt := self._why_unknown(active):
            yield _doubt(NAMENODES, f"{active.name}: {doubt}")
            return
        if fails_over:
            yield from self._succession(active)
        elif active.health.contact is Contact.REFUSED:
            yield Reason(NAMENODES, f"{active.name} is unhealthy: {active.health.detail}")
        if isinstance(self._service.journal, SharedDirectory):
            yield from self._directory(self._service.journal.path)
        elif isinstance(self._service.journal, BookKeeperAddress):
            yield from self._quorum(JOURNAL, self._facts.ledger_store, is_needed=fails_over)
            yield from self._bookies(active)
        elif (record := self._service.membership) is not None and record.target:
            yield Reason(JOURNAL, "a change of the JournalNodes is unfinished")
        elif lack := self._lack_of_journalnodes(active):
            yield Reason(JOURNAL, f"{active.name}: {lack}")
        yield from self._blocks(active)

    def _view(self, node: NameNode) -> Mapping[str, Any]:
        return self._facts.views[node.name].value or {}

    def _why_unknown(self, node: NameNode) -> str:
        view = self._facts.views[node.name]
        for reply in (node.datanodes, node.settings):
            if reply.value is None:
                return f"it {reply.contact.value} ({reply.detail})"
        if view.value is None:
            return f"it does not show what the stop would do ({view.detail})"
        if node.state is None or view.value["state"] != node.state.name:
            return "its state is changing"
        return ""

    # NameNodes

    def _succession(self, active: NameNode) -> Iterator[Reason]:
        others = [n for n in self._service.namenodes if not self._stops(n.addresses.rpc.host)]
        if not others:
            yield Reason(NAMENODES, "no NameNode would be left")
        elif not self._cluster.conf_of(active).get_bool(AUTOMATIC):
            yield Reason(NAMENODES, f"{active.name} is active: run `hdfsd haadmin -failover` first")
        else:
            for finding in fencing_needs_the_machine(
                replace(self._cluster, nameservices=[self._service])
            ):
                yield Reason(NAMENODES, finding.problem)
            # Any candidate may win the lock, so each of them must be able to serve.
            candidates = [node for node in others if not obstacle_of(view_of(node))]
            for node in candidates or others:
                if reason := self._unfit(node, active):
                    text = f"{node.name} can't take over from {active.name}: {reason.text}"
                    yield replace(reason, text=text)

    def _unfit(self, node: NameNode, active: NameNode) -> Reason | None:
        if obstacle := obstacle_of(view_of(node)):
            return Reason(NAMENODES, obstacle)
        if doubt := self._why_unknown(node):
            return _doubt(NAMENODES, doubt)
        status, controller = node.status.value, node.controller.value
        if status is None or not controller:
            detail = node.status.detail or node.controller.detail or "its controller is Hadoop's"
            return _doubt(NAMENODES, f"its readiness is unknown ({detail})")
        own, leading = self._view(node), self._view(active)
        unheard = leading["blocks"]["remaining"] - own["blocks"]["remaining"]
        lag_txns = leading["txid"] - own["txid"]
        obstacles = (
            own["safe_mode"] and "it is in safe mode",
            status.not_ready_reason,
            controller.get("lock", {}).get("error"),
            lag_txns > LAG_TXNS_MAX and f"it is {lag_txns} transactions behind",
            unheard > 0 and f"it lacks the reports of {unheard} DataNodes",
            self._lack_of_journalnodes(node),
        )
        return next((Reason(NAMENODES, str(text)) for text in obstacles if text), None)

    # Journals and locks

    def _lack_of_journalnodes(self, node: NameNode) -> str:
        if not self._service.journalnodes:
            return ""
        learning = {
            str(n.address) for n in self._service.journalnodes if n.own_bean().get("Learning")
        }
        journals, absent = self._view(node)["journals"], []
        for journal, reason in journals.items():
            if self._stops(Address.parse(journal).host):
                absent.append(f"{journal}: it is to stop")
            elif reason or journal in learning:
                absent.append(f"{journal}: {reason or 'it does not vote yet'}")
        left = len(journals) - len(absent)
        if left > len(journals) // 2:
            return ""
        return f"it could use only {left} of {len(journals)} JournalNodes ({'; '.join(absent)})"

    def _quorum(self, area: str, ensemble: Ensemble | None, *, is_needed: bool) -> Iterator[Reason]:
        if ensemble is None:
            return
        left = sum(not any(map(self._stops, names)) for names in ensemble.serving)
        if ensemble.doubt:
            yield _doubt(area, f"{ensemble.name}: {ensemble.doubt}")
        elif left < ensemble.needed and (is_needed or any(map(self._stops, ensemble.hosts))):
            text = f"the quorum of {ensemble.name} is {ensemble.needed}, and {left} would be left"
            yield Reason(area, "; ".join((text, *ensemble.troubles)))

    def _directory(self, path: str) -> Iterator[Reason]:
        _, options = self._cluster.machine.mounts.get(path, ("", ""))
        if (server := re.search(r"(?:^|,)addr=([^,]+)", options)) is None:
            yield _doubt(
                JOURNAL, f"the server of {path} is unknown: ask on a machine that mounts it"
            )
        elif self._stops(server[1]):
            yield Reason(JOURNAL, f"{server[1]} serves the shared edits directory {path}")

    def _bookies(self, active: NameNode) -> Iterator[Reason]:
        if (bookies := self._facts.bookies) is None:
            yield _doubt(JOURNAL, "the addresses of the bookies are unknown")
            return
        copies = BookKeeperSettings.from_configuration(self._cluster.conf_of(active)).ack_quorum
        in_use = self._view(active)["journals"]
        running = (str(at) for at, is_up in bookies.items() if is_up and not self._stops(at.host))
        left = {bookie for bookie in running if not in_use.get(bookie)}
        absent = sorted({*in_use, *map(str, bookies)} - left)
        if len(left) < copies:
            yield Reason(JOURNAL, f"edits need {copies} bookies, and {len(left)} would be left")
        elif len(absent) >= copies:
            yield Reason(JOURNAL, f"some edits may be only on the bookies {', '.join(absent)}")

    # Blocks

    def _blocks(self, active: NameNode) -> Iterator[Reason]:
        view = self._view(active)
        blocks = view["blocks"]
        if count := blocks["unreadable"]:
            yield Reason(
                BLOCKS,
                f"{count} block{'s' * (count > 1)} would be unreadable; `hdfsd fsck -blockId"
                f" {blocks['example']}` shows one",
            )
        if blocks["writable"] < blocks["needed"]:
            yield Reason(
                BLOCKS,
                f"writers need {blocks['needed']} of the DataNodes, and {blocks['writable']}"
                " would be left",
            )
        if blocks["unreported"]:
            yield _doubt(BLOCKS, f"{active.name} has no block report of a DataNode that is to stop")
