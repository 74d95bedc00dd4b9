"""`hdfsd jmxget`."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.cli.admin import jmxget
from hdfsd.cli.admin.jmxget import main
from tests.support.fakes.daemon_calls import CLUSTER

Capture = pytest.CaptureFixture[str]
BEANS: list[dict[str, Any]] = [
    {
        "name": "Hadoop:service=NameNode,name=FSNamesystemState",
        "modelerType": "x",
        "CapacityTotal": 1 << 40,
        "FSState": "Operational",
        "Pools": ["a", 1],
    },
    {
        "name": "Hadoop:service=NameNode,name=A",
        "CapacityUsed": 0.5,
        "Large": 1e16,
        "Idle": True,
        "Nothing": None,
    },
]


@pytest.fixture(autouse=True)
def read(monkeypatch: pytest.MonkeyPatch) -> list[tuple[str, str]]:
    asked = []

    async def answer(conf: Configuration, address: Address, service: str) -> list[dict[str, Any]]:
        asked.append((str(address), service))
        if address.host == "down":
            raise ConnectFailed("down: refused")
        return BEANS if service == "NameNode" else []

    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setattr(jmxget, "_read", answer)
    return asked


def test_all_attributes(capsys: Capture) -> None:
    assert main([]) == 0
    out, err = capsys.readouterr()
    assert out.splitlines() == [
        "CapacityUsed=0.5",
        "Large=1.0E16",
        "Idle=true",
        "Nothing=",
        "CapacityTotal=1099511627776",
        "FSState=Operational",
        'Pools=["a", 1]',
    ]
    assert ">>>>>>>>jmx name: name=A,service=NameNode\n" in err


def test_some_attributes(capsys: Capture) -> None:
    assert main(["FSState", "Capacity", "CapacityUsed"]) == 0
    assert capsys.readouterr().out == "FSState=Operational\nCapacity=\nCapacityUsed=0.5\n"


ADDRESSES = [
    ([], "localhost:9870", "NameNode"),
    (CLUSTER, "127.0.0.1:9870", "NameNode"),
    (["-port", "1"], "localhost:1", "NameNode"),
    (["-server", "h", "--port=2", "-service", "DataNode"], "h:2", "DataNode"),
    (["-service", "DataNode"], "localhost:9864", "DataNode"),
    (["-service=JournalNode", "-server", "h"], "h:8480", "JournalNode"),
    (["-server", "h"], "h:9870", "NameNode"),
]


@pytest.mark.parametrize(("words", "address", "service"), ADDRESSES)
def test_where_it_looks(
    read: list[tuple[str, str]], words: list[str], address: str, service: str
) -> None:
    assert main(words) == 0
    assert read == [(address, service)]


REFUSALS = [
    (["-what"], "Unrecognized option: -what"),
    (["-port"], "Missing argument for option: port"),
    (["-port", "x"], "-port x"),
    (["-service", "ZKFC"], "add its HTTP port"),
    (["-localVM", "service:jmx:rmi:///x"], "names a Java process"),
    (["-server", "down", "-port", "1"], "jmxget: down: refused"),
]


@pytest.mark.parametrize(("words", "message"), REFUSALS)
def test_refusals(capsys: Capture, words: list[str], message: str) -> None:
    assert main(words) == 255
    out, err = capsys.readouterr()
    assert (out, message in err) == ("", True)


def test_help(capsys: Capture) -> None:
    assert main(["-help"]) == 0
    assert "-service <service>" in capsys.readouterr().out


def test_it_uses_tls_where_nothing_else_is_served() -> None:
    conf = Configuration.parse([], {"dfs.http.policy": "HTTPS_ONLY"})
    for words, address in (
        ([], TlsAddress("localhost", 9871)),
        (["-server", "dn1", "-service", "DataNode"], TlsAddress("dn1", 9865)),
        (["-server", "nn1", "-port", "7"], TlsAddress("nn1", 7)),
    ):
        assert jmxget.http_address(conf, jmxget.Request.parse(words)) == address
    named = conf.with_overrides({"dfs.datanode.https.address": "dn1:9865"})
    request = jmxget.Request.parse(["-service", "DataNode"])
    assert jmxget.http_address(named, request) == TlsAddress("dn1", 9865)
