"""Data. A configuration and the state of its cluster at one moment, for `hdfsd doctor`.

Each daemon was asked several questions at once; each question has a `Reply` of its own, because a
daemon may answer only some of them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import JournalAddress, NameNodeAddresses, SharedEdits
from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import ElectionCopy
from hdfsd.failover.calls import ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.journal.rules.members import Membership, newest
from hdfsd.protocol.security.kerberos.causes import Cause

ElectionCopies = Mapping[str, Mapping[Address, ElectionCopy]]
"""This maps the znode of each election to the copy that each ZooKeeper server has of it."""
OURS = "hdfsd "
"""The prefix of an hdfsd daemon's version."""


class Contact(Enum):
    """The outcome of a request to a daemon."""

    ANSWERED = "answered"
    REFUSED = "answered with an error"
    FOREIGN = "is not the daemon that should be there"
    SILENT = "accepts connections, but does not answer"
    UNREACHABLE = "does not accept connections"
    NOT_ASKED = "was not asked"


@dataclass(frozen=True, slots=True)
class Reply[T_co]:
    contact: Contact = Contact.NOT_ASKED
    detail: str = ""
    """The error, if the reply has no value."""
    value: T_co | None = None
    cause: Cause | None = None
    """Why the two ends could not authenticate, if that is the error."""

    @property
    def is_alive(self) -> bool:
        """Whether the right daemon answers at all."""
        return self.contact in (Contact.ANSWERED, Contact.REFUSED)


def answered[T](value: T) -> Reply[T]:
    return Reply(Contact.ANSWERED, value=value)


Bean = Mapping[str, Any]
NO_BEAN: Bean = {}


@dataclass(frozen=True, slots=True)
class Page:
    """The /jmx page of a daemon, and the offset of its clock."""

    beans: Mapping[str, Bean]
    clock_ahead_ms: tuple[int, int] | None = None
    """The lower and upper bound of how far the daemon's clock is ahead of ours; None if the reply
    has no date."""

    def bean(self, name: str) -> Bean:
        return self.beans.get(name, NO_BEAN)


NO_PAGE = Page({})


def number(bean: Bean, key: str, default: int = 0) -> int:
    """Returns a numeric attribute of a bean, or `default` if it is missing or not a number."""
    value = bean.get(key)
    return int(value) if isinstance(value, int | float) else default


@dataclass(frozen=True, slots=True)
class DataNodeRow:
    """A DataNode in the report of a NameNode."""

    name: str
    """The data transfer address, by which administrators identify the DataNode."""
    http: Address
    host: str
    state: str
    """The AdminState, such as NORMAL, DECOMMISSION_INPROGRESS or DECOMMISSIONED."""
    is_dead: bool
    heard_ms: int
    """When the last heartbeat arrived, by the clock of the NameNode."""
    volumes: Sequence[tuple[int, int]] = ()
    """The capacity and the free bytes of each volume."""
    rack: str = ""


@dataclass(frozen=True, slots=True)
class NameNode:
    """The answers of a NameNode and of its failover controller."""

    addresses: NameNodeAddresses
    status: Reply[ServiceStatus] = Reply()
    """The HA status, which is requested only in a nameservice with HA."""
    health: Reply[None] = Reply()
    """The result of the health check: REFUSED, with the reason, if the NameNode is unhealthy."""
    datanodes: Reply[Sequence[DataNodeRow]] = Reply()
    page: Reply[Page] = Reply()
    settings: Reply[Configuration] = Reply()
    """The settings in effect, from /conf."""
    controller: Reply[Mapping[str, Any]] = Reply()
    """The controller's explanation of its state; Hadoop's controllers provide none."""
    own_login: Reply[None] = Reply()
    """A call with the user's own credentials, if the other calls have used a daemon's keytab."""
    errors: Reply[Sequence[tuple[int, str]]] = Reply()
    """The time and the text of its recent warnings and errors, newest first."""

    def logged(self, pattern: str, *, after_ms: int) -> str:
        """Returns the pattern's group in the newest error that matches it, or "" if none does."""
        for time_ms, text in self.errors.value or ():
            if time_ms > after_ms and (found := re.match(pattern, text)):
                return found[1]
        return ""

    @property
    def name(self) -> str:
        return self.addresses.node_id or str(self.addresses.rpc)

    @property
    def at(self) -> str:
        """The name and address, for messages."""
        known = self.addresses.node_id
        return f"{known} ({self.addresses.rpc})" if known else str(self.addresses.rpc)

    @property
    def is_alive(self) -> bool:
        return self.status.is_alive or self.datanodes.is_alive

    @property
    def state(self) -> ServiceState | None:
        """The HA state, or None if the NameNode does not answer."""
        if self.status.value is not None:
            return self.status.value.state
        if not self.is_alive:
            return None
        known = {state.name: state for state in ServiceState}
        return known.get(str(self.bean("NameNodeStatus").get("State")).upper())

    def bean(self, name: str) -> Bean:
        """Returns a bean that Hadoop's NameNode also has."""
        return (self.page.value or NO_PAGE).bean(f"Hadoop:service=NameNode,name={name}")

    def own_bean(self, name: str) -> Bean:
        """Returns a bean that only hdfsd's NameNode has."""
        return (self.page.value or NO_PAGE).bean(f"hdfsd:service=NameNode,name={name}")

    @property
    def version(self) -> str:
        return str(self.bean("NameNodeInfo").get("Version", ""))


@dataclass(frozen=True, slots=True)
class JournalNode:
    address: Address
    journal_id: str
    formatted: Reply[bool] = Reply()
    page: Reply[Page] = Reply()
    identity: str = ""
    """A JournalNode reports the same identity at all its addresses. The identity is empty if the
    JournalNode has not answered."""

    def bean(self) -> Bean:
        """Returns the journal's bean that Hadoop's JournalNode also has."""
        name = f"Hadoop:service=JournalNode,name=Journal-{self.journal_id}"
        return (self.page.value or NO_PAGE).bean(name)

    def own_bean(self) -> Bean:
        name = f"hdfsd:service=JournalNode,name=Journal-{self.journal_id}"
        return (self.page.value or NO_PAGE).bean(name)

    def info(self) -> Bean:
        return (self.page.value or NO_PAGE).bean("Hadoop:service=JournalNode,name=JournalNodeInfo")

    def formatted_by_page(self) -> bool | None:
        """Returns whether the page shows the journal as formatted, or None if it does not say."""
        try:
            journal = json.loads(self.info()["JournalsStatus"]).get(self.journal_id, {})
            return str(journal.get("Formatted")).lower() == "true"
        except KeyError, TypeError, ValueError, AttributeError:
            return None


@dataclass(frozen=True, slots=True)
class DataNode:
    """A live DataNode, with its row in the NameNode's report and its own /jmx page."""

    row: DataNodeRow
    page: Reply[Page] = Reply()

    def info(self) -> Bean:
        return (self.page.value or NO_PAGE).bean("Hadoop:service=DataNode,name=DataNodeInfo")

    def dataset(self) -> Bean:
        """Returns the attributes of both FSDatasetState beans. Only the one whose name ends with
        the id of the storage lists the failed volumes."""
        beans = (self.page.value or NO_PAGE).beans
        prefix = "Hadoop:service=DataNode,name=FSDatasetState"
        found = [bean for name, bean in beans.items() if name.startswith(prefix)]
        return {key: value for bean in found for key, value in bean.items()}

    def health(self) -> Bean:
        """Returns the bean that only hdfsd's DataNode has."""
        return (self.page.value or NO_PAGE).bean("hdfsd:service=DataNode,name=Health")

    def activity(self) -> Bean:
        beans = (self.page.value or NO_PAGE).beans
        prefix = "Hadoop:service=DataNode,name=DataNodeActivity"
        return next((bean for name, bean in beans.items() if name.startswith(prefix)), NO_BEAN)


@dataclass(frozen=True, slots=True)
class OtherDaemon:
    """A SecondaryNameNode, CheckpointNode, BackupNode or KMS."""

    role: str
    http: Address
    page: Reply[Page] = Reply()


@dataclass(frozen=True, slots=True)
class StoredPolicy:
    """A directory's policy of `hdfsd snapshots`, with the names of all its snapshots."""

    directory: str
    stored: bytes
    snapshots: Sequence[str]


@dataclass(frozen=True, slots=True)
class Nameservice:
    """One nameservice; its id is "" if none is configured."""

    name: str
    namenodes: Sequence[NameNode] = ()
    journal: SharedEdits | None = None
    journalnodes: Sequence[JournalNode] = ()
    datanodes: Sequence[DataNode] = ()
    others: Sequence[OtherDaemon] = ()
    bookies: Reply[Sequence[str]] = Reply()
    """The bookies that are registered in ZooKeeper."""
    size_doubt: str = ""
    """Why the number of JournalNodes behind a shared name is not certain."""
    snapshot_policies: Reply[Sequence[StoredPolicy]] = Reply()

    @property
    def title(self) -> str:
        return self.name or "the file system"

    @property
    def has_ha(self) -> bool:
        return len(self.namenodes) > 1

    @property
    def actives(self) -> Sequence[NameNode]:
        return [node for node in self.namenodes if node.state is ServiceState.ACTIVE]

    @property
    def leader(self) -> NameNode | None:
        """The active NameNode, if there is exactly one."""
        return self.actives[0] if len(self.actives) == 1 else None

    @property
    def majority(self) -> int:
        nodes = self.journal.nodes if isinstance(self.journal, JournalAddress) else ()
        return len(self.journalnodes or nodes) // 2 + 1

    @property
    def membership(self) -> Membership | None:
        """The highest record of its JournalNodes. A journal that was never changed has none."""
        records = []
        for node in self.journalnodes:
            with suppress(IllegalArgument):
                records.append(Membership.from_json(node.own_bean().get("Membership")))
        return newest(*records)


@dataclass(frozen=True, slots=True)
class Directory:
    """A directory of a daemon on this machine."""

    daemon: str
    path: str
    exists: bool = True
    error: str = ""
    """Why the directory can't be read."""
    hangs: bool = False
    """Whether its file system failed to answer in time."""
    user_pid: int = 0
    """The process that has locked the directory; 0 if it is not locked."""
    version: Mapping[str, str] | None = None
    """The properties in the directory's VERSION file; None if it has no such file."""
    edits_location: str = ""
    """The content of `current/hdfsd-journal` in a name directory."""
    total: int = 0
    free: int = 0
    wrong_owner: str = ""
    """The owner of the directory or of its `current`, if that is not the service user."""
    nameservice: str = ""
    """The nameservice whose images or edits the directory holds."""
    missing_mount: str = ""
    """The mount point of the disk on which the directory belongs, if that is not mounted."""
    is_read_only: bool = False
    only_edits: bool = False
    """Whether a NameNode keeps edits there, but no images."""
    image_txid: int | None = None
    """The last transaction of the newest image in a name directory."""


@dataclass(frozen=True, slots=True)
class Machine:
    """The facts about the machine that runs `hdfsd doctor`."""

    addresses: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """The IP addresses of each host name in the configuration; empty for a name that does not
    resolve."""
    mounts: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """The type and mount options of the file system of each directory that a rule checks."""
    directories: Sequence[Directory] = ()
    lockable_bytes: int | None = None
    """How much memory a process may lock here; None if there is no limit."""
    keytabs: Mapping[str, str] = field(default_factory=dict)
    """The error of each daemon of this machine that could not log in with its keytab."""
    doubtful_rules: Sequence[str] = ()
    """The doubts about the rules of access in this machine's files."""
    release: str = ""
    """The installed release of hdfsd."""
    outdated_processes: Sequence[str] = ()
    """The local processes that started before `release` was installed. Daemons that report their
    release over the network are not listed."""


@dataclass(frozen=True, slots=True)
class Cluster:
    conf: Configuration
    wall_ms: int = 0
    asked: bool = True
    """Whether the daemons were asked. If not, only the configuration was read."""
    nameservices: Sequence[Nameservice] = ()
    zookeepers: Sequence[tuple[Address, Reply[str]]] = ()
    """Each ZooKeeper server and the mode that it reports."""
    lease_servers: Sequence[tuple[str, Reply[bool]]] = ()
    """The URL of each server of etcd or Kubernetes, and whether it has the election's record."""
    election_copies: ElectionCopies = field(default_factory=dict)
    machine: Machine = field(default_factory=Machine)
    earlier: Cluster | None = None
    """The result of the first look, if this is the second look at faults that may be transient."""
    key_servers: Sequence[OtherDaemon] = ()

    def namenodes(self) -> Iterator[NameNode]:
        for service in self.nameservices:
            yield from service.namenodes

    def actives(self) -> Iterator[NameNode]:
        for service in self.nameservices:
            yield from service.actives

    def journalnodes(self) -> Iterator[JournalNode]:
        for service in self.nameservices:
            yield from service.journalnodes

    def datanodes(self) -> Iterator[DataNode]:
        """Yields each DataNode once, even if it serves several nameservices."""
        seen: set[str] = set()
        for service in self.nameservices:
            yield from (node for node in service.datanodes if node.row.name not in seen)
            seen.update(node.row.name for node in service.datanodes)

    def replies(self) -> Iterator[tuple[str, Reply[object]]]:
        """Yields the replies of all daemons that authenticate their callers, each with a name."""
        for node in self.namenodes():
            for reply in (node.datanodes, node.status, node.page, node.own_login):
                yield node.name, reply
            yield f"failover controller of {node.name}", node.controller
        for journal in self.journalnodes():
            for answer in (journal.formatted, journal.page):
                yield f"JournalNode {journal.address}", answer
        for datanode in self.datanodes():
            yield f"DataNode {datanode.row.name}", datanode.page
        for service in self.nameservices:
            yield from ((other.role, other.page) for other in service.others)

    def conf_of(self, node: NameNode) -> Configuration:
        """Returns a NameNode's settings. A running NameNode's own settings are preferred, because a
        client's configuration may lack some."""
        conf = node.settings.value or self.conf
        return conf.scoped(node.addresses.nameservice, node.addresses.node_id)

    @property
    def is_hadoops(self) -> bool:
        """Whether all NameNodes that answer are Hadoop's: hdfsd's limits do not matter then."""
        versions = [node.version for node in self.namenodes() if node.version]
        return bool(versions) and not any(OURS in version for version in versions)

    def before(self, node: NameNode) -> NameNode | None:
        """Returns the same NameNode as it was in the first look."""
        if self.earlier is None:
            return None
        return next((n for n in self.earlier.namenodes() if n.addresses == node.addresses), None)
