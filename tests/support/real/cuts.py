"""Adapter. Records each state in which a kill could leave a directory during an `hdfsd` command.

The command runs once, and the directory is copied after every call that has changed it. That is
much cheaper than a kill at each write, and gives the same files. It does not model a loss of power,
which also drops what was not synced.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from pathlib import Path
from types import FrameType

from tests.support.real.processes import Process

WRITING = {
    *("open", "write", "pwrite", "writev", "pwritev", "flush", "close", "__exit__", "sendfile"),
    *("truncate", "ftruncate", "posix_fallocate", "copy_file_range"),
    *("mkdir", "rename", "replace", "link", "symlink", "unlink", "remove", "rmdir"),
}
"""The names of the built-in functions and methods that can change a file."""
IGNORED = ("in_use.lock", "logs")


class Cuts:
    """The states of `directory`, in the order in which a command has produced them."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._copies = directory.with_name(f"{directory.name}-cuts")

    def start(self, *words: str | Path, forks: int = 0) -> Process:
        """Starts the command or daemon whose writes are recorded. At each of its first `forks`,
        the recording passes to the child."""
        self.directory.mkdir(parents=True, exist_ok=True)
        shutil.rmtree(self._copies, ignore_errors=True)
        self._copies.mkdir()
        command = [sys.executable, "-m", __name__, self.directory, self._copies, str(forks), *words]
        return Process(command, self._copies.with_suffix(".log"), cwd=Path(__file__).parents[3])

    def record(self, *words: str | Path) -> None:
        """Runs a command, which must succeed."""
        with self.start(*words) as process:
            process.wait_for("its end", lambda: process.poll() is not None)
            assert process.poll() == 0, process.end_of_log()

    @property
    def states(self) -> list[Path]:
        """The copies, from the state before the command to the last one."""
        return sorted(self._copies.glob("[0-9]*"))

    def each(self) -> Iterator[Path]:
        """Puts one state after the other in the place of the directory, and yields its copy."""
        assert len(self.states) > 2, "the command has written nothing"
        for state in self.states:
            sys.stderr.write(f"the cut in {state}\n")  # A failed test shows the last one.
            self.put_back(state)
            yield state

    def put_back(self, state: Path) -> None:
        shutil.rmtree(self.directory)
        shutil.copytree(state, self.directory, symlinks=True)


class _Recorder:
    """Records in one process at a time. A child runs Python's own handlers of a fork before it can
    remove the profile function, so each event checks which process it is in."""

    def __init__(self, directory: str, copies: str, forks: int) -> None:
        self._directory, self._copies, self._forks = directory, copies, forks
        self._pid: int | None = os.getpid()
        self._passes_to_child = False
        self._lock = threading.RLock()
        self._last: object = None
        self._count = 0

    def on_event(self, frame: FrameType, event: str, function: object) -> None:
        """Lets only one thread write at a time, so that each copy is a state that has existed."""
        writes = event.startswith("c_") and getattr(function, "__name__", "") in WRITING
        if writes and os.getpid() == self._pid:
            if event == "c_call":
                self._lock.acquire()
                return
            try:
                self.copy_if_changed()
            finally:
                self._lock.release()

    def before_fork(self) -> None:
        self._passes_to_child = self._forks > 0 and os.getpid() == self._pid
        if self._passes_to_child:
            self._pid = None

    def after_fork_in_child(self) -> None:
        if self._passes_to_child:
            self._pid, self._forks, self._lock = os.getpid(), self._forks - 1, threading.RLock()
        else:
            threading.setprofile(None)
            sys.setprofile(None)

    def copy_if_changed(self) -> None:
        if (listing := set(_listing(self._directory))) == self._last:
            return
        self._last, self._count = listing, self._count + 1
        new = f"{self._copies}/new"
        with _children_stopped():
            ignore = shutil.ignore_patterns(*IGNORED)
            shutil.copytree(self._directory, new, symlinks=True, ignore=ignore)
        os.rename(new, f"{self._copies}/{self._count:04}")


def _listing(directory: str) -> Iterator[object]:
    with suppress(FileNotFoundError), os.scandir(directory) as entries:
        for entry in entries:
            if entry.name in IGNORED:
                continue
            if entry.is_dir(follow_symlinks=False):
                yield entry.path
                yield from _listing(entry.path)
            else:
                status = entry.stat(follow_symlinks=False)
                yield entry.path, status.st_size, status.st_mtime_ns


@contextmanager
def _children_stopped() -> Iterator[None]:
    """Keeps the daemons of a launcher from writing during a copy."""
    lists = Path("/proc/self/task").glob("*/children")
    children = [int(pid) for listed in lists for pid in _text(listed).split()]
    for pid in children:
        os.kill(pid, signal.SIGSTOP)
    for pid in children:
        for status in Path(f"/proc/{pid}/task").glob("*/stat"):
            while _text(status).rpartition(") ")[2][:1] not in "TZX":
                time.sleep(0.001)
    try:
        yield
    finally:
        for pid in children:
            os.kill(pid, signal.SIGCONT)


def _text(path: Path) -> str:
    try:
        return path.read_text()
    except FileNotFoundError, ProcessLookupError:
        return ""  # The thread has ended.


def _main() -> int:
    recorder = _Recorder(sys.argv[1], sys.argv[2], int(sys.argv[3]))
    del sys.argv[1:4]
    cli = import_module("hdfsd.cli.main")
    import_module(cli.COMMANDS[next(word for word in sys.argv if word in cli.COMMANDS)][0])
    recorder.copy_if_changed()
    os.register_at_fork(before=recorder.before_fork, after_in_child=recorder.after_fork_in_child)
    threading.setprofile(recorder.on_event)
    sys.setprofile(recorder.on_event)
    return int(cli.main())


if __name__ == "__main__":
    sys.exit(_main())
