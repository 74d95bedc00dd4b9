"""A process that evaluates the steps of programs with the `hdfsd` of its PYTHONPATH.

Each line of input is a step. The answer is a line with a length, and then that much JSON with the
step's result and its events. An event is a call of the program's own code, such as a callback.
"""

from __future__ import annotations

import gc
import json
import os
import pickle
import signal
import sys
import threading
import zlib
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from types import MethodType
from typing import Any

from fsspec.callbacks import Callback

from hdfsd.fsspec import HdfsdFileSystem
from tests.system.fsspec.releases.programs import content

Step = Callable[[], object]
fs: Any = None
Subclass: type | None = None
"""The current subclass of the file system, which `pickle` looks up by this name."""
events: list[str] = []
triggers: dict[int, Step] = {}
"""The actions that follow the events with these numbers, which begin at 1 in each step."""


def plain(value: object) -> object:
    """Converts a value for JSON. Types and the order of keys stay visible, and times do not."""
    kind = type(value).__name__
    match value:
        case bytes() | bytearray() | memoryview():
            return f"{kind} of {len(value)} with CRC {zlib.crc32(value):08x}"
        case str() if len(value) > 500:
            return f"str as {plain(value.encode())}"
        case BaseException():
            return f"{kind}: {value}"
        case dict():
            return [kind, *([k, plain(type(v) if k == "mtime" else v)] for k, v in value.items())]
        case list() | tuple():
            return [kind, *map(plain, value)]
        case None | str() | int() | float():
            return value
    return value.__name__ if isinstance(value, type) else kind


def outcome(expression: str, **names: object) -> object:
    try:
        return plain(eval(expression, globals() | names))
    except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001 - errors are compared too
        return f"raises {plain(error)}"


# The program's own code.


def note(*words: object) -> None:
    place = "" if threading.current_thread() is threading.main_thread() else " in another thread"
    events.append(" ".join(str(plain(word)) for word in words) + place)
    if trigger := triggers.pop(len(events), None):
        trigger()


def note_uploads(event: str, arguments: tuple[Any, ...]) -> None:
    """Notes each local source that is opened, so that a `put` without callbacks has events too."""
    if event == "open" and str(arguments[0]).startswith(("in/", f"{os.getcwd()}/in/")):
        note("upload", arguments[0])


class Progress(Callback):
    """A callback that notes its calls. With `skips`, its `wrap` leaves out the second file."""

    def __init__(self, name: str = "all", *, skips: bool = False) -> None:
        super().__init__(hooks={"note": partial(note, "progress", name)})
        self._name, self._skips = name, skips

    def wrap(self, iterable: Iterable[object]) -> Iterator[object]:
        for index, item in enumerate(super().wrap(iterable)):
            note("wrap", item)
            if not (self._skips and index == 1):
                yield item

    def branched(self, path_1: str, path_2: str, **kwargs: object) -> Progress:
        note("branched", path_1, path_2, kwargs)
        return Progress(path_2)

    def close(self) -> None:
        note("close", self._name)


def noting(name: str) -> Callable[..., object]:
    def method(self: HdfsdFileSystem, *args: object, **kwargs: object) -> object:
        note(name, *args, *(f"{key}={plain(kwargs[key])}" for key in sorted(kwargs)))
        return getattr(HdfsdFileSystem, name)(self, *args, **kwargs)

    return method


def connect(overridden: list[str], place: str, block_bytes: int) -> None:
    """Sets `fs`. Its methods are overridden in a "subclass", or on the "instance" as by a mock."""
    global fs, Subclass
    methods = {name: noting(name) for name in overridden}
    Subclass = type("Subclass", (HdfsdFileSystem,), {**methods, "__module__": __name__})
    kind = Subclass if methods and place == "subclass" else HdfsdFileSystem
    fs = kind(user="alice", block_size=block_bytes)
    if place == "instance":
        vars(fs).update({name: MethodType(method, fs) for name, method in methods.items()})


def disconnect() -> None:
    fs.close()
    fs.clear_instance_cache()


def transaction(step: Step) -> object:
    with fs.transaction:
        return step()


# Interrupts arrive at an event or a system call, because a timer would hit another place each time.


def interrupt(event: int, error: type[BaseException], step: Step) -> object:
    """Runs a step in which an event fails. A KeyboardInterrupt comes from a real signal."""

    def fail() -> None:
        if error is not KeyboardInterrupt:
            raise error
        signal.raise_signal(signal.SIGINT)

    triggers[event] = fail
    return step()


@contextmanager
def interrupting_receive(number: int, after_events: int = 0) -> Iterator[list[object]]:
    """Sends SIGINT at this thread's nth wait for a DataNode, and yields the list of waits."""
    waits: list[object] = []

    def watch(frame: object, event: str, function: Any) -> None:
        if event == "c_call" and function.__name__ == "recv_into" and len(events) >= after_events:
            waits.append(function)
            if len(waits) == number:
                signal.raise_signal(signal.SIGINT)

    sys.setprofile(watch)
    try:
        yield waits
    finally:
        sys.setprofile(None)


def interrupt_transfer(event: int, step: Step) -> object:
    """Interrupts a step when it first waits for a DataNode after an event."""
    with interrupting_receive(1, event):
        return step()


def read_despite_interrupt(file: Any, size: int, number: int) -> object:
    """Repeats an interrupted read. The result is the same if the read never had to wait."""
    try:
        with interrupting_receive(number) as waits:
            data = file.read(size)
    except KeyboardInterrupt:
        return file.read(size)
    return data if len(waits) < number else "the interrupt was swallowed"


# Open files.


def use(file: Any, calls: list[str]) -> list[object]:
    """Returns the outcome of each call on the file `f`, and the position after it."""
    with file:
        return [(outcome(call, f=file), getattr(file, "loc", None)) for call in calls]


def read_into(file: Any, size: int) -> object:
    return file.readinto(buffer := bytearray(size)), buffer


def write_and_clear(file: Any, size: int) -> object:
    count = file.write(buffer := bytearray(content(size)))
    buffer[:] = bytes(size)
    return count


def pickled(file: Any) -> Any:
    return pickle.loads(pickle.dumps(file))


def share(file: Any, threads: list[list[tuple[int, int]]]) -> list[object]:
    """Reads ranges of one file in several threads, as DuckDB's PythonFilesystem::Read does.

    DuckDB calls `seek` and `read` with no lock but the interpreter's, so other threads use the file
    whenever a read waits. A forced switch of threads between the two calls would break fsspec's own
    readers too. This function therefore lets threads switch only where they wait.
    """
    all_started = threading.Barrier(len(threads))

    def read(ranges: list[tuple[int, int]]) -> list[bytes]:
        all_started.wait()
        found = []
        for start, size in ranges:
            file.seek(start)
            found.append(file.read(size))
        return found

    interval_s = sys.getswitchinterval()
    sys.setswitchinterval(1000)
    gc.disable()  # A finalizer could wait between the two calls.
    try:
        with file, ThreadPoolExecutor(len(threads)) as pool:
            return list(pool.map(read, threads))
    finally:
        gc.enable()
        sys.setswitchinterval(interval_s)


def main() -> None:
    sys.addaudithook(note_uploads)
    for line in sys.stdin:
        result = outcome(line)
        triggers.clear()
        answer = json.dumps({"result": result, "events": events})
        # An event that arrives after this answer counts for the next step.
        events.clear()
        sys.stdout.write(f"{len(answer)}\n{answer}")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
