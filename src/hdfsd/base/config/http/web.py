"""Data. Settings of WebHDFS, and of requests that pages of other web sites send."""

from __future__ import annotations

import re
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.java.formats import python_regex

CROSS_ORIGIN_FILTER = "org.apache.hadoop.security.HttpCrossOriginFilterInitializer"


@dataclass(frozen=True, slots=True, kw_only=True)
class CsrfSettings:
    """Which requests need a header that other web sites can't send (RestCsrfPreventionFilter)."""

    enabled: bool = setting("dfs.webhdfs.rest-csrf.enabled")
    header: str = setting("dfs.webhdfs.rest-csrf.custom-header")
    ignored_methods: tuple[str, ...] = setting("dfs.webhdfs.rest-csrf.methods-to-ignore")
    browsers: tuple[re.Pattern[str], ...]

    @classmethod
    def from_configuration(cls, conf: Configuration) -> CsrfSettings:
        key = "dfs.webhdfs.rest-csrf.browser-useragents-regex"
        browsers = tuple(_pattern(conf, key, text) for text in conf.get_list(key))
        return cls(browsers=browsers, **keyed_values(cls, conf))


@dataclass(frozen=True, slots=True, kw_only=True)
class CrossOriginSettings:
    """Which web sites' pages may read replies (CrossOriginFilter)."""

    enabled: bool
    methods: tuple[str, ...] = setting("hadoop.http.cross-origin.allowed-methods")
    headers: tuple[str, ...] = setting("hadoop.http.cross-origin.allowed-headers")
    max_age: str = setting("hadoop.http.cross-origin.max-age")
    origins: tuple[re.Pattern[str], ...]
    """The allowed origins. An empty tuple allows all."""

    @classmethod
    def from_configuration(cls, conf: Configuration) -> CrossOriginSettings:
        listed = CROSS_ORIGIN_FILTER in conf.get_list("hadoop.http.filter.initializers")
        key = "hadoop.http.cross-origin.allowed-origins"
        origins = conf.get_list(key)
        return cls(
            enabled=conf.get_bool("hadoop.http.cross-origin.enabled") and listed,
            origins=()
            if "*" in origins
            else tuple(_pattern(conf, key, _origin_regex(text)) for text in origins),
            **keyed_values(cls, conf),
        )


def _origin_regex(text: str) -> str:
    """Converts an origin to a regular expression. `regex:` precedes a pattern; otherwise a star
    stands for any text."""
    if text.startswith("regex:"):
        return text.removeprefix("regex:")
    first, *others = map(re.escape, text.split("*"))
    # Each star but the last takes as little as possible and never backtracks.
    middle = "".join(f"(?>.*?{part})" for part in others[:-1])
    return f"{first}{middle}.*{others[-1]}" if others else first


def _pattern(conf: Configuration, key: str, text: str) -> re.Pattern[str]:
    try:
        return re.compile(python_regex(text))
    except re.error as error:
        raise conf.bad_value(key, f"regular expressions: {text!r} is none: {error}") from None


@dataclass(frozen=True, slots=True, kw_only=True)
class WebHdfsSettings:
    enabled: bool = setting("dfs.webhdfs.enabled")
    user_pattern: str = setting("dfs.webhdfs.user.provider.user.pattern")
    acl_pattern: str = setting("dfs.webhdfs.acl.provider.permission.pattern")
    homes: str = setting("dfs.user.home.dir.prefix")
    anybody: str = setting("hadoop.http.staticuser.user")
    csrf: CsrfSettings
    cross_origin: CrossOriginSettings

    @classmethod
    def from_configuration(cls, conf: Configuration) -> WebHdfsSettings:
        for key in (
            "dfs.webhdfs.user.provider.user.pattern",
            "dfs.webhdfs.acl.provider.permission.pattern",
        ):
            _pattern(conf, key, conf.get(key) or "")
        return cls(
            csrf=CsrfSettings.from_configuration(conf),
            cross_origin=CrossOriginSettings.from_configuration(conf),
            **keyed_values(cls, conf),
        )
