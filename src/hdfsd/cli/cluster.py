"""Adapter. `hdfsd cluster up|status|env|down`: a whole HA cluster on this machine."""

from __future__ import annotations

import argparse
import json
import os
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from shlex import quote
from typing import TextIO

from hdfsd.base.command_syntax import Source, Syntax
from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.cli import cluster_faults
from hdfsd.testing.minicluster import cluster
from hdfsd.testing.minicluster.credentials import client_variables
from hdfsd.testing.minicluster.description import describe
from hdfsd.testing.minicluster.layout import ClusterPlan
from hdfsd.testing.minicluster.processes import ProcessId
from hdfsd.testing.minicluster.record import ClusterRecord, RunMode
from hdfsd.tools.console.argparse_syntax import syntax_of_parser
from hdfsd.tools.console.cures import closest
from hdfsd.tools.console.interruptions import cleaning_up_at_signals

DEFAULT_DIRECTORY = "hdfsd-cluster"
LOG_POLL_S = 0.1
_WHOLE_CLUSTER = "`hdfsd cluster up` starts the whole cluster, and `hdfsd cluster down` stops it."


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or raises HdfsdError with a message that names the remedy."""
    try:
        options = _parsers()[0].parse_args(arguments)
    except SystemExit as ending:
        if ending.code and (advice := _advice(*arguments)):
            print(advice, file=sys.stderr)
        raise
    if options.command in cluster_faults.SUBCOMMANDS:
        return cluster_faults.run(options)
    if options.command == "up":
        return _up(options)
    if options.command == "env":
        plan, user = cluster.load(options.dir).plan, options.user
        print(json.dumps(describe(plan, user)) if options.json else _export_command(plan, user))
        return 0
    if options.command == "down":
        return _down(options)
    return _status(options)


def _advice(verb: str = "", *words: str) -> str | None:
    """Returns the cure for a command line that argparse has refused."""
    commands = syntax().commands
    if verb in ("", "start", "stop", "restart"):
        return _WHOLE_CLUSTER
    if verb not in commands:
        if name := closest(verb, commands):
            return f"Did you mean `hdfsd cluster {name}`?"
        if verb.startswith("--dir"):
            return "Write --dir after the subcommand: hdfsd cluster status --dir D"
        return _WHOLE_CLUSTER
    options = commands[verb].options
    for word in (word.partition("=")[0] for word in words):
        if word.startswith("-") and word not in options and (name := closest(word, options)):
            return f"Did you mean {name}?"
    return None


def syntax() -> Syntax:
    return syntax_of_parser(_parsers()[0], {"--dir": Source.LOCAL_FILES, "-D": Source.SETTINGS})


def usage() -> str:
    """Lists all commands with their options."""
    return "\n".join(parser.format_help() for parser in _parsers()[1:])


def _parsers() -> tuple[argparse.ArgumentParser, ...]:
    """Returns the parser of the whole command line, followed by the parsers of its commands."""
    parser = argparse.ArgumentParser(prog="hdfsd cluster", allow_abbrev=False)
    commands = parser.add_subparsers(dest="command", required=True)
    up = commands.add_parser("up", help="start the cluster of a directory, or create one")
    up.add_argument("--name", metavar="NAME", help="the name in the cluster's URL; default: hdfsd")
    up.add_argument("--namenodes", type=int, metavar="N", help="number of NameNodes; default: 2")
    up.add_argument(
        "--nameservices",
        type=int,
        metavar="N",
        help="a federation of N nameservices with a mount table, each with --namenodes; default: 1",
    )
    up.add_argument(
        "--journalnodes", type=int, metavar="N", help="number of JournalNodes, odd; default: 3"
    )
    up.add_argument("--datanodes", type=int, metavar="N", help="number of DataNodes; default: 3")
    up.add_argument(
        "--erasure-coding",
        metavar="POLICY",
        help="stripe all files, as with RS-6-3-1024k; the default is then a DataNode for each unit",
    )
    up.add_argument(
        "--volumes", type=int, metavar="N", help="data directories per DataNode; default: 1"
    )
    up.add_argument(
        "--storage-types",
        action="append",
        type=str.upper,
        metavar="TYPES",
        help="a volume of each type, such as SSD,DISK; once, or once for each DataNode",
    )
    up.add_argument(
        "--racks", metavar="RACKS", help="a number of racks, or one for each DataNode: /a,/a,/b"
    )
    up.add_argument(
        "--zookeeper", metavar="HOST:PORT", help="use ZooKeeper for elections; default: a lock file"
    )
    ports = up.add_mutually_exclusive_group()
    ports.add_argument(
        "--port-base", type=int, metavar="N", help="first port; default: any free ports"
    )
    ports.add_argument(
        "--standard-ports",
        action="store_true",
        default=None,
        help="use Hadoop's ports, such as 8020 and 9870; 10 more for each further daemon",
    )
    up.add_argument(
        "--bind", metavar="ADDRESS", help="listen here, or everywhere: 0.0.0.0; default: 127.0.0.1"
    )
    up.add_argument(
        "--advertise", metavar="NAME", help="the name by which remote clients reach this machine"
    )
    up.add_argument(
        "--secure",
        action="store_true",
        default=None,
        help="use Kerberos and TLS, with a realm of its own and the users alice, bob and hdfs",
    )
    up.add_argument(
        "--protection",
        type=str.lower,
        metavar="LEVELS",
        help="with --secure: authentication, integrity or privacy; default: privacy",
    )
    up.add_argument(
        "--kms", action="store_true", default=None, help="add a key server for encryption zones"
    )
    up.add_argument(
        "--s3", action="store_true", default=None, help="add a gateway for S3's clients"
    )
    up.add_argument(
        "--foreground", action="store_true", help="print the logs, and stop on Ctrl-C or SIGTERM"
    )
    up.add_argument(
        "--owner", type=int, metavar="PID", help="stop the cluster when this process ends"
    )
    up.add_argument(
        "--temporary", action="store_true", help="with --owner: then delete the directory too"
    )
    up.add_argument(
        "--faults", action="store_true", help="allow the faults that act inside of the daemons"
    )
    up.add_argument(
        "-D",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        dest="overrides",
        help="set a configuration key of all daemons",
    )
    status = commands.add_parser("status", help="list the daemons and their state")
    status.add_argument("--json", action="store_true", help="print JSON")
    status.add_argument(
        "--check", action="store_true", help="exit with 1 unless the cluster takes writes"
    )
    down = commands.add_parser("down", help="stop the cluster; its data is kept")
    env = commands.add_parser("env", help="print the command that lets a shell use the cluster")
    env.add_argument("user", nargs="?", metavar="USER", help="act as this user, such as alice")
    for command in (up, env):
        command.add_argument(
            "--json", action="store_true", help="print addresses, settings and credentials as JSON"
        )
    parsers = (up, status, env, down, *cluster_faults.add_parsers(commands))
    for command in parsers:
        command.add_argument(
            "--dir", default=DEFAULT_DIRECTORY, metavar="D", help=f"default: {DEFAULT_DIRECTORY}"
        )
    return parser, *parsers


def _up(options: argparse.Namespace) -> int:
    names: tuple[str, ...] = ("namenodes", "journalnodes", "datanodes", "volumes", "zookeeper")
    names += ("bind", "advertise", "standard_ports", "secure", "protection", "kms", "s3", "racks")
    names += ("erasure_coding", "nameservices", "name")
    requested = {
        name: getattr(options, name) for name in names if getattr(options, name) is not None
    }
    if options.storage_types:
        requested["storage_types"] = tuple(options.storage_types)
    if options.overrides:
        requested["overrides"] = overrides = _pairs(options.overrides)
        _warn_of_misspelt_keys(overrides)
    began = time.monotonic()
    with cleaning_up_at_signals():
        if options.foreground:
            return _run_in_foreground(options, requested)
        plan = cluster.up(options.dir, requested, options.port_base, _mode(options))
    _print_endpoints(plan, time.monotonic() - began, as_json=options.json)
    return 0


def _run_in_foreground(options: argparse.Namespace, requested: Mapping[str, object]) -> int:
    """Prints the logs until the cluster stops. A signal after its start is the normal way to stop
    it, so the exit code is 0 then."""
    began, mode = time.monotonic(), _mode(options)
    logs = LogStream(f"{options.dir}/logs")
    log_output = sys.stderr if options.json else sys.stdout
    try:
        with (
            cluster.running(options.dir, requested, options.port_base, mode) as (plan, launcher),
            suppress(KeyboardInterrupt, SystemExit),
        ):
            seconds = time.monotonic() - began
            _print_new_lines(logs, log_output)
            _print_endpoints(plan, seconds, as_json=options.json)
            while launcher.is_running():
                _print_new_lines(logs, log_output)
                time.sleep(LOG_POLL_S)
    finally:
        _print_new_lines(logs, log_output)
    if launcher.exit_code:
        raise HdfsdError(f"the launcher ended unexpectedly: {launcher.cause_of_end()}")
    return 0


def _print_new_lines(logs: LogStream, output: TextIO) -> None:
    for line in logs.new_lines():
        print(line, file=output)
    output.flush()


def _mode(options: argparse.Namespace) -> RunMode:
    owner = None if options.owner is None else ProcessId.of(options.owner)
    if options.owner is not None and owner is None:
        raise ConfigError(f"--owner {options.owner}: no process has this pid")
    if options.temporary and owner is None:
        raise ConfigError("--temporary needs --owner")
    if options.temporary and Path(options.dir).is_dir() and any(Path(options.dir).iterdir()):
        if (record := ClusterRecord.load(options.dir)) is None or not record.mode.temporary:
            raise ConfigError(
                f"--temporary would delete the files in {options.dir}: use a new --dir"
            )
    return RunMode(owner, options.temporary, options.faults)


def _pairs(settings: Sequence[str]) -> dict[str, str]:
    found = {}
    for setting in settings:
        key, equals, value = setting.partition("=")
        if not equals:
            raise ConfigError(f"-D {setting}: expected -D KEY=VALUE")
        found[key.strip()] = value
    return found


def _warn_of_misspelt_keys(overrides: Mapping[str, str]) -> None:
    """The daemons log the same warnings, but the logs of a test's cluster are deleted unread."""
    conf = Configuration.defaults().with_overrides(overrides, "the command line")
    for warning in review(conf, Daemon.NAMENODE).misspelt:
        print(f"hdfsd cluster: {warning}", file=sys.stderr)


def _print_endpoints(plan: ClusterPlan, seconds: float, *, as_json: bool) -> None:
    if as_json:
        print(json.dumps(describe(plan)), flush=True)
        return
    print(f"The cluster in {plan.directory} takes writes after {seconds:.1f} s.")
    for daemon in plan.daemons:
        ports = "  ".join(f"{name} {daemon.address(name)}" for name in daemon.ports)
        print(f"  {daemon.id:<6} {ports}")
    for service in plan.options.nameservice_ids if plan.options.nameservices > 1 else ():
        namenodes = ", ".join(daemon.id for daemon in plan.of_role("namenode", service))
        print(f"  {plan.url}/{service} is hdfs://{service}/ with {namenodes}")
    if (name := plan.options.advertise) is not None:
        first = plan.at(name).of_role("namenode")[0]
        print(f"Remote clients: hdfs://{first.address('rpc')} while {first.id} is active,")
        print(f"  or a copy of {plan.remote_conf_dir} as their HADOOP_CONF_DIR")
    stop = f"hdfsd cluster down --dir {quote(plan.directory)}"
    print(f"Logs: {plan.directory}/logs; stop it with: {stop}")
    if plan.options.secure:
        change = f"hdfsd cluster env --dir {quote(plan.directory)} alice"
        print(f'The next line makes you the superuser; to be alice: eval "$({change})"')
    print(_export_command(plan, None))


def _export_command(plan: ClusterPlan, user: str | None) -> str:
    changes = client_variables(plan, user, os.environ)
    pairs = (f"{name}={quote(value)}" for name, value in changes.items() if value is not None)
    removals = "".join(f"; unset {name}" for name, value in changes.items() if value is None)
    return f"export {' '.join(pairs)}{removals}"


def _down(options: argparse.Namespace) -> int:
    stopped = cluster.down(options.dir)
    print("The cluster is down." if stopped else "The cluster was not running.")
    return 0


def _status(options: argparse.Namespace) -> int:
    rows = cluster.status(options.dir)
    if options.json:
        print(json.dumps([row.to_json() for row in rows], indent=1))
    else:
        _print_table(rows)
        print(f"HADOOP_CONF_DIR={quote(f'{Path(options.dir).resolve()}/conf')}")
    if options.check and (reason := cluster.why_not_writable(options.dir)):
        raise HdfsdError(f"no write is possible: {reason}")
    return 0


def _print_table(rows: Sequence[cluster.DaemonStatus]) -> None:
    print(f"{'ID':<7}{'STATE':<13}{'PID':>8}  {'RPC':<22}{'HTTP':<22}{'PSS MiB':>8}")
    for row in rows:
        memory = "-" if row.pss_kib is None else f"{row.pss_kib / 1024:.1f}"
        pid = "-" if row.pid is None else str(row.pid)
        print(
            f"{row.id:<7}{row.state:<13}{pid:>8}  {row.rpc or '-':<22}{row.http or '-':<22}"
            f"{memory:>8}"
        )


# --- the logs of `up --foreground` ---

READ_BYTES_MAX = 1 << 20
"""The most that is read from one file at a time. A longer line is divided."""


class LogStream:
    """The lines that are added to the logs of a directory after this object was created."""

    def __init__(self, directory: str) -> None:
        self._directory = Path(directory)
        self._positions: dict[Path, tuple[int, int]] = {}
        """The inode of each file, and the offset up to which it has been read."""
        for path in self._paths():
            with suppress(OSError):
                status = path.stat()
                self._positions[path] = (status.st_ino, status.st_size)

    def new_lines(self) -> Iterator[str]:
        """Yields the complete lines that are new since the last call, each after its log's name."""
        for path in self._paths():
            with suppress(OSError):  # The file may have been deleted or rotated.
                for line in self._read(path).splitlines():
                    yield f"{path.stem:<8} | {line.decode('utf-8', 'backslashreplace')}"

    def _paths(self) -> list[Path]:
        try:
            return sorted(self._directory.glob("*.log"))
        except OSError:
            return []

    def _read(self, path: Path) -> bytes:
        with open(path, "rb") as file:
            status = os.fstat(file.fileno())
            inode, offset = self._positions.get(path, (status.st_ino, 0))
            if inode != status.st_ino or offset > status.st_size:
                offset = 0
            data = os.pread(file.fileno(), min(READ_BYTES_MAX, status.st_size - offset), offset)
        if b"\n" in data or len(data) < READ_BYTES_MAX:
            data = data[: data.rfind(b"\n") + 1]
        self._positions[path] = (status.st_ino, offset + len(data))
        return data
