"""`hdfsd dfsadmin -finalizeUpgrade` and `-upgrade`."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed, StandbyError
from hdfsd.base.ids import Address
from hdfsd.cli.dfsadmin.command import main
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode
from tests.unit.cli.dfsadmin.test_safe_mode import CLUSTER

Capture = pytest.CaptureFixture[str]
ONE = ["-fs", "hdfs://127.0.0.1:8020"]
NN1, NN2 = "localhost/127.0.0.1:8020", "localhost/127.0.0.1:8021"


@pytest.fixture
def namenodes(monkeypatch: pytest.MonkeyPatch) -> dict[int, Any]:
    """Maps each NameNode's port to whether its upgrade is finalized, or to the error of each
    call."""
    found: dict[int, Any] = {8020: False, 8021: False}

    def call(_: HdfsFileSystem, address: Address, method: str, request: Any) -> Any:
        state = found[address.port]
        if isinstance(state, Exception):
            raise state
        if method == "getFileInfo":
            if address.port == 8020:
                raise StandbyError("state standby")
            return None
        if method == "finalizeUpgrade":
            found[address.port] = True
            return client_namenode.FinalizeUpgradeResponseProto()
        return client_namenode.UpgradeStatusResponseProto(upgradeFinalized=state)

    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setattr(HdfsFileSystem, "call_namenode", call)
    return found


@pytest.mark.parametrize("words", [["-finalizeUpgrade"], ["-upgrade", "FINALIZE"]])
def test_every_namenode_finalizes(
    namenodes: dict[int, Any], capsys: Capture, words: list[str]
) -> None:
    assert main([*CLUSTER, "-upgrade", "query"]) == 0
    assert main([*CLUSTER, *words]) == 0
    assert main([*CLUSTER, "-upgrade", "query"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        f"Upgrade not finalized for {NN1}",
        f"Upgrade not finalized for {NN2}",
        f"Finalize upgrade successful for {NN1}",
        f"Finalize upgrade successful for {NN2}",
        f"Upgrade finalized for {NN1}",
        f"Upgrade finalized for {NN2}",
    ]


def test_a_single_namenode(namenodes: dict[int, Any], capsys: Capture) -> None:
    for words in (["-upgrade", "query"], ["-finalizeUpgrade"], ["-upgrade", "query"]):
        assert main([*ONE, *words]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "Upgrade not finalized",
        "Finalize upgrade successful",
        "Upgrade finalized",
    ]


def test_nothing_is_finalized_without_an_active_namenode(
    namenodes: dict[int, Any], capsys: Capture
) -> None:
    namenodes[8021] = StandbyError("state standby")
    assert main([*CLUSTER, "-finalizeUpgrade"]) == 255
    assert capsys.readouterr().err == ("finalizeUpgrade: Cannot finalize with no NameNode active\n")
    assert namenodes[8020] is False


def test_a_namenode_that_does_not_answer(namenodes: dict[int, Any], capsys: Capture) -> None:
    namenodes[8020] = ConnectFailed("refused")
    assert main([*CLUSTER, "-finalizeUpgrade"]) == 255
    said = capsys.readouterr()
    assert said.out.splitlines() == [f"Finalize upgrade successful for {NN2}"]
    assert "refused" in said.err
    assert main([*CLUSTER, "-upgrade", "query"]) == 255
    assert f"Getting upgrade status failed for {NN1}" in capsys.readouterr().err


@pytest.mark.parametrize("words", [["-upgrade"], ["-upgrade", "begin"], ["-finalizeUpgrade", "x"]])
def test_wrong_use(capsys: Capture, words: list[str]) -> None:
    assert main([*ONE, *words]) == 255
    usage = {"-upgrade": "-upgrade query | finalize"}.get(words[0], words[0])
    assert capsys.readouterr().err == f"Usage: hdfs dfsadmin [{usage}]\n"
