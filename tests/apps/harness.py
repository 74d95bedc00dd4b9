"""Adapter. Runs the processes of an application on a cluster, and kills daemons under them.

A program reports its progress in lines on standard output, each of which begins with a word, and
takes commands as lines on standard input.
"""

from __future__ import annotations

import ipaddress
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from hdfsd.base.errors import FileNotFound
from hdfsd.protocol.wire.messages import client_namenode
from tests.apps.call_table import CallTable
from tests.interop.hadoop import JVM, LOG4J, with_output_in
from tests.support.real.files import files_in
from tests.support.real.processes import Process
from tests.support.waiting import wait_for
from tests.system.witnesses import ask_active, bean, faults_of, located, processes_in, record_of

PATIENCE_S = 600
NAMESYSTEM = "Hadoop:service=NameNode,name=FSNamesystemState"
CALLS = "Hadoop:service=NameNode,name=RpcDetailedActivityForPort"
OPENED_PACKAGES = (
    *("java.io", "java.lang", "java.lang.reflect", "java.net", "java.nio", "java.util"),
    *("java.util.concurrent", "java.util.concurrent.atomic"),
    *("jdk.internal.misc", "jdk.internal.ref", "sun.nio.ch"),
)


class Program:
    """A process of the application, with its children."""

    def __init__(
        self, name: str, command: Sequence[str], directory: Path, environment: Mapping[str, str]
    ) -> None:
        self.name = name
        self._out = directory / f"{name}.out"
        command, log = with_output_in(self._out, command), directory / f"{name}.log"
        self.process = Process(command, log, env=environment, cwd=directory, stdin=True)

    def log(self) -> str:
        return self.process.output()

    def reports(self, word: str) -> list[str]:
        """Returns the rest of each complete line that begins with the word."""
        return re.findall(rf"^{word} (.*)\n", self._out.read_text(), re.MULTILINE)

    def wait_for(self, word: str, count: int = 1) -> str:
        """Waits until there are `count` such lines, and returns the rest of the last one."""

        def reported() -> list[str]:
            return self.reports(word)[count - 1 :]

        return str(self.process.wait_for(f"{count} lines '{word}'", reported, PATIENCE_S)[-1])

    def wait_for_more(self, word: str, count: int) -> str:
        return self.wait_for(word, len(self.reports(word)) + count)

    def send(self, command: str) -> None:
        self.process.stdin.write(f"{command}\n".encode())

    def finish(self) -> None:
        """Closes the program's input, and waits until it ends without an error."""
        self.process.stdin.close()
        assert self.process.wait(PATIENCE_S) == 0, self.process.end_of_log()

    def kill(self) -> None:
        """Kills the program, which must still be running."""
        self.process.assert_running()
        self.process.kill()


class Application:
    """The programs of one test. Their configuration and logs are in `directory`."""

    def __init__(self, cluster: Any, directory: Path) -> None:
        self.cluster = cluster
        self.directory = directory
        self._faults = faults_of(cluster)
        self._programs: list[Program] = []
        self._calls = CallTable()
        self._count_calls()
        self._calls.forget_totals()
        (directory / "log4j.properties").write_text(LOG4J.replace("=WARN,", "=INFO,"))

    def start(self, name: str, command: Sequence[str], **variables: str) -> Program:
        environment = {"HADOOP_CONF_DIR": str(self.cluster.conf_dir)} | variables
        self._programs.append(Program(name, command, self.directory, environment))
        return self._programs[-1]

    def compile(self, source: Path, libraries: Sequence[Path]) -> None:
        options = ("-proc:none", "-d", str(self.directory), "-cp", self._class_path(libraries))
        subprocess.run(["javac", *options, str(source)], check=True, timeout=PATIENCE_S)

    def java(
        self, name: str, libraries: Sequence[Path], *arguments: str, **variables: str
    ) -> Program:
        """Starts a class with the jars of the directories in `libraries`."""
        opens = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in OPENED_PACKAGES]
        options = ("-Xmx512m", *JVM, *opens, f"-Djava.io.tmpdir={self.directory}")
        command = ["java", *options, "-cp", self._class_path(libraries), *arguments]
        return self.start(name, command, **variables)

    def _class_path(self, libraries: Sequence[Path]) -> str:
        jars = [f"{library}/*" for library in libraries]
        return ":".join([str(self.directory), str(self.cluster.conf_dir), *jars])

    def close(self) -> None:
        with ExitStack() as stack:
            for program in self._programs:
                stack.callback(program.process.close)

    @contextmanager
    def outage(self, directory: str) -> Iterator[None]:
        """Kills the active NameNode, and a DataNode in the middle of a block of a file that is open
        below `directory`. Both stay dead until the end of the `with` block, in which the caller
        waits for progress."""
        wait_for("a standby that knows all DataNodes", self._is_whole, PATIENCE_S)
        namenode = self.cluster.wait_for_active(PATIENCE_S)["id"]
        datanode, block_id = wait_for(
            f"a block that is being written below {directory}",
            lambda: self._freeze_in_a_block(directory),
            PATIENCE_S,
            lambda: [each.name for each in self._programs if each.process.poll() is not None],
        )
        self._count_calls()
        for daemon in (namenode, datanode):
            self._faults.hold(daemon)
        for process in [self._faults.kill(daemon) for daemon in (namenode, datanode)]:
            assert process.wait_gone(PATIENCE_S)
        self._calls.note_restart(namenode)
        assert self._is_being_written(datanode, block_id)
        yield
        assert self.cluster.wait_for_active(PATIENCE_S)["id"] != namenode
        if not has_only_loopback():
            self._assert_only_loopback()
        for daemon in (namenode, datanode):
            self._faults.release(daemon)

    def call_table(self) -> str:
        """Returns a table of the calls that both NameNodes have served since the test began."""
        self._count_calls()
        return self._calls.render()

    def _count_calls(self) -> None:
        for namenode in record_of(self.cluster).plan.of_role("namenode"):
            name = f"{CALLS}{namenode.address('rpc').port}"
            with suppress(OSError, IndexError):  # A NameNode that is starting has served nothing.
                self._calls.add(namenode.id, bean(self.cluster, namenode.id, name))

    def _is_whole(self) -> bool:
        """Whether the daemons of an earlier outage are back."""
        wanted = len(record_of(self.cluster).plan.of_role("datanode"))
        return any(
            bean(self.cluster, standby["id"], NAMESYSTEM)["NumLiveDataNodes"] == wanted
            for standby in self.cluster.in_state("standby")
        )

    def _freeze_in_a_block(self, directory: str) -> tuple[str, int] | None:
        """Freezes a DataNode that has an unfinished replica, so that the writer can't end the block
        before the kills. Returns the DataNode and the block's id."""
        datanodes = record_of(self.cluster).plan.of_role("datanode")
        by_port = {daemon.ports["data"]: daemon.id for daemon in datanodes}
        for path in self.open_files(directory):
            with suppress(FileNotFound):  # The file was closed and renamed meanwhile.
                for block in located(self.cluster, path)[-1:]:
                    for location in block.locs[:1]:
                        datanode = by_port[location.id.xferPort]
                        process = self._faults.freeze(datanode)
                        wait_for(f"a frozen {datanode}", lambda frozen=process: frozen.is_stopped)
                        if self._is_being_written(datanode, block.b.blockId):
                            return datanode, block.b.blockId
                        self._faults.thaw(datanode)
        return None

    def _is_being_written(self, datanode: str, block_id: int) -> bool:
        volume = record_of(self.cluster).plan.find(datanode).dirs[0]
        return bool(files_in(volume, f"current/*/current/rbw/blk_{block_id}"))

    def open_files(self, directory: str) -> list[str]:
        request = client_namenode.ListOpenFilesRequestProto(
            id=0, types=["ALL_OPEN_FILES"], path=directory
        )
        return [entry.path for entry in ask_active(self.cluster, "listOpenFiles", request).entries]

    def paths_in_edits(self, operation: str) -> set[str]:
        """Returns the paths in all operations of one kind that the first JournalNode has."""
        journal = record_of(self.cluster).plan.of_role("journalnode")[0].dirs[0]
        rolled = self.cluster.hdfsd("dfsadmin", "-rollEdits")
        assert rolled.returncode == 0, rolled.stderr
        target, paths = self.directory / "edits.xml", set()
        for segment in files_in(journal, "*/current/edits_0*-0*"):
            done = self.cluster.hdfsd("oev", "-i", str(segment), "-o", str(target))
            assert done.returncode == 0, done.stderr
            for record in ElementTree.parse(target).iterfind(f"RECORD[OPCODE='{operation}']"):
                paths.add(record.findtext("DATA/PATH") or record.findtext("DATA/SRC", ""))
        return paths

    def _assert_only_loopback(self) -> None:
        """Checks the listening sockets of all daemons and programs, and of their children."""
        ours = processes_in(self.cluster.directory)
        running = {each.process.pid for each in self._programs if each.process.poll() is None}
        assert running <= ours.keys()
        listed = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True)
        rows = [
            row
            for row in listed.stdout.splitlines()
            if any(int(pid) in ours for pid in re.findall(r"pid=(\d+)", row))
        ]
        assert rows, listed.stdout
        assert [row for row in rows if not _is_loopback(row.split()[3])] == []


def has_only_loopback() -> bool:
    """Returns whether nothing outside this network namespace can reach its sockets."""
    listed = subprocess.run(["ip", "-o", "link", "show", "up"], capture_output=True, check=True)
    return [row.split()[1] for row in listed.stdout.splitlines()] == [b"lo:"]


def _is_loopback(address: str) -> bool:
    """Parses an address of `ss`, such as `*:80` or `[::ffff:127.0.0.1]:80`."""
    host = address.rpartition(":")[0].strip("[]").removeprefix("::ffff:")
    return host != "*" and ipaddress.ip_address(host).is_loopback
