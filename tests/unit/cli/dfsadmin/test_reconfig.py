"""`hdfsd dfsadmin -reconfig`."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.cli.dfsadmin.command import main
from hdfsd.protocol.wire.messages import client_namenode, reconfiguration
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls
from tests.unit.cli.dfsadmin.test_report import node

Capture = pytest.CaptureFixture[str]
r = reconfiguration
AT = "127.0.0.1:9867"


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    with daemon_calls(monkeypatch) as found:
        yield found  # type: ignore[misc]


def test_start_status_and_properties(calls: DaemonCalls, capsys: Capture) -> None:
    change = r.GetReconfigurationStatusConfigChangeProto
    calls.answers["getReconfigurationStatus"] = [
        r.GetReconfigurationStatusResponseProto(startTime=0),
        r.GetReconfigurationStatusResponseProto(startTime=1000),
        r.GetReconfigurationStatusResponseProto(
            startTime=1000,
            endTime=2000,
            changes=[
                change(name="a", oldValue="1", newValue="2"),
                change(name="b", oldValue="3", errorMessage="no"),
            ],
        ),
    ]
    calls.answers["listReconfigurableProperties"] = r.ListReconfigurablePropertiesResponseProto(
        name=["a", "b"]
    )
    assert main(["-reconfig", "datanode", AT, "start"]) == 0
    for _ in range(3):
        assert main(["-reconfig", "datanode", AT, "status"]) == 0
    assert main(["-reconfig", "namenode", AT, "properties"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == f"Started reconfiguration task on node [{AT}]."
    assert lines[1] == f"Reconfiguring status for node [{AT}]: no task was found."
    assert lines[2].endswith(" and is still running.")
    assert " and finished at " in lines[3]
    assert lines[4:] == [
        "SUCCESS: Changed property a",
        '\tFrom: "1"',
        '\tTo: "2"',
        "FAILED: Change property b",
        '\tFrom: "3"',
        '\tTo: "null"',
        "\tError: no.",
        f"Node [{AT}] Reconfigurable properties:",
        "a",
        "b",
    ]


def test_all_live_datanodes(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getDatanodeReport"] = client_namenode.GetDatanodeReportResponseProto(
        di=[node(1), node(2)]
    )
    calls.answers[9102, "startReconfiguration"] = IOFault("busy")
    assert main([*ONE, "-reconfig", "datanode", "livenodes", "start"]) == 1
    shown = capsys.readouterr()
    assert shown.out == (
        "Started reconfiguration task on node [127.0.0.1:9101].\n"
        "Starting of reconfiguration task successful on 1 nodes, failed on 1 nodes.\n"
    )
    assert shown.err == (
        "Node [127.0.0.1:9102] reconfiguring: org.apache.hadoop.ipc.RemoteException("
        "java.io.IOException): busy.\n"
    )
    status = r.GetReconfigurationStatusResponseProto(startTime=0)
    calls.answers["getReconfigurationStatus"] = status
    assert main([*ONE, "-reconfig", "datanode", "livenodes", "status", "--json"]) == 0
    assert [one["node"] for one in json.loads(capsys.readouterr().out)] == [
        "127.0.0.1:9101",
        "127.0.0.1:9102",
    ]


def test_datanodes_that_are_being_decommissioned(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getDatanodeReport"] = client_namenode.GetDatanodeReportResponseProto(
        di=[node(2)]
    )
    assert main([*ONE, "-reconfig", "datanode", "decomnodes", "start"]) == 0
    assert "on node [127.0.0.1:9102]" in capsys.readouterr().out
    assert "type: DECOMMISSIONING" in str(calls.asked)


def test_wrong_use(calls: DaemonCalls, capsys: Capture) -> None:
    assert main(["-reconfig", "datanode", AT, "stop"]) == 255
    assert main(["-reconfig", "router", AT, "start"]) == 1
    assert main([*ONE, "-reconfig", "namenode", "livenodes", "start"]) == 1
    assert main(["-reconfig", "namenode", AT]) == 255
    assert capsys.readouterr().err.splitlines() == [
        "Unknown operation: stop",
        "Node type router does not support reconfiguration.",
        "Only datanode type supports reconfiguration in bulk.",
        "Usage: hdfs dfsadmin [-reconfig <namenode|datanode> <host:ipc_port|livenodes>"
        " <start|status|properties>]",
    ]
    assert not calls.asked
