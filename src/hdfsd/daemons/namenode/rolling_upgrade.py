"""Adapter. `hdfsd namenode -rollingUpgrade rollback|started` (RollingUpgradeStartupOption)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.command_lines import ROLLBACK, STARTED
from hdfsd.daemons.namenode.name_directories import name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.namenode.upgrade.rolling_rollback import RollingRollback


def is_rollback(words: Sequence[str]) -> bool:
    """Returns whether the words after the option ask for a rollback. Raises ConfigError."""
    if not words:
        raise ConfigError(f"Must specify a rolling upgrade startup option <{ROLLBACK}|{STARTED}>")
    word = words[0].lower()
    if word == "downgrade":
        raise ConfigError(
            'The "downgrade" option is no longer supported since it may incorrectly finalize an'
            " ongoing rolling upgrade. Start the older release without it: see"
            " docs/operators/upgrades.md"
        )
    if word not in (ROLLBACK, STARTED) or words[1:]:
        raise ConfigError(f"namenode -rollingUpgrade takes {ROLLBACK} or {STARTED}, not {words!r}")
    return word == ROLLBACK


async def undo_rolling_upgrade(
    settings: NameNodeSettings, ports: RealPorts, user: str, *, asked: bool
) -> None:
    """Rolls the name directories and the shared journal back, if that was asked for or was
    interrupted."""
    storage = name_storage(settings, ports)
    rollback = RollingRollback(settings, ports, storage, ForkingSnapshotWriter(), user)
    if asked or rollback.was_interrupted:
        storage.lock_existing()
        try:
            await rollback.run(is_asked=asked)
        finally:
            storage.unlock()
