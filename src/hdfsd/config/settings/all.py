"""Data. The settings of every daemon under one name; each daemon's own module defines them.

A field is declared with its key (`config.fields.setting`), and config.keys has the type,
default and meaning of each key. Times are in milliseconds, sizes in bytes, directories are paths.
`from_configuration` raises ConfigError naming the key, its value and what to write instead, and
NotBuilt for a setting that asks for something hdfsd does not have.
"""

from hdfsd.config.fields import (
    directories,
    directory_of,
    fencing_methods,
    graceful_fence_connect_ms,
    rpc_timeout_ms,
    tails_in_progress,
    umask_of,
)
from hdfsd.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.config.settings.client import ClientSettings
from hdfsd.config.settings.datanode import STORAGE_TYPES, DataDirectory, DataNodeSettings
from hdfsd.config.settings.failover import (
    ELECTION_YIELD_MS_MAX,
    FailoverSettings,
    HealthSettings,
    ZooKeeperSettings,
    ZooKeeperTls,
)
from hdfsd.config.settings.journalnode import JournalNodeSettings
from hdfsd.config.settings.namenode import (
    IMAGE_CODECS,
    IN_PROGRESS_TAIL_PERIOD_MS,
    CheckpointSettings,
    NameNodeSettings,
    QuorumSettings,
    ResourceSettings,
    ServerDefaults,
    TailSettings,
)
from hdfsd.config.settings.namespace import LEASE_SOFT_LIMIT_MS
from hdfsd.config.settings.secondary import SecondarySettings

__all__ = [
    "ELECTION_YIELD_MS_MAX",
    "IMAGE_CODECS",
    "IN_PROGRESS_TAIL_PERIOD_MS",
    "LEASE_SOFT_LIMIT_MS",
    "STORAGE_TYPES",
    "BookKeeperSettings",
    "CheckpointSettings",
    "ClientSettings",
    "DataDirectory",
    "DataNodeSettings",
    "FailoverSettings",
    "HealthSettings",
    "JournalNodeSettings",
    "NameNodeSettings",
    "QuorumSettings",
    "ResourceSettings",
    "SecondarySettings",
    "ServerDefaults",
    "TailSettings",
    "ZooKeeperSettings",
    "ZooKeeperTls",
    "directories",
    "directory_of",
    "fencing_methods",
    "graceful_fence_connect_ms",
    "rpc_timeout_ms",
    "tails_in_progress",
    "umask_of",
]
