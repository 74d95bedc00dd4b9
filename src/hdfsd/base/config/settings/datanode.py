"""Data. The settings of a DataNode, typed, and checked before it starts."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    default_of,
    directory_mode,
    directory_of,
    keyed_values,
    own_timeout_ms,
    rpc_timeout_ms,
    setting,
)
from hdfsd.base.config.nameservices import (
    JournalAddress,
    NameNodeAddresses,
    journal_of,
    namenodes,
    nameservice_ids,
)
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.replicas.caching import BlockCacheSettings
from hdfsd.base.config.replicas.data_port import (
    PER_NODE_MS,
    DataPortSecurity,
    DomainSocketSettings,
    ErasureSettings,
    LimitSettings,
)
from hdfsd.base.config.replicas.outliers import OutlierSettings
from hdfsd.base.config.replicas.space import NO_RESERVE, PlacementSettings, Reserve
from hdfsd.base.config.replicas.volumes import (
    DiskBalancerSettings,
    MemorySettings,
    VolumeSettings,
    failures_tolerated,
)
from hdfsd.base.config.shared_names import for_datanodes
from hdfsd.base.config.silence import (
    PULSES_PER_TIMEOUT,
    leaves_hanging_writes,
    pipeline_silence_ms,
    suspect_after_ms,
)
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address

STORAGE_TYPES = ("DISK", "SSD", "ARCHIVE", "RAM_DISK", "PROVIDED", "NVDIMM")
_TYPED_DIRECTORY = re.compile(r"\[(\w+)\](.+)")


@dataclass(frozen=True, slots=True)
class DataDirectory:
    path: str
    storage_type: str
    reserve: Reserve = NO_RESERVE


@dataclass(frozen=True, slots=True)
class TransferSettings:
    """The settings of the data port. A timeout of 0 ms means no limit."""

    timeout_ms: int
    """How long a peer may be silent (dfs.client.socket-timeout)."""
    write_timeout_ms: int = setting("dfs.datanode.socket.write.timeout")
    keepalive_ms: int = setting("dfs.datanode.socket.reuse.keepalive")
    """How long a connection may be idle between two operations. With 0, it is closed after the
    first operation."""
    transfers_max: int = setting("dfs.datanode.max.transfer.threads")
    use_hostname: bool = setting("dfs.datanode.use.datanode.hostname")
    ready_ms: int = setting("dfs.datanode.bp-ready.timeout")
    """How long operations of clients wait, after a start, until a NameNode has been reached."""
    stop_writer_ms: int = setting("dfs.datanode.xceiver.stop.timeout.millis")
    """How long an operation waits for the writer that it interrupts to end."""
    per_node_ms: int = PER_NODE_MS
    security: DataPortSecurity = field(default_factory=DataPortSecurity)
    pins_blocks: bool = setting("dfs.datanode.block-pinning.enabled")
    """Whether replicas on a writer's favored nodes are kept from being moved away."""
    remote_lazy_persist: bool = setting("dfs.datanode.non.local.lazy.persist")
    """Whether a client on another machine may ask for a replica in memory."""
    packet_bytes_max: int = setting("dfs.data.transfer.max.packet.size", least=2 << 20)
    signals_slowness: bool = setting("dfs.pipeline.slownode")
    congestion_load: float | None = None
    """The load average for each core above which writers are told to slow down, if they are."""
    syncs_behind: bool = setting("dfs.datanode.sync.behind.writes")
    drops_written_pages: bool = setting("dfs.datanode.drop.cache.behind.writes")
    drops_read_pages: bool = setting("dfs.datanode.drop.cache.behind.reads")
    erasure: ErasureSettings = field(default_factory=ErasureSettings)
    leaves_hanging_writes: bool = False
    readahead_bytes: int = setting("dfs.datanode.readahead.bytes")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> TransferSettings:
        return cls(
            timeout_ms=own_timeout_ms(conf, "dfs.client.socket-timeout"),
            security=DataPortSecurity.of_datanode(conf),
            congestion_load=_congestion_load(conf),
            erasure=ErasureSettings.from_configuration(conf),
            leaves_hanging_writes=leaves_hanging_writes(conf),
            **keyed_values(cls, conf),
        )

    def extended(self, timeout_ms: int, nodes: int) -> int:
        """Returns the timeout for a pipeline of `nodes` nodes."""
        return timeout_ms + self.per_node_ms * nodes if timeout_ms else 0


@dataclass(frozen=True, slots=True)
class ActorSettings:
    """The settings of a DataNode's heartbeats and reports to NameNodes."""

    heartbeat_interval_ms: int = setting("dfs.heartbeat.interval")
    block_report_interval_ms: int = setting("dfs.blockreport.intervalMsec")
    block_report_delay_ms: int = setting("dfs.blockreport.initialDelay")
    incremental_report_interval_ms: int = setting("dfs.blockreport.incremental.intervalMsec")
    """How long changes are collected before they are reported; with 0 they are reported at once."""
    split_threshold: int = setting("dfs.blockreport.split.threshold")
    """From this number of replicas on, each storage is reported in a separate call."""
    rpc_timeout_ms: int = default_of("ipc.client.rpc-timeout.ms")
    cache_report_interval_ms: int = default_of("dfs.cachereport.intervalMsec")
    namenode_version_min: str = setting("dfs.datanode.min.supported.namenode.version", unset="")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ActorSettings:
        cache = BlockCacheSettings.from_configuration(conf)
        return cls(
            rpc_timeout_ms=rpc_timeout_ms(conf),
            cache_report_interval_ms=cache.report_interval_ms,
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class DataNodeSettings:
    data: Address = setting("dfs.datanode.address")
    """Where clients and other DataNodes send and fetch blocks."""
    http: Address
    https: Address | None
    """A second address of the web pages, with TLS."""
    ipc: Address = setting("dfs.datanode.ipc.address")
    hostname: str | None = setting("dfs.datanode.hostname")
    """The host name that the DataNode reports, or None for the machine's own name."""
    directories: tuple[DataDirectory, ...]
    directory_mode: int
    placement: PlacementSettings
    failed_volumes_tolerated: int
    """How many volumes may fail. With -1, the DataNode stops only when the last one has failed."""
    nameservices: Mapping[str, tuple[NameNodeAddresses, ...]]
    """The NameNodes to report to, by nameservice. An entry whose `rpc` is a SharedName stands for
    several."""
    actor: ActorSettings
    lifeline_interval_ms: int = 9_000
    """How long a heartbeat may be overdue before a lifeline is sent."""
    pulse_ms: int = 0
    """The interval of the signs of life for NameNodes; 0 for none."""
    pipeline_silence_ms: int = 0
    journalnodes: tuple[Address, ...] = ()
    transfer: TransferSettings
    writer_hold_ms: int = 0
    """How much longer than by its own, shortened time-out a Java client waits for a slow disk."""
    restart_ms: int = setting("dfs.datanode.restart.replica.expiration")
    hadoop_cache_root: str | None = setting("dfs.datanode.replica.cache.root.dir")
    """Where a DataNode of Hadoop keeps its list of replicas, if not in the volume."""
    rpc_connect_ms: int
    sync_on_close: bool = setting("dfs.datanode.synconclose")
    """Whether every finished block is written to disk before its writer gets the last answer."""
    balance_bandwidth: int = setting("dfs.datanode.balance.bandwidthPerSec")
    scan_period_ms: int
    """The period of the block scanner. With 0, the scanner is off."""
    directory_scan_interval_ms: int
    """The interval of the directory scanner. With 0, the scanner is off."""
    volumes: VolumeSettings
    outliers: OutlierSettings
    cache: BlockCacheSettings
    block_tokens: BlockTokenSettings = BlockTokenSettings()  # noqa: RUF009 (it is frozen)
    limits: LimitSettings = LimitSettings()  # noqa: RUF009 (it is frozen)
    memory: MemorySettings = MemorySettings()  # noqa: RUF009 (it is frozen)
    disk_balancer: DiskBalancerSettings = DiskBalancerSettings()  # noqa: RUF009 (it is frozen)
    domain_socket: DomainSocketSettings = DomainSocketSettings()  # noqa: RUF009 (it is frozen)
    replication_min: int = setting("dfs.namenode.replication.min")
    supergroup: str = setting("dfs.permissions.superusergroup")
    permissions_enabled: bool = setting("dfs.permissions.enabled")
    rpc_frame_bytes_max: int = setting("ipc.maximum.data.length")
    sizes: Sizes = ORDINARY

    @classmethod
    def from_configuration(cls, conf: Configuration) -> DataNodeSettings:
        services = conf.get_list("dfs.internal.nameservices") or nameservice_ids(conf)
        scan_hours = conf.get_int("dfs.datanode.scan.period.hours")
        data_directories = _data_directories(conf)
        transfer = TransferSettings.from_configuration(conf)
        http, https = web_addresses(conf, "dfs.datanode.http.address", "dfs.datanode.https.address")
        return cls(
            http=http,
            https=https,
            directories=data_directories,
            directory_mode=directory_mode(conf, "dfs.datanode.data.dir.perm"),
            placement=PlacementSettings.from_configuration(conf),
            failed_volumes_tolerated=failures_tolerated(conf, len(data_directories)),
            nameservices=MappingProxyType({ns: _namenodes(conf, ns) for ns in services}),
            transfer=transfer,
            writer_hold_ms=transfer.timeout_ms - conf.get_duration_ms("dfs.client.socket-timeout"),
            actor=ActorSettings.from_configuration(conf),
            rpc_connect_ms=own_timeout_ms(conf, "ipc.client.connect.timeout"),
            lifeline_interval_ms=_lifeline_interval_ms(conf),
            pulse_ms=suspect_after_ms(conf) // PULSES_PER_TIMEOUT,
            pipeline_silence_ms=pipeline_silence_ms(conf),
            journalnodes=tuple(dict.fromkeys(_journalnodes(conf, services))),
            scan_period_ms=max(0, scan_hours) * 3_600_000,
            directory_scan_interval_ms=conf.value("dfs.datanode.directoryscan.interval"),
            volumes=VolumeSettings.from_configuration(conf),
            outliers=OutlierSettings.from_configuration(conf),
            cache=BlockCacheSettings.from_configuration(conf),
            block_tokens=BlockTokenSettings.from_configuration(conf),
            limits=LimitSettings.from_configuration(conf),
            memory=MemorySettings.from_configuration(conf),
            disk_balancer=DiskBalancerSettings.from_configuration(conf),
            domain_socket=DomainSocketSettings.from_configuration(conf),
            **keyed_values(cls, conf),
        )


def _namenodes(conf: Configuration, nameservice: str) -> tuple[NameNodeAddresses, ...]:
    return tuple(
        replace(node, rpc=for_datanodes(conf, nameservice, node.rpc))
        for node in namenodes(conf, nameservice)
    )


def _journalnodes(conf: Configuration, services: Iterable[str]) -> Iterator[Address]:
    for service in services:
        for node in namenodes(conf, service):
            with suppress(ConfigError, NotBuilt):  # A DataNode runs without a valid journal.
                if isinstance(journal := journal_of(conf, service, node.node_id), JournalAddress):
                    yield from journal.nodes


def _lifeline_interval_ms(conf: Configuration) -> int:
    """Reads the interval of lifelines. As in Hadoop, it is three intervals of heartbeats unless it
    is set to more than one."""
    heartbeat_ms: int = conf.value("dfs.heartbeat.interval")
    interval_ms = conf.get_duration_ms("dfs.datanode.lifeline.interval.seconds", "s", 0)
    return interval_ms if interval_ms > heartbeat_ms else 3 * heartbeat_ms


def _congestion_load(conf: Configuration) -> float | None:
    if not conf.value("dfs.pipeline.ecn"):
        return None
    key = "dfs.pipeline.congestion.ratio"
    if not (ratio := conf.get_float(key)) > 0:
        raise conf.bad_value(key, "a number above 0")
    return ratio


def _data_directories(conf: Configuration) -> tuple[DataDirectory, ...]:
    key = "dfs.datanode.data.dir"
    found = []
    for part in conf.get_paths(key):
        match = _TYPED_DIRECTORY.fullmatch(part)
        storage_type, path = (match[1].upper(), match[2]) if match else ("DISK", part)
        if storage_type not in STORAGE_TYPES:
            raise conf.bad_value(key, f"a storage type of {', '.join(STORAGE_TYPES)} in brackets")
        if storage_type == "PROVIDED":
            raise NotBuilt(f"{key}: {part}: the storage type PROVIDED is not implemented in hdfsd")
        # Hadoop's StorageLocation takes this for a plain path, in which `%` has no special meaning.
        directory = directory_of(path, escaped=False)
        reserve = Reserve.from_configuration(conf, directory, storage_type)
        found.append(DataDirectory(directory, storage_type, reserve))
    if not found:
        raise conf.bad_value(key, "at least one directory")
    return tuple(found)
