"""Which requests may change something: those of programs, and those of the daemon's own pages."""

from __future__ import annotations

import pytest

from hdfsd.daemons.web.server.csrf import is_foreign, may_change

FIREFOX = {"user-agent": "Mozilla/5.0 (X11; Linux x86_64)", "host": "nn1:9870"}


@pytest.mark.parametrize(
    ("method", "headers", "allowed"),
    [
        ("GET", {"user-agent": "curl/8.5.0", "host": "nn1:9870"}, True),
        ("GET", {"user-agent": "Java/17.0.15"}, True),
        ("POST", {}, True),
        ("POST", {**FIREFOX, "origin": "http://nn1:9870"}, True),
        ("POST", {**FIREFOX, "origin": "https://NN1:9870"}, True),
        # A proxy may have changed the host, but the browser knows what it showed.
        ("POST", {**FIREFOX, "origin": "https://gate", "sec-fetch-site": "same-origin"}, True),
        ("GET", FIREFOX, False),
        ("GET", {**FIREFOX, "sec-fetch-site": "none"}, False),
        ("GET", {**FIREFOX, "sec-fetch-site": "same-origin"}, False),
        ("GET", {**FIREFOX, "origin": "http://nn1:9870"}, False),
        ("POST", FIREFOX, False),
        ("POST", {**FIREFOX, "origin": "http://elsewhere"}, False),
        ("POST", {**FIREFOX, "origin": "null"}, False),
        ("POST", {"origin": "null"}, False),
        ("POST", {**FIREFOX, "origin": "http://nn1:9870", "sec-fetch-site": "same-site"}, False),
        ("POST", {"user-agent": "x", "sec-fetch-site": "cross-site"}, False),
    ],
)
def test_requests(method: str, headers: dict[str, str], allowed: bool) -> None:
    assert may_change(method, headers) is allowed


def test_programs_have_no_page() -> None:
    assert not is_foreign({"user-agent": "curl/8.5.0", "host": "nn1:9870"})
    assert not is_foreign({**FIREFOX, "sec-fetch-site": "none"})
    assert is_foreign({**FIREFOX, "origin": "http://elsewhere"})
