"""Adapter. A plugin of pytest that turns an unexpected skip into a failure if CI is `true`, and
names each reason for skips once."""

from __future__ import annotations

import os
from collections.abc import Generator

import pytest

EXPECTED = (
    # The caller has chosen other tests.
    "this run is without the extension",
    "JOURNAL names another run",
    "PLANT chooses other runs",
    "JOURNAL and PLANT choose another run",
    # This combination of parameters can't work anywhere.
    "the cluster has too few DataNodes",
    "Hadoop's NameNode waits for a frozen BackupNode",
    # No installation can supply another processor.
    "User-Mode Linux runs only on x86",
)


def _judged[Report: (pytest.TestReport, pytest.CollectReport)](report: Report) -> Report:
    if report.skipped and isinstance(report.longrepr, tuple) and os.environ.get("CI") == "true":
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if reason not in EXPECTED:
            report.outcome, report.longrepr = "failed", f"CI=true forbids this skip: {reason}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return _judged((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _judged((yield))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Gives all skips with one reason the place of the first, as pytest prints a line per place."""
    first: dict[str, tuple[str, int, str]] = {}
    for report in terminalreporter.stats.get("skipped", ()):
        report.longrepr = first.setdefault(report.longrepr[2], report.longrepr)
