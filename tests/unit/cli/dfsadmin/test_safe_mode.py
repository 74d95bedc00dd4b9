"""`hdfsd dfsadmin -safemode`."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.cli.dfsadmin import safe_mode
from hdfsd.cli.dfsadmin.command import main
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode

Capture = pytest.CaptureFixture[str]
HA = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "127.0.0.1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "127.0.0.1:8021",
}
CLUSTER = [word for key, value in HA.items() for word in ("-D", f"{key}={value}")]


class NameNodes:
    """Answers by port, one for each call: ON, OFF or an error."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, **answers: list[Any]) -> None:
        self.asked: list[tuple[int, int]] = []
        self._answers = answers
        monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
        monkeypatch.setattr(HdfsFileSystem, "call_namenode", lambda _, *call: self._call(*call))
        monkeypatch.setattr(safe_mode, "WAIT_S", 0)

    def _call(self, address: Address, method: str, request: Any) -> Any:
        assert (method, request.checked) == ("setSafeMode", False)
        self.asked.append((address.port, request.action))
        answer = self._answers[f"at_{address.port}"].pop(0)
        if isinstance(answer, Exception):
            raise answer
        return client_namenode.SetSafeModeResponseProto(result=answer)


@pytest.mark.parametrize(
    ("word", "action"),
    [
        ("enter", client_namenode.SAFEMODE_ENTER),
        ("LEAVE", client_namenode.SAFEMODE_LEAVE),
        ("get", client_namenode.SAFEMODE_GET),
        ("forceExit", client_namenode.SAFEMODE_FORCE_EXIT),
    ],
)
def test_every_namenode_is_asked(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, word: str, action: int
) -> None:
    nodes = NameNodes(monkeypatch, at_8020=[True], at_8021=[False])
    assert main([*CLUSTER, "-safemode", word]) == 0
    assert nodes.asked == [(8020, action), (8021, action)]
    assert capsys.readouterr().out.splitlines() == [
        "Safe mode is ON in localhost/127.0.0.1:8020",
        "Safe mode is OFF in localhost/127.0.0.1:8021",
    ]


def test_wait_asks_until_it_is_off(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    nodes = NameNodes(monkeypatch, at_8020=[True, True, False])
    assert main(["-fs", "hdfs://127.0.0.1:8020", "-safemode", "wait"]) == 0
    assert [action for _, action in nodes.asked] == 3 * [client_namenode.SAFEMODE_GET]
    assert capsys.readouterr().out == "Safe mode is OFF\n"


def test_a_namenode_that_fails_does_not_keep_it_from_the_others(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    refused = ConnectFailed("127.0.0.1:8020: Connection refused")
    NameNodes(monkeypatch, at_8020=[refused, refused], at_8021=[False, AccessControl("not you")])
    assert main([*CLUSTER, "-safemode", "forceExit"]) == 255
    shown = capsys.readouterr()
    assert shown.out == "Safe mode is OFF in localhost/127.0.0.1:8021\n"
    assert shown.err == "safemode: 127.0.0.1:8020: Connection refused\n"
    assert main([*CLUSTER, "-safemode", "leave"]) == 255
    assert capsys.readouterr().err.splitlines() == [
        "safemode: 2 exceptions [127.0.0.1:8020: Connection refused, "
        "org.apache.hadoop.ipc.RemoteException("
        "org.apache.hadoop.security.AccessControlException): not you]"
    ]


def test_other_words_show_the_usage(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    nodes = NameNodes(monkeypatch)
    usage = "Usage: hdfs dfsadmin [-safemode enter | leave | get | wait | forceExit]\n"
    for words, status in ((["off"], 0), ([], 255), (["enter", "leave"], 255)):
        assert main([*CLUSTER, "-safemode", *words]) == status
        assert capsys.readouterr().err == usage
    assert nodes.asked == []


def test_a_mount_table_is_refused_with_the_cure(capsys: Capture) -> None:
    link = "-Dfs.viewfs.mounttable.t.link./a=hdfs://127.0.0.1:8020/a"
    assert main([link, "-fs", "viewfs://t/", "-safemode", "get"]) == 255
    assert "name one with -fs hdfs://NAMESERVICE" in capsys.readouterr().err
