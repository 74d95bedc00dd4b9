"""Core. The command line of `hdfsd fsck`, the URL that it stands for, and the meaning of the answer
(hdfs.tools.DFSck)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import quote_plus

from hdfsd.base.command_parser import Messages, parse_line
from hdfsd.base.command_syntax import (
    PATH,
    Argument,
    Option,
    Syntax,
)

SYNTAX = Syntax(
    PATH,
    Option("-list-corruptfileblocks", description="only list the missing blocks and their files"),
    Option("-move", description="copy what is left of corrupt files to /lost+found"),
    Option("-delete", description="delete corrupt files"),
    Option("-openforwrite", description="check files that are being written too"),
    Option("-files", description="name each file"),
    Option("-blocks", spelling="-files -blocks", description="list the blocks of each file"),
    Option(
        "-locations",
        spelling="-files -blocks -locations",
        description="with the DataNodes of each block",
    ),
    Option("-racks", spelling="-files -blocks -racks", description="with their racks"),
    Option(
        "-replicaDetails",
        spelling="-files -blocks -replicaDetails",
        description="with the state of each replica",
    ),
    Option(
        "-upgradedomains",
        spelling="-files -blocks -upgradedomains",
        description="with their upgrade domains",
    ),
    Option("-includeSnapshots", description="check snapshots too; files in them count again"),
    Option("-storagepolicies", description="sum up on which types of storage the blocks are"),
    Option("-maintenance", description="tell which DataNodes are in maintenance"),
    Option(
        "-blockId",
        Argument("<blk_Id>", repeated=True),
        description="show the file, the replicas and their state of single blocks",
    ),
    Option("-replicate", description="copy blocks to another rack that are in too few"),
    Option("-showprogress", description="no effect: progress is always shown"),
    spelling="<path> [-list-corruptfileblocks | [-move | -delete | -openforwrite]"
    " [-files [-blocks [-locations | -racks | -replicaDetails | -upgradedomains]]]]"
    " [-includeSnapshots] [-showprogress] [-storagepolicies] [-maintenance] [-blockId <blk_Id>]"
    " [-replicate]",
)
_LIST = "\n".join(f"\t{option.label}\t{option.description}" for option in SYNTAX.options.values())
USAGE = f"""\
Usage: hdfs fsck {SYNTAX}
\t{PATH}\twhat to check, with everything below it
{_LIST}
The exit code is 0 if all files are healthy, 1 if some are corrupt, and 255 after an error."""
_MESSAGES = Messages(
    unknown_option="fsck: Illegal option '{word}'",
    extra_argument="fsck: can only operate on one path at a time '{word}'",
)


@dataclass(frozen=True, slots=True)
class FsckRequest:
    path: str
    """The path as it was typed; the default is `/`."""
    parameters: Sequence[str]
    """The encoded parameters of the URL."""
    block_ids: Sequence[str]

    @property
    def lists_corrupt_blocks(self) -> bool:
        return "listcorruptfileblocks=1" in self.parameters

    def query(self, user: str, resolved: str) -> str:
        """Returns the query of the URL for the absolute path `resolved`."""
        return "&".join([f"ugi={encoded(user)}", *self.parameters, f"path={encoded(resolved)}"])


def parse(words: Sequence[str]) -> FsckRequest:
    """Parses the command line. Raises UsageError."""
    line = parse_line(SYNTAX, words, _MESSAGES)
    parameters, block_ids = list[str](), list[str]()
    for option, values, _ in line.in_order:
        if option == "-blockId":
            block_ids += values
            parameters.append(f"blockId={encoded(''.join(f'{name} ' for name in block_ids))}")
        else:
            parameters.append(f"{_parameter(option)}=1")
    return FsckRequest("".join(line.arguments) or "/", parameters, block_ids)


def _parameter(option: str) -> str:
    """Returns the name of an option in the URL. Hadoop writes all but one in lower case."""
    name = option.replace("-", "")
    return name if name == "includeSnapshots" else name.lower()


def encoded(text: str) -> str:
    """Encodes a text as java.net.URLEncoder does."""
    return quote_plus(text, safe="*").replace("~", "%7E")


_CODES = {
    "is HEALTHY": 0,
    "is CORRUPT": 1,
    "does not exist": 0,
    "is EXCESS": 0,
    "is DECOMMISSIONED": 2,
    "is DECOMMISSIONING": 3,
    "is IN MAINTENANCE": 4,
    "is ENTERING MAINTENANCE": 5,
    "is STALE": 6,
}
FAILED = 255


def exit_code(last_line: str) -> int:
    """Returns the exit code for the last line of a report."""
    if "Incorrect blockId format:" in last_line:
        return 0
    return next((code for end, code in _CODES.items() if last_line.endswith(end)), FAILED)


class CorruptBlocksPage(NamedTuple):
    """One answer to -list-corruptfileblocks."""

    lines: Sequence[str]
    """One line for each corrupt block."""
    cookie: int | None
    """The cookie that requests the next page, or None if this is the last page."""
    error: str


def corrupt_blocks_page(lines: Sequence[str]) -> CorruptBlocksPage:
    """Finds the blocks among the other lines of a page."""
    found = [
        line
        for line in lines
        if line and not line.startswith(("Cookie:", "FSCK ", "The filesystem under path", "Path '"))
    ]
    if lines and lines[-1].endswith("FAILED"):
        return CorruptBlocksPage((), None, found[0])
    is_last = any(line.endswith(("has no CORRUPT files", "more CORRUPT files")) for line in lines)
    cookies = [line.partition("\t")[2] for line in lines if line.startswith("Cookie:")]
    if is_last or not cookies or not cookies[0].isdecimal():
        return CorruptBlocksPage(found, None, "")
    return CorruptBlocksPage(found, int(cookies[0]), "")
