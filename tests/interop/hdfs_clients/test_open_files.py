"""Hadoop's client writes and reads open files with block tokens while our DataNodes restart."""

from __future__ import annotations

import signal
from collections.abc import Callable
from typing import Any

import pytest

from tests.interop.hadoop import Hadoop
from tests.support.real.datanode_restarts import DATANODES, restart
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

Java = Callable[[str], str]


@pytest.fixture(scope="module")
def cluster(start_cluster: Callable[..., Any]) -> Any:
    return start_cluster(
        "-Ddfs.client.retry.interval-ms.get-last-block-length=100",
        "-Ddfs.block.access.token.enable=true",
        # This is Hadoop's default, with which a writer needs all three DataNodes to continue.
        "-Ddfs.client.block.write.replace-datanode-on-failure.best-effort=false",
    )


@pytest.fixture(scope="module")
def java(cluster: Any, module_hadoop: Hadoop) -> Java:
    """Sends a line to OpenFiles.java, and returns its answer."""
    client = module_hadoop.start("client", cluster.conf_dir, "OpenFiles", stdin=True, stdout=True)

    def ask(line: str) -> str:
        client.stdin.write(f"{line}\n".encode())
        return client.read_line().strip()

    return ask


@pytest.mark.parametrize(
    ("is_remote", "number", "replications"),
    [
        (False, None, (1, 3)),
        (True, None, (3,)),
        (False, signal.SIGTERM, (3,)),
    ],
    ids=["local", "remote", "SIGTERM"],
)
def test_writers_survive_a_rolling_restart_of_three_datanodes(
    cluster: Any,
    java: Java,
    is_remote: bool,
    number: signal.Signals | None,
    replications: tuple[int, ...],
) -> None:
    assert java(f"remote {is_remote}") == "ok"
    files = {f"/rolling-{count}": count for count in replications}
    for path, count in files.items():
        assert java(f"create {path} {count}") == "ok"
        assert java(f"write {path} 1000") == str(count)
    for name in DATANODES:
        restart(cluster, name, number)
        for path, count in files.items():
            assert java(f"write {path} 1000") == str(count)
    for path in files:
        assert (java(f"close {path}"), java(f"read {path}")) == ("ok", "4000")


def test_a_reader_gets_every_flushed_byte_or_an_error(cluster: Any, java: Java) -> None:
    assert java("create /open 3") == "ok"
    assert (java("write /open 700"), java("read /open")) == ("3", "700")
    for name in DATANODES:
        cluster.hold(name)
        cluster.signal(name, signal.SIGKILL)
    for name in ("nn1", "nn2"):
        cluster.signal(name, signal.SIGKILL)
    cluster.wait_for_active()
    assert cluster.hdfsd("dfsadmin", "-safemode", "leave").returncode == 0
    assert "Could not obtain the last block locations" in java("read /open")
    # The NameNode must not take the block for one that was never written.
    cluster.hdfsd("debug", "recoverLease", "-path", "/open")
    assert "Could not obtain the last block locations" in java("read /open")
    for name in DATANODES:
        cluster.release(name)

    def is_whole() -> bool:
        answer = java("read /open")
        assert answer == "700" or "Exception" in answer
        return answer == "700"

    wait_for("the recovery ends without a second request", is_whole)
