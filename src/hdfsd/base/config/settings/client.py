"""Data. The settings that commands and clients read from the configuration."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    DAY_MS,
    checksum_type,
    fencing_methods,
    keyed_values,
    own_timeout_ms,
    rpc_timeout_ms,
    setting,
    umask_of,
)
from hdfsd.base.config.nameservices import NameNodeAddresses, namenode_ids, namenodes
from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.replicas.data_port import DataPortSecurity, DomainSocketSettings
from hdfsd.base.config.second_replica import requires_second_replica
from hdfsd.base.config.silence import client_silence_ms


@dataclass(frozen=True, slots=True, kw_only=True)
class DataTransferSettings:
    """How clients read and write blocks."""

    packet_bytes: int = setting("dfs.client-write-packet-size")
    packets_in_flight_max: int = setting("dfs.client.write.max-packets-in-flight")
    checksum_type: str
    bytes_per_checksum: int = setting("dfs.bytes-per-checksum")
    checksum_combine_mode: str
    """How the checksum of a file follows from those of its blocks."""
    socket_timeout_ms: int
    peer_timeout_ms: int = DAY_MS
    """The site's dfs.client.socket-timeout, which Hadoop's DataNodes always obey."""
    use_hostname: bool = setting("dfs.client.use.datanode.hostname")
    recoveries_max: int = setting("dfs.client.pipeline.recovery.max-retries")
    """How often in a row a pipeline is rebuilt without progress while all its DataNodes answer."""
    replace_datanode: str
    """When a pipeline that has lost a DataNode gets a new one: NEVER, DEFAULT or ALWAYS."""
    exclusion_ms: int = setting("dfs.client.write.exclude.nodes.cache.expiry.interval.millis")
    """How long this client avoids a DataNode that failed during a write."""
    next_block_retries: int = setting("dfs.client.block.write.locateFollowingBlock.retries")
    next_block_delay_ms: int = setting(
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms"
    )
    restart_ms: int = setting("dfs.client.datanode-restart.timeout")
    last_block_retries: int = setting("dfs.client.retry.times.get-last-block-length")
    last_block_pause_ms: int = setting("dfs.client.retry.interval-ms.get-last-block-length")
    read_rounds_max: int = setting("dfs.client.max.block.acquire.failures")
    read_pause_ms: int = setting("dfs.client.retry.window.base")
    lost_units_max: int = setting("dfs.client.ec.write.failed.blocks.tolerated")
    """How many units a written group may lack; -1 for as many as it has parity units."""
    slow_unit_ms: int = setting("hdfsd.client.read.striped.slow.timeout")
    silence_ms: int = 0
    """The silence after which a DataNode is left if others answer; 0 for never."""
    requires_second_replica: bool | None = None
    security: DataPortSecurity = field(default_factory=DataPortSecurity)
    domain_socket: DomainSocketSettings = field(default_factory=DomainSocketSettings)

    @property
    def heartbeat_ms(self) -> int:
        """Returns how long a pipeline may be idle before its writer sends a heartbeat."""
        return min(self.socket_timeout_ms, self.peer_timeout_ms) // 4

    @classmethod
    def from_configuration(cls, conf: Configuration) -> DataTransferSettings:
        return cls(
            checksum_type=checksum_type(conf),
            checksum_combine_mode=_combine_mode(conf),
            socket_timeout_ms=own_timeout_ms(conf, "dfs.client.socket-timeout") or DAY_MS,
            peer_timeout_ms=conf.get_duration_ms("dfs.client.socket-timeout") or DAY_MS,
            silence_ms=client_silence_ms(conf, "dfs.client.socket-timeout"),
            requires_second_replica=requires_second_replica(conf),
            replace_datanode=_replacement_policy(conf),
            security=DataPortSecurity.of_client(conf),
            domain_socket=DomainSocketSettings.from_configuration(conf),
            **keyed_values(cls, conf),
        )


def _combine_mode(conf: Configuration) -> str:
    key = "dfs.checksum.combine.mode"
    mode = str(conf.value(key))
    if mode not in ("MD5MD5CRC", "COMPOSITE_CRC"):
        raise conf.bad_value(key, "MD5MD5CRC or COMPOSITE_CRC")
    return mode


def _replacement_policy(conf: Configuration) -> str:
    if not conf.get_bool("dfs.client.block.write.replace-datanode-on-failure.enable"):
        return "NEVER"
    key = "dfs.client.block.write.replace-datanode-on-failure.policy"
    policy = str(conf.value(key)).upper()
    if policy not in ("NEVER", "DEFAULT", "ALWAYS"):
        raise conf.bad_value(key, "NEVER, DEFAULT or ALWAYS")
    return policy


NO_KEY_PROVIDER = KeyProviderSettings(timeout_ms=60_000, pause_ms=100, pause_max_ms=2000)


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientSettings:
    default_fs: str = setting("fs.defaultFS")
    nameservices: Mapping[str, tuple[NameNodeAddresses, ...]]
    block_size: int = setting("dfs.blocksize")
    replication: int = setting("dfs.replication")
    umask: int
    trash_interval_min: float = setting("fs.trash.interval")
    unconfirmed_files_max: int = setting("hadoop.shell.safely.delete.limit.num.files")
    """`-rm -safely` asks before it deletes more files than this. With 0 it never asks."""
    home_prefix: str = setting("dfs.user.home.dir.prefix")
    failover_attempts_max: int = setting("dfs.client.failover.max.attempts")
    failover_delay_ms: int = setting("dfs.client.failover.sleep.base.millis")
    failover_delay_max_ms: int = setting("dfs.client.failover.sleep.max.millis")
    rpc_timeout_ms: int
    rpc_connect_ms: int
    connect_retries_max: int = setting("ipc.client.connect.max.retries")
    """How often a client tries again to connect to a NameNode without HA."""
    connect_retry_ms: int = setting("ipc.client.connect.retry.interval")
    reply_bytes_max: int = setting("ipc.maximum.response.length")
    automatic_failover: bool = setting("dfs.ha.automatic-failover.enabled")
    fencing_methods: tuple[str, ...]
    data: DataTransferSettings
    security: SecuritySettings = field(default_factory=SecuritySettings)
    key_provider: KeyProviderSettings = NO_KEY_PROVIDER
    silence_ms: int = setting("hdfsd.client.silence.timeout", optional=True)
    ignores_namenode_kms: bool = False
    """Whether the configured KMS is used even if the NameNode names one."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ClientSettings:
        services = [ns for ns in conf.get_list("dfs.nameservices") if not _is_web_only(conf, ns)]
        return cls(
            nameservices=MappingProxyType({ns: namenodes(conf, ns) for ns in services}),
            umask=umask_of(conf),
            rpc_timeout_ms=rpc_timeout_ms(conf),
            rpc_connect_ms=own_timeout_ms(conf, "ipc.client.connect.timeout"),
            fencing_methods=fencing_methods(conf),
            data=DataTransferSettings.from_configuration(conf),
            security=SecuritySettings.from_configuration(conf),
            key_provider=KeyProviderSettings.from_configuration(conf),
            ignores_namenode_kms=conf.get_bool("dfs.client.ignore.namenode.default.kms.uri"),
            **keyed_values(cls, conf),
        )


def _is_web_only(conf: Configuration, nameservice: str) -> bool:
    """Returns whether a nameservice with HA is described only for `webhdfs://`, without RPC
    addresses."""
    suffixes = [f".{nameservice}.{node_id}" for node_id in namenode_ids(conf, nameservice)]
    return all(
        not conf.get(f"dfs.namenode.rpc-address{suffix}")
        and any(conf.get(f"dfs.namenode.{kind}-address{suffix}") for kind in ("http", "https"))
        for suffix in suffixes
    )
