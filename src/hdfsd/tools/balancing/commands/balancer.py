"""Adapter. `hdfsd balancer`: moves replicas from full DataNodes to empty ones.

Options, output and exit codes are those of Hadoop's Balancer.
"""

from __future__ import annotations

import logging
import math
import sys
import time
from collections.abc import Sequence
from contextlib import AbstractContextManager, ExitStack, closing, nullcontext
from dataclasses import dataclass
from functools import partial

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import (
    CONFIG,
    HELP,
    SETTING,
    Argument,
    Option,
    Source,
    Syntax,
    one_of,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, HdfsdError, UsageError
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.security.login import service_login
from hdfsd.io.site import configuration_of
from hdfsd.namenode.blocks.host_lists import words_of
from hdfsd.tools.balancing.balancer import Balancer, Options
from hdfsd.tools.balancing.commands.moving_tools import date_now, local_text, run_tool
from hdfsd.tools.balancing.engine import Engine, now_ms
from hdfsd.tools.balancing.exit_status import ExitStatus
from hdfsd.tools.balancing.nameservice import BALANCER_LOCK, Nameservice, authorities
from hdfsd.tools.balancing.progress import (
    HEADER,
    iteration_row,
    plan_caveat,
    plan_lines,
    progress_line,
    took_text,
)
from hdfsd.tools.balancing.settings import BalancerSettings, MoveSettings, balancer_client
from hdfsd.tools.balancing.usage_plan import Goal, RecentMoves, forecast, names_of, plan

log = logging.getLogger(__name__)

WRONG_USE = 255
"""The exit code after wrong use. Hadoop's balancer, unlike its mover, ends with an exception."""
PROGRESS_MS = 10_000
UNREPORTED_MS_MIN = 30_000
"""The least time for which a move may be missing in the DataNodes' reports."""
BALANCED = "The cluster is balanced. Exiting..."
HOST_LISTS = (
    ("-include", "-exclude"),
    ("-source", "-excludeSource"),
    ("-target", "-excludeTarget"),
)


def _hosts_option(name: str, description: str) -> Option:
    values = Argument("<hosts>", ("-f",)), Argument("<file>", Source.LOCAL_FILES, optional=True)
    return Option(name, *values, spelling=f"{name} <hosts> | -f <file>", description=description)


SYNTAX = Syntax(
    CONFIG,
    SETTING,
    Option(
        "-threshold",
        Argument("<percent>"),
        description="how far a DataNode's usage may be from the average, from 1 to 100 (10)",
    ),
    Option(
        "-policy",
        one_of(("datanode", "blockpool")),
        description="compare all used space (the default), or only that of each block pool",
    ),
    _hosts_option("-include", "balance only these DataNodes, separated by commas"),
    _hosts_option("-exclude", "leave these DataNodes out"),
    _hosts_option("-source", "move blocks only away from these DataNodes"),
    _hosts_option("-excludeSource", "move no blocks away from these DataNodes"),
    _hosts_option("-target", "move blocks only to these DataNodes"),
    _hosts_option("-excludeTarget", "move no blocks to these DataNodes"),
    Option(
        "-limitOverUtilizedNum",
        Argument("<count>"),
        description="in each iteration, relieve only so many of the DataNodes that are too full",
    ),
    Option("-blockpools", Argument("<ids>"), description="balance only these block pools"),
    Option(
        "-idleiterations",
        Argument("<count>"),
        description="end after so many iterations without a move (5); -1 for never",
    ),
    Option(
        "-hotBlockTimeInterval",
        Argument("<ms>"),
        description="prefer the blocks of files that were not used for so long",
    ),
    Option("-runDuringUpgrade", description="run although an upgrade is not finalized"),
    Option("-asService", description="balance again after each dfs.balancer.service.interval"),
    Option("-sortTopNodes", description="serve the fullest DataNodes first, which is always done"),
    Option("--plan", description="show what would move and how long it would take; move nothing"),
)
USAGE = f"""\
Usage: hdfsd balancer [OPTION ...]
Moves replicas until each DataNode is about as full as the cluster.

{SYNTAX.help_table(30)}"""


@dataclass(frozen=True, slots=True)
class Request:
    options: Options
    pools: frozenset[str]
    overrides: dict[str, str]
    as_service: bool
    plans_only: bool


def main(arguments: Sequence[str]) -> int:
    """Returns the code of an ExitStatus, or WRONG_USE."""
    conf, words = configuration_of(arguments, anywhere=True)
    if HELP.intersection(words):
        print(USAGE)
        return 0
    try:
        request = parse(words)
    except ConfigError as error:
        print(f"{USAGE}\n\n{error}", file=sys.stderr)
        return WRONG_USE
    try:
        command = _Command(conf.with_overrides(request.overrides), request)
        if request.plans_only:
            return run_tool(command.show_plan).code
        work = command.serve if request.as_service else command.balance
        run_from_copy()
        with command.web_server():
            return run_tool(work, lambda time_ms: f"Balancing took {took_text(time_ms)}").code
    except ConfigError as error:
        print(f"hdfsd balancer: {error}", file=sys.stderr)
        return WRONG_USE


def parse(words: Sequence[str]) -> Request:
    """Raises UsageError."""
    unknown = "{word} is not an option of the balancer"
    messages = Messages(unknown, "{option} needs a value", unknown)
    lists = {option: lambda *values: values for pair in HOST_LISTS for option in pair}
    given = parse_line(SYNTAX, words, messages, lists, key=str.lower)
    if (policy := given.get("-policy", "datanode").lower()) not in ("datanode", "blockpool"):
        raise UsageError(f"Illegal policy name: {given['-policy']}")
    hosts = {option: _hosts(option, given.get(option)) for option in lists}
    for including, excluding in HOST_LISTS:
        if hosts[including] and hosts[excluding]:
            raise UsageError(f"{excluding} and {including} options cannot be specified together.")
    over_utilized_max = None
    if "-limitOverUtilizedNum" in given:
        over_utilized_max = _whole("-limitOverUtilizedNum", given["-limitOverUtilizedNum"])
        if over_utilized_max < 0:
            raise UsageError("limitOverUtilizedNum must be non-negative")
    if "--plan" in given and "-asService" in given:
        raise UsageError("--plan and -asService can't be used together")
    goal = Goal(
        threshold_percent=_threshold(given.get("-threshold", "10")),
        by_pool=policy == "blockpool",
        included=hosts["-include"],
        excluded=hosts["-exclude"],
        sources=hosts["-source"],
        excluded_sources=hosts["-excludeSource"],
        targets=hosts["-target"],
        excluded_targets=hosts["-excludeTarget"],
        over_utilized_max=over_utilized_max,
    )
    options = Options(
        goal=goal,
        idle_iterations_max=_whole("-idleiterations", given.get("-idleiterations", "5")),
        runs_during_upgrade="-runDuringUpgrade" in given,
    )
    hot_ms = _whole("-hotBlockTimeInterval", given.get("-hotBlockTimeInterval", "0"))
    overrides = {"dfs.balancer.getBlocks.hot-time-interval": str(hot_ms)} if hot_ms else {}
    pools = frozenset(words_of(given.get("-blockpools", "")))
    return Request(options, pools, overrides, "-asService" in given, "--plan" in given)


def _threshold(text: str) -> float:
    try:
        percent = float(text)
    except ValueError:
        percent = math.nan
    if not 1 <= percent <= 100:
        raise UsageError(f"Expecting a number in the range of [1.0, 100.0]: {text}")
    return percent


def _whole(option: str, text: str) -> int:
    try:
        return int(text)
    except ValueError:
        raise UsageError(f"{option} {text}: write a whole number") from None


def _hosts(option: str, values: Sequence[str] | None) -> frozenset[str]:
    match values:
        case None:
            return frozenset()
        case [flag, path] if flag.lower() == "-f":
            text = local_text(path)
        case [text] if not text.startswith("-"):
            pass
        case _:
            raise UsageError(f"{option} needs hosts that are separated by commas, or -f and a file")
    if not (hosts := frozenset(words_of(text.lower()))) and not option.startswith("-exclude"):
        raise UsageError(f"{option} {' '.join(values)}: the list is empty")
    return hosts


class _Command:
    def __init__(self, conf: Configuration, request: Request) -> None:
        self._conf = conf
        self._request = request
        self._goal = request.options.goal
        self._settings = BalancerSettings.from_configuration(conf)
        self._moves = MoveSettings.of_balancer(conf)
        self._client = balancer_client(conf)
        self._authorities = authorities(conf, self._client)
        security = self._client.security
        self._login = None if security.keytab is None else service_login(security)
        self._began_ms = self._shown_ms = now_ms()
        self._balancers: dict[str, Balancer] = {}
        """The balancers of the last round, by block pool. The web server's thread reads them."""

    def web_server(self) -> AbstractContextManager[None]:
        """Serves the balancer's pages if the settings ask for them. Raises ConfigError."""
        if not self._conf.value("dfs.balancer.httpserver.enabled"):
            return nullcontext()
        from hdfsd.tools.balancing.commands.balancer_web import (
            serving_pages,  # It takes long to load.
        )

        return serving_pages(self._conf, self._login, lambda: self._balancers)

    def _connect(self, stack: ExitStack) -> list[Nameservice]:
        """Returns the nameservices to balance. Raises ConfigError if the command line names block
        pools or DataNodes that the cluster lacks."""
        found = [
            stack.enter_context(closing(Nameservice(self._conf, self._client, authority)))
            for authority in self._authorities
        ]
        if pools := self._request.pools:
            known = {one.pool_id for one in found}
            if unknown := pools - known:
                raise ConfigError(
                    f"-blockpools: the cluster has {', '.join(sorted(known))},"
                    f" but not {', '.join(sorted(unknown))}"
                )
            found = [one for one in found if one.pool_id in pools]
        goal = self._goal
        lists = {
            "-include": goal.included,
            "-source": goal.sources,
            "-exclude": goal.excluded,
            "-excludeSource": goal.excluded_sources,
            "-target": goal.targets,
            "-excludeTarget": goal.excluded_targets,
        }
        groups = [group for one in found for group in one.view().groups.values()]
        live = {name for group in groups for name in names_of(group.node)}
        for option, hosts in lists.items():
            if unknown := hosts - live:
                text = (
                    f"{option}: no live DataNode in service is named {', '.join(sorted(unknown))}"
                )
                if unknown == hosts and not option.startswith("-exclude"):
                    raise ConfigError(text)
                log.warning("%s", text)
        return found

    def show_plan(self) -> ExitStatus:
        bytes_max = self._settings.iteration_bytes_max
        with ExitStack() as stack:
            for nameservice in self._connect(stack):
                groups = nameservice.view(by_pool=self._goal.by_pool).groups.values()
                expected = forecast(groups, self._goal, bytes_max)
                print(f"Plan for {nameservice.uri}:")
                if not expected.transfers:
                    is_even = not plan(groups, self._goal, bytes_max).bytes_left
                    print("The cluster is balanced." if is_even else "No block can be moved.")
                    continue
                try:
                    bytes_per_s = nameservice.bandwidth_of(expected.transfers[0].target)
                except HdfsdError as error:
                    log.warning("using the configured bandwidth limit: %s", error)
                    bytes_per_s = self._settings.bytes_per_s
                print(*plan_lines(expected, bytes_per_s), sep="\n")
                print(plan_caveat(self._settings.block_bytes_min))
        return ExitStatus.SUCCESS

    def serve(self) -> ExitStatus:
        """Balances in rounds, until too many in a row have ended with an error."""
        errors, has_run = 0, False
        while True:
            try:
                status = self.balance()
            except HdfsdError as error:
                errors += 1
                is_wrong_use = isinstance(error, ConfigError) and not has_run
                if is_wrong_use or errors > self._settings.service_retries_max:
                    raise
                log.warning("this round has failed (%d in a row): %s", errors, error)
            else:
                errors, has_run = 0, True
                if status is not ExitStatus.SUCCESS:
                    log.warning("Balance failed, error code: %d", status.value)
            time.sleep(self._settings.service_interval_ms / 1000)

    def balance(self) -> ExitStatus:
        print(HEADER, flush=True)
        with ExitStack() as stack:
            balancers = []
            window_ms = max(UNREPORTED_MS_MIN, 3 * self._moves.report_delay_ms)
            shared = RecentMoves(window_ms)
            for nameservice in self._connect(stack):
                stack.enter_context(nameservice.locked(BALANCER_LOCK, "Balancer"))
                engine = Engine(nameservice, self._moves)
                recent = RecentMoves(window_ms) if self._goal.by_pool else shared
                balancers.append(Balancer(engine, self._settings, self._request.options, recent))
            self._balancers = {one.engine.nameservice.pool_id: one for one in balancers}
            self._began_ms = self._shown_ms = now_ms()
            number = 0
            while (status := self._iterate(balancers, number)) is ExitStatus.IN_PROGRESS:
                number += 1
            return status

    def _iterate(self, balancers: Sequence[Balancer], number: int) -> ExitStatus:
        """Runs one iteration in each nameservice that is not balanced."""
        busy = []
        for balancer in balancers:
            result, engine = balancer.iterate(partial(self._show, balancers)), balancer.engine
            if result.status is ExitStatus.UNFINALIZED_UPGRADE:
                print(
                    "Balancer exiting as upgrade is not finalized, please finalize the HDFS upgrade"
                    " before running the balancer.",
                    file=sys.stderr,
                )
            elif result.status is ExitStatus.NO_MOVE_BLOCK:
                print("No block can be moved. Exiting...")
            elif result.status is ExitStatus.NO_MOVE_PROGRESS:
                idle = balancer.idle_iterations
                print(f"No block has been moved for {idle} iterations. Exiting...")
            sizes = engine.moved_bytes, result.bytes_left, result.bytes_planned
            uri = engine.nameservice.uri
            print(iteration_row(date_now(), number, sizes, engine.moved_blocks, uri), flush=True)
            if result.status is ExitStatus.IN_PROGRESS:
                busy.append(balancer)
            elif result.status is not ExitStatus.SUCCESS:
                return result.status
        if not busy:
            print(BALANCED, flush=True)
            return ExitStatus.SUCCESS
        if all(balancer.idle_iterations for balancer in busy):
            # A DataNode may be restarting, or a new active NameNode may be waiting for reports.
            time.sleep(self._moves.report_delay_ms / 1000)
        return ExitStatus.IN_PROGRESS

    def _show(self, balancers: Sequence[Balancer], left_bytes: int) -> None:
        """Prints the progress to standard error, because scripts parse the table."""
        if now_ms() - self._shown_ms >= PROGRESS_MS:
            self._shown_ms = now_ms()
            moved_bytes = sum(balancer.engine.moved_bytes for balancer in balancers)
            line = progress_line(moved_bytes, left_bytes, self._shown_ms - self._began_ms)
            print(line, file=sys.stderr, flush=True)
