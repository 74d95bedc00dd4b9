"""Adapter. `hdfsd mirror`, `hdfsd mirror status` and `hdfsd mirror promote`."""

from __future__ import annotations

import argparse
import json
import logging
import re
import signal
import sys
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import replace

from hdfsd.base.command_syntax import PATHS, Syntax
from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.units import parse_duration_ms, parse_size_bytes, rough_duration
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.process.logs import print_error
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.argparse_syntax import syntax_of_parser
from hdfsd.tools.console.interruptions import cleaning_up_at_signals
from hdfsd.tools.copying.handles import HdfsHandle
from hdfsd.tools.copying.places import Clients, Place, snapshots_of
from hdfsd.tools.copying.rules import WORKERS_MAX
from hdfsd.tools.copying.tally import reason_of
from hdfsd.tools.mirror import pairing
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.rounds import Rounds
from hdfsd.tools.mirror.service import Service
from hdfsd.tools.mirror.state import NeedsOperator, State
from hdfsd.tools.mirror.target import RULES, now_ms

NEEDS_OPERATOR = 3
EPILOG = """See also `hdfsd mirror status --help` and `hdfsd mirror promote --help`. Exit codes: 0
done, 1 failed or locked by another mirror, 2 wrong use, 3 stopped until an operator acts."""


def _keep(text: str) -> dict[str, int]:
    parts = [re.fullmatch(r"(hourly|daily)=([0-9]{1,4})", one) for one in text.lower().split(",")]
    if not all(parts):
        raise argparse.ArgumentTypeError("write it like hourly=24,daily=7")
    return {part[1]: int(part[2]) for part in parts if part}


def _interval_s(text: str) -> float:
    with suppress(ValueError, OverflowError):
        if 0 < (seconds := parse_duration_ms(text, "s") / 1000) <= 7 * 86_400:
            return seconds
    raise argparse.ArgumentTypeError("write a time of at most 7d, such as 5s or 10m")


def _bandwidth(text: str) -> int:
    with suppress(ValueError):
        if (rate := parse_size_bytes(text)) >= 1024:
            return rate
    raise argparse.ArgumentTypeError("write at least 1k bytes a second, such as 50m")


def _workers(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= WORKERS_MAX:
        raise argparse.ArgumentTypeError(f"write a number from 1 to {WORKERS_MAX}")
    return int(text)


def _address(text: str) -> Address:
    with suppress(ValueError):
        return Address.parse(text)
    raise argparse.ArgumentTypeError("write HOST:PORT, such as 127.0.0.1:9880")


def _parsers() -> dict[str, argparse.ArgumentParser]:
    """Returns the parser of each subcommand, and under "" that of the mirror itself."""
    run = argparse.ArgumentParser(
        "hdfsd mirror", description="Keeps TARGET equal to snapshots of SOURCE.", epilog=EPILOG
    )
    add = run.add_argument
    add("source", metavar="SOURCE")
    add("--interval", type=_interval_s, default="5s", help="the time between rounds (default: 5s)")
    add(
        "--keep",
        type=_keep,
        help="older snapshots to keep from now on (at first: hourly=24,daily=7)",
    )
    add("--once", action="store_true", help="exit when the target has the present state")
    add("--metrics", type=_address, metavar="HOST:PORT", help="serve /metrics here")
    add("--workers", type=_workers, default=RULES.workers, help="the files to copy at a time")
    add("--bandwidth", type=_bandwidth, default=0, help="bytes a second for each, such as 10m")
    add("--discard-changes", action="store_true", help="first undo changes of TARGET")
    status = argparse.ArgumentParser(
        "hdfsd mirror status", description="Shows the lag. The exit code is 1 after a failed round."
    )
    status.add_argument("--json", action="store_true")
    promote = argparse.ArgumentParser(
        "hdfsd mirror promote",
        description="Ends a mirror, and returns TARGET to its last complete snapshot.",
    )
    parsers = {"": run, "status": status, "promote": promote}
    for parser in parsers.values():
        parser.add_argument("target", metavar="TARGET")
    return parsers


def syntax() -> Syntax:
    options = {name: syntax_of_parser(one, {}).options.values() for name, one in _parsers().items()}
    commands = {name: Syntax(*own, PATHS) for name, own in options.items() if name}
    return Syntax(*options[""], PATHS, commands=commands)


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd mirror` and returns its exit code."""
    conf, words = configuration_of(arguments, anywhere=True)
    command = words.pop(0) if words[:1] in (["status"], ["promote"]) else ""
    options = _parsers()[command].parse_args(words)
    try:
        with cleaning_up_at_signals(), closing(Clients(conf)) as clients:
            target = _directory(clients, options.target)
            if command == "status":
                return _show_status(target, as_json=options.json)
            if command == "promote":
                state = pairing.promote(target, _say)
                _say(f"{target} is promoted, with the state of {state.last}.")
            else:
                run_from_copy()
                _run(_directory(clients, options.source), target, options)
    except HdfsdError as error:
        print_error(f"hdfsd mirror: {one_line(reason_of(error))}")
        return NEEDS_OPERATOR if isinstance(error, NeedsOperator) else 1
    return 0


def _directory(clients: Clients, text: str) -> Place:
    place = clients.place(text).resolved()
    if not isinstance(place.handle, HdfsHandle) or place.is_raw:
        raise NeedsOperator(
            f"{text}: a mirror needs plain directories of hdfs://; see hdfsd distcp"
        )
    return place


def _say(line: str) -> None:
    print(one_line(line), flush=True)


def _run(source: Place, place: Place, options: argparse.Namespace) -> None:
    logging.getLogger(__package__).setLevel(logging.INFO)
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        # asyncio replaces and restores this very handler for each call, which is slow.
        signal.signal(signal.SIGINT, lambda number, frame: sys.exit(128 + number))
    rules = replace(RULES, workers=options.workers, bytes_per_s=options.bandwidth)
    with pairing.paired(source, place, rules, _say, discards=options.discard_changes) as target:
        if options.keep is not None:
            target.save(keep=target.state.keep._replace(**options.keep))
        service = Service(Rounds(source, target), target)
        if options.metrics is not None:
            service.serve_metrics(options.metrics)
        if options.once:
            service.catch_up()
        else:
            service.run(options.interval)


def _open_files(target: Place, state: State) -> list[str] | None:
    """Returns the URIs of the source's files that were open in the last complete state, or None if
    their list can't be read, as by an ordinary user."""
    with suppress(HdfsdError):
        paths = Records(target).open_files(state.last)
        return [f"{state.source.rstrip('/')}/{path}" for path in sorted(paths)]
    return None


def _show_status(target: Place, *, as_json: bool) -> int:
    state = pairing.state_of(target)
    lag_s = None if state.is_promoted else state.lag_s(now_ms())
    kept, open_files = state.own(snapshots_of(target)), _open_files(target, state)
    facts = {
        "source": state.source,
        "target": str(target),
        "state": "promoted" if state.is_promoted else "copying" if state.pending else "complete",
        "snapshot": state.last or None,
        "problem": state.problem or None,
    }
    if state.problem or not (state.last or state.pending):
        facts["state"] = "failed" if state.problem else "new"
    if as_json:
        print(json.dumps({**facts, "lagSeconds": lag_s, "kept": kept, "openFiles": open_files}))
    else:
        lag = None if lag_s is None else rough_duration(round(lag_s * 1000))
        for name, value in {**facts, "lag": lag, "kept": str(len(kept))}.items():
            if value is not None:
                _say(f"{name:<9} {value}")
        for file in open_files or ():
            _say(f"{'open':<9} {file}")
    return 1 if state.problem else 0
