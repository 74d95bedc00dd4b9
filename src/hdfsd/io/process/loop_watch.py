"""Adapter. Watches the event loop from a thread: reports stalls and their causes, sends heartbeats.

A timer on the loop stores a timestamp, the mark, every MARK_MS, and the thread checks as often that
the mark is recent. If it is not, the thread reads the stack of the loop's thread to find the cause,
so normal work is not instrumented. The delay of the next mark is the duration of the stall.
"""

from __future__ import annotations

import asyncio
import gc
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from hdfsd.base.ports.heartbeat import BEAT_MS, Beat
from hdfsd.base.ports.stalls import STALL_MS, UNSEEN, Place, Stall, name_of

MARK_MS = 25
SAMPLES_PER_BEAT = BEAT_MS // MARK_MS
STATE_LATE_MS = 1000
"""The delay of the loop from which heartbeats contain the thread state that the kernel reports."""
FRAMES_MAX = 60
JOIN_S = 2.0
COLLECTION = "garbage collection"


class LoopWatch:
    """A watcher of the event loop in whose thread it is created."""

    def __init__(
        self,
        on_stall: Callable[[Stall], None],
        on_beat: Callable[[Beat], None],
        on_end: Callable[[], None],
    ) -> None:
        """Starts the watching thread. `on_stall` is called on the loop. `on_beat` is called in the
        thread every BEAT_MS, and `on_end` when the thread ends for any reason."""
        self._on_stall = on_stall
        self._on_beat = on_beat
        self._on_end = on_end
        self._loop = asyncio.get_running_loop()
        self._ident = threading.get_ident()
        self._native_id = threading.get_native_id()
        self._cpu_clock = time.pthread_getcpuclockid(self._ident)
        self._marked_ns = time.monotonic_ns()
        self._cpu_ns = time.thread_time_ns()
        self._sample: tuple[int, str] | None = None
        """The last mark before the sample was taken, and what the loop was doing then."""
        self._collected_ns = 0
        """The time spent on garbage collection since the last mark."""
        self._pass_began_ns = 0
        gc.callbacks.append(self._measure_collection)
        self._timer = self._loop.call_later(MARK_MS / 1000, self._mark)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name="loop-watch", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._timer.cancel()
        gc.callbacks.remove(self._measure_collection)
        self._stopped.set()
        self._thread.join(JOIN_S)

    # These methods run on the loop.

    def _mark(self) -> None:
        now_ns, cpu_ns = time.monotonic_ns(), time.thread_time_ns()
        before_ns, sample = self._marked_ns, self._sample
        late_ms = (now_ns - before_ns) // 1_000_000 - MARK_MS
        used_ms = (cpu_ns - self._cpu_ns) // 1_000_000
        collected_ms = self._collected_ns // 1_000_000
        self._marked_ns, self._cpu_ns, self._collected_ns = now_ns, cpu_ns, 0
        self._timer = self._loop.call_later(MARK_MS / 1000, self._mark)
        if late_ms > STALL_MS:
            name = sample[1] if sample is not None and sample[0] == before_ns else UNSEEN
            if collected_ms > late_ms / 2:
                # The collector holds the GIL, so the thread could only read the stack afterwards.
                name = COLLECTION
            self._on_stall(Stall(name, late_ms, used_ms, time.time_ns() // 1_000_000))

    def _measure_collection(self, phase: str, _info: dict[str, Any]) -> None:
        now_ns = time.monotonic_ns()
        if phase == "start":
            self._pass_began_ns = now_ns
        else:
            self._collected_ns += now_ns - self._pass_began_ns

    # These methods run in the watching thread.

    def _run(self) -> None:
        try:
            self._sample_until_stopped()
        finally:
            self._on_end()

    def _sample_until_stopped(self) -> None:
        samples = 0
        while not self._stopped.wait(MARK_MS / 1000):
            marked_ns = self._marked_ns
            late_ms = (time.monotonic_ns() - marked_ns) // 1_000_000 - MARK_MS
            if late_ms > STALL_MS and (self._sample is None or self._sample[0] != marked_ns):
                self._sample = (marked_ns, self._name_of_work())
            samples += 1
            if samples % SAMPLES_PER_BEAT == 0:
                self._on_beat(self._beat(max(0, late_ms)))

    def _name_of_work(self) -> str:
        frame = sys._current_frames().get(self._ident)
        places: list[Place] = []
        while frame is not None and len(places) < FRAMES_MAX:
            module = str(frame.f_globals.get("__name__", "?"))
            places.append(Place(module, frame.f_code.co_qualname, frame.f_lineno))
            frame = frame.f_back
        task = asyncio.current_task(self._loop)
        return name_of(places[::-1], task.get_name() if task is not None else "")

    def _beat(self, late_ms: int) -> Beat:
        cpu_ms = time.clock_gettime_ns(self._cpu_clock) // 1_000_000
        state = "R" if late_ms < STATE_LATE_MS else thread_state(self._native_id)
        return Beat(late_ms, cpu_ms, state)


def thread_state(native_id: int) -> str:
    """Returns the state letter of one of this process's threads."""
    stat = Path(f"/proc/self/task/{native_id}/stat").read_text("latin-1")
    return stat.rpartition(") ")[2][:1]
