"""Core. The defaults of Hadoop 2.7 to 3.3 that hdfsd does not share.

They come from core-default.xml and hdfs-default.xml of 2.7.7, 2.10.2, 3.1.4 and 3.3.6. Sizes of
buffers, queues and thread pools are left out, and so are the settings of Hadoop's clients, which
the move does not replace.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import KEYS
from hdfsd.base.config.web_addresses import POLICY_KEY, HttpPolicy
from hdfsd.tools.migration.image_survey import HADOOP_2_LAYOUT, HADOOP_3_2_LAYOUT, Survey
from hdfsd.tools.migration.steps import Nameservice

_PORTS = {
    "dfs.namenode.http-address": 50070,
    "dfs.namenode.https-address": 50470,
    "dfs.datanode.address": 50010,
    "dfs.datanode.ipc.address": 50020,
    "dfs.datanode.http.address": 50075,
    "dfs.datanode.https.address": 50475,
}
_SECONDARY_PORTS = {
    "dfs.namenode.secondary.http-address": 50090,
    "dfs.namenode.secondary.https-address": 50091,
}
_VALUES = {
    HADOOP_2_LAYOUT: {
        "dfs.namenode.fs-limits.max-blocks-per-file": "1048576 in Hadoop 2",
        "dfs.namenode.edit.log.autoroll.multiplier.threshold": "2.0 in Hadoop 2.7",
        "ha.zookeeper.session-timeout.ms": "5000 in Hadoop 2.7",
    },
    HADOOP_3_2_LAYOUT: {
        "dfs.namenode.acls.enabled": "false",
        "dfs.datanode.balance.bandwidthPerSec": "10m (1m in Hadoop 2.7)",
        "dfs.datanode.balance.max.concurrent.moves": "50 or less",
        "dfs.image.transfer.bandwidthPerSec": "0 (no limit)",
    },
}
"""The old defaults, by the newest layout version of the releases that have them."""


def ports_to_keep(
    conf: Configuration, services: Sequence[Nameservice], image: Survey
) -> dict[str, str]:
    """Returns the settings with which hdfsd keeps the ports that Hadoop 2 uses by default."""
    ports = _PORTS.items() if image.is_of_hadoop_2 else ()
    return {key: f"0.0.0.0:{port}" for key, port in ports if _uses_default(conf, services, key)}


def changed_defaults(
    conf: Configuration, services: Sequence[Nameservice], image: Survey
) -> Iterator[str]:
    """Describes each setting that changes with the move because the site files do not set it."""
    for key, address in ports_to_keep(conf, services, image).items():
        yield f"{_change(key, address)}. The first step keeps the old port"
    without_ha = [service for service in services if not service.has_ha]
    for key, port in _SECONDARY_PORTS.items():
        if image.is_of_hadoop_2 and _uses_default(conf, without_ha, key):
            yield (
                f"{_change(key, f'0.0.0.0:{port}')}. If a SecondaryNameNode runs, set the key to"
                f" its host and the port {port}, and check again"
            )
    for layout, values in _VALUES.items():
        for key, old in values.items():
            if image.layout_version >= layout and _uses_default(conf, services, key):
                yield _change(key, old)
    if image.layout_version >= HADOOP_3_2_LAYOUT and _policy(conf) != HttpPolicy.HTTP_ONLY:
        yield "this Hadoop may accept TLS 1.0 and 1.1, but hdfsd requires TLS 1.2 or later"


def _change(key: str, old: str) -> str:
    return f"{key} is not set: its default was {old}, and is {KEYS[key].default} in hdfsd"


def _policy(conf: Configuration) -> str:
    return str(conf.get(POLICY_KEY)).upper()


def _uses_default(conf: Configuration, services: Sequence[Nameservice], key: str) -> bool:
    if ".http" in key:
        unserved = HttpPolicy.HTTP_ONLY if ".https" in key else HttpPolicy.HTTPS_ONLY
        if _policy(conf) == unserved:
            return False
    nodes = (node for service in services for node in service.namenodes)
    return any(conf.scoped(one.nameservice, one.node_id).source(key) == "default" for one in nodes)
