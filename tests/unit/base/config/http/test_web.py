"""Settings of WebHDFS."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.errors import ConfigError


def test_defaults() -> None:
    found = WebHdfsSettings.from_configuration(Configuration.defaults())
    assert (found.enabled, found.homes, found.anybody) == (True, "/user", "dr.who")
    assert (found.csrf.enabled, found.cross_origin.enabled) == (False, False)
    assert found.csrf.ignored_methods == ("GET", "OPTIONS", "HEAD", "TRACE")


@pytest.mark.parametrize(
    "key",
    [
        "dfs.webhdfs.user.provider.user.pattern",
        "dfs.webhdfs.acl.provider.permission.pattern",
        "dfs.webhdfs.rest-csrf.browser-useragents-regex",
    ],
)
def test_a_pattern_that_is_none(key: str) -> None:
    with pytest.raises(ConfigError, match=rf"{key}='\(' .*: write regular expressions"):
        WebHdfsSettings.from_configuration(Configuration.parse([], {key: "("}))


def test_an_origin_with_many_stars_does_not_backtrack() -> None:
    keys = {"hadoop.http.cross-origin.allowed-origins": "https://*.*.*.*.*.example.org"}
    (pattern,) = WebHdfsSettings.from_configuration(
        Configuration.parse([], keys)
    ).cross_origin.origins
    assert pattern.fullmatch("https://a.b.c.d.e.f.example.org")
    assert not pattern.fullmatch("https://a.b.c.d.example.org")
    assert not pattern.fullmatch("https://" + "." * 60_000)
