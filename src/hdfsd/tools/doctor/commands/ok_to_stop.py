"""Adapter. `hdfsd ok-to-stop`: says whether machines may be stopped now. Hadoop has no such
command."""

from __future__ import annotations

import json
import logging
import re
import sys
import time
from collections.abc import Sequence

import uvloop

from hdfsd.base.command_parser import ARGUMENT, CommandLine, Types, not_empty, parse_line
from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.io.security.login import client_login
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.command_lines import OK_TO_STOP
from hdfsd.tools.console.denials import denial_advice
from hdfsd.tools.doctor.commands.doctor import TIMEOUT_S
from hdfsd.tools.doctor.commands.stop_survey import survey
from hdfsd.tools.doctor.rules.stop_rules import NO, UNKNOWN, YES, Reason, verdict_of

EXIT_CODES = {YES: 0, NO: 1, UNKNOWN: 3}
SUMMARIES = {
    YES: "Yes: {} may be stopped now.",
    NO: "No: {} must not be stopped now.",
    UNKNOWN: "Unknown: it could not be verified that {} may be stopped now.",
}
PAUSE_S = 1.0
USAGE = f"""\
Usage: hdfsd ok-to-stop {OK_TO_STOP}
Says whether the cluster keeps working if all daemons of these machines stop now.
It checks the NameNodes, the journal, the lock service and the blocks of every nameservice.
{OK_TO_STOP.help_table()}
It changes nothing. Exit codes: 0 yes, 1 no, 3 unknown or wrong use."""


def _parse(words: Sequence[str]) -> CommandLine:
    types: Types = {
        ARGUMENT: not_empty,
        "--timeout": lambda text: _seconds(text) or None,
        "--wait": _seconds,
    }
    wrong = "is no host or option, or lacks its value"
    options = parse_line(OK_TO_STOP, words, lambda one: f"{one.word!r} {wrong}\n{USAGE}", types)
    if not options.arguments:
        raise UsageError(f"name at least one host\n{USAGE}")
    return options


def _seconds(text: str) -> float:
    if not re.fullmatch(r"[0-9]{1,6}(\.[0-9]+)?", text):
        raise UsageError(f"{text!r} is not a number of seconds")
    return float(text)


def main(arguments: Sequence[str]) -> int:
    try:
        conf, words = configuration_of(arguments)
        if HELP.intersection(words[:1]):
            print(USAGE)
            return 0
        options = _parse(words)
        reasons = _ask(conf, options)
    except HdfsdError as error:
        print(f"hdfsd ok-to-stop: {error}", file=sys.stderr)
        return EXIT_CODES[UNKNOWN]
    print((_as_json if "--json" in options else _as_text)(options.arguments, reasons))
    if any("denied" in reason.text for reason in reasons):
        print(denial_advice(conf, client_login(conf).user), file=sys.stderr)
    return EXIT_CODES[verdict_of(reasons)]


def _ask(conf: Configuration, options: CommandLine) -> list[Reason]:
    end_s = time.monotonic() + options.get("--wait", 0)
    timeout_s = options.get("--timeout", TIMEOUT_S)
    announced: set[str] = set()
    logging.disable(logging.WARNING)  # The reasons already name each server that does not answer.
    try:
        while True:
            reasons = uvloop.run(survey(conf, options.arguments, timeout_s))
            if not reasons or time.monotonic() >= end_s:
                return reasons
            if "--json" not in options and (area := reasons[0].area) not in announced:
                announced.add(area)
                print(f"Waiting: [{area}] {reasons[0].text}", file=sys.stderr)
            time.sleep(PAUSE_S)
    finally:
        logging.disable(logging.NOTSET)


def _as_json(hosts: Sequence[str], reasons: Sequence[Reason]) -> str:
    rows = [
        {"area": r.area, "nameservice": r.nameservice, "certain": r.is_certain, "text": r.text}
        for r in reasons
    ]
    return json.dumps({"answer": verdict_of(reasons), "hosts": hosts, "reasons": rows}, indent=2)


def _as_text(hosts: Sequence[str], reasons: Sequence[Reason]) -> str:
    lines = [SUMMARIES[verdict_of(reasons)].format(", ".join(hosts))]
    lines += [f"  [{r.area}] {r.nameservice}{r.nameservice and ': '}{r.text}" for r in reasons]
    return "\n".join(lines)
