"""The ports that tests choose for their daemons."""

from __future__ import annotations

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import configured_hosts
from tests.conftest import ROOT
from tests.support.real import ports
from tests.support.real.ports import HOST, cluster_ports, free_ports


def test_ports_that_are_not_bound_yet_are_not_given_out_again() -> None:
    program = "from tests.support.real.ports import free_ports; print(*free_ports(13))"
    given = [*free_ports(1), *cluster_ports()]
    given += map(int, subprocess.check_output([sys.executable, "-c", program], cwd=ROOT).split())
    given += free_ports(13)
    assert len(set(given)) == len(given)


def test_a_port_in_use_is_skipped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    own = free_ports(5)
    monkeypatch.setattr(ports, "POSITION", tmp_path / "position")
    monkeypatch.setattr(ports, "PORT_FIRST", own[0])
    monkeypatch.setattr(ports, "PORT_END", own[-1] + 1)
    with socket.create_server((HOST, own[2])):
        assert [free_ports(2) for _ in range(3)] == [own[:2], own[3:], own[:2]]


def test_a_port_of_the_default_configuration_is_skipped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    conf = Configuration.parse([], {})
    ends = {value.rpartition(":")[2] for _, value in conf.set_values()}
    named = [port for port in range(ports.PORT_FIRST, ports.PORT_END) if str(port) in ends]
    assert [port for port in named if any(configured_hosts(conf, port))] == [ports.HTTPFS_PORT]
    monkeypatch.setattr(ports, "POSITION", tmp_path / "position")
    ports.POSITION.write_bytes((ports.HTTPFS_PORT - ports.PORT_FIRST - 1).to_bytes(2))
    assert min(free_ports(2)) > ports.HTTPFS_PORT
