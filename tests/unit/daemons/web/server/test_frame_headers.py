"""dfs.xframe.enabled and dfs.xframe.value."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.http import HttpResponse
from hdfsd.daemons.web.server.frame_headers import FrameHeaders

PAGE = {
    "Content-Security-Policy": "default-src 'none'; frame-ancestors 'self'",
    "X-Frame-Options": "SAMEORIGIN",
}


def headers(**keys: str) -> dict[str, str]:
    conf = Configuration.parse([], {f"dfs.xframe.{key}": value for key, value in keys.items()})
    return dict(FrameHeaders(conf).on(HttpResponse(200, PAGE)).headers)


def test_pages_of_the_same_daemon_may_frame_each_other() -> None:
    assert headers() == {
        "X-Content-Type-Options": "nosniff",
        "X-XSS-Protection": "1; mode=block",
        "Content-Security-Policy": "default-src 'none'; frame-ancestors 'self'",
        "X-FRAME-OPTIONS": "SAMEORIGIN",
    }


def test_nobody_or_everybody_may() -> None:
    denied = headers(value="deny")
    assert denied["X-FRAME-OPTIONS"] == "DENY"
    assert denied["Content-Security-Policy"] == "default-src 'none'; frame-ancestors 'none'"
    allowed = headers(enabled="false")
    assert "X-FRAME-OPTIONS" not in allowed
    assert allowed["Content-Security-Policy"] == "default-src 'none'; "


def test_an_unknown_value_is_refused() -> None:
    with pytest.raises(ConfigError, match=r"dfs\.xframe\.value"):
        headers(value="sometimes")
