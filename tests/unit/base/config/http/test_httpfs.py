"""The settings of the HTTP gateway."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.httpfs import AccessMode, HttpFsSettings, check_namenode
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address


def settings(**keys: str) -> HttpFsSettings:
    named = {name.replace("__", "."): value for name, value in keys.items()}
    return HttpFsSettings.from_configuration(Configuration.parse([], named))


def test_the_defaults_are_hadoops() -> None:
    found = settings()
    assert found.http == Address("0.0.0.0", 14000)
    assert found.access_mode is AccessMode.READ_WRITE
    assert found.admin_group == "admin"
    assert (found.idle_check_ms, found.idle_ms) == (60_000, 60_000)
    assert found.cookie_ms == 36_000_000


def test_what_can_be_changed() -> None:
    found = settings(
        httpfs__http__hostname="gw", httpfs__http__port="1", httpfs__access__mode="READ-only"
    )
    assert found.http == Address("gw", 1)
    assert found.access_mode is AccessMode.READ_ONLY


@pytest.mark.parametrize(
    ("key", "value"), [("httpfs__access__mode", "readonly"), ("httpfs__http__port", "70000")]
)
def test_values_that_are_refused(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key.replace("__", ".")):
        settings(**{key: value})


@pytest.mark.parametrize(
    ("allowed", "is_allowed"), [("", True), ("*", True), ("a,C1", True), ("a", False)]
)
def test_the_namenodes_that_may_be_served(allowed: str, is_allowed: bool) -> None:
    conf = Configuration.parse([], {"httpfs.hadoop.name.node.whitelist": allowed})
    if is_allowed:
        check_namenode(conf, "hdfs://c1")
    else:
        with pytest.raises(ConfigError, match="does not list 'c1'"):
            check_namenode(conf, "hdfs://c1")
