"""`hdfsd dfsadmin`: images, edits and open files."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.errors import AccessControl, StandbyError
from hdfsd.cli.dfsadmin.command import main
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.daemon_calls import CLUSTER, NN1, NN2, ONE, DaemonCalls, daemon_calls

Capture = pytest.CaptureFixture[str]
c = client_namenode


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    with daemon_calls(monkeypatch) as found:
        yield found  # type: ignore[misc]


def test_every_namenode_saves_its_namespace(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers[8020, "saveNamespace"] = AccessControl("not you")
    calls.answers[8021, "saveNamespace"] = c.SaveNamespaceResponseProto(saved=True)
    assert main([*CLUSTER, "-saveNamespace"]) == 255
    shown = capsys.readouterr()
    assert shown.out == f"Save namespace successful for {NN2}\n"
    assert shown.err == f"Save namespace failed for {NN1}\nsaveNamespace: not you\n"


def test_before_a_shutdown_only_if_it_is_due(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["saveNamespace"] = c.SaveNamespaceResponseProto(saved=False)
    due = ["-D", "dfs.namenode.checkpoint.period=10m", "-D", "dfs.namenode.checkpoint.txns=7"]
    assert main([*ONE, *due, "-saveNamespace", "-beforeShutdown"]) == 0
    assert calls.asked[0][2] == c.SaveNamespaceRequestProto(timeWindow=1800, txGap=21)
    assert capsys.readouterr().out == (
        "Do checkpoint if necessary before stopping namenode. The time window is 1800 seconds, and"
        " the transaction gap is 21\nNo extra checkpoint has been made\n"
    )


def test_edits_are_rolled(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["rollEdits"] = c.RollEditsResponseProto(newSegmentTxId=12)
    assert main([*ONE, "-rollEdits"]) == 0
    assert capsys.readouterr().out == (
        "Successfully rolled edit logs.\nNew segment starts at txid 12\n"
    )


def test_failed_storage(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["restoreFailedStorage"] = c.RestoreFailedStorageResponseProto(result=True)
    assert main([*CLUSTER, "-restoreFailedStorage", "check"]) == 0
    assert main([*ONE, "-restoreFailedStorage", "perhaps"]) == 255
    shown = capsys.readouterr()
    assert shown.out == (
        f"restoreFailedStorage is set to true for {NN1}\n"
        f"restoreFailedStorage is set to true for {NN2}\n"
    )
    assert shown.err == "restoreFailedStorage valid args are true|false|check\n"
    assert main([*ONE, "-restoreFailedStorage", "check", "--json"]) == 0
    assert json.loads(capsys.readouterr().out) == [
        {"namenode": "127.0.0.1:8020", "restoresFailedStorage": True}
    ]


def test_metasave_skips_a_standby(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers[8020, "metaSave"] = StandbyError("state standby")
    calls.answers[8021, "metaSave"] = c.MetaSaveResponseProto()
    assert main([*CLUSTER, "-metasave", "m.txt"]) == 0
    calls.answers[8021, "metaSave"] = AccessControl("not you")
    assert main([*CLUSTER, "-metasave", "m.txt"]) == 255
    shown = capsys.readouterr()
    skipped = "Skip Standby NameNode, since it cannot perform metasave operation\n"
    created = f"Created metasave file m.txt in the log directory of namenode {NN2}"
    assert shown.out == f"{skipped}{created}\n{skipped}"
    assert shown.err == f"{created} failed\nmetasave: not you\n"
    calls.answers["metaSave"] = c.MetaSaveResponseProto()
    calls.answers.pop((8020, "metaSave"))
    assert main([*ONE, "-metasave", "m.txt"]) == 0
    assert capsys.readouterr().out.endswith("of namenode hdfs://127.0.0.1:8020\n")


def test_open_files_come_in_pages(calls: DaemonCalls, capsys: Capture) -> None:
    def page(request: c.ListOpenFilesRequestProto) -> c.ListOpenFilesResponseProto:
        number = request.id + 1
        entry = c.OpenFilesBatchResponseProto(
            id=number, path=f"/d/f{number}", clientName="DFSClient_1", clientMachine="10.0.0.1"
        )
        return c.ListOpenFilesResponseProto(
            entries=[entry], hasMore=number < 2, types=request.types
        )

    calls.answers["listOpenFiles"] = page
    assert main([*ONE, "-listOpenFiles", "-path", "/d"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "Client Host         \tClient Name         \tOpen File Path",
        "10.0.0.1            \tDFSClient_1         \t               /d/f1",
        "10.0.0.1            \tDFSClient_1         \t               /d/f2",
    ]
    assert [request.path for _, _, request in calls.asked] == ["/d", "/d"]  # type: ignore[attr-defined]
    assert main([*ONE, "-listOpenFiles", "-blockingDecommission", "--json"]) == 0
    assert [one["path"] for one in json.loads(capsys.readouterr().out)] == ["/d/f1", "/d/f2"]
    assert calls.asked[-1][2].types == [c.BLOCKING_DECOMMISSION]  # type: ignore[attr-defined]
    calls.answers["listOpenFiles"] = AccessControl("not you")
    assert main([*ONE, "-listOpenFiles"]) == 255
    assert capsys.readouterr().err == "List open files failed.\nlistOpenFiles: not you\n"
