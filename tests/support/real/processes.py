"""Adapter. Starts, awaits, signals and ends the real processes of a test.

    with Processes(directory) as processes:         # or the fixture `processes`
        journal = processes.hdfsd("jn1", "--config", conf, "journalnode")
        journal.wait_for_port(port)
        processes.start("nn1", java_command).wait_for("an answer", probe)
        journal.freeze()

Every wait fails at once, with the end of the log, if the process has ended. A process that listens
on another address than loopback fails its test, unless it is in a network namespace of its own. The
kernel kills all processes when the process of the tests ends, however it ends.
"""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO, Any, Self

from hdfsd.testing.minicluster.processes import ProcessId
from tests.support.real.commands import HDFSD, in_network
from tests.support.real.fork_server import Child, fork_request, is_readable
from tests.support.real.listeners import exposed, family_of, listeners
from tests.support.waiting import PATIENCE_S, wait_for

LOG_END_CHARACTERS = 3000

_STARTER = ThreadPoolExecutor(1)
"""The kernel sends the parent-death signal when the starting thread ends, so this one stays."""


class Process:
    """One process, which leads its own session. As a context manager it is killed at the end."""

    stdin: IO[bytes]
    stdout: IO[bytes]

    def __init__(
        self,
        command: Sequence[str | Path],
        log: Path,
        *,
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
        network: str | None = None,
        stdin: bool = False,
        stdout: bool = False,
        fork: bool = False,
    ) -> None:
        """Starts the command and appends its output to `log`.

        `env` is added to this process's environment, and `network` names a network namespace.
        `stdin` and `stdout` make those streams unbuffered pipes, in the attributes of these names.
        With `fork`, `command` has only the arguments of `hdfsd`, and the fork server runs it.
        """
        self.name, self.log = log.stem, log
        self._pipes = ExitStack()
        log.parent.mkdir(parents=True, exist_ok=True)
        with open(log, "ab") as target, ExitStack() as theirs:
            self._log_start = target.tell()
            streams = [theirs.enter_context(open(os.devnull, "rb")), target, target]
            if stdin:
                streams[0], self.stdin = _pipe(theirs, self._pipes)
            if stdout:
                self.stdout, streams[1] = _pipe(self._pipes, theirs)
            words, environment = [*map(str, command)], {**os.environ, **(env or {})}
            self._child = _start(words, environment, cwd, network, streams, fork)
        self.pid = self._child.pid

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # State.

    def poll(self) -> int | None:
        """Returns the exit code, or None while the process runs."""
        return self._child.poll()

    def output(self) -> str:
        """Returns what this process has written to the log, without that of earlier ones."""
        with open(self.log, "rb") as source:
            source.seek(self._log_start)
            return source.read().decode(errors="replace")

    def end_of_log(self) -> str:
        return f"\n--- {self.log}\n{self.output()[-LOG_END_CHARACTERS:]}"

    def assert_running(self) -> None:
        assert self.poll() is None, f"{self.name} has ended with {self.poll()}{self.end_of_log()}"

    # Waiting.

    def wait_for(self, what: str, holds: Callable[[], object], seconds: float = PATIENCE_S) -> Any:
        """Polls until the result is true, and returns it."""

        def holds_or_has_ended() -> object:
            has_ended = self.poll() is not None
            result = holds()
            if has_ended and not result:
                self.assert_running()
            return result

        result = wait_for(f"{self.name}: {what}", holds_or_has_ended, seconds, self.end_of_log)
        self._assert_only_loopback()
        return result

    def wait_for_port(self, port: int) -> None:
        """Waits until this process or a descendant listens on the port. hdfsd's daemons serve once
        their RPC port is open; Hadoop's and ZooKeeper listen earlier, and need a probe."""
        self.wait_for(
            f"listening on port {port}",
            lambda: any(port == own for pid in family_of(self.pid) for _, own in listeners(pid)),
        )

    def wait_for_output(self, text: str) -> None:
        self.wait_for(f"{text!r} in the log", lambda: text in self.output())

    def wait(self, seconds: float = PATIENCE_S) -> int:
        """Waits until the process ends, and returns its exit code."""
        with suppress(subprocess.TimeoutExpired):
            return self._child.wait(seconds)
        raise AssertionError(f"{self.name} has not ended within {seconds} s{self.end_of_log()}")

    # Pipes.

    def read_line(self, seconds: float = PATIENCE_S) -> str:
        """Reads one line of standard output, without its line break."""
        line = b""
        while not line.endswith(b"\n"):
            line += self.read(1, seconds)
        return line[:-1].decode()

    def read(self, count: int, seconds: float = PATIENCE_S) -> bytes:
        """Reads exactly `count` bytes of standard output."""
        data = bytearray()
        while len(data) < count:
            is_ready = is_readable(self.stdout.fileno(), seconds)
            assert is_ready, f"{self.name}: no output within {seconds} s{self.end_of_log()}"
            more = self.stdout.read(count - len(data))
            assert more, f"{self.name} has closed its output{self.end_of_log()}"
            data += more
        return bytes(data)

    # Signals.

    def signal(self, number: signal.Signals) -> None:
        """Sends the signal, unless the process has ended."""
        if self.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def freeze(self) -> None:
        """Sends SIGSTOP and waits until it has taken effect."""
        self.signal(signal.SIGSTOP)
        self.wait_for("frozen", lambda: (found := ProcessId.of(self.pid)) and found.is_stopped)

    def thaw(self) -> None:
        self.signal(signal.SIGCONT)

    def stop(self) -> int:
        """Ends the process with SIGTERM, and returns its exit code."""
        self._assert_only_loopback()
        self.signal(signal.SIGTERM)
        self.thaw()
        return self.wait()

    def kill(self) -> None:
        """Kills the process with its process group and reaps it, unless it has ended."""
        try:
            self._assert_only_loopback()
        finally:
            if self.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(self.pid, signal.SIGKILL)
                self.wait()

    def close(self) -> None:
        """Kills the process and closes its pipes."""
        with self._pipes:
            self.kill()

    def _assert_only_loopback(self) -> None:
        addresses = exposed(self.pid) if self.poll() is None else []
        assert not addresses, f"{self.name} listens beyond loopback: {addresses}"


def _pipe(readers: ExitStack, writers: ExitStack) -> tuple[IO[bytes], IO[bytes]]:
    """Opens a pipe whose two ends are closed with the two stacks."""
    reading, writing = os.pipe()
    return (
        readers.enter_context(os.fdopen(reading, "rb", buffering=0)),
        writers.enter_context(os.fdopen(writing, "wb", buffering=0)),
    )


def _start(
    words: list[str],
    environment: Mapping[str, str],
    cwd: Path | None,
    network: str | None,
    streams: Sequence[IO[bytes]],
    fork: bool,
) -> Child | subprocess.Popen[bytes]:
    if fork and (request := fork_request(words, environment, cwd, network)):
        return Child(request, [stream.fileno() for stream in streams])
    command = [*in_network(network), *(HDFSD if fork else ()), *words]
    child = _STARTER.submit(
        subprocess.Popen,
        ["setpriv", "--pdeathsig", "KILL", *command],
        stdin=streams[0],
        stdout=streams[1],
        stderr=streams[2],
        env=environment,
        cwd=cwd,
        start_new_session=True,
    ).result()
    # The parent-death signal is armed only once setpriv has replaced itself with the command.
    name = Path(f"/proc/{child.pid}/comm")
    wait_for("the start", lambda: child.poll() is not None or name.read_bytes() != b"setpriv\n")
    return child


class Processes(Mapping[str, Process]):
    """The latest process of each name. Its log is NAME.log in the directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._by_name: dict[str, Process] = {}

    def __getitem__(self, name: str) -> Process:
        return self._by_name[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._by_name)

    def __len__(self) -> int:
        return len(self._by_name)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self, name: str, command: Sequence[str | Path], **options: Any) -> Process:
        """Starts a `Process` with these options. An earlier one of that name is killed first."""
        if name in self:
            self[name].close()
        self._by_name[name] = Process(command, self.directory / f"{name}.log", **options)
        return self[name]

    def hdfsd(self, name: str, *words: str | Path, **options: Any) -> Process:
        """Starts `hdfsd` from the fork server. For a new interpreter, `start` HDFSD instead."""
        return self.start(name, words, fork=True, **options)

    def kill(self, *names: str) -> None:
        for name in names:
            self[name].kill()

    def wait_for(self, what: str, holds: Callable[[], object], seconds: float = PATIENCE_S) -> Any:
        """Polls a condition of several processes; a failure shows the ends of all logs."""
        return wait_for(what, holds, seconds, self.ends_of_logs)

    def ends_of_logs(self) -> str:
        return "".join(process.end_of_log() for process in self.values())

    def close(self) -> None:
        """Kills all processes, the last one first."""
        with ExitStack() as stack:
            for process in self.values():
                stack.callback(process.close)
