"""The settings of block tokens, and the combinations with which a daemon does not start."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.block_tokens import ENABLE_KEY, BlockTokenSettings
from hdfsd.base.errors import ConfigError

KERBEROS = {"hadoop.security.authentication": "kerberos"}
LIFETIME = "dfs.block.access.token.lifetime"


def read(values: dict[str, str]) -> BlockTokenSettings:
    return BlockTokenSettings.from_configuration(Configuration.parse([], values))


def test_tokens_are_off_by_default_and_last_ten_hours() -> None:
    assert read({}) == BlockTokenSettings()
    assert read({ENABLE_KEY: "true"}) == BlockTokenSettings(
        enabled=True, key_update_interval_ms=36_000_000, token_lifetime_ms=36_000_000
    )


@pytest.mark.parametrize(("text", "time_ms"), [("2", 120_000), ("3s", 3000)])
def test_times_are_minutes_unless_they_have_a_unit(text: str, time_ms: int) -> None:
    assert read({ENABLE_KEY: "true", LIFETIME: text}).token_lifetime_ms == time_ms


@pytest.mark.parametrize("text", ["0", "-1", str(2**62)])
def test_impossible_times_are_refused(text: str) -> None:
    with pytest.raises(ConfigError, match=LIFETIME):
        read({ENABLE_KEY: "true", LIFETIME: text})


@pytest.mark.parametrize("values", [KERBEROS, {"dfs.encrypt.data.transfer": "true"}])
def test_kerberos_and_encryption_need_tokens(values: dict[str, str]) -> None:
    with pytest.raises(ConfigError, match=f"{ENABLE_KEY}=true"):
        read(values)
    assert read({**values, ENABLE_KEY: "true"}).enabled


def test_accepting_the_lack_of_tokens_turns_them_off() -> None:
    values = {**KERBEROS, ENABLE_KEY: "true", "hdfsd.unprotected.accepted": ENABLE_KEY}
    assert not read(values).enabled
