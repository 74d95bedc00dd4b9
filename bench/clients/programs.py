"""Adapter. Runs client programs in processes of their own, and reads the JSON that they print."""

from __future__ import annotations

import json
import os
import select
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

JAVA = Path(__file__).resolve().parents[1] / "java"
REPLY_S = 300.0


def client_command(module: str, *arguments: object) -> list[str]:
    """Returns the command line that runs a module of this package."""
    return [sys.executable, "-m", f"{__package__}.{module}", *map(str, arguments)]


def run_client(module: str, *arguments: object) -> dict[str, Any]:
    """Returns the figures that a module prints. Raises RuntimeError with its last output."""
    command = client_command(module, *arguments)
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{module}: {done.stderr.strip()[-500:]}")
    found: dict[str, Any] = json.loads(done.stdout)
    return found


class Program:
    """A process that reads commands as lines, and replies to each with one line of JSON."""

    def __init__(self, command: Sequence[str], log: Path) -> None:
        self._log = log
        with log.open("ab") as target:
            self._process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=target,
                env=os.environ | {"HADOOP_USER_NAME": "root"},
            )
        self.pid = self._process.pid

    def ask(self, *words: object) -> dict[str, Any]:
        """Returns the reply to a command. Raises RuntimeError if there is none, or an error."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        command = " ".join(map(str, words))
        self._process.stdin.write(f"{command}\n".encode())
        self._process.stdin.flush()
        ready, _, _ = select.select([self._process.stdout], [], [], REPLY_S)
        line = self._process.stdout.readline() if ready else b""
        if not line.startswith(b"{"):
            last = self._log.read_text(errors="replace").strip()[-800:]
            raise RuntimeError(f"{command}: no reply: {line!r} {last}")
        found: dict[str, Any] = json.loads(line)
        if "error" in found:
            raise RuntimeError(f"{command}: {found['error']}")
        return found

    def close(self) -> None:
        """Kills the process with SIGKILL."""
        self._process.kill()
        self._process.wait(30)
        for pipe in (self._process.stdin, self._process.stdout):
            assert pipe is not None
            with suppress(BrokenPipeError):
                pipe.close()
