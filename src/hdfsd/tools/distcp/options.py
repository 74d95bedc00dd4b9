"""Core. The options of `hdfsd distcp`, which are those of Hadoop's DistCpOptionSwitch."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.command_parser import Messages, not_empty, parse_line
from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.base.errors import UsageError
from hdfsd.tools.copying.refusals import Refused
from hdfsd.tools.copying.rules import WORKERS_MAX, Kept, Rules
from hdfsd.tools.distcp.job import Request

_PATH, _NUMBER = Argument("<path>", Source.PATHS), Argument("<n>")
_SNAPSHOTS = Argument("<from>"), Argument("<to>")
WITHOUT_EFFECT = (
    *(
        Option(name, _NUMBER, hidden=True)
        for name in ("-strategy", "-numListstatusThreads", "-copybuffersize", "-blocksperchunk")
    ),
    *(Option(name, _NUMBER, hidden=True) for name in ("-filelimit", "-sizelimit")),
    Option("-useiterator", hidden=True),
)
"""The options that tune Hadoop's job and do not change its result. They cause a warning."""
SYNTAX = Syntax(
    Option("-update", description="copy the content of directories; replace files that differ"),
    Option("-overwrite", description="copy the content of directories; replace all files"),
    Option("-delete", description="with one of these two, delete what the source lacks"),
    Option("-append", description="with -update, add only the new bytes of files that have grown"),
    Option(
        "-p",
        spelling="-p[rbugpcaxte]",
        description="keep replication, block size, user, group, permission, checksum type,\n"
        "ACL, xattrs, times and erasure coding; -p alone means -prbugpct",
    ),
    Option("-updateRoot", description="with -update or -overwrite, apply -p to the top too"),
    Option("-atomic", description="let the target appear complete or not at all"),
    Option("-tmp", _PATH, description="prepare an atomic copy in this directory"),
    Option("-diff", *_SNAPSHOTS, description="with -update, copy the changes between snapshots"),
    Option("-rdiff", *_SNAPSHOTS, description="with -update, undo changes of the target"),
    Option("-f", _PATH, description="read the sources from this file, one on each line"),
    Option(
        "-filters",
        Argument("<file>", Source.LOCAL_FILES),
        description="skip the URIs that match a regular expression in this local file",
    ),
    Option("-m", _NUMBER, description=f"copy so many files at a time (default: {Rules().workers})"),
    Option("-bandwidth", Argument("<MB>"), description="limit each of them to so many MiB/s"),
    Option("-i", description="succeed even if some sources can't be read"),
    Option("-skipcrccheck", description="compare only lengths, and do not verify copies"),
    Option("-direct", description="write files under their final names, for object stores"),
    Option("-log", _PATH, description="list skipped and failed files in this directory"),
    Option("-v", description="with -log, list all files"),
    Option("--dry-run", description="list what would be done, and change nothing"),
    Option("-async", hidden=True, supported=False),
    Option("-xtrack", _PATH, hidden=True, supported=False),
    *WITHOUT_EFFECT,
    Argument("<path>", Source.PATHS, repeated=True),
)
_EXCLUSIVE = (
    ("-update", "-overwrite"),
    ("-atomic", "-update"),
    ("-atomic", "-overwrite"),
    ("-append", "-skipcrccheck"),
    ("-diff", "-rdiff"),
    ("-delete", "-diff"),
    ("-delete", "-rdiff"),
)
_NEEDED = {
    "-delete": ("-update", "-overwrite"),
    "-append": ("-update",),
    "-diff": ("-update",),
    "-rdiff": ("-update",),
    "-tmp": ("-atomic",),
    "-v": ("-log",),
}
_MESSAGES = Messages(
    unknown_option="Unrecognized option: {word}",
    missing_value="Missing argument for option: {name}",
    unsupported_option="{option} is not supported, because no MapReduce job runs",
)
Given = Mapping[str, Sequence[str]]


def parse(words: Sequence[str]) -> tuple[Given, list[str]]:
    """Returns the values of each option, and the paths. Raises Refused."""
    # Hadoop's parser also takes each option with two hyphens.
    single = (
        word[1:] if word[:2] == "--" and word[1:] in SYNTAX.options else word for word in words
    )
    types = dict.fromkeys(SYNTAX.options, not_empty)
    try:
        line = parse_line(SYNTAX, single, _MESSAGES, types, lambda w: "-p" if w[:2] == "-p" else w)
    except UsageError as error:
        raise Refused(str(error)) from None
    given = {
        option: [word[2:].removeprefix("=") or "rbugpct"] if option == "-p" else values
        for option, values, word in line.in_order
    }
    _check(given, line.arguments)
    return given, line.arguments


def _check(given: Given, paths: Sequence[str]) -> None:
    if not paths:
        raise Refused("Target path not specified")
    if "-f" in given and len(paths) > 1:
        raise Refused("Both source file listing and source paths present")
    if "-f" not in given and len(paths) == 1:
        raise Refused("Neither source file listing nor source paths present")
    for first, second in _EXCLUSIVE:
        if first in given and second in given:
            raise Refused(f"{first} and {second} are mutually exclusive")
    for option, needed in _NEEDED.items():
        if option in given and given.keys().isdisjoint(needed):
            raise Refused(f"{option} is valid only with {' or '.join(needed)}")


def request_of(given: Given) -> Request:
    """Interprets the options that need no file. Raises Refused."""
    names = ["" if name == "." else name for name in given.get("-diff") or given.get("-rdiff", ())]
    rules = Rules(
        update="-update" in given,
        overwrite="-overwrite" in given,
        append="-append" in given,
        verify="-skipcrccheck" not in given,
        direct="-direct" in given,
        dry_run="--dry-run" in given,
        ignores_unreadable="-i" in given,
        kept=_kept("".join(given.get("-p", ()))),
        workers=_workers(*given["-m"]) if "-m" in given else Rules().workers,
        bytes_per_s=_bytes_per_s(*given["-bandwidth"]) if "-bandwidth" in given else 0,
    )
    return Request(
        rules=rules,
        deletes="-delete" in given,
        updates_root="-updateRoot" in given,
        is_atomic="-atomic" in given,
        work="".join(given.get("-tmp", ())) or None,
        snapshots=(names[0], names[1]) if names else None,
        is_reverse="-rdiff" in given,
    )


def _kept(letters: str) -> frozenset[Kept]:
    try:
        return frozenset(map(Kept, letters.lower()))
    except ValueError:
        raise Refused(f"-p{letters}: the attributes are rbugpcaxte") from None


def _workers(text: str) -> int:
    try:
        return min(max(int(text), 1), WORKERS_MAX)
    except ValueError:
        raise Refused(f"Number of maps is invalid: {text}") from None


def _bytes_per_s(text: str) -> int:
    try:
        rate = round(float(text) * (1 << 20))
    except ValueError, OverflowError:
        rate = 0
    if rate <= 0:
        raise Refused(f"Bandwidth specified is invalid: {text}")
    return rate
