"""Adapter. Runs an `hdfsd` command to its end, in a child of the fork server."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import IO

from tests.support.real.fork_server import Child, fork_request

HDFSD = (sys.executable, "-m", "hdfsd.cli.main")
"""The command line that starts `hdfsd` in a new interpreter."""
IGNORE_SPACE = tuple(
    word for kind in ("cluster", "volume", "disk") for word in ("--ignore", f"{kind}-nearly-full")
)
"""The options of `doctor` for tests that expect a healthy cluster. The cluster shares the disk of
the machine that runs the tests, which other files may have nearly filled."""
DOCTOR = " ".join(("doctor", *IGNORE_SPACE))


def run_hdfsd(
    *words: str,
    stdin: bytes = b"",
    env: Mapping[str, str] | None = None,
    cwd: Path | None = None,
    network: str | None = None,
    timeout: float = 180,
    stderr: int | None = None,
) -> subprocess.CompletedProcess[bytes]:
    """Runs a command like subprocess.run. `network` names a network namespace, and `stderr` a
    descriptor that gets the errors instead of the result."""
    environment = os.environ if env is None else env
    command = [*in_network(network), *HDFSD, *words]
    request = fork_request(words, environment, cwd, network)
    if request is None:
        return subprocess.run(
            command,
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=stderr or subprocess.PIPE,
            timeout=timeout,
            check=False,
            env=environment,
            cwd=cwd,
        )
    with (
        tempfile.TemporaryFile() as given,
        tempfile.TemporaryFile() as out,
        tempfile.TemporaryFile() as err,
    ):
        given.write(stdin)
        given.seek(0)
        child = Child(request, [given.fileno(), out.fileno(), stderr or err.fileno()])
        try:
            code = child.wait(timeout)
        except subprocess.TimeoutExpired:
            raise subprocess.TimeoutExpired(command, timeout, _all_of(out), _all_of(err)) from None
        finally:
            if child.poll() is None:
                os.kill(child.pid, signal.SIGKILL)
                child.wait(timeout=60)
        return subprocess.CompletedProcess(command, code, _all_of(out), _all_of(err))


def output_of(done: subprocess.CompletedProcess[bytes]) -> str:
    """Returns the standard output of a command that must have succeeded."""
    said = (done.stdout[-2000:] + done.stderr[-4000:]).decode(errors="replace")
    assert done.returncode == 0, f"{done.args}: exit code {done.returncode}\n{said}"
    return done.stdout.decode()


def in_network(network: str | None) -> list[str]:
    """Returns the words that run the rest of a command line in a network namespace."""
    return [] if network is None else ["ip", "netns", "exec", network]


def _all_of(file: IO[bytes]) -> bytes:
    file.seek(0)
    return file.read()
