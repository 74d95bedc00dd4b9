"""The HTTP address of a NameNode that still loads its image."""

from __future__ import annotations

import asyncio
import json

import pytest

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.namenode.startup_pages import LoadingPages
from hdfsd.daemons.web.webhdfs.execute import IN_STARTUP
from hdfsd.namenode.state.startup_progress import Phase, StartupProgress
from tests.support.fakes.clocks import ManualClock
from tests.support.http_requests import nothing


def ask(path: str, method: str = "GET", *, ha: bool = False) -> HttpResponse:
    clock, progress = ManualClock(100), StartupProgress()
    progress.begin(Phase.LOADING_FSIMAGE, 70)
    request = HttpRequest(method, path, {}, {}, nothing())
    return asyncio.run(LoadingPages(progress, clock, ha=ha).handle(request))


def content(answer: HttpResponse) -> dict[str, object]:
    assert isinstance(answer.body, bytes)
    found: dict[str, object] = json.loads(answer.body)
    return found


def test_it_shows_how_far_the_start_is() -> None:
    assert content(ask("/startupProgress"))["elapsedTime"] == 30
    assert content(ask("/jmx")) == {"beans": []}
    assert ask("/dfshealth.html").status == 200


@pytest.mark.parametrize("method", ["GET", "PUT", "POST"])
@pytest.mark.parametrize(
    ("ha", "name"), [(False, "RetriableException"), (True, "StandbyException")]
)
def test_webhdfs_asks_clients_to_try_again(method: str, ha: bool, name: str) -> None:
    answer = ask("/webhdfs/v1/a", method, ha=ha)
    assert answer.status == 403
    exception = content(answer)["RemoteException"]
    assert isinstance(exception, dict)
    assert (exception["exception"], exception["message"]) == (name, IN_STARTUP)


def test_it_is_neither_active_nor_complete() -> None:
    assert ask("/isActive").status == 405
    assert ask("/metrics").status == 200
    assert ask("/imagetransfer").status == 503


def test_java_can_authenticate_before_it_is_asked_to_try_again() -> None:
    assert ask("/webhdfs/v1/", "OPTIONS").status == 200
