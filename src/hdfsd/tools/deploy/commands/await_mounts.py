"""Adapter. `hdfsd await-mounts`: waits for the disks of a daemon's configured directories."""

from __future__ import annotations

import argparse
import asyncio
import logging
import os
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from hdfsd.base.command_syntax import CONFIG, HELP, SETTING, Argument, Option, Source, Syntax
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import SharedDirectory
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.java.java_options import COMMAND_VARIABLE, DAEMONS
from hdfsd.base.storage.expected_mounts import bare_mount_point
from hdfsd.base.storage.mount_points import remedy
from hdfsd.io.site import KMS_FILE, generic_options, is_local_host, read_configuration
from hdfsd.protocol.kms.settings import KmsSettings
from hdfsd.tools.deploy.mounts import Directories, awaited, mount_units

log = logging.getLogger(__name__)

POLL_S = 1.0
ANSWER_S = 10.0
"""How long the check of a disk may take. The daemon itself deals with a disk that hangs."""
UNITS = Option(
    "--units",
    Argument("FILE", Source.LOCAL_FILES),
    description="write the names of the directories' mount units to this file",
)
SYNTAX = Syntax(CONFIG, SETTING, UNITS, Argument("DAEMON", tuple(sorted(DAEMONS))))
USAGE = f"""\
Usage: hdfsd await-mounts {SYNTAX}
Waits until the disks are mounted that a daemon can't start without. The systemd units run it.
{SYNTAX.help_table()}"""


def main(arguments: Sequence[str]) -> int:
    """Returns 0 when the daemon can be started. Raises ConfigError."""
    if HELP.intersection(arguments):
        print(USAGE)
        return 0
    parser = argparse.ArgumentParser(
        prog="hdfsd await-mounts", usage=f"%(prog)s {SYNTAX}", allow_abbrev=False
    )
    parser.add_argument(UNITS.name, type=Path)
    parser.add_argument("daemon", choices=sorted(DAEMONS))
    generic = generic_options(arguments, anywhere=True)
    options = parser.parse_args(generic.rest)
    os.environ[COMMAND_VARIABLE] = options.daemon
    is_kms = options.daemon == "kms"
    conf = read_configuration(
        generic.directory or (os.environ.get("KMS_CONFIG") if is_kms else None),
        files=generic.files,
        overrides=generic.overrides,
        last=KMS_FILE if is_kms else None,
    )
    paths = asyncio.run(_wait(list(_directories(conf, options.daemon))))
    if options.units:
        options.units.write_text("".join(f"{name}\n" for name in mount_units(paths)))
    return 0


def _directories(conf: Configuration, daemon: str) -> Iterator[Directories]:
    if logs := os.environ.get("HADOOP_LOG_DIR"):
        yield Directories([logs], spare=1)
    if daemon == "datanode":
        data = DataNodeSettings.from_configuration(conf)
        paths, tolerated = [one.path for one in data.directories], data.failed_volumes_tolerated
        yield Directories(paths, len(paths) - 1 if tolerated < 0 else tolerated)
        if socket := conf.get("dfs.domain.socket.path"):
            yield Directories([os.path.dirname(socket)], spare=1)
    elif daemon == "journalnode":
        journals = JournalNodeSettings.from_configuration(conf)
        yield Directories([journals.edits_dir, *journals.edits_dirs.values()])
    elif daemon == "namenode":
        names = NameNodeSettings.from_configuration(conf, is_local_host)
        yield Directories(names.name_dirs, len(names.name_dirs) - 1)
        yield Directories(names.edits_dirs, len(names.edits_dirs) - max(names.edits_dirs_min, 1))
        yield Directories(names.required_edits_dirs)
        if isinstance(names.journal, SharedDirectory):
            yield Directories([names.journal.path])
    elif daemon == "secondarynamenode":
        second = SecondarySettings.from_configuration(conf, is_local_host)
        yield Directories([*second.image_dirs, *second.edits_dirs])
    elif daemon == "zkfc":
        failover = FailoverSettings.from_configuration(conf, is_local_host)
        if failover.used_lock_dir is not None:
            yield Directories([failover.used_lock_dir])
    elif daemon == "kms":
        yield Directories([os.path.dirname(KmsSettings.from_configuration(conf).store_path)])


async def _wait(groups: Sequence[Directories]) -> list[str]:
    """Waits until enough disks are mounted. Returns the absolute path of each directory, both as
    configured and with its symbolic links resolved."""
    # This import is slow, and shell completion loads this module only for its syntax.
    from hdfsd.daemons.service_manager import MANAGER, ServiceManager, report_status

    MANAGER.set(ServiceManager(os.environ))
    reporting = asyncio.ensure_future(MANAGER.get().run())
    disks = _Disks({path for group in groups for path in group.paths})
    reported: dict[str, str] = {}
    while missing := awaited(groups, disks.missing()):
        for path, point in sorted(missing.items() - reported.items()):
            log.warning("%s: waiting for its disk: %s", path, remedy(path, point))
        reported = missing
        points = ", ".join(sorted(set(missing.values())))
        report_status(f"waiting for the mount of {points}", is_ready=False)
        await asyncio.sleep(POLL_S)
    reporting.cancel()
    return [*map(os.path.abspath, disks.resolved), *disks.resolved.values()]


class _Disks:
    """The disks of some directories. Each is examined in its own thread, because it may hang."""

    def __init__(self, paths: set[str]) -> None:
        self.resolved = {path: os.path.abspath(path) for path in paths}
        self._missing = dict.fromkeys(paths, "")
        self._threads: dict[str, threading.Thread] = {}

    def missing(self) -> dict[str, str]:
        """Returns for each directory the mount point that lacks its disk, or ""."""
        for path in self.resolved:
            if path not in self._threads or not self._threads[path].is_alive():
                self._threads[path] = threading.Thread(target=self._look, args=[path], daemon=True)
                self._threads[path].start()
        deadline_s = time.monotonic() + ANSWER_S
        for thread in self._threads.values():
            thread.join(deadline_s - time.monotonic())
        return dict(self._missing)

    def _look(self, path: str) -> None:
        point = bare_mount_point(path)
        self.resolved[path] = os.path.realpath(path)
        self._missing[path] = point
