"""Adapter. `hdfsd namenode -importCheckpoint`: restores lost name directories before the start."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import required_directories
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.secondary.import_checkpoint import import_checkpoint
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.storage.name_directories import NameStorage

log = logging.getLogger(__name__)


def import_into(settings: NameNodeSettings, conf: Configuration) -> None:
    """Copies the checkpoint into the name directories. Raises ConfigError with HA, and StorageError
    unless the name directories are empty."""
    if settings.ha:
        raise ConfigError(
            "namenode -importCheckpoint is for a NameNode without HA: copy the namespace of the"
            " other NameNode with -bootstrapStandby"
        )
    conf = conf.scoped(settings.nameservice, settings.node_id)
    ports = RealPorts()
    names = NameStorage(
        disk=ports.disk,
        image_dirs=settings.name_dirs,
        edits_dirs=settings.edits_dirs,
        mode=settings.directory_mode,
    )
    for directory in names.all_dirs:
        refuse_unmounted(directory)
    checkpoints = CheckpointStorage(
        disk=ports.disk,
        clock=ports.clock,
        image_dirs=required_directories(conf, "dfs.namenode.checkpoint.dir"),
        edits_dirs=required_directories(conf, "dfs.namenode.checkpoint.edits.dir"),
    )
    txid = asyncio.run(import_checkpoint(names, checkpoints, ports.disk))
    log.info("the name directories have checkpoint %d and later edits now", txid)
