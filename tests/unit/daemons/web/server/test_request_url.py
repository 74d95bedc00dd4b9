"""URLs for redirects to the server that was asked."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.server.request_url import url_without
from tests.unit.daemons.web.webhdfs.requests import request


def asked(line: str, **headers: str) -> HttpRequest:
    return replace(request(line), headers={"host": "gw:14000", **headers})


def test_the_path_stays_encoded() -> None:
    found = asked("PUT /a%20%C3%B6%25+?op=CREATE&data=true")
    assert url_without(found) == "http://gw:14000/webhdfs/v1/a%20%C3%B6%25+"


def test_parameters_are_left_out_and_added() -> None:
    found = asked("PUT /f?op=create&user.name=a%20b&noRedirect=true&x=1&x=2")
    url = url_without(found, "op", "noredirect", keep_query=True, more="op=CREATE&data=true")
    assert url == "http://gw:14000/webhdfs/v1/f?op=CREATE&data=true&user.name=a%20b&x=1&x=2"
    assert url_without(asked("GET /f"), keep_query=True) == "http://gw:14000/webhdfs/v1/f"


@pytest.mark.parametrize("secure", [True, False])
def test_the_scheme_is_that_of_the_client(secure: bool) -> None:
    direct = replace(asked("GET /"), secure=secure)
    forwarded = asked("GET /", **{"x-forwarded-proto": "HTTPS" if secure else "http"})
    expected = f"http{'s' * secure}://gw:14000/webhdfs/v1/"
    assert url_without(direct) == url_without(forwarded) == expected
