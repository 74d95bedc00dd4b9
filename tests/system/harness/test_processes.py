"""The harness for real processes (tests/support/real/processes.py)."""

from __future__ import annotations

import signal
import sys
from pathlib import Path

import pytest

from hdfsd.testing.minicluster.processes import ProcessId
from tests.conftest import ROOT
from tests.support.real.listeners import listeners
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes
from tests.support.real.zookeeper import ZooKeeper
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

OWNER = """
import sys, time
from pathlib import Path
from tests.support.real.processes import Processes
own = Processes(Path(sys.argv[1]))
forked = own.hdfsd("forked", "dfs", "-put", "-", f"file://{sys.argv[1]}/f", stdin=True)
forked.freeze()
print(forked.pid, own.start("new", ["sleep", "600"]).pid, flush=True)
time.sleep(600)
"""
CARELESS = """
import sys
from pathlib import Path
from tests.support.real.processes import Processes
program = "import socket, time; s = socket.create_server(('', 8020)); time.sleep(600)"
own = Processes(Path(sys.argv[1]))
own.start("careless", ["sh", "-c", '"$@" & wait', "sh", sys.executable, "-c", program])
own["careless"].wait_for_port(8020)
"""


def test_a_daemon_is_awaited_frozen_and_stopped(processes: Processes, tmp_path: Path) -> None:
    rpc, http = free_ports(2)
    keys = {"edits.dir": tmp_path, "rpc-address": f"{HOST}:{rpc}", "http-address": f"{HOST}:{http}"}
    options = [f"-Ddfs.journalnode.{key}={value}" for key, value in keys.items()]
    daemon = processes.hdfsd("jn", "journalnode", *options)
    daemon.wait_for_port(rpc)
    assert sorted(port for _, port in listeners(daemon.pid)) == [rpc, http]
    daemon.freeze()
    assert daemon.stop() == 0
    assert "RECEIVED SIGNAL 15" in daemon.output()


def test_a_wait_ends_with_the_log_of_a_process_that_has_died(processes: Processes) -> None:
    daemon = processes.hdfsd("jn", "journalnode", "-no-such-option")
    with pytest.raises(AssertionError, match=r"(?s)jn has ended with .*-no-such-option"):
        daemon.wait_for("an event that never occurs", lambda: False)


def test_pipes_and_the_log_of_a_second_process(processes: Processes) -> None:
    for word in ("first", "second"):
        echo = processes.start("echo", ["tee", "-a", "/dev/stderr"], stdin=True, stdout=True)
        echo.stdin.write(f"{word}\n".encode())
        assert echo.read_line() == word
        echo.wait_for_output(word)
    assert (echo.output(), echo.log.read_text()) == ("second\n", "first\nsecond\n")


def test_processes_end_with_a_test_run_that_is_killed(processes: Processes, tmp_path: Path) -> None:
    owner = processes.start("owner", [sys.executable, "-c", OWNER, tmp_path], cwd=ROOT, stdout=True)
    children = [ProcessId.of(int(pid)) for pid in owner.read_line().split()]
    assert all(children)
    owner.signal(signal.SIGKILL)
    wait_for("their end", lambda: not any(child and child.is_alive for child in children))


def test_listening_on_all_addresses_fails_the_test(
    processes: Processes, tmp_path: Path, network_namespaces: None
) -> None:
    """The harness runs in an empty network here, where the open port harms nobody."""
    isolated = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    run = processes.start("run", [*isolated, sys.executable, "-c", CARELESS, tmp_path], cwd=ROOT)
    assert run.wait() == 1
    assert "careless listens beyond loopback: ['0.0.0.0:8020']" in run.output()


@pytest.mark.zookeeper
def test_zookeeper_listens_on_loopback(zookeeper: ZooKeeper) -> None:
    assert [(str(host), port) for host, port in listeners(zookeeper.pid)] == [
        (HOST, zookeeper.port)
    ]
