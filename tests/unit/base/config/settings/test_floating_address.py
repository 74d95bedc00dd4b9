"""The settings of the address that follows the active NameNode."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.floating_address import floating_address, tickler_port
from hdfsd.base.errors import ConfigError


def conf(key: str, value: str) -> Configuration:
    return Configuration.defaults().with_overrides({f"hdfsd.ha.{key}": value})


def test_usable_values() -> None:
    site = conf("address", "10.0.0.9")
    assert (str(floating_address(site)), tickler_port(site)) == ("10.0.0.9", 8017)


@pytest.mark.parametrize(
    "text",
    ["", "host", "10.0.0.9/24", "::1", "127.0.0.2", "0.0.0.0", "224.0.0.18", "255.255.255.255"],
)
def test_an_address_that_no_machine_could_have_is_refused(text: str) -> None:
    with pytest.raises(ConfigError, match=r"hdfsd\.ha\.address"):
        floating_address(conf("address", text))


@pytest.mark.parametrize("text", ["0", "65536"])
def test_a_port_out_of_range_is_refused(text: str) -> None:
    with pytest.raises(ConfigError, match="a port from 1"):
        tickler_port(conf("tickler.port", text))
