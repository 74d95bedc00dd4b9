"""Adapter. `hdfsd namenode -upgrade`, `-upgradeOnly`, `-rollback` and `-metadataVersion`."""

from __future__ import annotations

import logging
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field

from hdfsd.base.command_parser import Messages, Types, parse_line
from hdfsd.base.command_syntax import Scanned
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, UsageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.daemons.command_lines import CLUSTER_ID, RENAME_RESERVED, UPGRADING
from hdfsd.daemons.namenode.name_directories import name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.prompt import confirm
from hdfsd.namenode.upgrade.offline import StoppedNameNode

log = logging.getLogger(__name__)

RESERVED = (".snapshot", ".reserved")
"""The reserved path components (HdfsServerConstants.RESERVED_PATH_COMPONENTS)."""
RENAMED = f".{NAMENODE_LAYOUT_VERSION}.UPGRADE_RENAMED"
WARNING = """\
A rollback returns the file system to its state before the last upgrade. Everything that was written
since then is lost for good. With HA, first stop the NameNodes on all hosts."""


@dataclass(frozen=True, slots=True)
class UpgradeOptions:
    cluster_id: str | None = None
    renamed: dict[str, str] = field(default_factory=dict)
    """The new name of each reserved path component."""


def parse_upgrade_options(words: Sequence[str]) -> UpgradeOptions:
    """Parses the options of an upgrade. PAIRS is `.snapshot=NAME,.reserved=NAME`. Raises
    UsageError."""
    types: Types = {CLUSTER_ID.name: lambda text="": text or None, RENAME_RESERVED.name: _pairs}
    no_id = "Must specify a valid cluster ID after the -clusterid flag"
    line = parse_line(UPGRADING, words, Messages(_unknown, no_id, _unknown), types, key=str.lower)
    return UpgradeOptions(line.get(CLUSTER_ID.name), line.get(RENAME_RESERVED.name, {}))


def _unknown(found: Scanned) -> str:
    return f"Unknown upgrade flag: {found.word.lower()}"


def _pairs(text: str = "") -> dict[str, str]:
    """Parses the value of -renameReserved (FSImageFormat.setRenameReservedMapInternal)."""
    renamed = {name: name + RENAMED for name in RESERVED}
    for pair in filter(None, map(str.strip, text.split(","))):
        key, equals, value = pair.partition("=")
        if not equals or not key or not value:
            raise UsageError(f"Could not parse key-value pair {pair}")
        if key not in RESERVED:
            raise UsageError(f"Unknown reserved path {key}")
        if value in (".", "..", *RESERVED) or ":" in value or "/" in value:
            raise UsageError(f"Invalid rename path for {key}: {value}")
        renamed[key] = value
    return renamed


def _stopped(settings: NameNodeSettings, ports: RealPorts, user: str) -> StoppedNameNode:
    storage = name_storage(settings, ports)
    return StoppedNameNode(settings, ports, user, storage, ForkingSnapshotWriter())


async def upgrade(
    settings: NameNodeSettings, options: UpgradeOptions, ports: RealPorts, user: str
) -> None:
    """Upgrades the directories of a stopped NameNode. Raises HdfsdError."""
    if options.renamed:
        log.info(
            "-renameReserved has nothing to do: all layout versions that hdfsd can upgrade"
            " reserve %s already",
            " and ".join(RESERVED),
        )
    await _stopped(settings, ports, user).upgrade(options.cluster_id)


async def upgrade_only(
    settings: NameNodeSettings, words: Sequence[str], ports: RealPorts, user: str
) -> int:
    """Upgrades the directories without starting the NameNode afterwards."""
    await upgrade(settings, parse_upgrade_options(words), ports, user)
    return 0


async def roll_back(
    settings: NameNodeSettings, words: Sequence[str], ports: RealPorts, user: str
) -> int:
    """Undoes the last upgrade. Returns 1 if the user does not confirm it."""
    _refuse_words("-rollback", words)
    print(WARNING, file=sys.stderr)
    if not confirm("Roll back file system state?"):
        print("Rollback aborted.", file=sys.stderr)
        return 1
    await _stopped(settings, ports, user).roll_back()
    return 0


async def print_metadata_version(
    settings: NameNodeSettings, words: Sequence[str], ports: RealPorts, user: str
) -> int:
    _refuse_words("-metadataVersion", words)
    info = name_storage(settings, ports).read_info(any_layout=True)
    print(f"HDFS Image Version: {info.storage.layout_version}")
    print(f"Software format version: {NAMENODE_LAYOUT_VERSION}")
    return 0


def _refuse_words(option: str, words: Sequence[str]) -> None:
    if words:
        raise ConfigError(f"namenode {option} takes nothing more, not {' '.join(words)!r}")
