"""Adapter. `hdfsd secondarynamenode`: runs secondary.server, or one of its commands."""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.base import native
from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.secondary import SecondarySettings
from hdfsd.base.errors import ConnectFailed, UsageError
from hdfsd.daemons.command_lines import SECONDARY, SITE
from hdfsd.daemons.ignored_words import ignore_words
from hdfsd.daemons.real_ports import RealPorts, ports_of, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import report_status
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.daemons.secondary_pages import SecondaryPages
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.io.default_directories import refuse_two_defaults
from hdfsd.io.process.forked_writer import ForkingSnapshotWriter
from hdfsd.io.process.malloc_tuning import return_large_blocks
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.login import daemon_login
from hdfsd.io.site import configuration_of, is_local_host
from hdfsd.namenode.secondary.server import SecondaryNameNode
from hdfsd.namenode.secondary.workflow import Report
from hdfsd.namenode.standby.checkpoints import Outcome
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys

USAGE = f"""\
Usage: hdfsd secondarynamenode {SITE} [OPTION] ...
Makes checkpoints of a NameNode without HA, in dfs.namenode.checkpoint.dir, and sends them to it.
{SECONDARY.help_table()}"""
COLUMN_BYTES = 1 << 20


@dataclass(slots=True)
class Options:
    erase: bool = False
    checkpoint: bool = False
    force: bool = False
    count: bool = False


def parse_options(words: Sequence[str]) -> Options:
    """Parses Hadoop's options (SecondaryNameNode.CommandLineOpts). Raises UsageError."""
    wrong = "secondarynamenode takes no argument {word!r}"
    messages = Messages(wrong, "-checkpoint may only take 'force' as an argument", "")
    types = {"-checkpoint": lambda value="force": value if value == "force" else None}
    line = parse_line(SECONDARY, words, messages, types)
    ignore_words("secondarynamenode", line.arguments)
    if "-geteditsize" in line and "-checkpoint" in line:
        raise UsageError("May not pass both geteditsize and checkpoint")
    force = "force" in line.all("-checkpoint")
    return Options("-format" in line, "-checkpoint" in line, force, "-geteditsize" in line)


async def serve(settings: SecondarySettings, ports: RealPorts, *, erase: bool = False) -> None:
    """Runs a SecondaryNameNode until it is cancelled."""
    secondary = _secondary(settings, ports)
    try:
        await secondary.open(erase=erase)
        common = CommonBeans(
            "SecondaryNameNode", this_process(), (), ports.clock, is_secure=ports.is_secure
        )
        await secondary.serve(SecondaryPages(secondary, ports.disk, ports.clock, common).handle)
        report_status("making checkpoints", is_ready=True)
        await secondary.run()
    finally:
        await secondary.close()


def _secondary(
    settings: SecondarySettings,
    ports: RealPorts,
    report: Report = lambda step, done, total: None,
) -> SecondaryNameNode:
    return SecondaryNameNode(
        settings, ports, user=ports.user, snapshots=ForkingSnapshotWriter(), report=report
    )


async def _count(settings: SecondarySettings, ports: RealPorts, options: Options) -> int:
    secondary = _secondary(settings, ports)
    try:
        if options.erase:
            await secondary.open(erase=True)
        count = await secondary.count_uncheckpointed()
    finally:
        await secondary.close()
    print(f"NameNode has {count} uncheckpointed transactions")
    return 0


async def _checkpoint(settings: SecondarySettings, ports: RealPorts, options: Options) -> int:
    # Loading rich takes longer than the start of the daemon.
    from hdfsd.daemons.checkpoint_progress import CheckpointProgress

    progress = CheckpointProgress()
    secondary = _secondary(settings, ports, progress.report)
    try:
        await secondary.open(erase=options.erase)
        count, due = await secondary.count_uncheckpointed(), settings.checkpoint.txns
        if count <= due and not options.force:
            print(
                f"EditLog size {count} transactions is smaller than configured checkpoint interval"
                f" {due} transactions.\nSkipping checkpoint.",
                file=sys.stderr,
            )
            return 0
        with progress:
            made = await secondary.checkpoint("on request")
    finally:
        await secondary.close()
    print(f"Checkpoint done. New Image Size: {made.size}")
    if made.upload.outcome is not Outcome.TAKEN:
        print(
            f"The NameNode keeps its own image: {made.upload.detail}. The new one is in"
            f" {', '.join(settings.image_dirs)}",
            file=sys.stderr,
        )
    return 0


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd secondarynamenode` and returns its exit code."""
    conf, rest = configuration_of(arguments, anywhere=True)
    refuse_two_defaults(conf)
    options = parse_options(rest)
    check_settings(conf, Daemon.SECONDARY)
    check_server_keys(conf)
    settings = SecondarySettings.from_configuration(conf, is_local_host)
    if options.erase or not options.count:
        require_service_user(conf, (*settings.image_dirs, *settings.edits_dirs))
    if settings.plain_rules:
        native.turn_off()
    return_large_blocks(COLUMN_BYTES)
    login = daemon_login(conf, Role.SECONDARY, settings.http.host)
    if options.count or options.checkpoint:
        if os.environ.keys().isdisjoint(("HADOOP_ROOT_LOGGER", "HADOOP_LOGLEVEL")):
            logging.root.setLevel(logging.WARNING)
        command = _count if options.count else _checkpoint
        try:
            return asyncio.run(command(settings, ports_of(conf, login), options))
        except ConnectFailed as error:
            raise ConnectFailed(f"the NameNode does not answer: {error}") from error
    ports = ports_with_conf_page(conf, (settings.http, settings.https), login=login)
    return run_daemon(
        lambda: serve(settings, ports, erase=options.erase),
        "SecondaryNameNode",
    )
