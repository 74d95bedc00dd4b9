"""Adapter. `hdfsd journal`: inspects the journals of a quorum, and changes its members."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

import uvloop

from hdfsd.base.command_parser import parse_line
from hdfsd.base.command_syntax import HELP, help_table
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import (
    JOURNALNODE_RPC_PORT,
    BookKeeperAddress,
    JournalAddress,
    SharedDirectory,
    namenode_ids,
    nameservice_ids,
    parse_journal_uri,
    parse_shared_edits,
    with_resolution,
)
from hdfsd.base.errors import DENIALS, ConfigError, HdfsdError, UsageError
from hdfsd.base.ids import Address
from hdfsd.daemons.real_ports import RealPorts, journal_reader_login, ports_of
from hdfsd.io.site import configuration_of
from hdfsd.journal.editlog.segment_check import SegmentReport
from hdfsd.tools.console.command_lines import JOURNAL
from hdfsd.tools.console.denials import denial_advice
from hdfsd.tools.deploy.survey import journal_nodes
from hdfsd.tools.journals import journal_members, journal_salvage
from hdfsd.tools.journals.inspect import JournalContent, QuorumReport, verify
from hdfsd.tools.journals.journal_sources import (
    JournalDirectory,
    LiveJournal,
    Source,
    read_journals,
)
from hdfsd.tools.journals.recovery_preview import Forecast, preview

CLEAN, PROBLEMS, BAD_ARGUMENTS = 0, 1, 2
SHARED_EDITS = "dfs.namenode.shared.edits.dir"
USAGE = f"""\
Usage: hdfsd journal verify {JOURNAL.commands["verify"]}
       hdfsd journal recover {JOURNAL.commands["recover"]}
       hdfsd journal salvage {JOURNAL.commands["salvage"]}
       hdfsd journal add|remove {JOURNAL.commands["add"]}
       hdfsd journal replace {JOURNAL.commands["replace"]}
       hdfsd journal members|resume|undo {JOURNAL.commands["members"]}

  SOURCE  all journals of one quorum: directories (<edits dir>/<journal id>), live JournalNodes
          (HOST:PORT with --journal ID, or qjournal://HOST:PORT;.../ID), or both;
          without any, the present members of dfs.namenode.shared.edits.dir, for the
          nameservice that -ns or --journal selects

{help_table({name: one.description for name, one in JOURNAL.commands.items()})}

verify, recover and members change nothing.
Exit codes: 0 no problems, 1 problems found or change refused, 2 invalid arguments."""
NOT_WITHOUT_DRY_RUN = (
    "hdfsd journal recover changes nothing: the NameNode recovers the journal when it becomes"
    " active. Use --dry-run to see what it would decide, or make a NameNode active with"
    " `hdfsd haadmin -transitionToActive` or `-failover`."
)


@dataclass(slots=True)
class Arguments:
    command: str
    as_json: bool = False
    dry_run: bool = False
    journal_id: str | None = None
    sources: list[str] = field(default_factory=list)
    nameservice: str | None = None


def parse(arguments: Sequence[str]) -> Arguments:
    """Parses the arguments. Raises UsageError."""
    if not arguments or arguments[0] not in JOURNAL.commands:
        raise UsageError(
            f"unknown command {arguments[0]!r}" if arguments else "a command is missing"
        )
    command, *words = arguments
    line = parse_line(JOURNAL.commands[command], words, journal_members.MESSAGES)
    flags = "--json" in line, "--dry-run" in line
    return Arguments(command, *flags, line.get("--journal"), line.arguments, line.get("-ns"))


def sources_of(parsed: Arguments, conf: Configuration) -> list[Source]:
    """Returns the journals to inspect. Raises UsageError or ConfigError."""
    if parsed.sources and parsed.nameservice is not None:
        raise UsageError("-ns is valid only without a SOURCE")
    texts = parsed.sources or [_configured(parsed, conf)[0]]
    found: list[Source] = []
    for text in texts:
        found += _sources(text, parsed.journal_id)
    if len(set(found)) != len(found):
        raise UsageError("a journal is named twice")
    return found


def _configured(parsed: Arguments, conf: Configuration) -> tuple[str, str]:
    """Returns the URI and the nameservice of the journal that -ns or --journal selects, or of the
    only one."""
    services = list(nameservice_ids(conf))
    if parsed.nameservice is not None:
        if parsed.nameservice not in services:
            raise UsageError(f"{parsed.nameservice!r} is not in dfs.nameservices")
        services = [parsed.nameservice]
    found: dict[str, str] = {}
    for service in services:
        uris = (conf.scoped(service, n).get_path(SHARED_EDITS) for n in namenode_ids(conf, service))
        if uri := next(filter(None, uris), None):
            found.setdefault(uri, service)
    if not found:
        raise UsageError(f"no journals are named, and {SHARED_EDITS} is not set")
    chosen = [
        uri for uri in found if parsed.journal_id in (None, uri.rstrip("/").rpartition("/")[2])
    ]
    if not chosen:
        raise UsageError(f"{SHARED_EDITS} names no journal {parsed.journal_id!r}")
    if len(chosen) > 1:
        names = ", ".join(found[uri] for uri in chosen)
        raise UsageError(f"name one nameservice with -ns: {names}")
    return chosen[0], found[chosen[0]]


def _sources(text: str, journal_id: str | None) -> Sequence[Source]:
    if text.startswith(("qjournal:", "file:", "bookkeeper:")):
        journal = parse_shared_edits(SHARED_EDITS, text)
        if isinstance(journal, BookKeeperAddress):
            raise UsageError(
                f"{text}: BookKeeper checks and repairs its ledgers itself; `bookkeeper shell"
                " listledgers` and `readledger` show them"
            )
        if isinstance(journal, SharedDirectory):
            return [JournalDirectory(journal.path)]
        return [LiveJournal(node, journal.journal_id) for node in journal.nodes]
    if "/" in text or os.path.isdir(text):
        return [JournalDirectory(text)]
    if journal_id is None:
        raise UsageError(f"{text} is not a directory; for a JournalNode, add --journal ID")
    try:
        return [LiveJournal(Address.parse(text, JOURNALNODE_RPC_PORT), journal_id)]
    except ValueError as error:
        raise UsageError(f"{text}: {error}") from error


def main(arguments: Sequence[str]) -> int:
    """Runs one command and returns its exit code."""
    conf, rest = configuration_of(arguments)
    if HELP.intersection(rest[:1]):
        print(USAGE)
        return CLEAN
    if rest and rest[0] in journal_members.COMMANDS:
        return journal_members.main(conf, rest[0], rest[1:])
    try:
        if rest and rest[0] == "salvage":
            return journal_salvage.main(rest[1:])
        parsed = parse(rest)
        if parsed.command == "recover" and not parsed.dry_run:
            print(NOT_WITHOUT_DRY_RUN, file=sys.stderr)
            return BAD_ARGUMENTS
        sources = sources_of(parsed, conf)
        is_live = any(isinstance(source, LiveJournal) for source in sources)
        ports = ports_of(conf, journal_reader_login(conf) if is_live else None)
        contents = uvloop.run(_read(conf, sources, ports, parsed))
    except ConfigError as error:
        print(f"hdfsd journal: {error}\n{USAGE}", file=sys.stderr)
        return BAD_ARGUMENTS
    except DENIALS as error:
        advice = denial_advice(conf, ports.user)
        raise HdfsdError(f"{error.message}. {advice} Or name the journals' directories.") from None
    return COMMANDS[parsed.command](contents, parsed.as_json)


async def _read(
    conf: Configuration, sources: Sequence[Source], ports: RealPorts, parsed: Arguments
) -> list[JournalContent]:
    """Reads the journals. If the command names none, the stored members replace the configured
    JournalNodes."""
    live = [source for source in sources if isinstance(source, LiveJournal)]
    if live and not parsed.sources:
        journal = JournalAddress(
            nodes=tuple(one.address for one in live), journal_id=live[0].journal_id
        )
        journal = with_resolution(conf.scoped(_configured(parsed, conf)[1], ""), journal)
        record = await journal_members.known_members(conf, journal, ports)
        if record.version and (why := record.mismatch(journal.nodes, journal.journal_id)):
            print(f"hdfsd journal: reading the present members, because {why}", file=sys.stderr)
        sources = [LiveJournal(node, journal.journal_id) for node in record.members]
    elif live:
        sources = await _behind_names(conf, sources, ports, parsed)
    return await read_journals(sources, ports.user, ports, only_end=parsed.command == "recover")


async def _behind_names(
    conf: Configuration, sources: Sequence[Source], ports: RealPorts, parsed: Arguments
) -> list[Source]:
    """Replaces the shared names in `qjournal://` sources by their JournalNodes."""
    found = list(sources)
    for text in parsed.sources:
        if text.startswith("qjournal:"):
            journal = with_resolution(conf, parse_journal_uri(SHARED_EDITS, text))
            if journal.is_resolved:
                named = _sources(text, None)
                found = [source for source in found if source not in named]
                nodes = await journal_nodes(journal, ports)
                found += [LiveJournal(node, journal.journal_id) for node in nodes]
    return found


# -- verify ----------------------------------------------------------------------------------


def _verify(contents: Sequence[JournalContent], as_json: bool) -> int:
    verdict = verify(contents)
    if as_json:
        print(json.dumps(_verdict_json(contents, verdict), indent=2))
    else:
        print("\n".join(_verdict_lines(contents, verdict)))
    return PROBLEMS if verdict.problems else CLEAN


def _verdict_lines(contents: Sequence[JournalContent], verdict: QuorumReport) -> list[str]:
    lines: list[str] = []
    for content in contents:
        lines.append(f"{content.journal}: {_journal_line(content)}")
        lines += [f"  {_segment_line(report)}" for report in content.segments]
    ranges = ", ".join(f"{first} to {last}" for first, last in verdict.durable)
    count = f"{verdict.needed} of {verdict.journals}"
    lines.append(f"On a majority ({count}): {f'txids {ranges}' if ranges else 'no transaction'}")
    for finding in verdict.findings:
        who = f"{finding.journal} " if finding.journal else ""
        lines.append(f"{finding.severity.value.upper()}: {who}{finding.text}")
    problems = len(verdict.problems)
    lines.append("clean" if not problems else f"{problems} problem{'s' if problems > 1 else ''}")
    return lines


def _journal_line(content: JournalContent) -> str:
    if content.error is not None:
        return content.error
    if not content.formatted:
        return "not formatted"
    facts = []
    if content.storage is not None:
        storage = content.storage
        facts.append(f"namespace {storage.namespace_id} of cluster {storage.cluster_id}")
    if content.promised is not None:
        facts.append(f"promised epoch {content.promised}")
    if content.writer_epoch is not None:
        facts.append(f"last writer's epoch {content.writer_epoch}")
    if content.committed_txid is not None:
        facts.append(f"committed txid {content.committed_txid}")
    for first, accepted in sorted((content.accepted or {}).items()):
        facts.append(
            f"accepted {first}..{accepted.last_txid} in a recovery of epoch {accepted.epoch}"
        )
    return "; ".join(facts)


def _segment_line(report: SegmentReport) -> str:
    held = "no transaction"
    if report.count:
        held = f"txids {report.first_txid} to {report.last_txid}"
    return f"{report.file.name}: {held}, {report.size_bytes} bytes, layout {report.layout_version}"


def _verdict_json(contents: Sequence[JournalContent], verdict: QuorumReport) -> object:
    return {
        "clean": not verdict.problems,
        "journals": [_journal_json(content) for content in contents],
        "majority": verdict.needed,
        "onMajority": [{"first": first, "last": last} for first, last in verdict.durable],
        "spans": [
            {
                "first": span.first_txid,
                "last": span.last_txid,
                "holders": span.holders,
                "otherBytesOn": span.others,
            }
            for span in verdict.spans
        ],
        "findings": [
            {"severity": f.severity.value, "journal": f.journal, "text": f.text}
            for f in verdict.findings
        ],
    }


def _journal_json(content: JournalContent) -> object:
    storage = content.storage
    return {
        "journal": content.journal,
        "error": content.error,
        "formatted": content.formatted,
        "namespaceId": None if storage is None else storage.namespace_id,
        "clusterId": None if storage is None else storage.cluster_id,
        "lastPromisedEpoch": content.promised,
        "lastWriterEpoch": content.writer_epoch,
        "committedTxId": content.committed_txid,
        "segments": [
            {
                "name": report.file.name,
                "first": report.first_txid,
                "last": report.last_txid,
                "inProgress": report.file.in_progress,
                "bytes": report.size_bytes,
                "layoutVersion": report.layout_version,
                "damage": report.damage,
            }
            for report in content.segments
        ],
    }


# -- recover ---------------------------------------------------------------------------------


def _recover(contents: Sequence[JournalContent], as_json: bool) -> int:
    for content in contents:
        if content.formatted and content.promised is None:
            text = f"hdfsd journal: {content.journal} is not the directory of a JournalNode"
            print(text, file=sys.stderr)
            return BAD_ARGUMENTS
    found = preview(contents)
    if as_json:
        print(json.dumps(_forecast_json(found), indent=2))
    else:
        lines = [f"{number}. {text}" for number, text in enumerate(found.sentences, 1)]
        print("\n".join([*lines, "Nothing was changed."]))
    return CLEAN if found.possible else PROBLEMS


def _forecast_json(found: Forecast) -> object:
    return {
        "possible": found.possible,
        "epoch": found.epoch,
        "segment": found.first_txid,
        "endTxId": found.end_txid,
        "source": found.source,
        "journals": found.steps,
        "steps": found.sentences,
    }


COMMANDS: dict[str, Callable[[Sequence[JournalContent], bool], int]] = {
    "verify": _verify,
    "recover": _recover,
}
