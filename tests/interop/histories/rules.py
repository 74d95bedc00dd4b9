"""Core. The differences from Hadoop that are tolerated. Each rule's docstring gives its reason."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from tests.interop.histories.dumps import Dump, is_in_snapshot
from tests.interop.histories.recording import History

SAVED = "saved"
"""The source of a comparison in which Hadoop has loaded an image of ours."""


@dataclass(frozen=True, slots=True)
class Difference:
    path: str
    field: str
    """The attribute that differs. It is `id` if a side has another inode at the path, or none."""
    ours: Dump
    theirs: Dump

    def value_in(self, dump: Dump) -> Any:
        return dump.get(self.path, {}).get(self.field)

    def agrees_with(self, dump: Dump) -> bool:
        return bool(self.value_in(self.ours) == self.value_in(dump))

    def __str__(self) -> str:
        ours, theirs = self.value_in(self.ours), self.value_in(self.theirs)
        kind = self.field
        if kind == "id":
            kind = "missing" if ours is None else "extra" if theirs is None else "other inode"
        place = "a snapshot" if is_in_snapshot(self.path) else "the present"
        return f"{kind} in {place}: {self.path} has {ours} instead of {theirs}"


def differences(ours: Dump, theirs: Dump) -> Iterator[Difference]:
    for path in sorted(ours.keys() | theirs.keys()):
        one, other = ours.get(path, {}), theirs.get(path, {})
        if one.get("id") != other.get("id"):
            yield Difference(path, "id", ours, theirs)
        elif "error" in other:
            yield Difference(path, "error", ours, theirs)
        elif one != other:
            fields = [name for name in one | other if one.get(name) != other.get(name)]
            yield from (Difference(path, name, ours, theirs) for name in fields)


def snapshot_changed_in_hadoop(found: Difference, history: History, source: str) -> bool:
    """Later calls changed a snapshot in Hadoop. We show what Hadoop showed when it was taken,
    or when it saved the image that we started from."""
    if source == "image" and found.path not in found.ours:
        return False
    earlier = history.middle if source == "middle" else history.taken
    agrees = found.agrees_with(history.taken) or found.agrees_with(earlier)
    return source != SAVED and is_in_snapshot(found.path) and agrees


def restart_changed_hadoop(found: Difference, history: History, source: str) -> bool:
    """Hadoop shows another value after its restart. We show the one that its clients last saw."""
    return source != SAVED and found.path in found.ours and found.agrees_with(history.running)


def unreadable_in_hadoop(found: Difference, history: History, source: str) -> bool:
    """Hadoop lists a path in a snapshot, but fails to open it, so there is nothing to compare."""
    is_broken = "error" in found.theirs.get(found.path, {})
    return source != SAVED and is_in_snapshot(found.path) and is_broken


def unlisted_in_hadoop(found: Difference, history: History, source: str) -> bool:
    """Hadoop opens a path in a snapshot, but ends the listing at a stale number of children. We
    list the path too."""
    return source != SAVED and found.field == "unlisted"


RULES: tuple[Callable[[Difference, History, str], bool], ...] = (
    unlisted_in_hadoop,
    unreadable_in_hadoop,
    snapshot_changed_in_hadoop,
    restart_changed_hadoop,
)


def rule_for(found: Difference, history: History, source: str) -> str | None:
    """Names the rule that tolerates a difference after a start, or in an image that we SAVED."""
    return next((rule.__name__ for rule in RULES if rule(found, history, source)), None)
