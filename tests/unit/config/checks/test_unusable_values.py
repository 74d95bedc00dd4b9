"""A value that earlier releases ignored does not stop a daemon."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.config.checks.unusable_values import ONCE_IGNORED, without_unusable_values
from hdfsd.config.configuration import Configuration
from hdfsd.config.keys import KEYS, PORT_NUMBER
from hdfsd.config.replicas.data_port import DomainSocketSettings
from hdfsd.config.settings.client import DataTransferSettings
from hdfsd.config.settings.datanode import DataNodeSettings
from hdfsd.config.settings.namenode import NameNodeSettings
from hdfsd.daemons.settings_check import usable
from hdfsd.rpc.scheduling.settings import FAIR_QUEUE, check_server_keys, queue_settings


def site(keys: dict[str, str]) -> Configuration:
    return Configuration.parse([], {"fs.defaultFS": "hdfs://localhost:8020", **keys})


def read(conf: Configuration) -> None:
    NameNodeSettings.of_namenode(conf, "", "")
    DataNodeSettings.from_configuration(conf)
    check_server_keys(conf)


@pytest.mark.parametrize("value", ["org.example.Other", "-7"])
def test_all_these_keys_may_have_any_value(value: str) -> None:
    names = [key.replace(PORT_NUMBER, "8020") for key in KEYS]
    keys = {name: value for name in names if name.startswith(ONCE_IGNORED)}
    conf = site(keys)
    with pytest.raises(ConfigError):
        read(conf)
    conf, warnings = without_unusable_values(conf, read)
    read(conf)
    lost = [name for name in keys if conf.source(name) == "default"]
    assert len(warnings) == len(lost)
    assert all(any(f" {name}=" in warning for warning in warnings) for name in lost)


def test_a_client_reads_over_tcp_if_its_short_circuit_keys_are_unusable() -> None:
    conf = site({"dfs.client.read.shortcircuit": "yes", "dfs.domain.socket.path": "/run/dn"})
    assert DataTransferSettings.from_configuration(conf).domain_socket == DomainSocketSettings()


def test_the_other_values_still_apply(caplog: pytest.LogCaptureFixture) -> None:
    weights = "ipc.8020.faircallqueue.multiplexer.weights"
    conf = usable(site({"ipc.8020.callqueue.impl": FAIR_QUEUE, weights: "9,1"}), read)
    queue = queue_settings(conf, 8020, "dfs.namenode.handler.count")
    assert queue is not None
    assert queue.weights == (8, 4, 2, 1)
    (warning,) = caplog.messages
    assert warning.startswith(f"ignored, so the default applies: {weights}='9,1' (-D): write 4 ")


@pytest.mark.parametrize(
    "key", ["dfs.replication", "dfs.namenode.startup.delay.block.deletion.sec"]
)
def test_a_bad_value_of_another_key_is_refused(key: str) -> None:
    with pytest.raises(ConfigError, match=key):
        without_unusable_values(site({key: "many"}), read)
