"""Adapter. Runs HDFS clients of other projects, each in a process that takes commands.

The commands are `connect` (a new client), `write NAME CONTENT`, `read PATH` and `count`, which
lists the client's directory. Each is answered by one line: `ok RESULT`, or `error TEXT`. No program
repeats a call, so the answers show what the library does.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.io.site import read_configuration
from tests.interop.hadoop import ROOT, Hadoop, with_output_in

CLIENTS = ROOT / ".hadoop/clients"
PROGRAMS = ROOT / "tests/interop/clients/programs.py"
OVER_HTTP = ("hdfs", "pyhdfs", "fsspec", "pandas")
KINDS = ("java", "pyarrow", "chdb", "hdfs_native", "go", "snakebite", *OVER_HTTP)
DEADLINE_SECONDS = 180
ANSWER = re.compile(r"^(?:ok|error)\b.*\n", re.MULTILINE)
"""Other lines are the log of libhdfs."""


def environment_for(conf: Path, hadoop_lib: Path) -> dict[str, str]:
    """Returns the environment in which every client finds the cluster and its libraries."""
    jars = ":".join(map(str, sorted(hadoop_lib.glob("*.jar"))))
    settings = ClientSettings.from_configuration(read_configuration(str(conf)))
    namenodes = [node for nodes in settings.nameservices.values() for node in nodes]
    return {
        **os.environ,
        "HADOOP_CONF_DIR": str(conf),
        "LIBHDFS3_CONF": str(conf / "hdfs-site.xml"),
        "ARROW_LIBHDFS_DIR": str(CLIENTS),
        "CLASSPATH": f"{jars}:{conf}",
        "PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION": "python",
        "NAMENODES": ",".join(str(node.http) for node in namenodes),
    }


def directory_of(kind: str) -> str:
    return f"/clients/{kind}"


class OtherClient:
    """The process of one kind of client. Its output is in `hadoop.root`."""

    def __init__(self, kind: str, hadoop: Hadoop, environment: Mapping[str, str]) -> None:
        self.kind = kind
        self._sent = 0
        self._out = hadoop.root / f"{kind}.out"
        command = {
            "java": hadoop.command(Path(environment["HADOOP_CONF_DIR"]), "ClientCommands"),
            "go": [str(CLIENTS / "go-program")],
            "hdfs_native": [sys.executable, str(PROGRAMS), kind],
        }.get(kind, [str(CLIENTS / "python/bin/python"), str(PROGRAMS), kind])
        command = with_output_in(self._out, [*command, directory_of(kind)])
        self.process = hadoop.daemons.start(kind, command, env=environment, stdin=True)

    def send(self, command: str) -> None:
        self.process.stdin.write(f"{command}\n".encode())
        self._sent += 1

    def answer(self) -> str:
        """Waits for the answer to the last command."""

        def lines() -> list[str]:
            return ANSWER.findall(self._out.read_text())[self._sent - 1 :]

        found = self.process.wait_for("an answer", lines, DEADLINE_SECONDS)
        return str(found[0]).strip()

    def ask(self, command: str) -> str:
        self.send(command)
        return self.answer()

    def close(self) -> None:
        self.process.close()


def send_all(clients: Iterable[OtherClient], command: str) -> None:
    for client in clients:
        client.send(command)


def answers(clients: Iterable[OtherClient]) -> dict[str, str]:
    return {client.kind: client.answer() for client in clients}


def ask_all(clients: Iterable[OtherClient], command: str) -> dict[str, str]:
    """Lets the clients carry out a command at the same time; returns the answers by kind."""
    clients = list(clients)
    send_all(clients, command)
    return answers(clients)
