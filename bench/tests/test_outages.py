"""The table of outages says what the recorded calls show."""

from __future__ import annotations

import pytest

from bench import outages
from bench.report.outage_table import lines_of
from tests.interop.outages.applications import JAVA, OURS, OURS_OLD
from tests.interop.outages.causes import CAUSES, Observation, Trial
from tests.interop.outages.pauses import BROKEN, FAILED, OK, Call, is_calm, rows_of

FAULT_S, END_S = 10.0, 30.0


def worker(row: str, *calls: tuple[float, float, str], resumes: bool = True) -> list[Call]:
    """Returns a slow call before the fault, these calls, and quick ones until the end."""
    quick = [(at / 2, at / 2 + 0.01, OK) for at in range(int(2 * calls[-1][1]) + 1, 60) if resumes]
    return [Call(row, *call) for call in ((0, 9, OK), *calls, *quick)]


def test_a_line_shows_pauses_their_number_and_failures() -> None:
    workers = [
        worker("mkdirs", (10, 11, FAILED), (11, 12.5, OK)),
        worker("new-client", (10, 13, OK), (13.5, 14.6, OK)),
        worker("read", (10, 14, OK), (15, 17, OK)),
        worker("read", (10, 12, OK)),
        worker("write", (9.9, 10, OK), resumes=False),
        worker("hflush", (10, 15, BROKEN), resumes=False),
        worker("hflush-first", (10, 28, OK)),
    ]
    seen = Observation([1.23, 8], {"java": rows_of(workers, FAULT_S, END_S)})
    assert list(lines_of("cause", "hdfsd", seen)) == [
        "| cause | hdfsd | 1.2 (2×) | Java | 2.5 | 3.0, then 1.1 | 4.0 (2×) | > 20.0"
        " | **fails**; first 18.0 | 2 |"
    ]


@pytest.mark.parametrize(
    ("calls", "calm"),
    [
        (worker("read", (10, 20, OK)), True),
        (worker("read", (10, 28, OK)), False),
        (worker("read", (28, 28.1, FAILED)), False),
        (worker("read", (27.5, 27.6, OK), resumes=False), False),
        (worker("hflush", (10, 15, BROKEN), resumes=False), True),
    ],
)
def test_a_worker_is_calm_after_some_seconds_of_quick_calls(calls: list[Call], calm: bool) -> None:
    assert is_calm(calls, END_S - 3, END_S) == calm


@pytest.mark.parametrize(
    ("cause", "takeovers_in_repair_s", "clients"),
    [
        ("active-power", [], ["Java", "hdfsd"]),
        ("namenode-killed", [], ["Java"]),
        ("namenode-killed", [2.0], ["Java", "Java"]),
        ("flapping", [2.0], []),
    ],
)
def test_the_page_shows_the_java_client_and_repairs_that_had_an_effect(
    cause: str, takeovers_in_repair_s: list[float], clients: list[str]
) -> None:
    calm = rows_of([worker("read", (10, 12, OK))], FAULT_S, END_S)
    rows = dict.fromkeys((JAVA, OURS, OURS_OLD), calm)
    result = Trial(Observation([1.0], rows), Observation(takeovers_in_repair_s, rows))
    lines = outages.page_lines(outages.Run(cause, CAUSES[cause], "hdfsd", list(rows)), result)
    assert [line.split("|")[4].strip() for line in lines] == clients


def test_the_whole_table_has_every_cause() -> None:
    runs = outages.chosen_runs(outages.parse_options([]))
    assert {run.name for run in runs if run.side == "hdfsd"} == set(CAUSES)
    assert set(outages.PAGE_CAUSES) <= set(CAUSES)
