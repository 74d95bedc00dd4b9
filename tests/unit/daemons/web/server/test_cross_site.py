"""Requests that browsers send for pages of other web sites."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import CROSS_ORIGIN_FILTER, WebHdfsSettings
from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.server.cross_site import cross_origin_headers, is_forged
from tests.unit.daemons.web.webhdfs.requests import request

CSRF = "dfs.webhdfs.rest-csrf"
CORS = "hadoop.http.cross-origin"


def settings(**keys: str) -> WebHdfsSettings:
    """With both protections on."""
    on = {
        f"{CSRF}.enabled": "true",
        f"{CORS}.enabled": "true",
        "hadoop.http.filter.initializers": CROSS_ORIGIN_FILTER,
    }
    return WebHdfsSettings.from_configuration(Configuration.parse([], on | keys))


def sent(method: str = "PUT", **headers: str) -> HttpRequest:
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    return replace(request(f"{method} /"), headers=named)


@pytest.mark.parametrize(
    ("asked", "forged"),
    [
        (sent(user_agent="Mozilla/5.0 (X11)"), True),
        (sent("DELETE", user_agent="Opera/9"), True),
        (sent("GET", user_agent="Mozilla/5.0"), False),
        (sent(user_agent="curl/8 Mozilla"), False),
        (sent(), False),
        (sent(user_agent="Mozilla/5.0", x_xsrf_header=""), False),
    ],
)
def test_forged_requests(asked: HttpRequest, forged: bool) -> None:
    assert is_forged(settings().csrf, asked) is forged
    off = WebHdfsSettings.from_configuration(Configuration.defaults())
    assert not is_forged(off.csrf, asked)


def test_a_header_and_browsers_of_an_administrator() -> None:
    keys = {f"{CSRF}.custom-header": "X-Mine", f"{CSRF}.browser-useragents-regex": "^Lynx.*"}
    chosen = settings(**keys).csrf
    assert is_forged(chosen, sent(user_agent="Lynx/2", x_xsrf_header="1"))
    assert not is_forged(chosen, sent(user_agent="Lynx/2", x_mine="1"))
    assert not is_forged(chosen, sent(user_agent="Mozilla/5"))


def test_headers_for_other_sites() -> None:
    assert cross_origin_headers(settings().cross_origin, sent(origin="https://a.b")) == {
        "Access-Control-Allow-Origin": "https://a.b",
        "Access-Control-Allow-Credentials": "true",
        "Access-Control-Allow-Methods": "GET,POST,HEAD",
        "Access-Control-Allow-Headers": "X-Requested-With,Content-Type,Accept,Origin",
        "Access-Control-Max-Age": "1800",
    }
    assert cross_origin_headers(settings().cross_origin, sent()) == {}
    without = settings(**{"hadoop.http.filter.initializers": ""}).cross_origin
    assert cross_origin_headers(without, sent(origin="https://a.b")) == {}


@pytest.mark.parametrize(
    ("asked", "allowed"),
    [
        (sent(origin="https://x.example.com"), True),
        (sent(origin="https://x.example.com.evil"), False),
        (sent(origin="https://xexample!com"), False),
        (sent(origin="http://h7"), True),
        (sent(origin="http://h7", access_control_request_method="POST"), True),
        (sent(origin="http://h7", access_control_request_method="PUT"), False),
        (sent(origin="http://h7", access_control_request_headers="accept, Origin"), True),
        (sent(origin="http://h7", access_control_request_headers="X-Other"), False),
    ],
)
def test_allowed_sites(asked: HttpRequest, allowed: bool) -> None:
    origins = {f"{CORS}.allowed-origins": r"https://*.example.com, regex:http://h\d"}
    assert bool(cross_origin_headers(settings(**origins).cross_origin, asked)) is allowed
