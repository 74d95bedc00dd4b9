"""Adapter. The subcommands of `hdfsd cluster` that inject and heal faults (hdfsd.testing)."""

from __future__ import annotations

import json
import signal
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from hdfsd.base.errors import ConfigError

if TYPE_CHECKING:
    from hdfsd.testing import Cluster, Daemon, DataNode

Parameter = tuple[str, Mapping[str, Any]]

ID: Parameter = ("id", {"metavar": "ID", "help": "a daemon such as dn1, or active or standby"})
ANY_ID: Parameter = ("id", {**ID[1], "nargs": "?"})
PATH: Parameter = ("path", {"metavar": "PATH", "help": "a file in HDFS"})
METHOD: Parameter = ("method", {"metavar": "METHOD", "help": "an RPC method such as mkdirs"})
SECONDS: Parameter = ("seconds", {"metavar": "SECONDS", "type": float})


def _option(name: str, kind: type, meaning: str, default: object = None) -> Parameter:
    text = meaning if default is None else f"{meaning}; default: {default}"
    metavar = "TEXT" if kind is str else "N"
    return name, {"type": kind, "default": default, "metavar": metavar, "help": text}


COUNT = _option("--count", int, "number of calls", 1)
BLOCK = _option("--block", int, "number of the block in the file", 0)
VOLUME = _option("--volume", int, "number of the volume, from 0; default: all")
TIMEOUT = _option("--timeout", float, "seconds to wait at most", 60)


@dataclass(frozen=True, slots=True)
class Subcommand:
    help: str
    parameters: tuple[Parameter, ...]
    run: Callable[[Cluster, Namespace], object]
    """Carries out the command. A result other than None is printed."""


def _daemon(cluster: Cluster, options: Namespace) -> Daemon:
    if options.id in ("active", "standby"):
        return cluster.active if options.id == "active" else cluster.standby
    return cluster[options.id]


def _datanode(cluster: Cluster, options: Namespace) -> DataNode:
    for node in cluster.datanodes:
        if node.id == options.id:
            return node
    names = ", ".join(node.id for node in cluster.datanodes)
    raise ConfigError(f"no DataNode {options.id!r}: there are {names}")


def _list_faults(cluster: Cluster, options: Namespace) -> str:
    if not options.json:
        return "\n".join(map(str, cluster.faults)) or "There are no faults."
    rows = [
        {"kind": fault.kind, "daemon": fault.daemon, "hits": fault.hits, "description": str(fault)}
        for fault in cluster.faults
    ]
    return json.dumps(rows, indent=1)


def _wait(cluster: Cluster, options: Namespace) -> str:
    if options.healthy:
        cluster.wait_until_healthy()
    return cluster.active.id


def _chaos(cluster: Cluster, options: Namespace) -> None:
    """Prints each fault as it begins. SIGINT and SIGTERM heal the current one and end the run."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    kinds = None if options.kinds is None else options.kinds.split(",")
    chaos = cluster.chaos(options.seed, rounds=options.rounds, seconds=options.seconds, kinds=kinds)
    with chaos:
        printed, running = 0, True
        while running:
            time.sleep(0.05)
            running = chaos.running
            for event in chaos.events[printed:]:
                print(event, flush=True)
                printed += 1


SUBCOMMANDS: Mapping[str, Subcommand] = {
    "kill": Subcommand(
        "end a daemon with SIGKILL; it stays down", (ID,), lambda c, o: _daemon(c, o).kill()
    ),
    "stop": Subcommand(
        "end a daemon with SIGTERM; it stays down", (ID,), lambda c, o: _daemon(c, o).stop()
    ),
    "start": Subcommand(
        "start a daemon after kill or stop", (ID,), lambda c, o: _daemon(c, o).start()
    ),
    "freeze": Subcommand(
        "suspend a daemon with SIGSTOP", (ID,), lambda c, o: _daemon(c, o).freeze()
    ),
    "thaw": Subcommand("resume a frozen daemon", (ID,), lambda c, o: _daemon(c, o).thaw()),
    "failover": Subcommand(
        "make a NameNode active, by default a standby, and print its id",
        (ANY_ID,),
        lambda c, o: c.failover(o.id and _daemon(c, o)).id,
    ),
    "partition": Subcommand(
        "cut a daemon off from the network", (ID,), lambda c, o: _daemon(c, o).partition()
    ),
    "delay": Subcommand(
        "delay the requests that a daemon receives",
        (ID, SECONDS),
        lambda c, o: _daemon(c, o).delay(o.seconds),
    ),
    "drop-replies": Subcommand(
        "carry out the next calls of a method, but drop their replies",
        (ID, METHOD, COUNT),
        lambda c, o: _daemon(c, o).drop_replies(o.method, count=o.count),
    ),
    "fail-calls": Subcommand(
        "answer the next calls of a method with an exception",
        (
            *(ID, METHOD, COUNT),
            _option("--exception", str, "Java class", "java.io.IOException"),
            _option("--message", str, "text of the exception", "A test has injected this error"),
        ),
        lambda c, o: _daemon(c, o).fail_calls(
            o.method, o.exception, message=o.message, count=o.count
        ),
    ),
    "corrupt-replica": Subcommand(
        "change a byte of a DataNode's replica",
        (ID, PATH, BLOCK),
        lambda c, o: _datanode(c, o).corrupt_replica(o.path, o.block),
    ),
    "lose-replica": Subcommand(
        "remove the files of a DataNode's replica",
        (ID, PATH, BLOCK),
        lambda c, o: _datanode(c, o).lose_replica(o.path, o.block),
    ),
    "fill-volume": Subcommand(
        "leave no space on a DataNode's volume",
        (ID, VOLUME),
        lambda c, o: _datanode(c, o).fill_volume(o.volume),
    ),
    "fail-volume": Subcommand(
        "give a DataNode's volume I/O errors",
        (ID, VOLUME),
        lambda c, o: _datanode(c, o).fail_volume(o.volume),
    ),
    "safe-mode": Subcommand(
        "put the NameNodes into safe mode", (), lambda c, o: c.enter_safe_mode()
    ),
    "expire-lease": Subcommand(
        "take an open file from its writer", (PATH,), lambda c, o: c.expire_lease(o.path)
    ),
    "chaos": Subcommand(
        "inject random faults, one at a time, and print them",
        (
            _option("--seed", int, "seed of the random choices", 0),
            _option("--rounds", int, "number of faults; default: until interrupted"),
            _option("--seconds", float, "usual duration of a fault", 1.0),
            _option("--kinds", str, "subcommands to draw from, separated by commas"),
        ),
        _chaos,
    ),
    "faults": Subcommand(
        "list the faults that have not been healed",
        (("--json", {"action": "store_true", "help": "print JSON"}),),
        _list_faults,
    ),
    "heal": Subcommand(
        "heal the faults of one daemon, or all faults",
        (ANY_ID,),
        lambda c, o: (c if o.id is None else _daemon(c, o)).heal(),
    ),
    "wait": Subcommand(
        "wait for an active NameNode, and print its id",
        (("--healthy", {"action": "store_true", "help": "wait for all daemons too"}),),
        _wait,
    ),
}


def add_parsers(commands: Any) -> list[ArgumentParser]:
    """Adds the subcommands to the result of `add_subparsers`, and returns their parsers."""
    parsers = []
    for name, subcommand in SUBCOMMANDS.items():
        parser = commands.add_parser(name, help=subcommand.help, description=subcommand.help)
        for parameter, details in (*subcommand.parameters, TIMEOUT):
            parser.add_argument(parameter, **details)
        parsers.append(parser)
    return parsers


def run(options: Namespace) -> int:
    from hdfsd.testing import Cluster  # The other subcommands start sooner without it.

    with Cluster.attach(options.dir, timeout=options.timeout) as cluster:
        result = SUBCOMMANDS[options.command].run(cluster, options)
    if result is not None:
        print(result)
    return 0
