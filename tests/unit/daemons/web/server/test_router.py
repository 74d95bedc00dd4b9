"""The table of paths that every daemon's HTTP address uses."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.server.router import Route, Router
from tests.support.http_requests import nothing


async def page(request: HttpRequest) -> HttpResponse:
    return HttpResponse(200, {}, request.path.encode())


ROUTES = {
    "/page": Route(page),
    "/upload": Route(page, read_only=False),
    "/files/v1": Route(page, read_only=False, with_subpaths=True),
}


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "/page", 200),
        ("HEAD", "/page", 200),
        ("POST", "/page", 405),
        ("GET", "/page/below", 404),
        ("PUT", "/upload", 200),
        ("PUT", "/files/v1", 200),
        ("DELETE", "/files/v1/a/b", 200),
        ("GET", "/files/v10", 404),
        ("GET", "/", 404),
        ("POST", "/unknown", 405),
    ],
)
def test_paths_and_methods(method: str, path: str, status: int) -> None:
    request = HttpRequest(method, path, {}, {}, nothing())
    response = asyncio.run(Router(ROUTES).handle(request))
    assert response.status == status
    # Hadoop's daemons log only the status line.
    assert (response.reason is None) is (status == 200)
