"""Core. Replaces unusable values of keys that earlier releases ignored by their defaults.

A configuration with which a release started must still start. None of these keys protects data or
access, so a warning is enough. A bad value of any other key stops the daemon.
"""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.config.configuration import BadValue, Configuration

ONCE_IGNORED = (
    "dfs.client.domain.socket.data.traffic",
    "dfs.client.read.shortcircuit",
    "dfs.data.transfer.max.packet.size",
    "dfs.datanode.available-space-volume-choosing-policy.",
    "dfs.datanode.balance.max.concurrent.moves",
    "dfs.datanode.block-pinning.enabled",
    "dfs.datanode.cache.revocation.",
    "dfs.datanode.data.read.",
    "dfs.datanode.data.transfer.",
    "dfs.datanode.data.write.",
    "dfs.datanode.dns.interface",
    "dfs.datanode.drop.cache.behind.",
    "dfs.datanode.fsdataset.volume.choosing.policy",
    "dfs.datanode.handler.count",
    "dfs.datanode.lazywriter.interval.sec",
    "dfs.datanode.lifeline.interval.seconds",
    "dfs.datanode.non.local.lazy.persist",
    "dfs.datanode.restart.replica.expiration",
    "dfs.datanode.sync.behind.writes",
    "dfs.disk.balancer.",
    "dfs.domain.socket.disable.interval.seconds",
    "dfs.image.transfer-bootstrap-standby.bandwidthPerSec",
    "dfs.namenode.audit.log.",
    "dfs.namenode.available-space-",
    "dfs.namenode.avoid.read.slow.datanode",
    "dfs.namenode.block-placement",
    "dfs.namenode.checkpoint.parallel.upload.enabled",
    "dfs.namenode.datanode.registration.ip-hostname-check",
    "dfs.namenode.delegation.token.always-use",
    "dfs.namenode.edekcacheloader.",
    "dfs.namenode.edit.log.autoroll.",
    "dfs.namenode.edits.dir.required",
    "dfs.namenode.enable.retrycache",
    "dfs.namenode.excess.redundancy.",
    "dfs.namenode.get-blocks.",
    "dfs.namenode.handler.count",
    "dfs.namenode.lazypersist.file.scrub.interval.sec",
    "dfs.namenode.list.encryption.zones.num.responses",
    "dfs.namenode.list.openfiles.num.responses",
    "dfs.namenode.list.reencryption.status.num.responses",
    "dfs.namenode.max.objects",
    "dfs.namenode.max.slowpeer.collect.nodes",
    "dfs.namenode.posix.acl.inheritance.enabled",
    "dfs.namenode.random.node.order.enabled",
    "dfs.namenode.read.consider",
    "dfs.namenode.redundancy.considerLoadBy",
    "dfs.namenode.reencrypt.",
    "dfs.namenode.replqueue.threshold-pct",
    "dfs.namenode.service.handler.count",
    "dfs.namenode.slowpeer.collect.interval",
    "dfs.namenode.snapshot.capture.openfiles",
    "dfs.namenode.snapshot.skip.capture.accesstime-only-change",
    "dfs.namenode.snapshot.trashroot.enabled",
    "dfs.namenode.snapshotdiff.allow.snap-root-descendant",
    "dfs.namenode.stale.datanode.minimum.interval",
    "dfs.namenode.storage.dir.perm",
    "dfs.namenode.upgrade.domain.factor",
    "dfs.namenode.write.stale.datanode.ratio",
    "dfs.permissions.allow.owner.set.quota",
    "dfs.pipeline.",
    "dfs.quota.by.storage.type.enabled",
    "dfs.storage.default.policy",
    "dfs.storage.policy.enabled",
    "dfs.storage.policy.satisfier.",
    "hadoop.caller.context.",
    "hadoop.security.kms.client.",
    "hadoop.security.token.service.use_ip",
    "hdfs.audit.log.",
    "ipc.backoff.",
    "ipc.callqueue.",
    "ipc.client.connection.maxidletime",
    "ipc.client.idlethreshold",
    "ipc.cost-provider.",
    "ipc.identity-provider.",
    "ipc.scheduler.",
    "ipc.server.",
    *(f"ipc.{digit}" for digit in range(10)),
)
"""The prefixes of these keys."""
REPLACED = "ignored, so the default applies: "


def is_once_ignored(conf: Configuration, error: Exception) -> bool:
    """Returns whether a daemon starts in spite of this error, with the key's default."""
    key = error.key if isinstance(error, BadValue) else ""
    return key.startswith(ONCE_IGNORED) and conf.source(key) != "default"


def without_unusable_values(
    conf: Configuration, read: Callable[[Configuration], object]
) -> tuple[Configuration, list[str]]:
    """Returns a configuration that `read` accepts, and a warning for each value that it has lost.
    Raises ConfigError for other keys."""
    warnings: list[str] = []
    while True:
        try:
            read(conf)
        except BadValue as error:
            if not is_once_ignored(conf, error):
                raise
            warnings.append(f"{REPLACED}{error}")
            conf = conf.without(error.key)
        else:
            return conf, warnings
