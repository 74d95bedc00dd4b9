from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.audit import FILE_BYTES_KEY, TOP_LOGGER, AuditSettings
from hdfsd.base.errors import ConfigError


def read(keys: dict[str, str]) -> AuditSettings:
    return AuditSettings.from_configuration(Configuration.parse([], keys))


@pytest.mark.parametrize("text", ["2MB", "2mb", "2m", "2048KB", "2097152"])
def test_the_size_of_a_file_has_log4js_form_or_hadoops(text: str) -> None:
    assert read({FILE_BYTES_KEY: text}).file_bytes_max == 2 << 20


@pytest.mark.parametrize(
    "keys",
    [
        {FILE_BYTES_KEY: "0"},
        {FILE_BYTES_KEY: "large"},
        {"dfs.namenode.audit.log.async.buffer.size": "0"},
        {"hadoop.caller.context.separator": "=", "dfs.namenode.audit.log.with.remote.port": "true"},
    ],
)
def test_an_unusable_value_is_named(keys: dict[str, str]) -> None:
    with pytest.raises(ConfigError, match=next(iter(keys))):
        read(keys)


def test_the_list_of_classes_is_divided() -> None:
    both = read({"dfs.namenode.audit.loggers": f"default, {TOP_LOGGER}, a.B"})
    assert (both.has_default_class, both.foreign_classes) == (True, ["a.B"])
    assert not read({"dfs.namenode.audit.loggers": TOP_LOGGER}).has_default_class
