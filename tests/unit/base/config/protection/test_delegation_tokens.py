from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.delegation_tokens import DelegationTokenSettings
from hdfsd.base.errors import ConfigError

INTERVAL = "dfs.namenode.delegation.token.renew-interval"


@pytest.mark.parametrize(
    "on",
    [
        {"hadoop.security.authentication": "kerberos"},
        {"dfs.namenode.delegation.token.always-use": "true"},
    ],
)
def test_lifetimes_count_only_if_tokens_are_in_use(on: dict[str, str]) -> None:
    def read(keys: dict[str, str]) -> DelegationTokenSettings | None:
        return DelegationTokenSettings.from_configuration(Configuration.parse([], keys))

    assert read({INTERVAL: "0"}) is None
    assert read(on | {INTERVAL: "5000"}) == DelegationTokenSettings(
        key_update_ms=86_400_000, max_lifetime_ms=604_800_000, renew_interval_ms=5000
    )
    with pytest.raises(ConfigError, match=INTERVAL):
        read(on | {INTERVAL: "0"})
