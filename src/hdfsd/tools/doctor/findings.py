"""Data. A fault that `hdfsd doctor` has recognised."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Any

NAMES_MAX = 5


class Severity(IntEnum):
    """The urgency of a finding. The most urgent has the lowest number."""

    CRITICAL = 0
    """Data or the service is lost, or would be lost with the next failure."""
    WARNING = 1
    """Something is broken or soon will be, and the cluster goes on without it."""
    ADVICE = 2
    """The cluster works, but a setting or state will cause trouble some day."""


@dataclass(frozen=True, slots=True)
class Finding:
    severity: Severity
    subject: str
    """The daemon, nameservice, setting or directory that has the fault."""
    problem: str
    """What is wrong, with the values that show it."""
    remedy: str
    """What to do next."""
    rule: str = ""
    """The name of the rule that recognised the fault, as `--ignore` takes it."""

    def as_json(self) -> dict[str, Any]:
        return {
            "severity": self.severity.name.lower(),
            "rule": self.rule,
            "subject": self.subject,
            "problem": self.problem,
            "remedy": self.remedy,
        }


def some_of(names: Sequence[str]) -> str:
    more = f" and {len(names) - NAMES_MAX} more" * (len(names) > NAMES_MAX)
    return ", ".join(names[:NAMES_MAX]) + more


def critical(subject: object, problem: str, remedy: str) -> Finding:
    return Finding(Severity.CRITICAL, str(subject), problem, remedy)


def warning(subject: object, problem: str, remedy: str) -> Finding:
    return Finding(Severity.WARNING, str(subject), problem, remedy)


def advice(subject: object, problem: str, remedy: str) -> Finding:
    return Finding(Severity.ADVICE, str(subject), problem, remedy)
