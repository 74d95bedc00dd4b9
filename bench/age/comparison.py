"""Data. A row of the table that compares an old cluster with a new one."""

from __future__ import annotations

from dataclasses import dataclass

COLUMNS = ("", "new", "old", "old / new", "target")


@dataclass(frozen=True)
class Comparison:
    what: str
    new: float
    old: float
    target: float | None = None
    """The highest acceptable ratio."""

    def cells(self) -> list[str]:
        ratio, verdict = self.old / self.new, ""
        if self.target is not None:
            verdict = f"{self.target:g}: {'met' if ratio <= self.target else '**missed**'}"
        return [self.what, f"{self.new:,.1f}", f"{self.old:,.1f}", f"{ratio:.2f}", verdict]
