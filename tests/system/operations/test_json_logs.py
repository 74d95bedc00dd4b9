"""The JSON logs of a NameNode whose DataNode dies and returns."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import defined
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes

pytestmark = pytest.mark.system

JSON = {"HDFSD_LOG_FORMAT": "json"}
AUDIT = "org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit"


def messages(daemon: Process, logger: str = "") -> list[str]:
    """Parses every complete line of a daemon's output."""
    events = map(json.loads, daemon.output().split("\n")[:-1])
    return [event["message"] for event in events if event["logger"].startswith(logger)]


def await_message(daemon: Process, part: str) -> None:
    daemon.wait_for(part, lambda: any(part in message for message in messages(daemon)))


def test_the_logs_tell_the_story(tmp_path: Path, processes: Processes) -> None:
    rpc, http = (f"{HOST}:{port}" for port in free_ports(2))
    site = defined(
        {
            "fs.defaultFS": f"hdfs://{rpc}",
            "hadoop.tmp.dir": str(tmp_path),
            "dfs.namenode.http-address": http,
            **{f"dfs.datanode.{name}address": f"{HOST}:0" for name in ("", "http.", "ipc.")},
            "dfs.replication": "1",
            "dfs.heartbeat.interval": "100ms",
            "dfs.namenode.heartbeat.recheck-interval": "500",
            "dfs.namenode.redundancy.interval.seconds": "100ms",
        }
    )
    unformatted = processes.hdfsd("unformatted", "namenode", *site, env=JSON)
    assert unformatted.wait() == 1
    assert messages(unformatted)[-1].startswith("hdfsd namenode: ")

    output_of(run_hdfsd("namenode", *site, "-format"))
    audited = {**JSON, "HDFS_AUDIT_LOGGER": "INFO,console"}
    namenode = processes.hdfsd("namenode", "namenode", *site, env=audited)
    datanode = processes.hdfsd("datanode", "datanode", *site, env=JSON)
    await_message(namenode, "registered DataNode")
    namenode.wait_for(
        "a file",
        lambda: not run_hdfsd("dfs", *site, "-put", "-f", "-", "/f", stdin=b"x").returncode,
    )
    await_message(namenode, "\tcmd=create\tsrc=/f")

    output_of(run_hdfsd("daemonlog", "-setlevel", http, AUDIT, "WARN"))
    output_of(run_hdfsd("dfs", *site, "-mkdir", "/unseen"))
    assert datanode.stop() == 0
    await_message(namenode, "is dead: no heartbeat for")
    await_message(namenode, "is missing: it has no good replica (file /f)")
    processes.hdfsd("returned", "datanode", *site, env=JSON)
    await_message(namenode, "is back")
    await_message(namenode, "no block is missing")
    assert namenode.stop() == 0
    assert not any("/unseen" in message for message in messages(namenode, "hdfsd.audit"))
    assert messages(datanode)[-1].startswith("SHUTDOWN_MSG")
