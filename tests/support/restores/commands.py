"""Adapter. Runs a restore in this process, watches its calls to the NameNode, and interrupts it."""

from __future__ import annotations

import io
import os
import random
import threading
from collections.abc import Callable, Sequence
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from typing import Any
from unittest.mock import patch

from hdfsd.base.errors import LinkError
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from hdfsd.tools.snapshots.commands import command

KILL, LOST_CALL, CONTROL_C = "kill", "lost call", "Ctrl-C"
UNWATCHED = frozenset(
    {"create", "complete", "setTimes", "setXAttr", "setQuota", "setStoragePolicy", "renewLease"}
)
"""The changes that give nobody access to data. Any damage by them shows in the next survey."""


@dataclass(frozen=True, slots=True)
class Interruption:
    kind: str
    """After a kill no call arrives any more. After the other kinds the command may clean up."""
    changes: int
    calls: int
    """The interruption follows this many calls, counted from the change with the number above."""
    takes_effect: bool
    """Whether the NameNode still executes the interrupted call."""

    @classmethod
    def draw(cls, dice: random.Random) -> Interruption:
        kind = dice.choice((KILL, KILL, LOST_CALL, CONTROL_C))
        changes = dice.randrange(dice.choice((4, 12, 40)))
        return cls(kind, changes, dice.randrange(3 if changes else 40), dice.random() < 0.5)


class Command:
    """One run of the command. Its threads make their calls one at a time."""

    def __init__(
        self, after_change: Callable[[str], None], interruption: Interruption | None = None
    ) -> None:
        """`after_change` gets the output so far, after each change of names, rights or blocks."""
        self._after_change, self._interruption = after_change, interruption
        self._output, self._lock = io.StringIO(), threading.RLock()
        self._changes = self._calls = 0
        self._is_watching = False
        self.was_interrupted = False

    def run(self, user: str, words: Sequence[str]) -> tuple[int, str]:
        """Returns the exit code, and the output with the errors."""
        send = HdfsFileSystem._send

        def intercept(filesystem: HdfsFileSystem, method: str, request: Message) -> Any:
            with self._lock:
                if self._is_watching:
                    return send(filesystem, method, request)
                return self._call(method, lambda: send(filesystem, method, request))

        with (
            patch.object(HdfsFileSystem, "_send", intercept),
            patch.dict(os.environ, HADOOP_USER_NAME=user),
            redirect_stdout(self._output),
            redirect_stderr(self._output),
        ):
            try:
                code = command.main(["restore", *words])
            except KeyboardInterrupt:
                if not self.was_interrupted:
                    raise
                code = 130
        return code, self._output.getvalue()

    def _call(self, method: str, send: Callable[[], Any]) -> Any:
        plan = self._interruption
        if plan and self.was_interrupted and plan.kind == KILL:
            raise LinkError("the test has cut the connection")
        if plan and not self.was_interrupted and self._changes >= plan.changes:
            self._calls += 1
            is_main = threading.current_thread() is threading.main_thread()
            if self._calls > plan.calls and (is_main or plan.kind != CONTROL_C):
                if plan.takes_effect:
                    self._execute(method, send)
                self.was_interrupted = True
                raise KeyboardInterrupt if plan.kind == CONTROL_C else LinkError("a call was lost")
        return self._execute(method, send)

    def _execute(self, method: str, send: Callable[[], Any]) -> Any:
        reply = send()
        if not PROTOCOLS[CLIENT_PROTOCOL].methods[method].read_only:
            self._changes += 1
            if method in UNWATCHED:
                return reply
            self._is_watching = True
            try:
                self._after_change(self._output.getvalue())
            finally:
                self._is_watching = False
        return reply
