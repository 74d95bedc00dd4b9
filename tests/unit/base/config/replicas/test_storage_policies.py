"""storage_policies: the keys of policies, and the values that are refused."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import ACCEPTED_KEY
from hdfsd.base.config.replicas.storage_policies import (
    MODE_KEY,
    POLICY_NAMES,
    SUPERUSER_KEY,
    PolicySettings,
)
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.protocol.wire.storage_policies import POLICY_BY_NAME

DEFAULT_KEY = "dfs.storage.default.policy"


def read(values: dict[str, str]) -> PolicySettings:
    return PolicySettings.from_configuration(Configuration.parse([], values))


def test_defaults_are_those_of_the_keys() -> None:
    assert read({}) == PolicySettings()


def test_every_policy_but_provided_can_be_the_default() -> None:
    assert {*POLICY_NAMES, "PROVIDED"} == set(POLICY_BY_NAME)
    assert read({DEFAULT_KEY: "All_SSD"}).default_policy == "ALL_SSD"
    with pytest.raises(NotBuilt, match="PROVIDED needs provided storage"):
        read({DEFAULT_KEY: "provided"})


@pytest.mark.parametrize(
    ("key", "value", "advice"),
    [(DEFAULT_KEY, "LUKEWARM", "one of HOT, WARM"), (MODE_KEY, "internal", "none or external")],
)
def test_unknown_values(key: str, value: str, advice: str) -> None:
    with pytest.raises(ConfigError, match=advice):
        read({key: value})


def test_an_accepted_protection_stays_off() -> None:
    assert read({SUPERUSER_KEY: "true"}).superuser_only
    assert not read({SUPERUSER_KEY: "true", ACCEPTED_KEY: SUPERUSER_KEY}).superuser_only
