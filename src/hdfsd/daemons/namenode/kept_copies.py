"""Adapter. Copies of name directories that a command is about to change or replace (P20)."""

from __future__ import annotations

import os
import shutil
import sys
import time
from itertools import count

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import read_version
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.namenode.history.reached_txid import reached_txid
from hdfsd.namenode.storage.name_directories import NameStorage

BACKUP = "before-recovery"


def keep_only_copies(
    disk: Disk,
    storage: NameStorage,
    label: str,
    elsewhere: tuple[NamespaceInfo, TxId] | None = None,
) -> None:
    """Copies each directory that has transactions, unless they exist `elsewhere`: in a namespace
    that is known up to a transaction."""
    for directory in storage.has_data():
        if _may_be_only_copy(disk, directory, elsewhere):
            print(
                f"{directory} may have the only copy of some transactions. It is kept in"
                f" {back_up(directory, label)}: delete that when you no longer need it.",
                file=sys.stderr,
            )


def _may_be_only_copy(
    disk: Disk, directory: str, elsewhere: tuple[NamespaceInfo, TxId] | None
) -> bool:
    one = NameStorage(disk=disk, image_dirs=[directory], edits_dirs=[directory])
    try:
        reached = reached_txid(disk, one)
        if not reached and not one.segments():
            return False
        if elsewhere is None:
            return True
        info, last_txid = elsewhere
        own = read_version(disk, f"{directory}/{CURRENT}")
    except HdfsdError:
        return True
    return own.storage.namespace_id != info.storage.namespace_id or reached > last_txid


def back_up(directory: str, label: str = BACKUP) -> str:
    """Copies `current` to a new directory beside it. Images and finalized segments never change, so
    they are linked instead."""
    stem = os.path.join(directory, f"{label}-{time.strftime('%Y%m%dT%H%M%S', time.gmtime())}")
    names = (f"{stem}.{number}" if number else stem for number in count())
    target = next(name for name in names if not os.path.exists(name))
    os.makedirs(target, 0o700)
    current = os.path.join(directory, CURRENT)
    for name in os.listdir(current):
        source, copy = os.path.join(current, name), os.path.join(target, name)
        segment = files.parse_segment(name)
        if files.parse_image(name) or (segment is not None and not segment.in_progress):
            try:
                os.link(source, copy)
                continue
            except OSError:
                pass  # The file system has no links.
        if os.path.isfile(source):
            shutil.copy2(source, copy)
    return target
