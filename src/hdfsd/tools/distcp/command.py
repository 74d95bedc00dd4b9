"""Adapter. `hdfsd distcp`: copies trees between file systems, like Hadoop's DistCp."""

from __future__ import annotations

import logging
import re
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace

from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import HdfsdError
from hdfsd.base.globs import (
    expand_braces_with_slashes,
    is_pattern,
)
from hdfsd.base.java.patterns import java_pattern
from hdfsd.base.paths import as_utf8
from hdfsd.base.texts import plain_text
from hdfsd.client.fs.local_filesystem import chunks_of
from hdfsd.client.fs.matching import matching
from hdfsd.io.site import configuration_of
from hdfsd.io.small_files import BYTES_MAX, read_small
from hdfsd.tools.console.interruptions import cleaning_up_at_signals
from hdfsd.tools.copying.handles import plain_file
from hdfsd.tools.copying.places import Clients, Place
from hdfsd.tools.copying.refusals import FAILED, Refused
from hdfsd.tools.copying.tally import reason_of
from hdfsd.tools.distcp.job import Job
from hdfsd.tools.distcp.keys import (
    FILTERS_FILE_KEY,
    PATTERN_KEY,
    TIMES_KEY,
    check_keys,
    unused_keys,
)
from hdfsd.tools.distcp.options import SYNTAX, WITHOUT_EFFECT, Given, parse, request_of
from hdfsd.tools.distcp.output import Report, progress_bar

log = logging.getLogger(__name__)

USAGE = f"""\
Usage: hdfsd distcp [OPTIONS] SOURCE... TARGET
Copies between hdfs, viewfs, webhdfs, swebhdfs, file and the file systems of fsspec.
{SYNTAX.help_table()}
Exit codes: 0 done, 25 failed, 252 no xattrs, 253 no ACLs, 254 duplicate names, 255 wrong use."""
LOG_NAME = "part-m-00000"


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd distcp` and returns its exit code."""
    if HELP.intersection(arguments):
        print(USAGE)
        return 0
    try:
        conf, words = configuration_of(arguments, anywhere=True)
        given, paths = parse(words)
        check_keys(conf, given)
        unused = [option.name for option in WITHOUT_EFFECT if option.name in given]
        for name in unused + unused_keys(conf):
            log.warning("%s has no effect on hdfsd distcp", name)
        with cleaning_up_at_signals(), closing(Clients(conf)) as clients:
            return _copy(clients, given, paths)
    except (HdfsdError, OSError) as error:
        print(f"hdfsd distcp: {one_line(reason_of(error))}", file=sys.stderr)
        return error.code if isinstance(error, Refused) else FAILED
    except UnicodeEncodeError as error:
        reason = f"{error.object!a} is no valid {error.encoding}; use a UTF-8 locale"
        print(f"hdfsd distcp: {reason}", file=sys.stderr)
        return FAILED


def _copy(clients: Clients, given: Given, paths: Sequence[str]) -> int:
    request = request_of(given)
    rules = replace(
        request.rules,
        filters=tuple(_filters(clients.filesystems.conf, given)),
        trusts_times=clients.filesystems.conf.get_bool(TIMES_KEY, False),
    )
    texts = _listed_sources(clients.place(*given["-f"])) if "-f" in given else paths[:-1]
    sources = [source for text in texts for source in _matches(clients, text)]
    with ExitStack() as stack:
        has_log = "-log" in given and not rules.dry_run
        lines = stack.enter_context(tempfile.TemporaryFile()) if has_log else None
        report = Report(lines, is_verbose="-v" in given, is_dry=rules.dry_run)
        job = Job(replace(request, rules=rules), sources, clients.place(paths[-1]), report)
        if sys.stderr.isatty() and not rules.dry_run:
            stack.enter_context(progress_bar(report, () if request.snapshots else sources, rules))
        job.run()
        if lines is not None:
            lines.seek(0)
            directory, umask = clients.place(*given["-log"]), clients.filesystems.settings.umask
            directory.handle.make_directory()
            (directory / LOG_NAME).handle.write(chunks_of(lines), plain_file(umask))
    print(report.summary())
    return FAILED if report.failure else 0


def _matches(clients: Clients, text: str) -> list[Place]:
    """Returns the sources that a path or a pattern names. Raises Refused if there are none."""
    patterns = map(clients.place, expand_braces_with_slashes(text))
    found = [match for pattern in patterns for match in _expanded(pattern)]
    if not found:
        raise Refused(f"{text} doesn't exist")
    return found


def _expanded(pattern: Place) -> list[Place]:
    if not is_pattern(pattern.path):
        return [pattern]
    at = pattern.at
    found = matching(
        lambda path: at(path).status(), lambda path: at(path).handle.entries(), pattern.path
    )
    return list(map(at, found))


def _listed_sources(listing: Place) -> list[str]:
    status = listing.status()
    if status is None or status.is_directory or status.length > BYTES_MAX:
        raise Refused(f"-f {listing}: expected a file of at most {BYTES_MAX >> 20} MiB")
    if not (lines := _lines(str(listing), b"".join(listing.handle.read()))):
        raise Refused(f"-f {listing}: the file names no source")
    return lines


def _filters(conf: Configuration, given: Given) -> Iterator[re.Pattern[str]]:
    """Yields the filters of the option and those of the keys."""
    if text := conf.get(PATTERN_KEY):
        yield _pattern(PATTERN_KEY, text)
    option = "".join(given.get("-filters", ()))
    for origin, name in (("-filters", option), (FILTERS_FILE_KEY, conf.get(FILTERS_FILE_KEY))):
        try:
            lines = _lines(name, read_small(name)) if name else []
        except OSError as error:
            raise Refused(f"{origin} {name}: {error.strerror}") from None
        yield from (_pattern(f"{origin} {name}", line) for line in lines)


def _pattern(origin: str, text: str) -> re.Pattern[str]:
    try:
        return java_pattern(as_utf8(text))
    except re.error as error:
        raise Refused(f"{origin}: {text!r} is no regular expression: {error}") from None


def _lines(name: str, content: bytes) -> list[str]:
    try:
        return [line.strip() for line in re.split("[\r\n]", plain_text(content)) if line.strip()]
    except UnicodeError as error:
        raise Refused(f"{name}: {error}; save the file as UTF-8") from None
