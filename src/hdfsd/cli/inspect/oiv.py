"""Adapter. `hdfsd oiv`: shows the content of an image (Hadoop's OfflineImageViewerPB).

Options, formats and exit codes are Hadoop's; errors in a file have hdfsd's messages, with the
offset or line. The process exits with 255 for -1.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import os
import sys
import tempfile
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import BinaryIO

from hdfsd.base.command_syntax import Syntax, help_table
from hdfsd.base.errors import ConfigError, HdfsdError, UsageError
from hdfsd.base.ids import Address
from hdfsd.base.java.calendar import in_first_cycle
from hdfsd.cli.inspect.oiv_files import columns_in, opened_image
from hdfsd.io.installation import how_to_install
from hdfsd.io.site import configuration_of, generic_options
from hdfsd.journal.editlog.files import md5_line, md5_name
from hdfsd.namenode.image.columns.inode_batches import InodeBatches
from hdfsd.namenode.image.viewer import from_xml, to_xml
from hdfsd.namenode.image.viewer.corruption import CorruptionReport
from hdfsd.namenode.image.viewer.delimited import Columns, DelimitedText
from hdfsd.namenode.image.viewer.distribution import Distribution
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from hdfsd.tools.console.command_lines import (
    HELP,
    OIV,
    OIV_BY_PROCESSOR,
    OIV_COMMON,
    OIV_PROCESSORS,
)
from hdfsd.tools.console.generic_usage import GENERIC_USAGE
from hdfsd.tools.console.local_files import check_digest, replaced
from hdfsd.tools.console.posix_options import parse_posix

log = logging.getLogger(__name__)

FAILED = 255
CRASHED = 1
"""The exit code of a Java program that ends with an uncaught exception."""
STDOUT = "-"
PIECE_BYTES = 1 << 16
WEB_ADDRESS = "localhost:5978"
_WIDTH = 23
_PROCESSORS = help_table({f"    {name}": text for name, text in OIV_PROCESSORS.items()}, _WIDTH)
_SECTIONS = "\n".join(
    f"{processors}:\n{Syntax(*options).help_table(_WIDTH)}"
    for processors, options in OIV_BY_PROCESSOR.items()
)
USAGE = f"""\
Usage: hdfsd oiv [OPTIONS] -i INPUT_FILE -o OUTPUT_FILE
Offline image viewer: shows the content of an image without a running cluster.
{Syntax(*OIV_COMMON).help_table(_WIDTH)}
{_PROCESSORS}
{Syntax(HELP).help_table(_WIDTH)}

{_SECTIONS}
"""
Values = dict[str, str]
"""The options by their short names."""


def main(arguments: Sequence[str]) -> int:
    words = generic_options(arguments).rest
    if not words or (len(words) == 1 and words[0].lower() in ("-h", "--help")):
        print(USAGE + GENERIC_USAGE)
        return 0
    try:
        options = parse_posix(OIV, words)
    except UsageError as error:
        print(f"Error parsing command-line options: {error}")
        print(USAGE + GENERIC_USAGE)
        return FAILED
    if "h" in options:
        print(USAGE + GENERIC_USAGE)
        return FAILED
    processor = options.get("p", "Web")
    if processor.upper() == "REVERSEXML":
        return _reverse(options)
    if processor.upper() == "WEB":
        return _guarded(lambda: _serve(options["i"], _address(arguments, options)))
    if processor.upper() == "PARQUET":
        return _guarded(lambda: _parquet(options))
    write = PROCESSORS.get(processor.upper())
    if write is None:
        print(f"Invalid processor specified : {processor}", file=sys.stderr)
        print(USAGE + GENERIC_USAGE)
        return FAILED
    return _guarded(lambda: _write(options, write))


def _guarded(work: Callable[[], None]) -> int:
    try:
        work()
    except BrokenPipeError:
        raise
    except UsageError as error:  # In Hadoop, nothing catches the error of an invalid value.
        print(f"hdfsd oiv: {error}", file=sys.stderr)
        return CRASHED
    except (HdfsdError, OSError) as error:
        print(f"Encountered exception.  Exiting: {_error_text(error)}", file=sys.stderr)
        return FAILED
    return 0


def _error_text(error: Exception) -> str:
    if isinstance(error, OSError):
        return f"{error.filename or 'output or temporary file'}: {error.strerror or error}"
    return str(error)


def _number(options: Values, name: str) -> int:
    text = options.get(name, "0")
    try:
        return int(text)
    except ValueError:
        raise UsageError(f"-{name} {text}: this is not a number") from None


# -- text ------------------------------------------------------------------------------------


def _write(options: Values, lines_of: Callable[[Values], Iterator[str]]) -> None:
    with _output(options) as target:
        target.writelines(text.encode() for text in lines_of(options))


@contextmanager
def _output(options: Values) -> Iterator[BinaryIO]:
    path = options.get("o", STDOUT)
    if path == STDOUT:
        sys.stdout.flush()
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
        return
    _check_not_input(options)
    with replaced(path) as file:
        yield file


def _check_not_input(options: Values) -> None:
    source, target = options["i"], options["o"]
    if os.path.exists(source) and os.path.exists(target) and os.path.samefile(source, target):
        raise ConfigError(f"the output file is the input file: {target}")


def _xml(options: Values) -> Iterator[str]:
    with opened_image(options["i"]) as reader:
        yield from to_xml.document(reader)


def _distribution(options: Values) -> Iterator[str]:
    try:
        distribution = Distribution(_number(options, "maxSize"), _number(options, "step"))
    except ValueError as error:
        raise UsageError(str(error)) from error
    with opened_image(options["i"]) as reader:
        yield from distribution.read(reader)
        yield distribution.report(readable="format" in options)


def _delimited(options: Values) -> Iterator[str]:
    columns = Columns(options.get("delimiter", "\t"), "sp" in options, "ec" in options)
    with opened_image(options["i"]) as reader, columns_in(options.get("t")) as make_column:
        text = DelimitedText(reader, InodePaths(reader, make_column), columns, minute_text)
        processes = _number(options, "m")
        if processes > 1 and options.get("o", STDOUT) != STDOUT:
            ignored = yield from in_processes(text, processes)
        else:
            yield from text.lines()
            ignored = text.ignored
        if ignored:
            log.warning("Ignored %d nodes that only snapshots contain", ignored)


def minute_text(time_ms: int) -> str:
    """Formats a time in the local time zone, such as `2026-11-22 01:12`."""
    years, rest_ms = in_first_cycle(time_ms)
    moment = datetime.fromtimestamp(rest_ms // 1000)
    return f"{moment.year + years:04d}-{moment:%m-%d %H:%M}"


def _corruption(options: Values) -> Iterator[str]:
    delimiter = options.get("delimiter", "\t")
    with opened_image(options["i"]) as reader, columns_in(options.get("t")) as make_column:
        paths = InodePaths(reader, make_column)
        yield from CorruptionReport(reader, paths, delimiter, make_column).lines()


PROCESSORS: dict[str, Callable[[Values], Iterator[str]]] = {
    "XML": _xml,
    "FILEDISTRIBUTION": _distribution,
    "DELIMITED": _delimited,
    "DETECTCORRUPTION": _corruption,
}


# -- Parquet ---------------------------------------------------------------------------------


def _parquet(options: Values) -> None:
    if options.get("o", STDOUT) == STDOUT:
        raise ConfigError("name the Parquet file to write: -o FILE")
    try:
        from hdfsd.namenode.image.viewer import parquet
    except ModuleNotFoundError as error:
        raise ConfigError(f"Parquet needs {error.name}: {how_to_install('pyarrow')}") from error
    with opened_image(options["i"]) as reader, columns_in(options.get("t")) as make_column:
        check_digest(options["i"])
        with _output(options) as target:
            parquet.write(InodeBatches(reader), InodePaths(reader, make_column), target)


# -- an image from XML -----------------------------------------------------------------------


def _reverse(options: Values) -> int:
    try:
        if options.get("o", STDOUT) == STDOUT:
            raise ConfigError("name the image to write: -o FILE")
        _check_not_input(options)
        _write_image(options["i"], options["o"])
    except (HdfsdError, OSError) as error:
        print(f"OfflineImageReconstructor failed: {_error_text(error)}", file=sys.stderr)
        return CRASHED
    return 0


def _write_image(source: str, target: str) -> None:
    """Converts XML to an image. The .md5 file is written last, because a NameNode refuses an image
    without it."""
    md5_path = Path(md5_name(target))
    digest = hashlib.md5(usedforsecurity=False)
    with open(source, "rb") as document, replaced(target) as file:
        for chunk in from_xml.image(_pieces(document), source):
            digest.update(chunk)
            file.write(chunk)
        md5_path.unlink(missing_ok=True)
    md5_path.write_text(md5_line(digest.hexdigest(), Path(target).name))


def _pieces(file: BinaryIO) -> Iterable[bytes]:
    while piece := file.read(PIECE_BYTES):
        yield piece


# -- a server --------------------------------------------------------------------------------


def _address(arguments: Sequence[str], options: Values) -> Address:
    conf, _ = configuration_of(arguments)
    key = "hadoop.security.authentication"
    if conf.get(key, "simple") != "simple":
        raise UsageError(
            f"Web does not support secure mode; to serve the image without protection, add"
            f" -D {key}=simple"
        )
    text = options.get("addr", WEB_ADDRESS)
    try:
        return Address.parse(text)
    except ValueError as error:
        raise UsageError(f"-addr {text}: {error}") from error


def _serve(path: str, address: Address) -> None:
    # Only this processor needs the HTTP server, which takes long to import.
    from hdfsd.cli.inspect.oiv_server import serve

    with opened_image(path) as reader:
        asyncio.run(serve(reader, address))


# --- `-p Delimited -m N`: several processes format parts of an image ---
#
# Each child has the parent's tables without copying them, and writes its lines into a temporary
# file.

PIECE_CHARACTERS = 1 << 16
PROCESSES_MAX = 64


def in_processes(text: DelimitedText, count: int) -> Generator[str, None, int]:
    """Yields all lines in order, and returns how many inodes had no path. Raises HdfsdError with
    the message of a child that has failed."""
    count = min(count, PROCESSES_MAX)
    files = [tempfile.TemporaryFile(prefix="hdfsd-oiv-") for _ in range(count)]  # noqa: SIM115
    reports = [_start(text, part, count, file) for part, file in enumerate(files)]
    try:
        ignored = sum([_result(*report) for report in reports])
        for file in files:
            yield from _content(file)
    finally:
        for file in files:
            file.close()
    return ignored


def _start(text: DelimitedText, part: int, parts: int, file: BinaryIO) -> tuple[int, int]:
    """Forks a child for one part. Returns its pid and the pipe from which its report is read."""
    reader, writer = os.pipe()
    process = os.fork()
    if process:
        os.close(writer)
        return process, reader
    try:
        os.close(reader)
        for lines in text.lines(part, parts):
            file.write(lines.encode())
        file.flush()
        report = str(text.ignored)
    except (HdfsdError, OSError) as error:
        report = f"!{error}"
    except BaseException as error:  # noqa: BLE001 - reported by the parent
        report = f"!{type(error).__name__}: {error}"
    os.write(writer, report.encode())
    os._exit(0)


def _result(process: int, reader: int) -> int:
    with os.fdopen(reader, "rb") as pipe:
        report = pipe.read().decode(errors="replace")
    os.waitpid(process, 0)
    if not report.isdecimal():
        raise HdfsdError(report[1:] or f"process {process} was killed")
    return int(report)


def _content(file: BinaryIO) -> Iterator[str]:
    file.seek(0)
    with open(os.dup(file.fileno()), encoding="utf-8", newline="") as text:
        while piece := text.read(PIECE_CHARACTERS):
            yield piece
