"""Adapter. Shows the steps of a manual checkpoint on the console."""

from __future__ import annotations

from types import TracebackType

from rich.console import Console
from rich.progress import BarColumn, Progress, TaskID, TaskProgressColumn, TimeElapsedColumn

from hdfsd.namenode.secondary.workflow import Step


class CheckpointProgress:
    """A progress bar for each step, on standard error. Without a terminal, the bars appear at the
    end."""

    def __init__(self, console: Console | None = None) -> None:
        self._bars = Progress(
            "{task.description}",
            BarColumn(),
            TaskProgressColumn(),
            TimeElapsedColumn(),
            console=console or Console(stderr=True),
        )
        self._step: Step | None = None
        self._bar = TaskID(0)

    def __enter__(self) -> CheckpointProgress:
        self._bars.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if kind is None:
            self._finish()
        self._bars.stop()

    def report(self, step: Step, done: int, total: int) -> None:
        """Updates the bar of a step, and finishes the previous step's bar. A `total` of 0 means
        unknown."""
        if step is not self._step:
            self._finish()
            self._step, self._bar = step, self._bars.add_task(step.value, total=None)
        self._bars.update(self._bar, completed=done, total=total or None)

    def _finish(self) -> None:
        if self._step is not None:
            self._bars.update(self._bar, completed=1, total=1)
            self._bars.stop_task(self._bar)
