"""Data. The members of a cluster: nameservices, their NameNodes and their journal.

A cluster without `dfs.nameservices` is one nameservice and one NameNode whose ids are both "".
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from urllib.parse import unquote

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.shared_names import is_resolved
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address

SHARED_EDITS = "dfs.namenode.shared.edits.dir"
JOURNAL_RESOLUTION = "dfs.namenode.edits.qjournals.resolution-enabled"
JOURNAL_SIZE = "hdfsd.journal.size"
USUAL_JOURNAL_SIZE = 3
"""The least number of JournalNodes that is assumed behind a shared name."""
JOURNAL_SIZE_MAX = 99
LOCATION = "hdfsd-journal"
"""The name of a file in `current` of a name directory. It holds the URI of the shared journal, or
LOCAL."""
LOCAL = "local"
"""The location of edits that are only in the NameNode's own directories."""
NAMENODE_RPC_PORT = 8020
"""The port that applies if fs.defaultFS has none
(HdfsClientConfigKeys.DFS_NAMENODE_RPC_PORT_DEFAULT)."""
JOURNALNODE_RPC_PORT = 8485
ZOOKEEPER_PORT = 2181
WILDCARDS = ("0.0.0.0", "::", "0:0:0:0:0:0:0:0")

LocalHost = Callable[[str], bool]
"""A function that tells whether a host name or address belongs to this machine."""
ArrivesAt = Callable[[str, str], bool]
"""A function that tells whether a connection to the first host reaches a local socket that is bound
to the second."""


@dataclass(frozen=True, slots=True)
class NameNodeAddresses:
    """One NameNode, as the configuration of every node in the cluster describes it."""

    nameservice: str
    node_id: str
    rpc: Address
    service_rpc: Address | None
    """The address that DataNodes and controllers call, if they do not use the clients' port."""
    lifeline_rpc: Address | None
    http: Address
    """The address of the web pages for other daemons and tools. It is a TlsAddress with
    HTTPS_ONLY."""
    zkfc: Address

    @property
    def for_servers(self) -> Address:
        """Returns the address that DataNodes, standbys and failover controllers call."""
        return self.service_rpc or self.rpc

    @property
    def hosts(self) -> frozenset[str]:
        """Returns the hosts under which other daemons call this NameNode and its controller."""
        return frozenset(one.host for one in (self.rpc, self.service_rpc, self.lifeline_rpc) if one)


@dataclass(frozen=True, slots=True)
class JournalAddress:
    """The address of a quorum journal: `qjournal://h1:8485;h2:8485;h3:8485/<journal id>`."""

    journal_id: str
    nodes: tuple[Address, ...]
    is_resolved: bool = False
    """Whether each of `nodes` is a shared name, which may stand for several JournalNodes. They are
    then found by journal.contact.seat_search."""
    size: int = 0
    """The number of JournalNodes behind the shared names, or 0 if it is not configured."""

    @property
    def declared_size(self) -> int:
        """The number of JournalNodes that the site file states or lists, or 0."""
        return self.size or (len(self.nodes) if len(self.nodes) >= USUAL_JOURNAL_SIZE else 0)

    def describe(self) -> str:
        return f"QJM to [{', '.join(map(str, self.nodes))}]"


@dataclass(frozen=True, slots=True)
class SharedDirectory:
    """A directory that all NameNodes of the nameservice reach, for example on a NAS:
    `file:///path`."""

    path: str

    def describe(self) -> str:
        return f"shared edits directory {self.path}"


@dataclass(frozen=True, slots=True)
class BookKeeperAddress:
    """A znode in the ZooKeeper that the bookies use: `bookkeeper://zk1:2181;zk2:2181/path`."""

    path: str
    servers: tuple[Address, ...]

    def describe(self) -> str:
        return f"BookKeeper journal {self.path} in ZooKeeper at {self.quorum}"

    @property
    def quorum(self) -> str:
        return ",".join(map(str, self.servers))


SharedEdits = JournalAddress | SharedDirectory | BookKeeperAddress
"""The kinds of journals that `dfs.namenode.shared.edits.dir` can name."""


def nameservice_ids(conf: Configuration) -> tuple[str, ...]:
    """Returns the ids of all nameservices, or `("",)` if none is configured."""
    return conf.get_list("dfs.nameservices") or ("",)


def namenode_ids(conf: Configuration, nameservice: str) -> tuple[str, ...]:
    """Returns the ids of a nameservice's NameNodes, or `("",)` if it has one without an id."""
    key = f"dfs.ha.namenodes.{nameservice}" if nameservice else "dfs.ha.namenodes"
    return conf.get_list(key) or ("",)


def namenodes(conf: Configuration, nameservice: str) -> tuple[NameNodeAddresses, ...]:
    """Returns all NameNodes of a nameservice in configured order. Raises ConfigError."""
    return tuple(
        namenode(conf, nameservice, node_id) for node_id in namenode_ids(conf, nameservice)
    )


def namenode(conf: Configuration, nameservice: str, node_id: str) -> NameNodeAddresses:
    """Returns the addresses of one NameNode. A wildcard HTTP host becomes the host of its RPC
    address."""
    scoped = conf.scoped(nameservice, node_id)
    rpc = scoped.get_address("dfs.namenode.rpc-address", NAMENODE_RPC_PORT)
    if rpc is None:
        rpc = _rpc_of_default_fs(conf, nameservice, node_id)
    http, _ = web_addresses(scoped, "dfs.namenode.http-address", "dfs.namenode.https-address")
    if http.host in WILDCARDS:
        http = replace(http, host=rpc.host)
    return NameNodeAddresses(
        nameservice=nameservice,
        node_id=node_id,
        rpc=rpc,
        service_rpc=scoped.get_address("dfs.namenode.servicerpc-address"),
        lifeline_rpc=scoped.get_address("dfs.namenode.lifeline.rpc-address"),
        http=http,
        zkfc=Address(rpc.host, scoped.get_int("dfs.ha.zkfc.port")),
    )


def logical_authority(conf: Configuration, authority: str) -> str:
    """Removes the port 8020 or 0 after the name of a nameservice, where Hadoop's
    NameNodeProxiesClient ignores it too. Returns any other authority unchanged."""
    name, _, port = authority.rpartition(":")
    if port not in ("0", str(NAMENODE_RPC_PORT)) or name not in conf.get_list("dfs.nameservices"):
        return authority
    try:
        nodes = namenodes(conf, name)
    except ConfigError:
        return authority
    # A nameservice may be named after a host, which the authority then still means.
    is_host = any(node.rpc.host == name for node in nodes) and port != "0"
    return authority if is_host else name


def _rpc_of_default_fs(conf: Configuration, nameservice: str, node_id: str) -> Address:
    key = ".".join(filter(None, ("dfs.namenode.rpc-address", nameservice, node_id)))
    default_fs = uris.default_filesystem(conf.get("fs.defaultFS") or "file:///")
    if node_id or default_fs.scheme != "hdfs" or default_fs.authority in ("", nameservice):
        raise ConfigError(f"{key} is not set: write the NameNode's HOST:PORT")
    try:
        return Address.parse(default_fs.authority, NAMENODE_RPC_PORT)
    except ValueError as error:
        raise ConfigError(f"fs.defaultFS: {error}") from error


def local_namenode(conf: Configuration, is_local: LocalHost) -> tuple[str, str]:
    """Returns the nameservice and the id of this machine's NameNode, as configured or as found by
    its addresses.

    Raises ConfigError unless exactly one NameNode belongs to this machine.
    """
    nameservice = conf.get("dfs.nameservice.id")
    node_id = conf.get("dfs.ha.namenode.id")
    candidates = [
        (ns, nn)
        for ns in nameservice_ids(conf)
        if nameservice in (None, ns)
        for nn in namenode_ids(conf, ns)
        if node_id in (None, nn)
    ]
    if len(candidates) > 1:
        candidates = [
            (ns, nn) for ns, nn in candidates if is_local(namenode(conf, ns, nn).rpc.host)
        ]
    if len(candidates) != 1:
        found = "several NameNodes match" if candidates else "no NameNode matches"
        raise ConfigError(
            f"{found} this machine (dfs.nameservice.id={nameservice},"
            f" dfs.ha.namenode.id={node_id}): set dfs.ha.namenode.id, and dfs.nameservice.id"
            " when there are several nameservices"
        )
    return candidates[0]


def journal_of(conf: Configuration, nameservice: str, node_id: str) -> SharedEdits | None:
    """Returns the shared journal of a nameservice, or None."""
    scoped = conf.scoped(nameservice, node_id)
    uri = scoped.get_path(SHARED_EDITS)
    journal = None if uri is None else parse_shared_edits(SHARED_EDITS, uri)
    return with_resolution(scoped, journal) if isinstance(journal, JournalAddress) else journal


def with_resolution(conf: Configuration, journal: JournalAddress) -> JournalAddress:
    """Marks the names of a journal as shared, if the configuration says so. Raises ConfigError."""
    if not is_resolved(conf, JOURNAL_RESOLUTION, "dfs.namenode.edits.qjournals.resolver.impl"):
        return journal
    size = conf.get_int(JOURNAL_SIZE, 0)
    if not 0 <= size <= JOURNAL_SIZE_MAX:
        raise conf.bad_value(JOURNAL_SIZE, "the number of JournalNodes")
    return replace(journal, is_resolved=True, size=size)


def shared_directory_of(
    conf: Configuration, nameservice: str, node_id: str
) -> SharedDirectory | None:
    """Returns the shared journal if it is a directory, and otherwise None."""
    uri = conf.scoped(nameservice, node_id).get_path(SHARED_EDITS)
    if uri is None or not uri.strip().startswith(("file:", "/")):
        return None
    journal = parse_shared_edits(SHARED_EDITS, uri)
    return journal if isinstance(journal, SharedDirectory) else None


def parse_shared_edits(key: str, uri: str) -> SharedEdits:
    """Parses the URI of a shared journal. Raises ConfigError that names `key`, or NotBuilt for an
    unknown scheme.

    Hadoop reads the value as a list with one entry, so a comma at its end is not part of the name.
    """
    uri = uri.strip(", \n")
    if uri.startswith("qjournal:"):
        return parse_journal_uri(key, uri)
    if uri.startswith("bookkeeper:"):
        return parse_bookkeeper_uri(key, uri)
    if not uri.startswith(("file:", "/")):
        raise NotBuilt(
            f"{key}={uri!r}: hdfsd does not support such shared edits: write"
            " qjournal://host:8485;host:8485;host:8485/journal-id, file:///shared/directory or"
            " bookkeeper://zookeeper:2181;zookeeper:2181/path"
        )
    path = uris.file_path(uri) if uri.startswith("file:") else uri
    if not path.startswith("/") or path.strip("/") == "" or "," in path:
        raise ConfigError(f"{key}={uri!r}: write one absolute directory, file:///shared/directory")
    return SharedDirectory(path.rstrip("/"))


def parse_journal_uri(key: str, uri: str) -> JournalAddress:
    """Parses a `qjournal://` URI. Raises ConfigError that names `key`."""
    location = uris.parse(uri)
    if location.scheme != "qjournal":
        raise ConfigError(
            f"{key}={uri!r}: write qjournal://host:8485;host:8485;host:8485/journal-id"
        )
    hosts = location.authority.split(";")
    journal_id = unquote(location.path).strip("/")
    try:
        nodes = tuple(Address.parse(h, JOURNALNODE_RPC_PORT) for h in hosts if h.strip())
    except ValueError as error:
        raise ConfigError(f"{key}={uri!r}: {error}") from error
    if not nodes or not journal_id or "/" in journal_id or "," in journal_id:
        raise ConfigError(
            f"{key}={uri!r}: write qjournal://host:8485;host:8485;host:8485/journal-id"
        )
    if len(set(nodes)) != len(nodes):
        raise ConfigError(f"{key}={uri!r}: a JournalNode is named twice: it would vote twice")
    return JournalAddress(journal_id, nodes)


def parse_bookkeeper_uri(key: str, uri: str) -> BookKeeperAddress:
    """Parses a `bookkeeper://` URI. Raises ConfigError that names `key`."""
    location = uris.parse(uri)
    path = uris.normalized(unquote(location.path))
    servers = [part for part in location.authority.split(";") if part.strip()]
    try:
        addresses = tuple(Address.parse(server, ZOOKEEPER_PORT) for server in servers)
    except ValueError as error:
        raise ConfigError(f"{key}={uri!r}: {error}") from error
    if not addresses or path == "/" or "," in path or ".." in path.split("/"):
        raise ConfigError(f"{key}={uri!r}: write bookkeeper://zookeeper:2181;zookeeper:2181/path")
    return BookKeeperAddress(path, addresses)
