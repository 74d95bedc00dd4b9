"""Adapter. `hdfsd oev`: an edit log as XML, statistics or binary (Hadoop's OfflineEditsViewer).

Options, texts and exit codes are Hadoop's; errors in a file have hdfsd's messages, with the offset
or line. The process exits with 255 for -1.
"""

from __future__ import annotations

import itertools
import logging
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import BinaryIO

from hdfsd.base.command_syntax import Syntax
from hdfsd.base.errors import CorruptData, HdfsdError, UsageError
from hdfsd.base.ids import TxId
from hdfsd.io.site import generic_options
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.editlog.segment import read_header, recovered_ops
from hdfsd.journal.editlog.views import (
    BinaryView,
    Renumbering,
    StatisticsView,
    View,
    XmlView,
    binary_ops,
)
from hdfsd.journal.editlog.xml import read_op
from hdfsd.journal.editlog.xml_records import BadXml, DocumentReader
from hdfsd.tools.console.command_lines import OEV
from hdfsd.tools.console.generic_usage import GENERIC_USAGE
from hdfsd.tools.console.local_files import mapped
from hdfsd.tools.console.posix_options import parse_posix

log = logging.getLogger(__name__)

FAILED = 255
PIECE_BYTES = 1 << 16
PROCESSORS: dict[str, Callable[[], View]] = {
    "xml": XmlView,
    "binary": BinaryView,
    "stats": StatisticsView,
}
_HELP_ORDER = Syntax(*(OEV.options[f"-{letter}"] for letter in "iophfrv"))
USAGE = f"""\
Usage: hdfsd oev [OPTIONS] -i INPUT_FILE -o OUTPUT_FILE
Offline edits viewer: reads an edit log and writes it in another form.
{_HELP_ORDER.help_table()}
"""


@dataclass(slots=True)
class ViewerOptions:
    input: str | None = None
    output: str | None = None
    processor: str = "xml"
    fix_txids: bool = False
    recover: bool = False
    verbose: bool = False
    help: bool = False

    @property
    def from_xml(self) -> bool:
        return self.input is not None and self.input.lower().endswith(".xml")


FULL_NAMES = {"--inputFile": "--inputFilename", "--outputFile": "--outputFilename"}


def parse(arguments: Sequence[str]) -> ViewerOptions:
    """Parses the command line. Raises UsageError."""
    found = parse_posix(OEV, arguments, FULL_NAMES)
    return ViewerOptions(
        found.get("i"),
        found.get("o"),
        found.get("p", "xml"),
        fix_txids="f" in found,
        recover="r" in found,
        verbose="v" in found,
        help="h" in found,
    )


def main(arguments: Sequence[str]) -> int:
    arguments = generic_options(arguments).rest
    if not arguments or (len(arguments) == 1 and arguments[0].lower() in ("-h", "--help")):
        print(USAGE + GENERIC_USAGE)
        return 0
    try:
        options = parse(arguments)
    except UsageError as error:
        print(f"Error parsing command-line options: {error}")
        print(USAGE + GENERIC_USAGE)
        return FAILED
    if options.help:
        print(USAGE + GENERIC_USAGE)
        return FAILED
    processor = options.processor.lower()
    if options.from_xml and processor == "xml":
        print(
            "XML format input file is not allowed to be processed by XML processor.",
            file=sys.stderr,
        )
        return FAILED
    if not options.from_xml and processor == "binary":
        print(
            "Binary format input file is not allowed to be processed by Binary processor.",
            file=sys.stderr,
        )
        return FAILED
    return _convert(options, processor)


def _convert(options: ViewerOptions, processor: str) -> int:
    assert options.input is not None
    assert options.output is not None
    if options.verbose:
        print(f"input  [{options.input}]\noutput [{options.output}]")
        sys.stdout.flush()
    try:
        if _same_file(options.input, options.output):
            raise UsageError(f"the output file is the input file: {options.output}")
        make = PROCESSORS.get(processor)
        if make is None:
            raise UsageError(
                f"Unknown processor {options.processor} (valid processors: xml, binary, stats)"
            )
        with _source(options.input) as source, _output(options, processor) as write:
            _view(source, options, make(), write)
    except (HdfsdError, OSError) as error:
        print(f"Encountered exception. Exiting: {_error_text(error)}", file=sys.stderr)
        return FAILED
    return 0


def _same_file(one: str, other: str) -> bool:
    return os.path.exists(other) and os.path.exists(one) and os.path.samefile(one, other)


def _error_text(error: Exception) -> str:
    if isinstance(error, OSError):
        return f"{error.filename}: {error.strerror}"
    return str(error)


@contextmanager
def _source(path: str) -> Iterator[BinaryIO]:
    with open(path, "rb") as source:
        yield source


@contextmanager
def _output(options: ViewerOptions, processor: str) -> Iterator[Callable[[bytes], None]]:
    """Writes to the file, and to the screen if requested and if the output is text."""
    assert options.output is not None
    also_screen = options.verbose and processor != "binary"
    with open(options.output, "wb") as target:

        def write(data: bytes) -> None:
            target.write(data)
            if also_screen:
                sys.stdout.buffer.write(data)

        yield write
    if also_screen:
        sys.stdout.flush()


def _view(
    source: BinaryIO, options: ViewerOptions, view: View, write: Callable[[bytes], None]
) -> None:
    """Writes the whole log through a view; an error is written to the view too, and then raised."""
    read = _xml_ops if options.from_xml else _binary_ops
    numbers = Renumbering()
    started = False
    try:
        for found in read(source, options):
            if isinstance(found, int):
                write(view.start(found))
                started = True
                continue
            op, txid = found
            write(view.op(op, numbers.txid(txid) if options.fix_txids else txid))
    except HdfsdError as error:
        if started:
            write(view.close(_error_text(error)))
        raise
    write(view.close(None))


_Found = int | tuple[EditOp, TxId]
"""An item of a log that is being read: first the layout version, then each operation."""


def _binary_ops(source: BinaryIO, options: ViewerOptions) -> Iterator[_Found]:
    where = source.name
    with mapped(source) as data:
        layout_version, offset = read_header(data, where)
        yield layout_version
        if not options.recover:
            yield from binary_ops(data, layout_version, offset, where)
            return
        for found in recovered_ops(data, layout_version, offset, where):
            if isinstance(found, CorruptData):
                log.error("Got IOException while reading stream!  Resyncing. %s", found)
            else:
                yield found


def _xml_ops(source: BinaryIO, options: ViewerOptions) -> Iterator[_Found]:
    document = DocumentReader(source.name)
    announced = False
    for piece in itertools.chain(iter(lambda: source.read(PIECE_BYTES), b""), [b""]):
        records, damage = document.feed(piece, last=not piece)
        if document.layout_version is not None and not announced:
            announced = True
            yield document.layout_version
        for record in records:
            try:
                yield read_op(record)
            except BadXml as error:
                raise document.damage(f"{record.opcode}: {error}", record.line) from error
        if damage is not None:
            raise damage
