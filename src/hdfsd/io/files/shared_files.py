"""Adapter. Accesses shared files through a helper process (ports.shared_files).

A process that waits for an unresponsive file server can't be killed, and keeps its ports open. Only
the helper, which has no ports, can get stuck in this way. So the NameNode goes on answering, and
can be fenced.
"""

from __future__ import annotations

import asyncio
import errno
import marshal
import os
import signal
import socket
from collections import deque
from typing import Any

from hdfsd.base.ports.shared_files import Step
from hdfsd.io.child_module import start_child
from hdfsd.io.files.shared_steps import HEAD, pack_request

LATE_ANSWER_S = 0.2
"""How long to wait after the time limit for an answer that arrived while this process itself was
stopped."""
START_S = 60.0
"""The time that the helper may take to start on a busy machine. A request's own time limit begins
after that."""
END_S = 1.0
POLL_S = 0.002


class RealSharedFiles:
    """A client that starts the helper process with the first request, and again after the helper
    has failed.

    All journals of a NameNode share one helper, so that a standby need not start another when it
    takes over.
    """

    def __init__(self, timeout_ms: int) -> None:
        self._timeout_ms = timeout_ms
        self._users = 0
        self._helper: _Helper | None = None
        self._hanging: _Helper | None = None
        """A helper that was killed, but still waits for the server."""

    def for_one_more(self) -> RealSharedFiles:
        """Registers another user, who must call `close` in the end."""
        self._users += 1
        return self

    async def run(self, *steps: Step) -> list[Any]:
        helper = self._helper
        if helper is None or helper.failure is not None:
            self._refuse_while_hanging(steps[0].path)
            if helper is not None:
                helper.kill()
            helper = self._helper = _Helper()
        if not helper.started.done():
            await asyncio.wait((helper.started,), timeout=START_S)
        answer = helper.ask(steps)
        try:
            for limit_s in (self._timeout_ms / 1000, LATE_ANSWER_S):
                await asyncio.wait((answer,), timeout=limit_s)
                if answer.done():
                    return answer.result()
        finally:
            answer.cancel()
        helper.kill()
        self._hanging = helper
        raise _no_answer(f"no answer within {self._timeout_ms} ms", steps[0].path)

    def _refuse_while_hanging(self, path: str) -> None:
        """Fails while a killed helper still hangs. A new helper would hang too, and every attempt
        would add one."""
        if self._hanging is not None and not self._hanging.has_ended():
            pid = self._hanging.pid
            raise _no_answer(f"still no answer: process {pid} waits for it", path)
        self._hanging = None

    async def close(self) -> None:
        self._users -= 1
        if self._users > 0:
            return
        helper, self._helper = self._helper, None
        if helper is not None:
            await helper.close()


def _no_answer(text: str, path: str) -> TimeoutError:
    return TimeoutError(errno.ETIMEDOUT, text, path)


class _Helper:
    """The helper process, and the requests that it has not answered yet."""

    def __init__(self) -> None:
        ours, theirs = socket.socketpair()
        with theirs:
            self.pid = start_child("hdfsd.io.files.shared_steps", theirs, 0, is_vital=True)
        self.failure: OSError | None = None
        self._ended = False
        self._waiting: deque[asyncio.Future[list[Any]]] = deque()
        self._requests = asyncio.Queue[bytes]()
        self._socket = ours
        ours.setblocking(False)
        loop = asyncio.get_running_loop()
        self._tasks = [loop.create_task(self._send()), loop.create_task(self._receive())]
        self.started = self.ask(())
        self.started.add_done_callback(lambda done: done.cancelled() or done.exception())

    def ask(self, steps: tuple[Step, ...]) -> asyncio.Future[list[Any]]:
        answer: asyncio.Future[list[Any]] = asyncio.get_running_loop().create_future()
        self._waiting.append(answer)
        self._requests.put_nowait(pack_request(steps))
        return answer

    async def _send(self) -> None:
        loop = asyncio.get_running_loop()
        try:
            while True:
                await loop.sock_sendall(self._socket, await self._requests.get())
        except OSError as error:
            self._fail(error)

    async def _receive(self) -> None:
        loop = asyncio.get_running_loop()
        buffer = bytearray()
        try:
            while data := await loop.sock_recv(self._socket, 1 << 20):
                buffer += data
                while len(buffer) >= HEAD.size:
                    end = HEAD.size + HEAD.unpack_from(buffer)[0]
                    if len(buffer) < end:
                        break
                    self._settle(marshal.loads(memoryview(buffer)[HEAD.size : end]))
                    del buffer[:end]
            self._fail(OSError(errno.EPIPE, f"process {self.pid}, which accesses it, has ended"))
        except OSError as error:
            self._fail(error)

    def _settle(self, message: tuple[Any, ...]) -> None:
        answer, code = self._waiting.popleft(), message[0]
        if answer.done():
            return
        if code:
            answer.set_exception(OSError(*message))
        else:
            answer.set_result(message[1])

    def _fail(self, error: OSError) -> None:
        self.failure = self.failure or error
        while self._waiting:
            answer = self._waiting.popleft()
            if not answer.done():
                answer.set_exception(OSError(error.errno, error.strerror))

    def kill(self) -> None:
        """Kills the helper, so that no step after the current one takes effect."""
        if not self.has_ended():
            os.kill(self.pid, signal.SIGKILL)
        self._fail(OSError(errno.ETIMEDOUT, "an earlier request got no answer"))
        self._disconnect()

    def _disconnect(self) -> None:
        for task in self._tasks:
            task.cancel()
        self._socket.close()

    def has_ended(self) -> bool:
        if not self._ended:
            try:
                self._ended = os.waitpid(self.pid, os.WNOHANG)[0] != 0
            except ChildProcessError:
                self._ended = True
        return self._ended

    async def close(self) -> None:
        self._fail(OSError(errno.EBADF, "closed"))
        for task in self._tasks:
            task.cancel()
        await asyncio.wait(self._tasks)
        self._socket.close()
        for _ in range(int(END_S / POLL_S)):
            if self.has_ended():
                return
            await asyncio.sleep(POLL_S)
        os.kill(self.pid, signal.SIGKILL)
