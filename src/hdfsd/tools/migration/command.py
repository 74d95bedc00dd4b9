"""Adapter. `hdfsd migrate check`: plans the move of a Hadoop cluster to hdfsd and back.

It reads the site files, rehearses the start of a NameNode, and changes nothing.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from rich.console import Console
from rich.progress import Progress as Bars

from hdfsd.base.command_parser import parse_line
from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import directories
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import HttpPolicy, http_policy
from hdfsd.base.errors import ConfigError, CorruptData, HdfsdError, NotBuilt, UsageError
from hdfsd.daemons.impersonation import service_authorization_of
from hdfsd.daemons.namenode.host_files import read_host_lists
from hdfsd.daemons.namenode.rack_files import read_rack_source
from hdfsd.io.process.limited_child import ChildStopped, Progress, run_limited, spare_bytes
from hdfsd.io.security.web_tls import server_tls
from hdfsd.io.shared_names import listed_nodes
from hdfsd.io.site import configuration_of, impersonation_rules, is_local_host
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.tools.console.command_lines import MIGRATE
from hdfsd.tools.console.local_files import check_digest, images_in, mapped
from hdfsd.tools.console.site_scripts import added_protections, script_variables
from hdfsd.tools.console.valued_options import size_of_option
from hdfsd.tools.migration import assessment, old_defaults
from hdfsd.tools.migration.image_survey import Survey, survey
from hdfsd.tools.migration.reachable_edits import directories_of
from hdfsd.tools.migration.rehearsal import RehearsedStart
from hdfsd.tools.migration.report import Report
from hdfsd.tools.migration.steps import own_nameservices

READY, DIFFERENT, REFUSED, UNKNOWN = 0, 1, 2, 3
SURVEY_BYTES = 16 << 20
"""The memory for counting the records of an image, even if `--memory` allows less."""
CHECK = MIGRATE.commands["check"]
USAGE = f"""\
Usage: hdfsd migrate check {CHECK}
Reads a Hadoop cluster's site files, and rehearses a NameNode's start from its latest image and
edits. Lists what hdfsd would refuse or treat differently, the memory and time that it needs, and
the steps in and out again, each with its checks.
{CHECK.help_table()}
It changes nothing. Exit codes: 0 nothing found, 1 differences only, 2 hdfsd would refuse something,
3 there was no rehearsal, the site files or the image can't be read, or wrong use."""


def main(arguments: Sequence[str]) -> int:
    """Returns one of the exit codes above."""
    try:
        conf, words = configuration_of(arguments, anywhere=True)
        if HELP.intersection(words):
            print(USAGE)
            return READY
        if words[:1] != ["check"]:
            raise UsageError(f"write hdfsd migrate check {CHECK}")
        wrong = "{word} is not an option, or lacks its value"
        memory = partial(size_of_option, "--memory")
        line = parse_line(CHECK, words[1:], wrong, {"--image": Path, "--memory": memory})
        limit = 0 if "--no-rehearsal" in line else line.get("--memory", sys.maxsize)
        with _progress_bar() as progress:
            report = examine(conf, arguments, line.get("--image"), limit, progress)
    except HdfsdError as error:
        print(f"hdfsd migrate: {error}", file=sys.stderr)
        return UNKNOWN
    except OSError as error:
        print(f"hdfsd migrate: {error.filename or 'the image'}: {error.strerror}", file=sys.stderr)
        return UNKNOWN
    as_json = "--json" in line
    print(json.dumps(report.as_json(), indent=2) if as_json else "\n".join(report.as_text()))
    if report.can_take_over is None:
        return UNKNOWN
    return REFUSED if report.refused else DIFFERENT if report.different else READY


@contextmanager
def _progress_bar() -> Iterator[Progress]:
    """Shows a bar on a terminal. It has no thread of its own, because the command forks."""
    console, is_hidden = Console(stderr=True), not sys.stderr.isatty()
    with Bars(console=console, auto_refresh=False, transient=True, disable=is_hidden) as bars:
        bar = bars.add_task("Reading the site files", total=None)
        yield lambda title, done, total: bars.update(
            bar, description=title, completed=done, total=total or None, refresh=True
        )


def examine(
    conf: Configuration,
    arguments: Sequence[str],
    image: Path | None,
    limit_bytes: int = sys.maxsize,
    progress: Progress = lambda title, done, total: None,
) -> Report:
    """Examines the cluster. The rehearsal takes at most `limit_bytes`, and 0 leaves it out. Raises
    HdfsdError or OSError if there is nothing to examine."""
    report = Report()
    conf = conf.with_environment(_options_in_scripts(conf, report))
    report.refused = assessment.refused_settings(conf)
    try:
        report.services = own_nameservices(conf, listed_nodes)
        own_image = None if image else _newest_image(conf, report)
    except ConfigError, NotBuilt:
        if report.refused and conf.get_list("dfs.nameservices"):
            return report  # The refusals include this error.
        raise
    report.different = assessment.different_settings(conf, report.services)
    if own_image is None:
        report.not_checked.append("key stores, racks, lists of hosts and hadoop-policy.xml")
    elif not report.refused:
        report.refused += _errors_of_files(conf, arguments)
    if (image := image or own_image) is None:
        raise ConfigError(
            "dfs.namenode.name.dir has no image on this machine: run this command on a NameNode, or"
            " name a copy from `hdfs dfsadmin -fetchImage` with --image FILE"
        )
    with open(image, "rb") as file, mapped(file) as data:
        _read_image(image, data, report, max(limit_bytes or sys.maxsize, SURVEY_BYTES), progress)
        if (counts := report.image) is not None:
            _compare_versions(conf, report, counts)
            try:
                limit = _memory_limit(counts.memory_bytes + len(data), limit_bytes)
                start = RehearsedStart(conf, _settings(conf, report, counts), image, counts)
                found = run_limited(partial(start.run, data), limit, progress)
                report.add_rehearsal(found, is_newest_image=image == own_image)
            except HdfsdError as error:
                report.not_checked.append(f"the start of a NameNode was not rehearsed: {error}")
    if len(report.services) > 1:
        report.not_checked.append("the images of the other nameservices: run this for each")
    return report


def _options_in_scripts(conf: Configuration, report: Report) -> dict[str, str]:
    """Returns the variables with Java's options that the site's scripts set. A script may fail on a
    machine without Java, which must not prevent the other checks."""
    try:
        return added_protections(script_variables(conf.directory, "namenode"), "namenode")
    except (ConfigError, OSError) as error:
        report.not_checked.append(f"the Java properties in the site's scripts: {error}")
        return {}


def _compare_versions(conf: Configuration, report: Report, image: Survey) -> None:
    """Adds what depends on the version of Hadoop, which the image's layout shows."""
    report.different += old_defaults.changed_defaults(conf, report.services, image)
    report.different += assessment.obstacles_to_rollback(conf, image)
    report.kept_ports = old_defaults.ports_to_keep(conf, report.services, image)
    if report.kept_ports:
        report.services = own_nameservices(conf.with_overrides(report.kept_ports), listed_nodes)


def _newest_image(conf: Configuration, report: Report) -> Path | None:
    found = []
    for node in (node for service in report.services for node in service.namenodes):
        scoped = conf.scoped(node.nameservice, node.node_id)
        found += [Path(one, "current") for one in directories(scoped, "dfs.namenode.name.dir")]
    return next(iter(images_in(found)), None)


def _read_image(path: Path, data: bytes, report: Report, limit: int, progress: Progress) -> None:
    """Adds what the image holds. A child reads it, because a compressed one takes much memory."""
    report.image_path = str(path)

    def read(tell: Progress) -> Survey | str:
        try:
            check_digest(str(path))
            return survey(ImageReader(data, str(path)), partial(tell, "Reading the image"))
        except (CorruptData, NotBuilt) as error:
            return str(error)

    try:
        found = run_limited(read, min(limit, spare_bytes()), progress)
    except ChildStopped as error:
        report.not_checked.append(f"the image was not read to its end: {error}")
        return
    if isinstance(found, str):
        report.refused.append(found)
    else:
        report.image = found
        report.refused += assessment.refused_contents(found)
        report.different += assessment.different_contents(found)


def _memory_limit(needed: int, allowed: int) -> int:
    """Returns the bytes that the rehearsal may take. Raises HdfsdError if they are too few."""
    if not allowed:
        raise HdfsdError("--no-rehearsal was given")
    if needed > (limit := min(allowed, spare_bytes())):
        raise HdfsdError(
            f"it needs about {(needed >> 20) + 1:,} MiB or more, and its limit is {limit >> 20:,}"
            " MiB. On a machine with more memory, use --image with a copy of the name directory"
        )
    return limit


def _settings(conf: Configuration, report: Report, image: Survey) -> NameNodeSettings:
    """Returns the settings of the NameNode whose directories hold the image's namespace. Several
    NameNodes may name the same directories, so one with an address on this machine is preferred."""
    ranked = []
    for node in (node for service in report.services for node in service.namenodes):
        settings = NameNodeSettings.of_namenode(conf, node.nameservice, node.node_id)
        holds = bool(directories_of(settings, image.namespace_id))
        ranked.append(((holds, holds and is_local_host(node.rpc.host)), settings))
    return max(ranked, key=lambda pair: pair[0])[1]


def _errors_of_files(conf: Configuration, arguments: Sequence[str]) -> Iterator[str]:
    """Reads the other files that a NameNode on this machine reads at its start."""
    readers: list[Callable[[Configuration], object]] = [
        read_host_lists,
        read_rack_source,
        impersonation_rules,
        lambda conf: service_authorization_of(conf, arguments),
    ]
    if http_policy(conf) is not HttpPolicy.HTTP_ONLY:
        readers.append(server_tls)
    for read in readers:
        try:
            read(conf)
        except (HdfsdError, OSError) as error:
            yield str(error)
