"""`hdfsd getconf` as scripts use it."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.cli.getconf import main
from hdfsd.journal.rules.members import Membership
from hdfsd.testing.minicluster.site_files import site_xml

HA = {
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "a,b",
    "dfs.namenode.rpc-address.ns.a": "h1:1",
    "dfs.namenode.rpc-address.ns.b": "h2:2",
    "dfs.namenode.servicerpc-address.ns.b": "h2:3",
    "dfs.namenode.shared.edits.dir": "qjournal://j1:1;j2:2;j3:3/ns",
}
FEDERATION = {
    "dfs.nameservices": "one,two",
    "dfs.namenode.rpc-address.one": "h1:1",
    "dfs.namenode.rpc-address.two": "h2:2",
    "dfs.namenode.secondary.http-address.two": "h3:3",
    "dfs.namenode.shared.edits.dir.one": "qjournal://j1:1/one",
    "dfs.namenode.shared.edits.dir.two": "qjournal://j2:1;j1:1/two",
}
SINGLE = {"fs.defaultFS": "hdfs://h1"}


@pytest.fixture(autouse=True)
def no_journalnode_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hdfsd.tools.journals.journal_members.stored_members", lambda *_: None)


def asked(directory: Path, site: dict[str, str], *words: str) -> int:
    (directory / "hdfs-site.xml").write_text(site_xml(site))
    return main(["--config", str(directory), *words])


QUESTIONS = [
    (HA, ["-confKey", "dfs.replication"], "3\n"),
    (HA, ["-D", "a=b${user.none}", "-confKey", "a"], "b${user.none}\n"),
    (HA, ["-D", "a= ", "-confKey", "a"], "\n"),
    (HA, ["-namenodes"], "h1 h2\n"),
    (HA, ["-NAMENODES"], "h1 h2\n"),
    (HA, ["-nnRpcAddresses"], "h1:1\nh2:3\n"),
    (HA, ["-journalNodes"], "j1 j2 j3\n"),
    (HA, ["-D", "dfs.hosts=/in", "-includeFile"], "/in\n"),
    (HA, ["-D", "dfs.hosts.exclude=/out", "-excludeFile"], "/out\n"),
    (FEDERATION, ["-namenodes"], "h1 h2\n"),
    (FEDERATION, ["-D", "dfs.internal.nameservices=two", "-namenodes"], "h2\n"),
    (FEDERATION, ["-secondaryNameNodes"], "h3\n"),
    (FEDERATION, ["-journalNodes"], "j1 j2\n"),
    (SINGLE, ["-namenodes"], "h1\n"),
    (SINGLE, ["-nnRpcAddresses"], "h1:8020\n"),
    (SINGLE, ["-journalNodes"], "\n"),
    (SINGLE, ["-secondaryNameNodes"], "0.0.0.0\n"),
    (SINGLE, ["-D", "dfs.secondary.http.address=h3:1", "-secondarynamenodes"], "h3\n"),
    (SINGLE, ["-D", "dfs.namenode.backup.address=bn:1", "-backupNodes"], "bn\n"),
]


@pytest.mark.parametrize(("site", "words", "out"), QUESTIONS)
def test_answers(
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    site: dict[str, str],
    words: list[str],
    out: str,
) -> None:
    assert asked(tmp_path, site, *words) == 0
    assert capsys.readouterr().out == out


REFUSALS = [
    (HA, ["-confKey", "no.such"], "Configuration no.such is missing."),
    (HA, ["-includeFile"], "Configuration dfs.hosts is missing."),
    (HA, ["-confKey"], "usage: -confKey [key]"),
    (HA, ["-confKey", "a", "b"], "usage: -confKey [key]"),
    (HA, ["-namenodes", "x"], "Did not expect argument: x"),
    (HA, ["-what"], "Usage: hdfsd getconf"),
    (HA, [], "Usage: hdfsd getconf"),
    # start-dfs.sh starts a SecondaryNameNode wherever this succeeds.
    (
        HA,
        ["-secondaryNameNodes"],
        "secondary namenode address dfs.namenode.secondary.http-address is not configured.",
    ),
    (HA, ["-backupNodes"], "backup node address dfs.namenode.backup.address is not configured."),
    ({}, ["-namenodes"], "or dfs.namenode.rpc-address.[] is not configured."),
    (FEDERATION, ["-D", "dfs.internal.nameservices=x", "-namenodes"], "Unknown nameservice: x"),
    (SINGLE, ["-D", "dfs.namenode.rpc-address=h", "-namenodes"], "host:port authority: h"),
]


@pytest.mark.parametrize(("site", "words", "message"), REFUSALS)
def test_refusals(
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    site: dict[str, str],
    words: list[str],
    message: str,
) -> None:
    assert asked(tmp_path, site, *words) == 255
    shown = capsys.readouterr()
    assert shown.out == ""
    assert message in shown.err


def test_help(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["-help"]) == 0
    assert "-includeFile" in capsys.readouterr().out


@pytest.mark.parametrize("words", [["-D"], ["--config", "/none"]])
def test_half_a_command_line(words: list[str]) -> None:
    with pytest.raises(ConfigError):
        main(words)


def test_a_key_of_the_gateway(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "httpfs-site.xml").write_text(site_xml({"httpfs.http.port": "1"}))
    assert asked(tmp_path, {}, "-confKey", "httpfs.http.port") == 0
    assert capsys.readouterr().out == "1\n"


def test_the_journalnodes_are_the_stored_members(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    record = Membership((Address("j4", 1),), version=3)
    monkeypatch.setattr("hdfsd.tools.journals.journal_members.stored_members", lambda *_: record)
    assert asked(tmp_path, HA, "-journalNodes") == 0
    out, err = capsys.readouterr()
    assert out == "j4\n"
    assert "set it to qjournal://j4:1/ns" in err
    named = "dfs.namenode.shared.edits.dir=qjournal://j1:1/ns"
    assert asked(tmp_path, HA, "-D", named, "-journalNodes") == 0
    assert capsys.readouterr() == ("j1\n", "")
