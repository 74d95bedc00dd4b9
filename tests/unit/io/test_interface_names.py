"""The host name of a network interface."""

from __future__ import annotations

import socket

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.io.interface_names import host_of_interface

KEY = "dfs.datanode.dns.interface"


def test_an_interface_has_the_name_of_its_address() -> None:
    assert host_of_interface(Configuration.defaults(), KEY) is None
    name = host_of_interface(Configuration.parse([], {KEY: "lo"}), KEY)
    assert name == socket.gethostbyaddr("127.0.0.1")[0]


def test_an_unknown_interface_is_refused_with_the_known_ones() -> None:
    with pytest.raises(ConfigError, match=rf"{KEY}='none7'.*there are lo"):
        host_of_interface(Configuration.parse([], {KEY: "none7"}), KEY)
