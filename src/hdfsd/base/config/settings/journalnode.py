"""Data. The settings of a JournalNode, typed, and checked before it starts."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    bind_address,
    directory_mode,
    directory_of,
    keyed_values,
    required_directories,
    setting,
    tails_in_progress,
)
from hdfsd.base.config.nameservices import (
    JournalAddress,
    LocalHost,
    journal_of,
    namenode_ids,
    nameservice_ids,
)
from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.config.web_addresses import bound_to, web_addresses
from hdfsd.base.ids import Address


@dataclass(frozen=True, slots=True, kw_only=True)
class JournalNodeSettings:
    rpc: Address
    rpc_bind: Address
    http: Address
    http_bind: Address
    https_bind: Address | None
    """A second address of the web pages, with TLS."""
    edits_dir: str
    edits_dirs: Mapping[str, str]
    """The base directory of each journal that has `dfs.journalnode.edits.dir.<ns>`, by journal
    id."""
    directory_mode: int
    journals: tuple[JournalAddress, ...]
    """The journals that the configuration names. Other journals are served too, but not
    synchronised."""
    sync_enabled: bool = setting("dfs.journalnode.enable.sync")
    sync_interval_ms: int = setting("dfs.journalnode.sync.interval")
    sync_may_format: bool = setting("dfs.journalnode.enable.sync.format")
    """Whether an empty journal may be formatted from its peers (Hadoop 3.5's key)."""
    in_progress_tailing: bool
    """Whether recent transactions are kept in memory and served to tailers."""
    edit_cache_bytes: int | None
    """The size of the cache of edits, or None if it is not configured and the daemon chooses it."""
    transfer_timeout_ms: int = setting("dfs.edit.log.transfer.timeout")
    transfer_bandwidth: int = setting("dfs.edit.log.transfer.bandwidthPerSec")
    download_bandwidth: int = setting("dfs.image.transfer.bandwidthPerSec", unset=0)
    """The limit for the segments that others download (GetJournalEditServlet)."""
    rpc_frame_bytes_max: int = setting("ipc.maximum.data.length")
    scan: MetadataScanSettings = field(default_factory=MetadataScanSettings)
    sizes: Sizes = ORDINARY

    def edits_dir_of(self, journal_id: str) -> str:
        """Returns the base directory of a journal, which itself is in `<base>/<journal_id>`."""
        return self.edits_dirs.get(journal_id, self.edits_dir)

    def peers_of(self, journal_id: str, is_local: LocalHost) -> tuple[Address, ...]:
        """Returns the JournalNodes of a journal other than this daemon."""
        for journal in self.journals:
            if journal.journal_id == journal_id:
                return tuple(
                    node
                    for node in journal.nodes
                    if node.port != self.rpc.port or not is_local(node.host)
                )
        return ()

    @classmethod
    def from_configuration(cls, conf: Configuration) -> JournalNodeSettings:
        rpc: Address = conf.value("dfs.journalnode.rpc-address")
        http, https = web_addresses(
            conf, "dfs.journalnode.http-address", "dfs.journalnode.https-address"
        )
        hosts = "dfs.journalnode.http-bind-host", "dfs.journalnode.https-bind-host"
        cache_bytes = conf.get_size("dfs.journalnode.edit-cache-size.bytes", -1)
        return cls(
            rpc=rpc,
            scan=MetadataScanSettings.from_configuration(conf),
            rpc_bind=bind_address(conf, "dfs.journalnode.rpc-bind-host", rpc),
            http=http,
            http_bind=bound_to(http, conf, *hosts),
            https_bind=https and bound_to(https, conf, *hosts),
            edits_dir=required_directories(conf, "dfs.journalnode.edits.dir")[0],
            edits_dirs=MappingProxyType(
                {
                    nameservice: directory_of(path)
                    for nameservice in nameservice_ids(conf)
                    if (path := conf.get_path(f"dfs.journalnode.edits.dir.{nameservice}"))
                }
            ),
            directory_mode=directory_mode(conf, "dfs.journalnode.edits.dir.perm"),
            journals=_journals(conf),
            in_progress_tailing=tails_in_progress(conf),
            edit_cache_bytes=None if cache_bytes < 0 else cache_bytes,
            **keyed_values(cls, conf),
        )


def _journals(conf: Configuration) -> tuple[JournalAddress, ...]:
    found: dict[str, JournalAddress] = {}
    for nameservice in nameservice_ids(conf):
        for node_id in namenode_ids(conf, nameservice):
            journal = journal_of(conf, nameservice, node_id)
            if isinstance(journal, JournalAddress):
                found.setdefault(journal.journal_id, journal)
    return tuple(found.values())
