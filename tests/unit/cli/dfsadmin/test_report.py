"""`hdfsd dfsadmin -report` and `-printTopology`."""

from __future__ import annotations

import json
import time

import pytest

from hdfsd.cli.dfsadmin.command import main
from hdfsd.protocol.wire.messages import client_namenode, ha_service, hdfs
from tests.support.fakes.daemon_calls import CLUSTER, ONE, DaemonCalls, daemon_calls

Capture = pytest.CaptureFixture[str]
c = client_namenode


def node(number: int, **more: object) -> hdfs.DatanodeInfoProto:
    values = {"capacity": 4096, "dfsUsed": 1024, "remaining": 2048, "numBlocks": 6} | more
    return hdfs.DatanodeInfoProto(
        lastBlockReportTime=0,
        id=hdfs.DatanodeIDProto(
            ipAddr="127.0.0.1",
            hostName=f"h{number}",
            datanodeUuid=f"u{number}",
            xferPort=9000 + number,
            infoPort=1,
            ipcPort=9100 + number,
        ),
        **values,  # type: ignore[arg-type]
    )


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    monkeypatch.setenv("TZ", "UTC")
    time.tzset()
    with daemon_calls(monkeypatch) as found:
        found.answers = {
            "getFsStats": c.GetFsStatsResponseProto(
                capacity=4096,
                used=1024,
                remaining=2048,
                under_replicated=0,
                corrupt_blocks=0,
                missing_blocks=0,
            ),
            "setSafeMode": c.SetSafeModeResponseProto(result=False),
            "getFsReplicatedBlockStats": c.GetFsReplicatedBlockStatsResponseProto(
                low_redundancy=1,
                corrupt_blocks=2,
                missing_blocks=3,
                missing_repl_one_blocks=4,
                blocks_in_future=0,
                pending_deletion_blocks=5,
                highest_prio_low_redundancy_blocks=6,
            ),
            "getFsECBlockGroupStats": c.GetFsECBlockGroupStatsResponseProto(
                low_redundancy=0,
                corrupt_blocks=0,
                missing_blocks=0,
                blocks_in_future=0,
                pending_deletion_blocks=0,
            ),
            "getDatanodeReport": lambda request: c.GetDatanodeReportResponseProto(
                di=[node(1)] if request.type in (c.LIVE, c.ALL) else []
            ),
            "getSlowDatanodeReport": c.GetSlowDatanodeReportResponseProto(),
        }
        yield found  # type: ignore[misc]


REPORT = """\
Configured Capacity: 4096 (4 KB)
Present Capacity: 3072 (3 KB)
DFS Remaining: 2048 (2 KB)
DFS Used: 1024 (1 KB)
DFS Used%: 33.33%
Replicated Blocks:
\tUnder replicated blocks: 1
\tBlocks with corrupt replicas: 2
\tMissing blocks: 3
\tMissing blocks (with replication factor 1): 4
\tLow redundancy blocks with highest priority to recover: 6
\tPending deletion blocks: 5
Erasure Coded Block Groups:\x20
\tLow redundancy block groups: 0
\tBlock groups with corrupt internal blocks: 0
\tMissing block groups: 0
\tPending deletion blocks: 0

-------------------------------------------------
"""
LIVE = """\
Live datanodes (1):

Name: 127.0.0.1:9001 (localhost)
Hostname: h1
Decommission Status : Normal
Configured Capacity: 4096 (4 KB)
DFS Used: 1024 (1 KB)
Non DFS Used: 1024 (1 KB)
DFS Remaining: 2048 (2 KB)
DFS Used%: 25.00%
DFS Remaining%: 50.00%
Configured Cache Capacity: 0 (0 B)
Cache Used: 0 (0 B)
Cache Remaining: 0 (0 B)
Cache Used%: 100.00%
Cache Remaining%: 0.00%
Xceivers: 0
Last contact: Thu Jan 01 00:00:00 UTC 1970
Last Block Report: Never
Num of Blocks: 6


"""


def test_the_report(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE, "-report"]) == 0
    assert capsys.readouterr().out == REPORT + LIVE


def test_filters_show_empty_lists_too(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE, "-report", "-dead", "-live", "-slownodes", "-x"]) == 0
    shown = capsys.readouterr()
    assert shown.out == f"{REPORT}{LIVE}Dead datanodes (0):\n\nSlow datanodes (0):\n\n"
    assert shown.err == "report: -x is not an option and has no effect\n"
    assert main([*ONE, "-report", *7 * ["-live"]]) == 255
    assert capsys.readouterr().err.startswith("Usage: hdfs dfsadmin [-report] [-live] [-dead] ")


def test_the_active_namenode_is_asked(calls: DaemonCalls, capsys: Capture) -> None:
    """A standby counts no missing blocks."""
    for port, state in ((8020, ha_service.STANDBY), (8021, ha_service.ACTIVE)):
        answer = c.HAServiceStateResponseProto(state=state)
        calls.answers[port, "getHAServiceState"] = answer
    assert main([*CLUSTER, "-report", "-live"]) == 0
    assert {port for port, method in calls.methods() if method != "getHAServiceState"} == {8021}
    assert not capsys.readouterr().err
    calls.answers[8021, "getHAServiceState"] = calls.answers[8020, "getHAServiceState"]
    assert main([*CLUSTER, "-report", "-live"]) == 0
    assert "no NameNode is active" in capsys.readouterr().err


def test_safe_mode_and_blocks_from_the_future(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["setSafeMode"].result = True
    calls.answers["getFsStats"].blocks_in_future = 9
    assert main([*ONE, "-report"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert lines[:3] == ["Safe mode is ON", "", "WARNING: "]
    assert "will cause 9 byte(s) to be deleted." in lines[4]


def test_racks_and_states(calls: DaemonCalls, capsys: Capture) -> None:
    nodes = [
        node(3, location="/b"),
        node(2, location="/a", adminState=hdfs.DatanodeInfoProto.DECOMMISSION_INPROGRESS),
        node(1, location="/a", adminState=hdfs.DatanodeInfoProto.DECOMMISSIONED),
    ]
    calls.answers["getDatanodeReport"] = c.GetDatanodeReportResponseProto(di=nodes)
    assert main([*ONE, "-printTopology"]) == 0
    assert capsys.readouterr().out == (
        "Rack: /a\n"
        "   127.0.0.1:9001 (localhost) Decommissioned\n"
        "   127.0.0.1:9002 (localhost) Decommission In Progress\n"
        "\n"
        "Rack: /b\n"
        "   127.0.0.1:9003 (localhost) In Service\n"
        "\n"
    )
    assert main([*ONE, "-report", "-live"]) == 0
    shown = capsys.readouterr().out
    assert "Rack: /a\nDecommission Status : Decommission in progress\n" in shown


def test_json(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE, "-report", "--json", "-live"]) == 0
    found = json.loads(capsys.readouterr().out)
    assert found["missingBlocks"] == 3
    assert [one["hostName"] for one in found["datanodes"]["live"]] == ["h1"]
    assert main([*ONE, "-printTopology", "--json"]) == 0
    (rack,) = json.loads(capsys.readouterr().out)
    assert rack["rack"] == "/default-rack"
    assert main([*ONE, "-rollEdits", "--json"]) == 255
    assert "--json is valid only with these commands: -report " in capsys.readouterr().err
