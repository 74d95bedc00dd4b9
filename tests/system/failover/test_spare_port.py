"""The default port of a controller's pages never keeps a configured port from opening."""

from __future__ import annotations

import socket
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.io.http.spare_port import reclaimed
from hdfsd.testing.minicluster.processes import is_listening
from tests.support.real.ports import free_ports
from tests.system.controller_pair import Pair

pytestmark = pytest.mark.system

CONTROLLER = """
import sys
from hdfsd.base.config.settings import failover
from hdfsd.cli.main import main
failover.PAGES_PORT = int(sys.argv[1])
sys.exit(main(sys.argv[2:]))
"""
"""A controller with another default than 8018, which the machine may use for something else."""


class Controllers:
    def __init__(self, pair: Pair) -> None:
        self.pair = pair
        (self.port,) = free_ports(1)

    def start(self, name: str, *options: str) -> str:
        """Returns the log of the controller when it is up."""
        words = ("--config", self.pair.conf_dir, "zkfc", f"-Ddfs.ha.namenode.id={name}", *options)
        command = [sys.executable, "-c", CONTROLLER, str(self.port), *words]
        process = self.pair.processes.start(f"zkfc-{name}", command)
        process.wait_for_output(" up: RPC at ")
        return process.output()


@pytest.fixture
def controllers(tmp_path: Path) -> Iterator[Controllers]:
    with Pair(tmp_path, **{"hdfsd.ha.zkfc.http-address": ""}) as pair:
        pair.format()
        yield Controllers(pair)


def test_a_second_controller_gets_the_port_whichever_starts_first(controllers: Controllers) -> None:
    pair, address = controllers.pair, f"127.0.0.1:{controllers.port}"
    assert f"HTTP at {address}" in controllers.start("nn1")
    # Only the second controller's own configuration has this key.
    option = f"-Ddfs.ha.zkfc.port.ns1.nn2={controllers.port}"
    assert f"RPC at {address}" in controllers.start("nn2", option)
    pair.until("the first one says so", lambda: "needs the port" in pair.log_of("nn1"))
    pair.processes.kill("zkfc-nn1")
    assert "HTTP at" not in controllers.start("nn1")


def test_the_pages_return_if_the_port_is_needed_at_another_address(
    controllers: Controllers,
) -> None:
    controllers.start("nn1")
    with reclaimed(controllers.port):
        assert not is_listening(controllers.port)
        other = socket.create_server(("127.0.0.2", controllers.port))
    with other:
        controllers.pair.until("the pages are back", lambda: is_listening(controllers.port))
        with urllib.request.urlopen(f"http://127.0.0.1:{controllers.port}/jmx") as answer:
            assert answer.status == 200


def test_a_port_in_the_configuration_stays_free_for_hadoop(controllers: Controllers) -> None:
    log = controllers.start("nn1", f"-Ddfs.ha.zkfc.port.ns1.nn2={controllers.port}")
    assert f"dfs.ha.zkfc.port.ns1.nn2 needs port {controllers.port}" in log
    assert not is_listening(controllers.port)
