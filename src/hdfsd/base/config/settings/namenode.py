"""Data. The settings of a NameNode, typed, and checked before it starts."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    bind_address,
    checksum_type,
    directories,
    directory_mode,
    directory_of,
    is_accepted,
    keyed_values,
    own_timeout_ms,
    required_directories,
    setting,
    tails_in_progress,
    umask_of,
)
from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.config.nameservices import (
    JOURNAL_RESOLUTION,
    SHARED_EDITS,
    LocalHost,
    NameNodeAddresses,
    SharedEdits,
    journal_of,
    local_namenode,
    namenode,
    namenode_ids,
)
from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.delegation_tokens import DelegationTokenSettings
from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.replicas.caching import CachingSettings
from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.config.settings.locks import takeover_silence_ms
from hdfsd.base.config.settings.metadata_scan import MetadataScanSettings
from hdfsd.base.config.settings.namespace import Limits, sizes_for
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.config.web_addresses import bound_to, web_addresses
from hdfsd.base.errors import NotBuilt
from hdfsd.base.ids import Address

IN_PROGRESS_TAIL_PERIOD_MS = 250
"""Our default period of in-progress tailing; Hadoop's 60 s is meant for finished segments."""
IMAGE_CODECS = tuple(
    f"org.apache.hadoop.io.compress.{name}Codec" for name in ("Default", "Deflate", "Gzip")
)


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckpointSettings:
    period_ms: int = setting("dfs.namenode.checkpoint.period")
    txns: int = setting("dfs.namenode.checkpoint.txns")
    check_period_ms: int = setting("dfs.namenode.checkpoint.check.period")
    quiet_multiplier: float = setting("dfs.namenode.checkpoint.check.quiet-multiplier")
    images_retained: int = setting("dfs.namenode.num.checkpoints.retained")
    extra_edits_retained: int = setting("dfs.namenode.num.extra.edits.retained")
    extra_segments_retained: int = setting("dfs.namenode.max.extra.edits.segments.retained")
    on_standby: bool = setting("dfs.ha.standby.checkpoints")
    restore_directories: bool = setting("dfs.namenode.name.dir.restore")
    uploads_in_parallel: bool = setting(
        "dfs.namenode.checkpoint.parallel.upload.enabled", unset=True
    )
    codec: str
    """Hadoop's class that compresses images; "" means no compression."""
    transfer_timeout_ms: int = setting("dfs.image.transfer.timeout")
    transfer_chunk_bytes: int = setting("dfs.image.transfer.chunksize")
    transfer_bandwidth: int = setting("dfs.image.transfer.bandwidthPerSec")
    """The limit of image transfers in bytes per second, or 0 for no limit."""
    download_bandwidth: int = setting("dfs.image.transfer.bandwidthPerSec", unset=0)
    """The same limit for the files that others download."""
    bootstrap_bandwidth: int = setting(
        "dfs.image.transfer-bootstrap-standby.bandwidthPerSec", optional=True
    )

    @classmethod
    def from_configuration(cls, conf: Configuration) -> CheckpointSettings:
        return cls(codec=_image_codec(conf), **keyed_values(cls, conf))


def _image_codec(conf: Configuration) -> str:
    if not conf.get_bool("dfs.image.compress"):
        return ""
    key = "dfs.image.compression.codec"
    codec = conf.get(key) or ""
    if codec not in IMAGE_CODECS:
        raise NotBuilt(f"{key}={codec}: images are compressed by one of {', '.join(IMAGE_CODECS)}")
    return codec


@dataclass(frozen=True, slots=True, kw_only=True)
class AutoRollSettings:
    """When the active NameNode rolls its edit log by itself (NameNodeEditLogRoller)."""

    check_interval_ms: int = setting("dfs.namenode.edit.log.autoroll.check.interval.ms")
    segment_txns_max: int

    @classmethod
    def from_configuration(cls, conf: Configuration) -> AutoRollSettings:
        key = "dfs.namenode.edit.log.autoroll.multiplier.threshold"
        txns = conf.get_float(key) * max(1, conf.get_int("dfs.namenode.checkpoint.txns"))
        if not 0 <= txns < math.inf:
            raise conf.bad_value(key, "a number that is not negative, such as 0.5")
        return cls(segment_txns_max=int(txns), **keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class TailSettings:
    """How a standby follows the journal."""

    period_ms: int
    backoff_max_ms: int = setting("dfs.ha.tail-edits.period.backoff-max")
    txns_per_call_max: int = setting("dfs.ha.tail-edits.qjm.rpc.max-txns")
    log_roll_period_ms: int = setting("dfs.ha.log-roll.period")
    """How often the standby asks the active NameNode to roll its log. With a negative value it
    never asks."""
    roll_timeout_ms: int = setting("dfs.ha.tail-edits.rolledits.timeout")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> TailSettings:
        period_key = "dfs.ha.tail-edits.period"
        period_ms: int = conf.value(period_key)
        if tails_in_progress(conf) and conf.source(period_key) == "default":
            period_ms = IN_PROGRESS_TAIL_PERIOD_MS
        return cls(period_ms=period_ms, **keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class QuorumSettings:
    """How long the writer waits for a majority of JournalNodes, per call."""

    start_segment_ms: int = setting("dfs.qjournal.start-segment.timeout.ms")
    prepare_recovery_ms: int = setting("dfs.qjournal.prepare-recovery.timeout.ms")
    accept_recovery_ms: int = setting("dfs.qjournal.accept-recovery.timeout.ms")
    finalize_segment_ms: int = setting("dfs.qjournal.finalize-segment.timeout.ms")
    select_streams_ms: int = setting("dfs.qjournal.select-input-streams.timeout.ms")
    journal_state_ms: int = setting("dfs.qjournal.get-journal-state.timeout.ms")
    new_epoch_ms: int = setting("dfs.qjournal.new-epoch.timeout.ms")
    write_ms: int = setting("dfs.qjournal.write-txns.timeout.ms")
    operations_ms: int = setting("dfs.qjm.operations.timeout")
    """The timeout of format, canRollBack and similar calls."""
    queue_bytes_max: int
    http_connect_ms: int = setting("dfs.qjournal.http.open.timeout.ms")
    http_read_ms: int = setting("dfs.qjournal.http.read.timeout.ms")
    sizes: Sizes = ORDINARY

    @classmethod
    def from_configuration(cls, conf: Configuration) -> QuorumSettings:
        return cls(
            queue_bytes_max=conf.get_int("dfs.qjournal.queued-edits.limit.mb") << 20,
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerDefaults:
    """Settings that the NameNode recommends to clients (ClientProtocol.getServerDefaults)."""

    block_size: int = setting("dfs.blocksize")
    bytes_per_checksum: int = setting("dfs.bytes-per-checksum")
    write_packet_size: int = setting("dfs.client-write-packet-size")
    replication: int = setting("dfs.replication")
    file_buffer_size: int = setting("io.file.buffer.size")
    encrypt_data_transfer: bool
    trash_interval_min: int
    checksum_type: str
    key_provider_uri: str = ""
    snapshot_trash_roots: bool = setting("dfs.namenode.snapshot.trashroot.enabled", optional=True)

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ServerDefaults:
        encryption = "dfs.encrypt.data.transfer"
        return cls(
            encrypt_data_transfer=conf.get_bool(encryption) and not is_accepted(conf, encryption),
            trash_interval_min=int(conf.get_float("fs.trash.interval")),
            checksum_type=checksum_type(conf),
            key_provider_uri=KeyProviderSettings.from_configuration(conf).uri or "",
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class TrashSettings:
    """How long deleted files stay in the trash."""

    kept_ms: int
    """How long a checkpoint of the trash is kept. With 0, there is no trash."""
    checkpoint_ms: int
    """The time between two checkpoints."""
    clean: bool = setting("fs.trash.clean.trashroot.enable")
    """Whether files outside of checkpoints are deleted as well."""
    homes: str = setting("dfs.user.home.dir.prefix")
    """The parent of the home directories."""
    snapshot_trash_roots: bool = setting("dfs.namenode.snapshot.trashroot.enabled", optional=True)

    @classmethod
    def from_configuration(cls, conf: Configuration) -> TrashSettings:
        key = "fs.trash.interval"
        kept_ms = int(conf.get_float(key) * 60_000)
        if kept_ms < 0:
            raise conf.bad_value(key, "minutes, or 0 for no trash")
        checkpoint_ms = int(conf.get_float("fs.trash.checkpoint.interval") * 60_000)
        return cls(
            kept_ms=kept_ms,
            # As in Hadoop: with a longer interval, each checkpoint would be too old at once.
            checkpoint_ms=checkpoint_ms if 0 < checkpoint_ms <= kept_ms else kept_ms,
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceSettings:
    """The disk space below which a NameNode goes into safe mode (NameNodeResourceChecker)."""

    reserved_bytes: int = setting("dfs.namenode.resource.du.reserved")
    check_interval_ms: int = setting("dfs.namenode.resource.check.interval")
    more_directories: tuple[str, ...]
    volumes_min: int = setting("dfs.namenode.resource.checked.volumes.minimum")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ResourceSettings:
        return cls(
            more_directories=directories(conf, "dfs.namenode.resource.checked.volumes"),
            **keyed_values(cls, conf),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class ZoneSettings:
    """The settings of encryption zones and their re-encryption."""

    provider: KeyProviderSettings
    zones_per_reply: int = setting("dfs.namenode.list.encryption.zones.num.responses")
    statuses_per_reply: int = setting("dfs.namenode.list.reencryption.status.num.responses")
    stock_max: int = setting("hadoop.security.kms.client.encrypted.key.cache.size")
    """The most keys for new files that are kept for each zone key."""
    stock_low: float
    """The fraction of `stock_max` below which more keys are fetched."""
    stock_life_ms: int = setting("hadoop.security.kms.client.encrypted.key.cache.expiry")
    warm_up_delay_ms: int = setting("dfs.namenode.edekcacheloader.initial.delay.ms")
    warm_up_retries_max: int | None = setting(
        "dfs.namenode.edekcacheloader.max-retries", unset=None
    )
    warm_up_retry_ms: int = setting("dfs.namenode.edekcacheloader.interval.ms")
    batch_files: int = setting("dfs.namenode.reencrypt.batch.size")
    reencrypt_retry_ms: int = setting("dfs.namenode.reencrypt.sleep.interval")
    walk_share: float
    """The fraction of its time that a re-encryption may spend on walking the tree."""
    update_share: float
    """The fraction of its time that a re-encryption may spend on storing keys."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> ZoneSettings:
        return cls(
            provider=KeyProviderSettings.from_configuration(conf),
            stock_low=_fraction(
                conf, "hadoop.security.kms.client.encrypted.key.cache.low-watermark"
            ),
            walk_share=_fraction(conf, "dfs.namenode.reencrypt.throttle.limit.handler.ratio"),
            update_share=_fraction(conf, "dfs.namenode.reencrypt.throttle.limit.updater.ratio"),
            **keyed_values(cls, conf),
        )


def _fraction(conf: Configuration, key: str) -> float:
    value = conf.get_float(key)
    if not value > 0:
        raise conf.bad_value(key, "a number above 0 and up to 1")
    return min(value, 1.0)


def _required_edits_dirs(conf: Configuration) -> tuple[str, ...]:
    """Reads the local directories of the list. The shared edits are always required, so naming them
    changes nothing. Raises ConfigError for a directory that gets no edits."""
    key, found = "dfs.namenode.edits.dir.required", []
    local = {path.rstrip("/"): path for path in directories(conf, "dfs.namenode.edits.dir")}
    shared = {text.removeprefix("file://").rstrip("/") for text in conf.get_paths(SHARED_EDITS)}
    for text in conf.get_paths(key):
        if text.removeprefix("file://").rstrip("/") in shared:
            continue
        if (path := local.get(directory_of(text).rstrip("/"))) is None:
            raise conf.bad_value(key, f"entries of dfs.namenode.edits.dir or {SHARED_EDITS}")
        found.append(path)
    return tuple(found)


def _retry_cache_expiry_ms(conf: Configuration) -> int:
    if not conf.get_bool("dfs.namenode.enable.retrycache"):
        return 0
    return conf.get_duration_ms("dfs.namenode.retrycache.expirytime.millis")


@dataclass(frozen=True, slots=True, kw_only=True)
class NameNodeSettings:
    nameservice: str
    """The id of the nameservice, which is empty without HA."""
    node_id: str
    addresses: NameNodeAddresses
    """The addresses at which others reach this node."""
    rpc_bind: Address
    service_rpc_bind: Address | None
    lifeline_rpc_bind: Address | None = None
    http_bind: Address
    https_bind: Address | None
    """A second address of the web pages, with TLS."""
    peers: tuple[NameNodeAddresses, ...]
    """The other NameNodes of the nameservice, in configured order."""
    name_dirs: tuple[str, ...]
    edits_dirs: tuple[str, ...]
    edits_dirs_min: int = setting("dfs.namenode.edits.dir.minimum")
    gather_ms: int = setting("hdfsd.namenode.edits.gather.delay", optional=True)
    retry_hold_ms: int = setting("hdfsd.ha.standby.hold.timeout", optional=True)
    has_short_client_timeout: bool = False
    """Whether the site has shortened ipc.client.rpc-timeout.ms for Hadoop's client alone."""
    takeover_silence_ms: int = 0
    """The silence after which a standby may take over (hdfsd.ha.takeover.silence), or 0."""
    local_sync_delay_ms: int = setting("hdfsd.namenode.edits.local-sync.delay")
    local_roll_ms: int = setting("hdfsd.namenode.edits.local-roll.timeout", optional=True)
    disk_hang_ms: int = setting("hdfsd.namenode.disk.hang.timeout")
    journal: SharedEdits | None
    shared_edits: str
    """The text of dfs.namenode.shared.edits.dir, from which `journal` was made. It is empty if the
    key is unset."""
    resolves_journals: bool = False
    """Whether the names in any `qjournal://` address are shared names."""
    quorum: QuorumSettings
    bookkeeper: BookKeeperSettings
    shared_directory_timeout_ms: int = setting("hdfsd.shared.directory.timeout")
    automatic_failover: bool = setting("dfs.ha.automatic-failover.enabled")
    allow_stale_reads: bool = setting("dfs.ha.allow.stale.reads")
    lists_on_active_only: bool = setting("dfs.namenode.get-blocks.check.operation")
    """Whether a standby refuses to list blocks for a balancer."""
    state_context: bool = setting("dfs.namenode.state.context.enabled")
    """Whether replies carry state ids, for reads from observers."""
    observer: bool = setting("dfs.namenode.observer.enabled")
    """Whether the NameNode starts as an observer. This has an effect only with HA."""
    active_in_safemode: bool
    """Whether the NameNode may become active while it is in safe mode."""
    checkpoint: CheckpointSettings
    tail: TailSettings
    limits: Limits
    blocks: BlockSettings
    server_defaults: ServerDefaults
    trash: TrashSettings
    resources: ResourceSettings
    caching: CachingSettings
    zones: ZoneSettings
    retry_cache_expiry_ms: int
    """How long replies are kept for repeated calls; 0 if the retry cache is turned off."""
    permissions_enabled: bool = setting("dfs.permissions.enabled")
    format_allowed: bool = setting("dfs.namenode.support.allow.format")
    reformat_allowed: bool
    """Whether formatting may replace the contents of name directories."""
    rpc_frame_bytes_max: int = setting("ipc.maximum.data.length")
    group_overrides: str
    """The fixed groups of users, as `user=group,group;user=`
    (hadoop.user.group.static.mapping.overrides)."""
    group_lookups_max: int = setting("hadoop.security.groups.cache.background.reload.threads")
    """The number of concurrent lookups of groups, each in its own thread."""
    group_cache_ms: int = setting("hadoop.security.groups.cache.secs")
    group_negative_cache_ms: int = setting("hadoop.security.groups.negative-cache.secs")
    """How long the NameNode remembers that a user has no groups."""
    umask: int
    inotify_events_max: int = setting("dfs.namenode.inotify.max.events.per.rpc")
    webhdfs: WebHdfsSettings
    audit: AuditSettings
    delegation_tokens: DelegationTokenSettings | None = None
    block_tokens: BlockTokenSettings = BlockTokenSettings()  # noqa: RUF009 (it is frozen)
    scan: MetadataScanSettings = MetadataScanSettings()  # noqa: RUF009 (it is frozen)
    position: int = 0
    """The index of this NameNode in dfs.ha.namenodes, which decides the ids of its block keys."""
    required_edits_dirs: tuple[str, ...] = ()
    directory_mode: int = 0o700
    auto_roll: AutoRollSettings | None = None
    ip_proxy_users: tuple[str, ...] = setting("dfs.namenode.ip-proxy-users", unset=())
    datanode_version_min: str = setting("dfs.namenode.min.supported.datanode.version", unset="")
    datanodes_need_names: bool = setting(
        "dfs.namenode.datanode.registration.ip-hostname-check", unset=False
    )
    usage_metrics_top: int = setting("hdfsd.namenode.usage.metrics.top", most=1000)
    plain_rules: bool = setting("hdfsd.namenode.plain-rules", optional=True)
    last_crash: str = ""
    """The cause of the last crash if it makes this NameNode use the plain rules, or else ""."""

    @property
    def ha(self) -> bool:
        return bool(self.peers)

    @property
    def sizes(self) -> Sizes:
        return self.limits.sizes

    def with_sizes(self, sizes: Sizes) -> NameNodeSettings:
        limits, blocks = replace(self.limits, sizes=sizes), replace(self.blocks, sizes=sizes)
        return replace(self, limits=limits, blocks=blocks, quorum=replace(self.quorum, sizes=sizes))

    @property
    def uses_plain_rules(self) -> bool:
        return self.plain_rules or bool(self.last_crash)

    def after_crash(self, cause: str) -> NameNodeSettings:
        return replace(self, last_crash=cause).with_sizes(self.sizes.without_batches())

    @classmethod
    def from_configuration(cls, conf: Configuration, is_local: LocalHost) -> NameNodeSettings:
        """Reads the settings of the NameNode on this machine."""
        return cls.of_namenode(conf, *local_namenode(conf, is_local))

    @classmethod
    def of_namenode(cls, conf: Configuration, nameservice: str, node_id: str) -> NameNodeSettings:
        conf = conf.scoped(nameservice, node_id)
        own, nodes = namenode(conf, nameservice, node_id), namenode_ids(conf, nameservice)
        http, https = web_addresses(conf, "dfs.namenode.http-address", "dfs.namenode.https-address")
        hosts = "dfs.namenode.http-bind-host", "dfs.namenode.https-bind-host"
        found = cls(
            nameservice=nameservice,
            node_id=node_id,
            addresses=own,
            rpc_bind=bind_address(conf, "dfs.namenode.rpc-bind-host", own.rpc),
            service_rpc_bind=own.service_rpc
            and bind_address(conf, "dfs.namenode.servicerpc-bind-host", own.service_rpc),
            lifeline_rpc_bind=own.lifeline_rpc
            and bind_address(conf, "dfs.namenode.lifeline.rpc-bind-host", own.lifeline_rpc),
            http_bind=bound_to(http, conf, *hosts),
            https_bind=https and bound_to(https, conf, *hosts),
            peers=tuple(
                namenode(conf.scoped("", ""), nameservice, other)
                for other in nodes
                if other != node_id
            ),
            name_dirs=required_directories(conf, "dfs.namenode.name.dir"),
            edits_dirs=required_directories(conf, "dfs.namenode.edits.dir"),
            required_edits_dirs=_required_edits_dirs(conf),
            directory_mode=directory_mode(conf, "dfs.namenode.storage.dir.perm"),
            auto_roll=AutoRollSettings.from_configuration(conf),
            retry_cache_expiry_ms=_retry_cache_expiry_ms(conf),
            journal=journal_of(conf, nameservice, node_id),
            shared_edits=(conf.get_path(SHARED_EDITS) or "").strip(", \n"),
            resolves_journals=conf.get_bool(JOURNAL_RESOLUTION),
            quorum=QuorumSettings.from_configuration(conf),
            has_short_client_timeout=_is_shortened(conf, "ipc.client.rpc-timeout.ms"),
            takeover_silence_ms=takeover_silence_ms(conf),
            bookkeeper=BookKeeperSettings.from_configuration(
                conf, ZnodeOwners.of(conf, nameservice, node_id)
            ),
            active_in_safemode=not conf.get_bool("dfs.ha.nn.not-become-active-in-safemode"),
            checkpoint=CheckpointSettings.from_configuration(conf),
            tail=TailSettings.from_configuration(conf),
            limits=Limits.from_configuration(conf),
            blocks=BlockSettings.from_configuration(conf),
            server_defaults=ServerDefaults.from_configuration(conf),
            trash=TrashSettings.from_configuration(conf),
            resources=ResourceSettings.from_configuration(conf),
            caching=CachingSettings.from_configuration(conf),
            zones=ZoneSettings.from_configuration(conf),
            reformat_allowed=not conf.get_bool("dfs.reformat.disabled"),
            group_overrides=conf.get("hadoop.user.group.static.mapping.overrides") or "",
            umask=umask_of(conf),
            block_tokens=BlockTokenSettings.from_configuration(conf),
            scan=MetadataScanSettings.from_configuration(conf),
            position=nodes.index(node_id) if node_id in nodes else 0,
            audit=AuditSettings.from_configuration(conf),
            delegation_tokens=DelegationTokenSettings.from_configuration(conf),
            webhdfs=WebHdfsSettings.from_configuration(conf),
            **keyed_values(cls, conf),
        )
        return found.with_sizes(sizes_for(plain_rules=found.plain_rules))


def _is_shortened(conf: Configuration, key: str) -> bool:
    return conf.get_duration_ms(key) < own_timeout_ms(conf, key)
